"""The error of commands that make, change or remove a cluster."""


class ClusterError(Exception):
    """A cluster cannot be made or found; the message says why and what to do."""
