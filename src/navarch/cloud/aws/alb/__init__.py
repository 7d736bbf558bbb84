"""Application Load Balancers, for Ingresses and Gateways."""
