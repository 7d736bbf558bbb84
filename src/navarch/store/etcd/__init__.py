"""etcd's v3 API: its messages, a client, and the engine on it."""
