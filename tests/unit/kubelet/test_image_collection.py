"""Which images go when the disk is full."""

from __future__ import annotations

from pathlib import Path
from types import SimpleNamespace
from typing import Any, cast

from navarch.kubelet.cgroup_tree import CgroupTree
from navarch.kubelet.context import Context, KubeletConfig
from navarch.kubelet.garbage_collection import Upkeep, superfluous
from navarch.kubelet.pull_records import PullRecords


def image(id: str, size: int = 10, **more: Any) -> dict[str, Any]:
    return {"id": id, "size": size, "repo_tags": [f"docker.io/library/{id}:latest"], **more}


NOW = 10_000.0
USED = {"old": 100.0, "older": 50.0, "fresh": NOW - 60}


def ids(images: list[dict[str, Any]]) -> list[str]:
    return [i["id"] for i in images]


def test_the_longest_unused_goes_first_and_no_more_than_needed() -> None:
    images = [image("old"), image("older"), image("fresh")]
    assert ids(superfluous(images, USED, (), 5, NOW)) == ["older"]
    assert ids(superfluous(images, USED, (), 15, NOW)) == ["older", "old"]


def test_what_is_used_pinned_or_fresh_stays() -> None:
    images = [image("old"), image("older", pinned=True), image("fresh")]
    assert superfluous(images, USED, {"docker.io/library/old:latest"}, 100, NOW) == []


class Runtime:
    """A runtime's images."""

    def __init__(self, *names: str) -> None:
        self.names = list(names)

    async def images(self) -> list[dict[str, Any]]:
        return [{"id": f"sha256:{name}", "size": 1, "repo_tags": [name]} for name in self.names]

    async def remove_image(self, id: str) -> None:
        self.names.remove(id.removeprefix("sha256:"))


async def test_a_full_disk_leaves_what_every_pod_needs(tmp_path: Path) -> None:
    settings: dict[str, Any] = {"cgroups": CgroupTree(), "cluster_dns": "", "node_ips": (), "log_root": tmp_path}
    loaded, sandbox = "docker.io/library/nginx:latest", "navarch.local/pause:1"
    config = KubeletConfig(
        node_name="n", root=tmp_path, loaded_images=lambda: [loaded], sandbox_image=sandbox, **settings
    )
    runtime = Runtime(sandbox, loaded, "docker.io/library/unused:1", "docker.io/library/mine:latest")
    cache = SimpleNamespace(uids=list)
    kept = SimpleNamespace(records=PullRecords(tmp_path / "pulls.json"))
    context = SimpleNamespace(
        config=config, cri=runtime, cache=cache, images=kept, world=SimpleNamespace(monotonic=lambda: NOW)
    )
    pod = {"spec": {"containers": [{"name": "c", "image": "index.docker.io/mine"}]}}
    await Upkeep(cast(Context, context)).images([pod], short=True)
    assert runtime.names == [sandbox, loaded, "docker.io/library/mine:latest"]
