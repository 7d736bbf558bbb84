"""For all tests."""

import os
from collections.abc import Iterator

import pytest
from hypothesis import HealthCheck, settings

from navarch.apiserver.storage.mutation_detector import MutationDetector, detect_mutations

# No test fails for want of speed: machines that run them may be busy. And each run of a commit tries the same examples:
# `script/suite property` looks for new ones.
settings.register_profile("navarch", deadline=None, suppress_health_check=[HealthCheck.too_slow], derandomize=True)
settings.register_profile("explore", deadline=None, suppress_health_check=[HealthCheck.too_slow], print_blob=True)
settings.load_profile("navarch")

os.environ["AWS_EC2_METADATA_DISABLED"] = "true"  # or boto3 asks 169.254.169.254 for credentials

if late := os.environ.get("NAVARCH_TEST_DELAYS"):
    from tests.support.delays import delay_clients

    delay_clients(float(late))


@pytest.fixture(scope="session")
def mutation_detector() -> Iterator[MutationDetector]:
    with detect_mutations() as detector:
        yield detector


@pytest.fixture(autouse=True)
def _shared_objects_stay_as_they_are(mutation_detector: MutationDetector) -> Iterator[None]:
    """A component that changes an object of the API server's cache fails the test that shows it."""
    yield
    assert not mutation_detector.changed()
