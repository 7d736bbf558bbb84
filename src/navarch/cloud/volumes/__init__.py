"""What the sidecars of a CSI driver do, for any cloud that has `Volumes`: provision, attach, resize and take snapshots."""
