"""Load balancers of Services: `wanted` says what there should be, `reading` what there is, and `changes` the calls between."""
