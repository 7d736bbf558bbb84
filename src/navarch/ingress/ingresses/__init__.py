"""Translates Ingresses into the model of a proxy, and tells them what became of them."""
