from collections.abc import Iterator
from contextlib import closing

import pytest
from tests.support.envoy_files import FileEnvoy
from tests.support.proxy_traffic import Echo, Site


@pytest.fixture(scope="module")
def envoy(tmp_path_factory: pytest.TempPathFactory) -> Iterator[FileEnvoy]:
    program = str(pytest.importorskip("envoy").get_envoy_path())
    with closing(FileEnvoy(program, tmp_path_factory.mktemp("envoy"))) as running:
        yield running


@pytest.fixture
def site(envoy: FileEnvoy) -> Site:
    return Site(envoy)


@pytest.fixture
def blue() -> Iterator[Echo]:
    with closing(Echo("blue")) as echo:
        yield echo


@pytest.fixture
def green() -> Iterator[Echo]:
    with closing(Echo("green")) as echo:
        yield echo
