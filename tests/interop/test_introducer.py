"""An introducer among JavaScript peers, which neither know its call nor take it for a room."""

from pathlib import Path
from typing import Any

import pytest
from lichen_room import LichenRoom
from peers import wait_until

pytestmark = pytest.mark.slow


POST = {"type": "post", "text": "hello"}


def saved_types(peer: Any) -> dict[str, str | None]:
    """Return what ssb-conn has saved as the type of each peer."""
    return {data["key"]: data.get("type") for _, data in peer.call("savedPeers")}


@pytest.mark.parametrize("kind", ["modern", "legacy"])
def test_a_javascript_friend_is_not_disturbed(make_peer: Any, kind: str, tmp_path: Path) -> None:
    ida = make_peer("lichen")
    script = make_peer(kind, invites=kind == "modern")
    ida.call("lichen.setReach", {"way": "introducer", "on": True})
    ida.follow(script.feed)
    script.follow(ida.feed)
    if kind == "modern":
        script.call("remember", ida.address)
    script.connect(ida.address)
    ida.wait_for({script.feed: 1})  # the follow is mutual now, and the offer is made
    ida.publish(POST)
    script.wait_for({ida.feed: 2})
    script.publish(POST)
    ida.wait_for({script.feed: 2})
    assert ida.connected() == [script.feed]
    assert "introduce" not in script.printed
    if kind == "modern":
        with LichenRoom(tmp_path / "room") as room:  # one that it does save as a room
            script.call("remember", room.address)
            script.connect(room.address)
            wait_until(lambda: "room" in saved_types(script).values())
            assert saved_types(script) == {ida.feed: None, room.feed: "room"}
