"""A JavaScript peer that nobody follows shows its name and picture once it is dialled."""

import pytest
from peers import wait_until
from scenes import SYNC_S_MAX, MakePeer

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("kind", ["modern", "legacy"])
def test_a_stranger_has_a_name_and_a_picture(make_peer: MakePeer, kind: str) -> None:
    lichen = make_peer("lichen")
    other = make_peer(kind)
    image = other.add_blob(b"a picture")
    other.publish({"type": "about", "about": other.feed, "name": "Anna", "image": {"link": image}})
    lichen.connect(other.address)
    wait_until(lambda: lichen.has_blob(image), SYNC_S_MAX)
    assert lichen.call("social.names", {"ids": [other.feed]}) == {other.feed: "Anna"}
    assert lichen.received(other.feed) == 0
    lichen.follow(other.feed)
    lichen.wait_for({other.feed: 1}, SYNC_S_MAX)
