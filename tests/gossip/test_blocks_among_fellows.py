"""Blocks among the members of a circle, and the people whom an app keeps syncing with."""

from typing import Any

import orjson
import pytest

from lichen.feed.content import Contact
from lichen.gossip import effects, events
from lichen.gossip.exchange.hosting import Interests
from lichen.gossip.exchange.replication import BLOCK, FOLLOW, SharedMinutes
from lichen.gossip.limits import RESTORED_BLOCK_S
from lichen.wire.events import Answer, CallKind

FOUNDER = 1
MEMBER = 2
OTHER = 3


def relate(probe: Any, source: int, target: int, value: int, sequence: int, **more: Any) -> Any:
    contact = Contact(probe.ids[source], probe.ids[target], value, sequence, **more)
    emitted = probe.dispatch(events.Ingested(None, 0, (), contacts=(contact,)))
    return emitted + probe.wait(1.0)


def join(probe: Any, last_entry: int = 12, **more: Any) -> Any:
    """Be in a circle with the member, and in another one with the other."""
    ids = probe.ids
    minutes = SharedMinutes(frozenset({ids[MEMBER]}), {ids[FOUNDER]: last_entry})
    fellows = {ids[MEMBER]: True, ids[OTHER]: True}
    return probe.dispatch(events.FellowsChanged(fellows, frozenset(ids[1:4]), (minutes,), **more))


@pytest.fixture
def probe(make_probe: Any) -> Any:
    """A core with 20 messages of a founder, whose 15th and 16th block the other two."""
    probe = make_probe()
    probe.hold(FOUNDER, 20)
    relate(probe, FOUNDER, MEMBER, BLOCK, 15)
    relate(probe, FOUNDER, OTHER, BLOCK, 16)
    return probe


@pytest.mark.parametrize(("last_entry", "limit"), [(12, 12), (18, 14)])
def test_a_blocked_member_gets_the_minutes_from_before_the_block(
    probe: Any, last_entry: int, limit: int
) -> None:
    join(probe, last_entry)
    connection = probe.connect_ebt(MEMBER, {FOUNDER: 0})
    assert (probe.notes()[FOUNDER], probe.runs()) == (2 * limit + 1, [(FOUNDER, 1, limit)])
    assert not probe.runs(probe.sent())
    later = probe.say(connection, {probe.ids[FOUNDER]: 2 * limit + 1}) + probe.grow(FOUNDER)
    assert not probe.of(effects.Send, later)

    probe.call(connection, "ebt", "clock", kind=CallKind.ASYNC, number=-1)
    assert orjson.loads(probe.commands(Answer)[0].body) == {probe.ids[FOUNDER]: limit}
    args = orjson.dumps([{"id": probe.ids[FOUNDER], "seq": 10}])
    probe.call(connection, "createHistoryStream", args=args, kind=CallKind.SOURCE, number=-2)
    assert probe.runs() == [(FOUNDER, 10, limit)]
    assert probe.errors(probe.sent()) == [None]


def test_a_member_of_another_circle_gets_nothing(probe: Any) -> None:
    join(probe)
    probe.connect_ebt(OTHER, {FOUNDER: 0})
    assert (probe.notes()[FOUNDER], probe.runs()) == (-1, [])


@pytest.mark.parametrize("host", [MEMBER, OTHER])
def test_a_feed_is_exchanged_with_its_blocked_host_until_it_moves(probe: Any, host: int) -> None:
    probe.connect_ebt(host, {FOUNDER: 0})
    hosted = join(probe, hosts={probe.ids[FOUNDER]: probe.ids[host]})
    assert probe.runs(hosted) == [(FOUNDER, 1, 20)]
    probe.sent()
    join(probe)
    assert not probe.runs(probe.grow(FOUNDER))


def test_an_open_connection_follows_the_minutes_and_an_unblock(probe: Any) -> None:
    probe.connect_ebt(MEMBER, {FOUNDER: 0})
    assert probe.runs(join(probe, 5)) == [(FOUNDER, 1, 5)]
    probe.sent()
    assert probe.runs(join(probe, 12)) == [(FOUNDER, 6, 12)]
    probe.sent()
    assert probe.runs(relate(probe, FOUNDER, MEMBER, FOLLOW, 20)) == [(FOUNDER, 13, 20)]


def test_a_private_block_keeps_a_fellow_until_it_is_made_public(probe: Any) -> None:
    join(probe)
    probe.connect_ebt(MEMBER, {0: 0})
    assert not probe.closed(relate(probe, 0, MEMBER, BLOCK, 10, is_private=True))
    assert probe.runs(probe.publish()) == [(0, 1, 1)]
    assert probe.closed(relate(probe, 0, MEMBER, BLOCK, 11)) == ["blocked"]


@pytest.mark.parametrize("is_hosted", [False, True])
def test_a_private_block_ends_the_connection_with_the_reason_to_keep_it(
    probe: Any, is_hosted: bool
) -> None:
    peer = probe.ids[MEMBER]
    relate(probe, 0, MEMBER, BLOCK, 10, is_private=True)
    assert not probe.node.may_connect(peer)
    if is_hosted:
        members = {probe.ids[9]: Interests({peer: False}, {peer: True})}
        probe.dispatch(events.InterestsChanged(members))
    else:
        join(probe)
    assert probe.node.may_connect(peer)
    probe.connect_ebt(MEMBER)
    ending = events.InterestsChanged({}) if is_hosted else events.FellowsChanged({})
    assert probe.closed(probe.dispatch(ending) + probe.wait(1.0)) == ["blocked"]


def test_a_restored_private_block_waits_for_the_circles(make_probe: Any) -> None:
    probe = make_probe(is_guarded=True)
    block = Contact(probe.own, probe.ids[MEMBER], BLOCK, 10, is_private=True)
    probe.connect_ebt(MEMBER)
    probe.dispatch(events.Ingested(None, 0, (), contacts=(block,)))
    probe.wait(RESTORED_BLOCK_S - 1)
    assert not probe.closed(probe.everything)
    assert probe.closed(probe.wait(5.0)) == ["blocked"]


def test_a_partner_is_a_contact_for_the_host_unless_blocked(probe: Any) -> None:
    partner = probe.ids[OTHER]
    relate(probe, 0, OTHER, -2, 10)
    probe.dispatch(events.FeedsSought("market", {partner: 1e9}, 1e9, is_private=True))
    assert partner not in probe.node.interests().contacts
    probe.dispatch(events.PartnersChanged("market", (partner,)))
    assert probe.node.interests().contacts[partner] is False
    relate(probe, 0, OTHER, BLOCK, 11, is_private=True)
    assert partner not in probe.node.wanted()
    assert not probe.node.may_connect(partner)
