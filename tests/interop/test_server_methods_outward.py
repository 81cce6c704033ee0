"""The methods of ssb-server that involve another peer, with a real ssb-server as that peer."""

from typing import Any

import pytest

pytestmark = pytest.mark.slow


def test_out_of_order_and_invites(make_peer: Any) -> None:
    script = make_peer("legacy", invites=True, host="127.0.0.1")
    peer = make_peer("lichen")
    key = script.call("publish", {"type": "post", "text": "grün 🌿"})
    peer.call("gossip.connect", script.address)
    message = peer.call("ooo.get", {"id": key, "timeout": 0})
    assert message["value"]["content"]["text"] == "grün 🌿"
    assert peer.call("getVectorClock") == {}

    script.call("invoke", "invite", "accept", peer._local().call("invite.create", 1).decode())
    assert peer.call("friends.get", {"dest": script.feed}) == {peer.feed: True}
