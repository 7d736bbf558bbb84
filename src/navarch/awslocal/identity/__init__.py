"""IAM and STS in the box: who has signed a call, and whether they may make it."""
