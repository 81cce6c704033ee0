"""A mirror between JavaScript peers that are never connected at the same time."""

import pytest
from peers import wait_until
from scenes import SYNC_S_MAX, MakePeer

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("kind", ["modern", pytest.param("legacy", marks=pytest.mark.campaign)])
def test_a_mirror_passes_on_a_feed_that_was_paused(make_peer: MakePeer, kind: str) -> None:
    mirror = make_peer("lichen")
    author = make_peer(kind)
    reader = make_peer(kind)
    blob = author.add_blob(b"map")
    for _ in range(5):
        author.publish({"type": "post", "text": f"[map]({blob})"})
    mirror.call("mirror.quota", {"perFeed": 1})
    mirror.call("mirror.add", {"ids": [author.feed]})
    author.connect(mirror.address)
    mirror.wait_for({author.feed: 1})
    mirror.call("mirror.quota", {"perFeed": 10**6})
    mirror.wait_for({author.feed: 5})
    wait_until(lambda: mirror.has_blob(blob), SYNC_S_MAX)
    author.stop()
    reader.follow(author.feed)
    reader.connect(mirror.address)
    reader.wait_for({author.feed: 5})
    reader.want_blob(blob)
    wait_until(lambda: reader.has_blob(blob), SYNC_S_MAX)
