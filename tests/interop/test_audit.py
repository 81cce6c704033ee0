"""Messages that wait for the audit of their signatures: JavaScript peers get them afterwards.

A Lichen peer receives them, verified by chain, from a JavaScript peer, and is stopped in the middle
of its audit. Others then get only the audited part from it, and later all messages, byte for byte.
"""

import pytest
from lichen_peer import HeldPeer
from peers import Peer, wait_until
from scenes import SYNC_S_MAX, MakePeer, assert_same_feed, make_contents, wait_for_connection
from sizes import sized

pytestmark = pytest.mark.slow


KINDS = ("modern", *sized((), ("legacy",)), "legacy-without-ebt")
MESSAGES = sized(1500, 2200)
AUDITED_MIN = 800
"""The audit stops shortly before message 1,000."""


def hold_in_mid_audit(make_peer: MakePeer, author: Peer) -> HeldPeer:
    """Return a Lichen that has a feed and has audited a part of it."""
    held: HeldPeer = make_peer("lichen-held")
    held.follow(author.feed)
    held.connect(author.address)
    held.wait_for({author.feed: MESSAGES}, SYNC_S_MAX)
    # An audit yields to all other work, for seconds at a time on a busy machine.
    wait_until(lambda: 0 < held.unaudited() < MESSAGES * 4 // 5, SYNC_S_MAX * 3)
    return held


def assert_no_more_comes(held: HeldPeer, reader: Peer, feed: str) -> None:
    """Assert that a peer gets the audited messages, and that these are not all."""
    wait_until(lambda: reader.received(feed) >= AUDITED_MIN, SYNC_S_MAX)
    later = held.publish_many([{"type": "post", "text": "after what it was willing to send"}])
    reader.wait_for({held.feed: later}, SYNC_S_MAX)
    assert reader.received(feed) <= MESSAGES - held.unaudited()
    assert held.unaudited()


@pytest.fixture
def author(make_peer: MakePeer) -> Peer:
    """Return a JavaScript peer that has written much."""
    peer = make_peer("modern")
    assert peer.publish_many(make_contents(MESSAGES)) == MESSAGES
    return peer


@pytest.mark.parametrize("kind", KINDS)
def test_a_javascript_peer_gets_everything_from_a_lichen_in_mid_audit(
    make_peer: MakePeer, author: Peer, kind: str
) -> None:
    held = hold_in_mid_audit(make_peer, author)
    reader = make_peer(kind)
    for feed in (author.feed, held.feed):
        reader.follow(feed)
    reader.connect(held.address)
    wait_for_connection(held, reader)
    assert_no_more_comes(held, reader, author.feed)
    held.let_go()
    reader.wait_for({author.feed: MESSAGES}, SYNC_S_MAX)
    assert_same_feed(author.feed, author, reader, MESSAGES)
    author.publish({"type": "post", "text": "live ✨"})
    reader.wait_for({author.feed: MESSAGES + 1}, SYNC_S_MAX)
    assert_same_feed(author.feed, held, reader, MESSAGES + 1)


def test_a_lichen_that_has_it_chain_first_from_another_serves_it_on(
    make_peer: MakePeer, author: Peer
) -> None:
    held = hold_in_mid_audit(make_peer, author)
    second = make_peer("lichen")
    reader = make_peer("legacy")
    for feed in (author.feed, held.feed):
        second.follow(feed)
        reader.follow(feed)
    second.connect(held.address)
    reader.connect(second.address)
    wait_for_connection(second, reader)
    assert_no_more_comes(held, reader, author.feed)
    held.let_go()
    reader.wait_for({author.feed: MESSAGES}, SYNC_S_MAX)
    for peer in (held, second, reader):
        assert_same_feed(author.feed, author, peer, MESSAGES)
