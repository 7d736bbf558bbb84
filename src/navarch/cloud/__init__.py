"""The cloud controller manager: its controllers, the Provider that they work with, and a folder for each provider."""
