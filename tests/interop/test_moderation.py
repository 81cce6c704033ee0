"""Activity and private blocks together with the JavaScript stack of Manyverse."""

import shutil
from pathlib import Path

import pytest
from peers import wait_until
from scenes import SYNC_S_MAX, MakePeer, befriend

pytestmark = pytest.mark.slow


METHODS = Path(__file__).with_name("friends.js")


def test_answers_reach_activity_and_a_follow_outlives_a_private_block(
    make_peer: MakePeer, tmp_path: Path
) -> None:
    lichen = make_peer("lichen")
    other = make_peer("modern", within=("env", f"NODE_OPTIONS=--require={METHODS}"))
    friend = other.feed
    befriend(lichen, other)
    root = lichen.call("publish", {"type": "post", "text": "Bread"})["key"]
    lichen.connect(other.address)
    other.wait_for({lichen.feed: 2}, SYNC_S_MAX)
    other.publish({"type": "post", "text": "Yes", "root": root, "branch": root})
    other.publish({"type": "vote", "vote": {"link": root, "value": 1, "expression": "Like"}})
    kinds = ["reaction", "reply", "follow"]
    wait_until(
        lambda: [activity["kind"] for activity in lichen.call("activity.list")["items"]] == kinds
    )

    # The JavaScript peer starts afresh with the owner's key, as after a migration.
    other.kill()
    shutil.rmtree(other.home)
    other.home.mkdir()
    shutil.copy(lichen.home / "secret", other.home)
    other.start()

    def decide(method: str, relation: list[bool]) -> None:
        lichen.call(method, {"id": friend, "private": True, "reason": "Rude"})
        request = {"id": lichen.feed, "seq": other.received(lichen.feed) + 1}
        file = tmp_path / "own.jsonl"
        file.write_bytes(b"\n".join(lichen.source("createHistoryStream", request)))
        other.load(file)
        wait_until(lambda: other.call("relation", friend) == relation)

    decide("moderation.mute", [True, False])
    decide("moderation.block", [False, True])
    decide("moderation.unblock", [True, False])
