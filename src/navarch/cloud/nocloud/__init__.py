"""Load balancers without a cloud: the control plane gives addresses, and nodes announce them."""
