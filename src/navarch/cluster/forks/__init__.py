"""Forks: isolated copies of a cluster, in memory and with hollow nodes (docs/state/fork.md)."""
