"""`navarch why forbidden`: whether somebody may do something, by what, and else what would let them."""
