from importlib.machinery import SourceFileLoader

from navarch.why import kinds


def test_pytest_does_not_rewrite_what_a_cluster_imports() -> None:
    assert isinstance(kinds.__loader__, SourceFileLoader)
