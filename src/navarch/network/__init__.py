"""The pod network: addresses for the pods of a node, and routes to those of the others."""
