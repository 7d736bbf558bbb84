"""The ConfigMap that turns the cluster's own registry on, and says who may push. node/registry.py follows it."""

from navarch.machinery.types import Key

KEY = Key("kube-system", "navarch-registry")
