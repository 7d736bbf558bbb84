"""Feeds running proxies their configuration, by Envoy's protocol: delta xDS, all types on one gRPC stream."""
