"""Identities on AWS: pods get IAM roles, and IAM's users and roles log in."""
