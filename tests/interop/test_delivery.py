"""A private message counts as delivered once a JavaScript recipient has it."""

from typing import Any

import orjson
import pytest
from peers import wait_until
from scenes import MakePeer, befriend

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("kind", ["modern", "legacy"])
def test_a_javascript_recipient_confirms_it(make_peer: MakePeer, kind: str) -> None:
    lichen = make_peer("lichen")
    other = make_peer(kind)
    befriend(lichen, other)
    lichen.call("private.write", {"people": [other.feed], "text": "The ferry is late."})

    def delivery() -> Any:
        (message,) = lichen.source("private.messages", {"people": [other.feed]})
        return orjson.loads(message)["delivery"]

    assert delivery() == {"state": "waiting", "reached": [], "pending": [other.feed]}
    lichen.connect(other.address)
    wait_until(lambda: delivery()["state"] == "delivered")
    assert other.received(lichen.feed) == 2
