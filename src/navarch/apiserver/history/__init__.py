"""Serves the log of changes to those who may read the objects."""
