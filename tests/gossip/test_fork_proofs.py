"""The proof of a fork reaches the feed's author, who believes only signatures."""

from typing import Any

import orjson
import pytest

from lichen.gossip import effects, events
from lichen.gossip.calls.forks import FORK_PROOF
from lichen.lab.world.formats import encode_message
from lichen.wire.events import CallKind


def prove(probe: Any, connection: int, author: int) -> list[Any]:
    texts = probe.message(author, 2), encode_message(probe.ids[author], 2, {"type": "vote"})
    args = orjson.dumps([[text.decode() for text in texts]])
    probe.call(connection, *FORK_PROOF, args=args, kind=CallKind.ASYNC)
    return list(probe.of(effects.Ingest))


def test_one_proof_is_taken_from_a_connection_and_only_of_the_own_feed(make_probe: Any) -> None:
    probe = make_probe()
    probe.hold(0, 2)
    assert prove(probe, probe.connect_ebt(1), author=2) == []
    friend = probe.connect_ebt(2)
    (ingest,) = prove(probe, friend, author=0)
    assert (len(ingest.batch), ingest.verifies_all) == (2, True)
    assert prove(probe, friend, author=0) == []


def test_a_proof_waits_for_the_returning_feed(make_probe: Any) -> None:
    probe = make_probe(is_guarded=True)
    friend = probe.connect_ebt(1, {0: 4})
    assert prove(probe, friend, author=0) == []
    probe.give(friend, probe.message(0, 1), probe.message(0, 2))
    probe.ingest()
    probe.ingest()
    assert probe.own in probe.log.forked


@pytest.mark.parametrize("args", [b"", b"[1]", b"[[]]", b'[[1,"{"]]', b'[["\\ud800"]]'])
def test_anything_else_is_ignored(make_probe: Any, args: bytes) -> None:
    probe = make_probe()
    probe.call(probe.connect_ebt(1), *FORK_PROOF, args=args, kind=CallKind.ASYNC)
    assert not probe.of(effects.Ingest)
    assert not probe.closed()


def test_a_branch_is_not_spread_until_the_owner_continues_it(make_probe: Any) -> None:
    probe = make_probe()
    probe.hold(0, 2)
    prove(probe, probe.connect_ebt(1), author=0)
    probe.ingest()
    probe.connect_ebt(2, {0: 2})
    assert probe.runs() == []
    assert probe.runs(probe.dispatch(events.GuardLifted())) == [(0, 2, 2)]
