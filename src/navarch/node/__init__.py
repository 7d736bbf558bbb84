"""One node put together: runtime, kubelet, network, proxy and DNS. It has a kubeconfig of its own, and knows no authority."""
