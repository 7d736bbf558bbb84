"""Backups of a cluster: its objects, their history, its keys and its configuration (docs/state/backup.md)."""
