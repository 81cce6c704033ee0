"""The source of a feed changes between JavaScript peers, by notes alone."""

from pathlib import Path

import pytest
from scenes import SYNC_S_MAX, MadeFeed, MakePeer, assert_same_feed, befriend, wait_for_connection

pytestmark = pytest.mark.slow


def test_a_feed_comes_from_whoever_has_news_also_after_a_loss(
    make_peer: MakePeer, tmp_path: Path
) -> None:
    lichen = make_peer("lichen")
    feed = MadeFeed(1)
    others = [make_peer(kind) for kind in ("modern", "legacy", "modern")]
    lichen.follow(feed.id)
    for other in others:
        other.follow(feed.id)
        befriend(lichen, other)
        lichen.connect(other.address)
        wait_for_connection(lichen, other)
    file = tmp_path / "news.jsonl"

    for sequence in range(1, 11):
        file.write_text(feed.write({"type": "post", "text": "news"}).lines[-1] + "\n")
        others[(sequence - 1) % len(others)].load(file)
        for peer in (lichen, *others):
            peer.wait_for({feed.id: sequence}, SYNC_S_MAX)
        if sequence == 6:
            others.pop().kill()

    for other in others:
        assert_same_feed(feed.id, lichen, other, 10)
