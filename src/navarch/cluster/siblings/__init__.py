"""Several processes as one API server: the first has the port, the store and the controllers, and its siblings take connections."""
