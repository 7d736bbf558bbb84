"""Fields that this release has switched off are dropped, unless the stored object has them."""

import copy

from tests.support.objects import pod

from navarch.api import features
from navarch.api.core.pod import KIND as POD


def test_a_pod_of_the_next_release_keeps_its_fields_in_this_one() -> None:
    source = {"clusterTrustBundle": {"name": "a", "path": "ca.pem"}}
    old = pod("a", volumes=[{"name": "v", "projected": {"sources": [source]}}])
    updated, created = copy.deepcopy(old), copy.deepcopy(old)
    assert POD.disable
    for new, before in ((updated, old), (created, None)):
        POD.defaults(new)
        POD.disable(new, before, features.NONE)
    assert [each["spec"]["volumes"][0]["projected"]["sources"] for each in (updated, created)] == [[source], [{}]]
