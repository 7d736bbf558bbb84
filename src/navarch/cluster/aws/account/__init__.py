"""Clusters on an account of AWS: `navarch aws create`, `list`, `upgrade` and `delete`."""
