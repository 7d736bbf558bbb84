"""Add-ons: the objects that the control plane gives every real cluster, beyond those of an API server."""
