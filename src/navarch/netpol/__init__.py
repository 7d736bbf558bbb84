"""Network policies: which connections they allow, and the nftables rules that enforce it."""
