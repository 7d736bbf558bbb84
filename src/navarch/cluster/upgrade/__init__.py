"""Upgrades of a running cluster, and the way back (docs/state/upgrade.md)."""
