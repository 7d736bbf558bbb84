"""Provisions, attaches, resizes and takes snapshots, as a CSI driver's sidecars do, for any cloud that has `Volumes`."""
