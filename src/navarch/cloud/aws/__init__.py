"""The provider for Amazon Web Services, on boto3."""
