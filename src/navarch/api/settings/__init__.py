"""The files in kube-system's ConfigMaps that hold a cluster's settings, in upstream's formats."""
