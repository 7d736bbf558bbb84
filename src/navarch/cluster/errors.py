"""The errors of commands that make, change or remove a cluster."""


class ClusterError(Exception):
    """A cluster cannot be made or found; the message says why and what to do."""


class FormatError(Exception):
    """This Navarch cannot use a data folder; the message says why and what to do."""
