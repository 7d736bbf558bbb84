"""The dashboard in a browser. This is a package, so that the browser ends with its last test."""
