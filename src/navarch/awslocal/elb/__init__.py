"""Load balancers that carry traffic: a model made of moto's state, and a proxy that follows it."""
