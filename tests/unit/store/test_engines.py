"""How a store is named."""

from pathlib import Path

import pytest

from navarch.store import engines


@pytest.mark.parametrize("text", ["etcd", "embedded", "10.0.0.1:2379"])
def test_what_sounds_like_an_engine_is_no_file(text: str) -> None:
    with pytest.raises(ValueError, match="a store is a file, or etcd://"):
        engines.parse(text)
    assert engines.parse(f"./{text}") == Path.cwd() / text
