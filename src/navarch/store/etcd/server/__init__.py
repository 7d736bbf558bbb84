"""etcd's v3 API on the embedded store. docs/state/cores.md says where it differs from a real etcd."""
