"""The protocol of image registries, for the cluster's own registry and for ECR in the box."""
