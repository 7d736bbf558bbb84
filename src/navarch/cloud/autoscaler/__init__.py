"""Node groups that grow and shrink, on any cloud. It behaves as the Cluster Autoscaler does."""
