"""Strangers who call, and claim a friend's feed, cannot keep us from asking the friend for it."""

from typing import Any

import pytest

from lichen.gossip.effects import Send
from lichen.gossip.exchange.notes import encode_note
from lichen.gossip.limits import FEED_STALL_S, STALL_S

FRIEND = 1
WAIT_S = int(FEED_STALL_S + 2 * STALL_S)


def call_and_claim(probe: Any, number: int) -> Any:
    connection = probe.connect(number, is_client=False)
    probe.call(connection, "ebt", "replicate", args=b'[{"version":3}]')
    probe.say(connection, {probe.ids[FRIEND]: encode_note(number, receives=False)}, call=-1)
    return connection


@pytest.mark.parametrize("trick", ["new names outbid each other", "messages after a gap"])
def test_the_friend_is_asked_for_its_new_message(make_probe: Any, trick: str) -> None:
    probe = make_probe()
    liar = call_and_claim(probe, 100)
    friend = probe.connect_ebt(FRIEND, {FRIEND: encode_note(1, receives=False)})
    probe.everything.clear()
    for second in range(WAIT_S):
        if trick == "messages after a gap":
            probe.give(liar, probe.message(FRIEND, 50), call=-1)
            probe.ingest()
        else:
            call_and_claim(probe, 101 + second)
        probe.wait(1)
    sent = [send for send in probe.of(Send, probe.everything) if send.connection == friend]
    assert encode_note(0, receives=True) in [probe.notes([send]).get(FRIEND) for send in sent]


def test_a_caller_who_delivers_remains_the_source(make_probe: Any) -> None:
    probe = make_probe()
    caller = call_and_claim(probe, 100)
    friend = probe.connect_ebt(FRIEND, {FRIEND: encode_note(100, receives=False)})
    probe.everything.clear()
    for sequence in range(1, 2 * WAIT_S):
        probe.give(caller, probe.message(FRIEND, sequence), call=-1)
        probe.ingest()
        probe.wait(1)
    sent = [send for send in probe.of(Send, probe.everything) if send.connection == friend]
    assert all(probe.notes([send]).get(FRIEND, 1) % 2 for send in sent)
