"""Which feeds count as compared with a peer since some time."""

from typing import Any

import pytest

from lichen.gossip import events
from lichen.gossip.limits import EBT_ANSWER_S_MAX

RELAY = 1
FEED = 2
STRANGER = 9
DAY_S = 86_400.0


@pytest.fixture
def core(make_probe: Any) -> Any:
    probe = make_probe()
    probe.hold(FEED, 3)
    return probe


def has(sequence: int) -> dict[int, int]:
    return {FEED: sequence * 2 + 1}


def is_heard(core: Any, since_s: float = 0, *, slept_s: float = 0) -> bool:
    return not core.node.unheard([core.ids[FEED]], since_s, core.now + slept_s)


def test_without_a_connection_only_the_own_feed_is_heard(core: Any) -> None:
    assert core.node.unheard(core.ids[:3], 0, core.now) == core.ids[1:3]


@pytest.mark.parametrize(
    ("notes", "expected"),
    [(has(3), True), (has(2), True), (has(4), False), (has(0), False), ({FEED: -1}, False)],
)
def test_a_peer_must_carry_the_feed_and_have_no_more(core: Any, notes: Any, expected: bool) -> None:
    core.connect_ebt(RELAY, notes)
    core.wait(5)
    assert is_heard(core, core.now) == expected


def test_an_empty_feed_is_heard_from_its_author(core: Any) -> None:
    core.connect_ebt(RELAY, {RELAY: 0, 3: 0})
    assert core.node.unheard([core.ids[RELAY], core.ids[3]], 0, core.now) == [core.ids[3]]


def test_it_is_not_heard_while_another_peer_has_more(core: Any) -> None:
    core.connect_ebt(RELAY, has(3))
    core.connect_ebt(3, has(4))
    assert not is_heard(core)


def test_messages_count_once_stored_even_after_the_connection_has_closed(core: Any) -> None:
    connection = core.connect_ebt(RELAY, has(4))
    pending = core.give(connection, core.message(FEED, 4))
    core.dispatch(events.Disconnected(connection, "goodbye"), after_s=2)
    closed_s = core.now
    assert not is_heard(core)
    core.out = pending
    core.ingest()
    core.wait(5)
    assert is_heard(core, closed_s)
    assert not is_heard(core, closed_s + 1)


@pytest.mark.parametrize(("answer", "expected"), [(7, True), (-1, False)])
@pytest.mark.parametrize("is_early", [True, False])
@pytest.mark.parametrize("is_fellow", [True, False])
def test_an_unchanged_feed_is_noted_and_counts_only_by_the_answer(
    core: Any, is_fellow: bool, is_early: bool, answer: int, expected: bool
) -> None:
    feed = core.ids[FEED]
    wish = events.FellowsChanged({feed: True}) if is_fellow else events.ComparisonsWanted((feed,))
    if is_early:
        core.dispatch(wish)
    connection = core.connect(RELAY, saved={feed: 3})
    assert (FEED in core.notes(core.say(connection, {}))) == is_early
    if not is_early:
        assert FEED in core.notes(core.dispatch(wish))
    assert not is_heard(core)
    core.say(connection, {feed: answer})
    assert is_heard(core) == expected


def test_a_connection_from_before_sleep_counts_only_once_it_answers(core: Any) -> None:
    connection = core.connect_ebt(RELAY, has(3))
    deadline_s = core.now + DAY_S
    assert not is_heard(core, deadline_s, slept_s=2 * DAY_S)
    core.dispatch(events.ClockSet(2 * DAY_S * 1000))
    core.dispatch(events.Resumed())
    assert not is_heard(core, deadline_s, slept_s=2 * DAY_S)
    core.answer_probe(connection)
    assert is_heard(core, deadline_s, slept_s=2 * DAY_S)


def test_a_dead_connection_counts_until_its_last_sign_of_life(core: Any) -> None:
    core.connect_ebt(RELAY, has(3))
    alive_s = core.now
    core.dispatch(events.Resumed(), after_s=60)
    assert core.closed(core.wait(10)) == ["no-answer"]
    assert is_heard(core, alive_s)
    assert not is_heard(core, alive_s + 1)


def test_strangers_who_dial_in_and_forgers_do_not_count(make_probe: Any) -> None:
    core = make_probe(distrusted=(RELAY,))
    core.hold(FEED, 3)
    core.connect_ebt(RELAY, has(3))
    connection = core.connect(STRANGER, is_client=False)
    core.call(connection, "ebt", "replicate", args=b'[{"version":3}]')
    core.say(connection, {core.ids[FEED]: 7}, call=-1)
    assert not is_heard(core)
    core.connect_ebt(STRANGER + 1, has(3))
    assert is_heard(core)


def test_history_streams_do_not_count(core: Any) -> None:
    connection = core.connect(RELAY)
    streams = core.opened(core.wait(EBT_ANSWER_S_MAX + 1))
    (stream,) = [call for call in streams if core.ids[FEED].encode() in call.args]
    core.give(connection, core.message(FEED, 4), call=stream.call)
    core.ingest()
    assert core.log.received(core.ids[FEED]) == 4
    assert not is_heard(core)


def test_a_paused_feed_is_not_heard(core: Any) -> None:
    core.connect_ebt(RELAY, has(3))
    core.dispatch(events.FeedsSought("limit", {}, 0, stopped=(core.ids[FEED],)))
    assert core.node.is_paused(core.ids[FEED])
    assert not is_heard(core)
