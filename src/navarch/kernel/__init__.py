"""Thin edges to the network of Linux: nftables, routes, links and settings. They know nothing of Kubernetes."""
