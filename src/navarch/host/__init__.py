"""The machine that Navarch runs on: its files, programs, ports, addresses and processes. It knows nothing of Kubernetes."""
