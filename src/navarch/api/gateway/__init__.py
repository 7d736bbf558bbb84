"""The kinds of Gateway API. They are custom resources, so that the published definitions can take their place."""
