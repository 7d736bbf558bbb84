"""EKS in the box: its clusters are real ones on this machine, and the instances of their node groups are local nodes."""
