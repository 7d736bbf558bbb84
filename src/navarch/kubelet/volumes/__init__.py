"""A pod's volumes: one file per source, pure where it can be, and an edge that writes and mounts."""
