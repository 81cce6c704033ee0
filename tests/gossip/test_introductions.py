"""How a stranger's profile is requested, and the limits on its answer."""

from typing import Any

import orjson
import pytest

from lichen.feed.content import Contact
from lichen.feed.refs import blob_id_from_bytes
from lichen.gossip import effects, events
from lichen.gossip.calls.introductions import ANSWER_S_MAX, BYTES_MAX, MESSAGES_MAX
from lichen.gossip.exchange.replication import BLOCK
from lichen.wire.events import EndCall, OpenCall

STRANGER = 77
PICTURE = blob_id_from_bytes(bytes(range(32)))


def questions(core: Any) -> list[Any]:
    calls = core.commands(OpenCall, core.everything)
    return [call for call in calls if call.name == ("createHistoryStream",)]


def about(author: str, subject: str, name: Any) -> bytes:
    content = {"type": "about", "about": subject, "name": name}
    return orjson.dumps({"author": author, "content": content})


@pytest.fixture
def asked(make_probe: Any) -> Any:
    core = make_probe()
    connection = core.connect_ebt(STRANGER, {STRANGER: 2 * 5_000})
    core.wait(5)
    assert not questions(core)
    peer = core.node.snapshot().peers[0].peer
    core.dispatch(events.IntroductionWanted(peer))
    core.wait(1)
    return core, connection, peer


def test_both_ends_of_a_long_feed_are_read_once_and_not_stored(asked: Any) -> None:
    core, connection, peer = asked
    for name in ("old", "new"):
        call = questions(core)[-1].call
        odd = [about(peer, core.own, "x"), about(core.own, peer, "x"), about(peer, peer, 5)]
        items = [about(peer, peer, name), *odd, b'{"a":' + b"[" * 100_000, b'{"author":"\xff"}']
        core.give(connection, *items, *[b"1"] * (MESSAGES_MAX - len(items)), call=call)
        core.end(connection, call)
    core.dispatch(events.IntroductionWanted(peer))
    core.wait(5)
    assert [orjson.loads(call.args)[0]["seq"] for call in questions(core)] == [1, 4_001]
    assert core.node.introductions() == {peer: {"name": "new"}}
    assert not core.of(effects.Ingest, core.everything)


@pytest.mark.parametrize(
    ("count", "size", "silence_s"), [(MESSAGES_MAX, 1, 0), (1, BYTES_MAX, 0), (0, 0, ANSWER_S_MAX)]
)
def test_an_answer_has_limits(asked: Any, count: int, size: int, silence_s: float) -> None:
    core, connection, peer = asked
    call = questions(core)[0].call
    core.give(connection, about(peer, peer, "early"), *[b"1" * size] * count, call=call)
    core.wait(silence_s)
    core.give(connection, about(peer, peer, "late"), call=call)
    assert EndCall(call, None) in core.commands(EndCall, core.everything)
    assert core.node.introductions() == {peer: {"name": "early"}}


@pytest.mark.parametrize(
    ("blocked", "is_asked", "is_fetched"),
    [("never", True, True), ("before asking", False, False), ("before the answer", True, False)],
)
def test_a_block_that_arrives_meanwhile_stops_the_request(
    make_probe: Any, blocked: str, is_asked: bool, is_fetched: bool
) -> None:
    core = make_probe(is_guarded=True, keeps_blobs=True)  # a restored peer stays connected
    connection = core.connect_ebt(STRANGER)
    peer = core.ids[STRANGER]
    block = Contact(core.own, peer, BLOCK, 10, is_private=True)
    core.dispatch(events.IntroductionWanted(peer))
    for moment in ("before asking", "before the answer"):
        if moment == blocked:
            core.dispatch(events.Ingested(None, 0, (), contacts=(block,)))
        core.wait(1)
    content = {"type": "about", "about": peer, "image": PICTURE}
    asking = [call for call in questions(core) if orjson.loads(call.args)[0]["id"] == peer]
    for call in asking:
        core.give(connection, orjson.dumps({"author": peer, "content": content}), call=call.call)
        core.end(connection, call.call)
    assert (bool(asking), PICTURE in core.node.blob_wants()) == (is_asked, is_fetched)
