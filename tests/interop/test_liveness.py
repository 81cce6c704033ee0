"""A connection that may be dead is probed with a call, which every real peer must answer."""

import pytest
from peers import Peer
from scenes import MakePeer, wait_for_connection
from sizes import crossed

pytestmark = pytest.mark.slow


def since(lichen: Peer) -> list[float]:
    return [peer["since_s"] for peer in lichen.call("conn.peers")]  # type: ignore[union-attr]


@pytest.mark.parametrize(
    ("kind", "who_dials"), crossed(["modern", "legacy", "lichen"], ["lichen", "other"])
)
def test_a_living_peer_is_not_taken_for_dead(
    make_peer: MakePeer, kind: str, who_dials: str
) -> None:
    lichen = make_peer("lichen")
    other = make_peer(kind)
    if who_dials == "lichen":
        lichen.connect(other.address)
    else:
        other.connect(lichen.address)
    wait_for_connection(lichen, other)
    before = since(lichen)
    lichen.connect(other.address)
    # The date is computed from two clocks for each answer, and rounded to a millisecond.
    same = pytest.approx(before, abs=0.0015)
    assert since(lichen) == same, "the same connection, and it has answered"
