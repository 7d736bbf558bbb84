"""The model as Envoy's resources."""
