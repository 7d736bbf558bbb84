"""ECR with layers: moto keeps repositories and manifests, and a registry here serves them with their blobs."""
