"""Which images a Dockerfile needs, and how the nodes' images become one list."""

from __future__ import annotations

import pytest

from navarch.cluster.images.dockerfile import needed_images
from navarch.cluster.images.inventory import listed, meant
from navarch.machinery.image_names import short
from navarch.machinery.types import Obj


@pytest.mark.parametrize(
    ("text", "needed"),
    [
        ("FROM scratch", ""),
        ("# FROM no\nfrom --platform=$BUILDPLATFORM \\\n# a remark\n  nginx", "nginx:latest"),
        ("FROM a:1 AS Build\nFROM build\nCOPY --from=0 x y\nCOPY --from=build x y\nCOPY --from=b:2 x y", "a:1 b:2"),
        ("FROM nginx AS nginx\nFROM nginx", "nginx:latest"),
        ('ARG V=1\nARG GIVEN=no\nARG BASE="a:$V"\nFROM ${BASE}-$GIVEN\nARG V=2\nFROM b:${V}${NONE:-x}', "a:1-yes b:1x"),
        ("FROM a\nRUN --mount=type=bind,from=b,target=/x true", "a:latest b:latest"),
        ("FROM a\nRUN python <<EOF\nfrom os import path\nEOF\n", "a:latest"),
        ("FROM\nFROM Not/A/Name", ""),
    ],
)
def test_the_images_that_a_dockerfile_needs(text: str, needed: str) -> None:
    assert [*map(short, needed_images(text, {"GIVEN": "yes"}))] == needed.split()


def pod(name: str, node: str, runs: str, phase: str = "Running") -> Obj:
    return {
        "metadata": {"namespace": "a", "name": name},
        "spec": {"nodeName": node, "containers": [{"name": "c", "image": "x.test/app"}]},
        "status": {"phase": phase, "containerStatuses": [{"name": "c", "imageID": runs}]},
    }


def test_pods_count_for_the_image_that_they_run_and_not_for_its_tag() -> None:
    names = {"repo_tags": ["x.test/app:latest"], "repo_digests": ["x.test/app@sha256:n"]}
    new, old = {"id": "sha256:abcdef12", **names}, {"id": "sha256:0", "repo_digests": ["x.test/app@sha256:o"]}
    pods = [
        pod("before", "one", "x.test/app@sha256:o"),
        pod("waits", "two", ""),
        pod("there", "far", "x.test/app@sha256:n"),
        pod("ended", "one", "x.test/app@sha256:n", "Succeeded"),
    ]
    images = listed({"one": [new, old], "two": [new], "far": [names]}, {"x.test/app:latest": "built"}, pods)
    assert [(each.name, each.origin, each.nodes, each.pods) for each in images] == [
        ("x.test/app:latest", "built", ["one", "two", "far"], ["a/there", "a/waits"]),
        ("x.test/app@sha256:o", "", ["one"], ["a/before"]),
    ]
    assert meant("x.test/app", images) == meant("abcdef", images) == images[:1]
    assert not meant("abc", images)


def test_a_pod_uses_only_the_name_that_it_asks_for() -> None:
    image = {"id": "sha256:a", "repo_tags": ["x.test/app:1", "x.test/alias:1"]}
    pod = {
        "metadata": {"namespace": "a", "name": "p"},
        "spec": {"nodeName": "one", "containers": [{"name": "c", "image": "x.test/app:1"}]},
        "status": {"containerStatuses": [{"name": "c", "imageID": "sha256:a"}]},
    }
    assert [each.pods for each in listed({"one": [image]}, {}, [pod])] == [[], ["a/p"]]
