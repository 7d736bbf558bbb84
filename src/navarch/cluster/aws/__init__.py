"""Clusters on AWS, and in the box that stands for it."""
