"""Whom a host tells its uptime, and whose uptime the core saves."""

from typing import Any

from lichen.gossip import effects, events
from lichen.gossip.calls.uptimes import PAUSE_S, UPTIME
from lichen.gossip.exchange.hosting import Interests
from lichen.gossip.exchange.uptime import ABSENCES_MAX, Uptime
from lichen.lab.world.peers import lab_feed_id
from lichen.wire.events import Answer, CallKind, OpenCall

HOST, MEMBER, FELLOW, STRANGER = range(1, 5)
IDS = [lab_feed_id(number) for number in range(5)]
CIRCLE = events.FellowsChanged(dict.fromkeys(IDS[1:4], False), hosts={IDS[MEMBER]: IDS[HOST]})
ARGS = b'[{"until":2000,"absences":[[0,1000]]}]'
TOLD = Uptime(2, ((0, 1),))
DAY_S = 86_400


def tell(probe: Any, connection: int, args: bytes = ARGS) -> None:
    probe.call(connection, *UPTIME, args=args, kind=CallKind.ASYNC)
    assert [answer.body for answer in probe.commands(Answer)] == [b"true"]


def told(probe: Any) -> list[int]:
    calls = (send for send in probe.of(effects.Send) if isinstance(send.command, OpenCall))
    return [send.connection for send in calls if send.command.name == UPTIME]


def saved(probe: Any) -> list[effects.SaveUptime]:
    return [*probe.of(effects.SaveUptime, probe.everything)]


def test_it_is_the_first_call_and_a_refusal_is_no_error(make_probe: Any) -> None:
    probe = make_probe()
    probe.dispatch(CIRCLE)
    probe.dispatch(events.UptimeChanged(TOLD))
    connection = probe.connect(FELLOW)
    first = probe.opened()[0]
    assert (first.name, first.args) == (UPTIME, ARGS)
    probe.end(connection, first.call, "no async:lichen,uptime")
    assert [peer.last_error for peer in probe.node.snapshot().peers] == [None]


def test_only_fellows_and_members_contacts_are_told(make_probe: Any) -> None:
    probe = make_probe()
    fellow, other = map(probe.connect, (FELLOW, STRANGER))
    for event, expected in (
        (events.UptimeChanged(TOLD), []),
        (CIRCLE, [fellow]),
        (events.InterestsChanged({IDS[MEMBER]: Interests({}, {IDS[STRANGER]: False})}), [other]),
        (events.UptimeChanged(Uptime(3)), [fellow, other]),
        (events.UptimeChanged(None), []),
    ):
        probe.dispatch(event)
        assert told(probe) == expected


def test_only_a_host_is_believed_once_it_is_known_as_one(make_probe: Any) -> None:
    probe = make_probe()
    for peer in HOST, FELLOW, STRANGER:
        tell(probe, probe.connect(peer))
    assert saved(probe) == []
    probe.dispatch(CIRCLE)
    assert saved(probe) == [effects.SaveUptime(IDS[HOST], TOLD)]


def test_of_a_burst_the_first_and_the_last_are_saved(make_probe: Any) -> None:
    probe = make_probe()
    probe.dispatch(CIRCLE)
    connection = probe.connect(HOST)
    for second in range(1, 10):
        tell(probe, connection, b'[{"absences":[],"until":%d000}]' % second)
    probe.wait(PAUSE_S + 1)
    assert [save.uptime.until_s for save in saved(probe)] == [1, 9]


def test_malformed_calls_are_ignored(make_probe: Any) -> None:
    probe = make_probe()
    probe.dispatch(CIRCLE)
    connection = probe.connect(HOST)
    for args in b"", b"[]", b"[7]", b"[{}]", ARGS + b" " * 1024:
        tell(probe, connection, args)
    for until in b"-1", b"true", b'"2"', b"1e99", b"9" * 18:
        tell(probe, connection, b'[{"absences":[],"until":%s}]' % until)
    for absences in b"1", b"[1]", b"[1,null]", b",".join([b"[0,1]"] * (ABSENCES_MAX + 1)):
        tell(probe, connection, b'[{"absences":[%s],"until":1}]' % absences)
    assert saved(probe) == []


def test_only_more_than_a_day_is_an_absence() -> None:
    assert not Uptime(100).was_absent(0, 200, 100 + DAY_S)
    assert Uptime(100).was_absent(0, 200, 101 + DAY_S)
    assert not Uptime(100).was_absent(0, 99, 101 + DAY_S), "it left after that period"


def test_no_absence_is_forgotten_or_stays_in_the_future() -> None:
    uptime = Uptime(0)
    for day in range(2, 41, 2):
        uptime = uptime.extended_to(day * DAY_S)
    assert len(uptime.absences) == ABSENCES_MAX
    assert uptime.was_absent(1, 2, uptime.until_s)
    assert uptime.extended_to(5) == Uptime(5, ((0, 5),))
