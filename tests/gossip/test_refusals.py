"""Feeds that a peer has declined are offered again when they grow, but not for ever."""

from typing import Any

import pytest

from lichen.feed.message import FeedId
from lichen.gossip import effects, events
from lichen.gossip.limits import REMINDED_SESSIONS_MAX, REMINDERS_PER_SESSION_MAX

OWN = 0
PEER = 1
AUTHOR = 2


def disconnect(probe: Any, connection: int) -> dict[FeedId, int]:
    """Close a connection, and return the clock that is saved for its peer."""
    probe.dispatch(events.Disconnected(connection, "gone"))
    (saved,) = probe.of(effects.SaveClock)
    return dict(saved.clock)


def reconnect(probe: Any, clock: dict[FeedId, int]) -> tuple[int, dict[int, int]]:
    """Connect to a peer whose first notes are empty; return the connection and our notes."""
    connection = probe.connect(PEER, saved=clock)
    return connection, probe.notes(probe.say(connection, {}))


def grow(probe: Any, feed: int) -> dict[int, int]:
    """Add a message to a feed, and return the notes that this causes."""
    notes: dict[int, int] = probe.notes(probe.publish() if feed == OWN else probe.grow(feed))
    return notes


@pytest.mark.parametrize("feed", [OWN, AUTHOR])
def test_a_declined_feed_is_noted_when_it_grows_and_sent_on_request(
    make_probe: Any, feed: int
) -> None:
    probe = make_probe()
    connection = probe.connect_ebt(PEER, {feed: -1})
    assert grow(probe, feed) == {feed: 3}
    assert probe.runs() == []
    assert probe.runs(probe.say(connection, {probe.ids[feed]: 0})) == [(feed, 1, 1)]


def test_a_feed_that_grew_while_the_refusal_was_on_its_way_is_noted(make_probe: Any) -> None:
    probe = make_probe()
    connection = probe.connect_ebt(PEER)
    assert grow(probe, AUTHOR) == {}
    assert probe.notes(probe.say(connection, {probe.ids[AUTHOR]: -1})) == {AUTHOR: 3}
    assert probe.notes(probe.say(connection, {probe.ids[AUTHOR]: -1})) == {}


def test_of_many_declined_feeds_only_those_that_grew_are_noted_later(make_probe: Any) -> None:
    probe = make_probe(follows=900)
    feeds = range(1, 901)
    for feed in feeds:
        probe.hold(feed, 2)
    clock = disconnect(probe, probe.connect_ebt(PEER, dict.fromkeys(feeds, -1)))
    for _ in range(REMINDED_SESSIONS_MAX + 1):
        connection, notes = reconnect(probe, clock)
        assert notes.keys() == {OWN}
        clock = disconnect(probe, connection)
    grow(probe, AUTHOR)
    assert reconnect(probe, clock)[1] == {OWN: 0, AUTHOR: 7}


def test_a_refusal_saved_by_an_earlier_version_is_asked_about(make_probe: Any) -> None:
    probe = make_probe()
    probe.hold(AUTHOR, 4)
    assert reconnect(probe, {probe.ids[AUTHOR]: -1})[1][AUTHOR] == 9


def test_a_reminder_without_an_answer_is_repeated_in_the_next_session(make_probe: Any) -> None:
    probe = make_probe()
    connection = probe.connect_ebt(PEER, {AUTHOR: -1})
    assert grow(probe, AUTHOR) == {AUTHOR: 3}
    assert reconnect(probe, disconnect(probe, connection))[1][AUTHOR] == 3


@pytest.mark.parametrize("answers", [True, False])
def test_reminders_end_until_the_peer_has_asked_for_the_feed(
    make_probe: Any, answers: bool
) -> None:
    probe = make_probe()
    refusal = {probe.ids[AUTHOR]: -1}
    connection = probe.connect_ebt(PEER, {AUTHOR: -1})
    reminder_count = 0
    for _session in range(10):
        for _message in range(10):
            reminder_count += AUTHOR in grow(probe, AUTHOR)
            if answers:
                assert probe.notes(probe.say(connection, refusal)) == {}
        connection, notes = reconnect(probe, disconnect(probe, connection))
        reminder_count += AUTHOR in notes
    assert reminder_count == REMINDED_SESSIONS_MAX * REMINDERS_PER_SESSION_MAX

    probe.say(connection, {probe.ids[AUTHOR]: 2 * 100})
    probe.say(connection, refusal)
    assert AUTHOR in grow(probe, AUTHOR)
