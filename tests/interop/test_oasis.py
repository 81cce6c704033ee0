"""Messages of Oasis through ssb-private, the plug-in that it uses. npm does not have Oasis."""

from pathlib import Path

import orjson
import pytest
from scenes import SYNC_S_MAX, MakePeer, befriend

import install

pytestmark = pytest.mark.slow


def test_private_messages_and_tombstones(make_peer: MakePeer) -> None:
    plugin = install.modules("private") / "ssb-private"
    preload = f"NODE_OPTIONS=--require={Path(__file__).with_name('private-plugin.js')}"
    lichen = make_peer("lichen")
    other = make_peer("legacy", within=("env", preload, f"PRIVATE_PLUGIN={plugin}"))
    befriend(lichen, other)
    both = [other.feed, lichen.feed]
    chat = {"people": [other.feed]}
    letter = {"type": "post", "to": both, "subject": "Ladder", "text": "Hi", "private": True}
    gone, _kept = (other.call("publishFor", letter, both)["key"] for _ in range(2))
    other.call("publishFor", {"type": "tombstone", "target": gone, "private": True}, both)
    ours = lichen.call("private.write", {**chat, "text": "Hello"})["message"]
    lichen.connect(other.address)
    lichen.wait_for({other.feed: 4}, SYNC_S_MAX)
    other.wait_for({lichen.feed: 2}, SYNC_S_MAX)

    read = map(orjson.loads, lichen.source("private.messages", chat))
    their_texts = [
        (message.get("subject"), message["text"])
        for message in read
        if message["author"] == other.feed
    ]
    assert their_texts == [(None, ""), ("Ladder", "Hi")]
    content = other.call("unbox", ours)["value"]["content"]
    assert (content["private"], content["to"]) == (True, sorted(both))
