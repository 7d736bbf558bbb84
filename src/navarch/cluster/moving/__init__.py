"""Copies of a store: between engines, and between our layout and that of a kube-apiserver."""
