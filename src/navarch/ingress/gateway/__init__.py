"""Gateway API: Gateways and their routes as the model of a proxy, and the statuses of them all."""
