"""Follows a change through the cluster while somebody traces it."""
