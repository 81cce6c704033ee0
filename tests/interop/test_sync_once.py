"""``lichen sync --once`` without a running peer, against each kind of JavaScript peer."""

import pytest
from lichen_peer import LichenPeer
from scenes import MakePeer, befriend, make_contents

pytestmark = pytest.mark.slow


def test_every_kind_of_peer_confirms_and_is_caught_up_with(make_peer: MakePeer) -> None:
    lichen = make_peer("lichen")
    assert isinstance(lichen, LichenPeer)
    others = [make_peer(kind) for kind in ("modern", "legacy", "legacy-without-ebt")]
    for other in others:
        befriend(lichen, other)
        other.publish_many(make_contents(19))
    newest = lichen.publish_many(make_contents(20))
    lichen.stop()

    peer_options = [f"--peer={other.address}" for other in others]
    (report,) = lichen.command("sync", "--once", "--replicas=3", *peer_options)

    assert (report["replicas"], report["received"], report["isTimedOut"]) == (3, 60, False)
    assert [peer["sequence"] for peer in report["peers"]] == [newest] * 3
    assert [other.received(lichen.feed) for other in others] == [newest] * 3
