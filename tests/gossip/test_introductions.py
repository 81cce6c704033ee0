"""What a stranger is asked for its name, and how much of its answer is heard."""

from typing import Any

import orjson
import pytest

from lichen.gossip import effects, events
from lichen.gossip.calls.introductions import ANSWER_S_MAX, BYTES_MAX, MESSAGES_MAX
from lichen.wire.events import EndCall, OpenCall

STRANGER = 77


def questions(brain: Any) -> list[Any]:
    calls = brain.commands(OpenCall, brain.everything)
    return [each for each in calls if each.name == ("createHistoryStream",)]


def about(author: str, subject: str, name: Any) -> bytes:
    content = {"type": "about", "about": subject, "name": name}
    return orjson.dumps({"author": author, "content": content})


@pytest.fixture
def asked(make_probe: Any) -> Any:
    brain = make_probe()
    connection = brain.connect_ebt(STRANGER, {STRANGER: 2 * 5_000})
    brain.wait(5)
    assert not questions(brain)
    peer = brain.node.snapshot().peers[0].peer
    brain.tell(events.IntroductionWanted(peer))
    brain.wait(1)
    return brain, connection, peer


def test_both_ends_of_a_long_feed_are_read_once_and_not_stored(asked: Any) -> None:
    brain, connection, peer = asked
    for name in ("old", "new"):
        call = questions(brain)[-1].call
        odd = [about(peer, brain.own, "x"), about(brain.own, peer, "x"), about(peer, peer, 5)]
        items = [about(peer, peer, name), *odd, b'{"a":' + b"[" * 100_000, b'{"author":"\xff"}']
        brain.give(connection, *items, *[b"1"] * (MESSAGES_MAX - len(items)), call=call)
        brain.end(connection, call)
    brain.tell(events.IntroductionWanted(peer))
    brain.wait(5)
    assert [orjson.loads(each.args)[0]["seq"] for each in questions(brain)] == [1, 4_001]
    assert brain.node.introductions() == {peer: {"name": "new"}}
    assert not brain.of(effects.Ingest, brain.everything)


@pytest.mark.parametrize(
    ("count", "size", "silence_s"), [(MESSAGES_MAX, 1, 0), (1, BYTES_MAX, 0), (0, 0, ANSWER_S_MAX)]
)
def test_an_answer_has_limits(asked: Any, count: int, size: int, silence_s: float) -> None:
    brain, connection, peer = asked
    call = questions(brain)[0].call
    brain.give(connection, about(peer, peer, "early"), *[b"1" * size] * count, call=call)
    brain.wait(silence_s)
    brain.give(connection, about(peer, peer, "late"), call=call)
    assert EndCall(call, None) in brain.commands(EndCall, brain.everything)
    assert brain.node.introductions() == {peer: {"name": "early"}}
