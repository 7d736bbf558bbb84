"""The work of `navarch image`: finding images on the machine, building them, and saying which the nodes have."""
