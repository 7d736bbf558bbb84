"""AWS in a box: moto keeps the state, and the parts here make it real."""
