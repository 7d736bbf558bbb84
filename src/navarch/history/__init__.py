"""A cluster's past: the log of changes, how they are shown, and how they are taken back."""
