"""What the data of a release without expenses signs after the update."""

import pytest
from releases import Release
from replay import Machine

pytestmark = pytest.mark.slow


WITHOUT_EXPENSES = Release("f7ebb7a9")


@pytest.mark.parametrize("release", [WITHOUT_EXPENSES], ids=str)
def test_the_update_signs_nothing_until_the_owner_writes(
    release: Release, machine: Machine
) -> None:
    with machine.peer("anna") as peer:
        last = release.ids["clock"][peer.id]
        circle = next(listed for listed in peer.call("circles.list") if listed["group"])
        peer.call("lichen.sync", {})
        assert peer.published_after(last) == []
        for _ in range(2):
            peer.call("publish", {"type": "post", "text": "Hello", "recps": [circle["group"]]})
        reads, *posts = peer.published_after(last)
    assert (reads["type"], reads["circle"], reads["reads"]) == ("circle-member", circle["id"], 3)
    assert [post["type"] for post in posts] == ["post", "post"]
