"""The minutes of a circle: who is a member, who is steward, and whose feeds a reader needs."""

import cProfile
from itertools import permutations
from typing import Any

import pytest
from statement_log import (
    ANA,
    BEN,
    CY,
    DEE,
    EVE,
    GROUP,
    OTHER_GROUP,
    StatementLog,
    crowd,
    message_id,
)

from lichen.feed.circles import MEMBERS_MAX, encode_request, read_circle, subjects_of
from lichen.feed.message import FeedId, MsgId

STREET = message_id("street")
OTHER_STREET = message_id("other street")


@pytest.fixture
def log() -> StatementLog:
    return StatementLog()


def request(
    log: StatementLog, key: MsgId, author: FeedId, *, is_joined: bool = True, **more: Any
) -> None:
    circle = log.circle(key)
    log.write(author, encode_request(key, circle.founder, circle.last, is_joined=is_joined) | more)


def test_the_founder_is_steward_and_first_member(log: StatementLog) -> None:
    circle = log.circle(log.found(ANA))
    assert (circle.name, circle.steward, circle.members) == ("Mill Lane", ANA, (ANA,))
    assert (circle.rule, circle.quorum, circle.group) == ("majority", 0, None)
    assert circle.has_joined(ANA)


def test_only_a_public_or_group_message_without_after_founds_a_circle(log: StatementLog) -> None:
    others = [
        log.write(ANA, {"type": "circle", "after": None}),
        log.write(ANA, {"type": "poll-close"}),
        log.write(ANA, {"type": "circle"}, readers=f"{ANA} {BEN}"),
    ]
    assert [read_circle(statement.key, log.statements) for statement in others] == [None] * 3
    assert read_circle(STREET, log.statements) is None
    assert log.circle(log.write(ANA, {"type": "circle"}, readers=GROUP).key).group == GROUP


def test_a_former_steward_cannot_undo_the_hand_over(log: StatementLog) -> None:
    key = log.found(ANA, BEN, CY)
    earlier = log.circle(key).last
    log.enter(key, ANA, steward=BEN)
    log.enter(key, ANA, earlier, remove=[BEN])
    assert (log.circle(key).steward, log.circle(key).members) == (BEN, (ANA, BEN, CY))


def test_a_former_steward_cannot_remove_anybody(log: StatementLog) -> None:
    key = log.found(ANA, BEN, CY)
    hand_over = log.enter(key, ANA, steward=BEN)
    log.enter(key, ANA, hand_over, remove=[CY])
    assert CY in log.circle(key).members
    log.enter(key, BEN, hand_over, remove=[CY])
    assert CY not in log.circle(key).members


def test_the_order_of_receipt_does_not_matter(log: StatementLog) -> None:
    key = log.found(ANA, BEN, CY)
    earlier = log.circle(key).last
    log.enter(key, ANA, steward=BEN)
    log.enter(key, ANA, earlier, steward=CY)
    log.enter(key, BEN, add=[DEE])
    assert all(read_circle(key, order) == log.circle(key) for order in permutations(log.statements))


def test_only_the_steward_writes_the_minutes(log: StatementLog) -> None:
    key = log.found(ANA, BEN)
    log.enter(key, BEN, add=[CY], steward=BEN)
    log.enter(key, EVE, add=[EVE])
    assert len(log.circle(key).minutes) == 2


@pytest.mark.parametrize(("own", "other"), [("", GROUP), (GROUP, ""), (GROUP, OTHER_GROUP)])
def test_messages_with_other_readers_do_not_count(own: str, other: str) -> None:
    log = StatementLog(own)
    key = log.found(ANA)
    log.readers = other
    log.enter(key, ANA, add=[BEN])
    request(log, key, CY)
    assert (log.circle(key).members, log.circle(key).applicants()) == ((ANA,), [])


def test_a_close_is_an_entry_but_changes_nothing(log: StatementLog) -> None:
    key = log.found(ANA, BEN)
    close = log.enter(key, ANA, type="poll-close", remove=[BEN], name="Other")
    circle = log.circle(key)
    assert (circle.last, circle.members, circle.name) == (close, (ANA, BEN), "Mill Lane")


def test_the_steward_is_always_a_member(log: StatementLog) -> None:
    key = log.found(ANA, BEN)
    for changes in ({"steward": EVE}, {"remove": [ANA]}, {"steward": BEN, "remove": [BEN, ANA]}):
        log.enter(key, ANA, **changes)
        assert (log.circle(key).steward, log.circle(key).members[0]) == (ANA, ANA)
    log.enter(key, ANA, add=[CY], steward=CY, remove=[ANA])
    assert (log.circle(key).steward, log.circle(key).members) == (CY, (CY,))


def test_members_beyond_the_limit_are_not_admitted(log: StatementLog) -> None:
    people = crowd(MEMBERS_MAX + 5)
    key = log.found(ANA, *people)
    log.enter(key, ANA, add=[BEN], steward=BEN)
    log.enter(key, ANA, add=[BEN], remove=[ANA])
    assert log.circle(key).members == (ANA, *people[: MEMBERS_MAX - 1])
    assert log.circle(key).steward == ANA


def test_members_of_the_wrong_type_are_ignored(log: StatementLog) -> None:
    key = log.found(ANA, BEN, quorum=50, **{"pass": "consent"})
    before = log.circle(key).minutes[-1].state
    log.enter(key, ANA, name=5, add=CY, remove=[[BEN]], steward=[BEN], seats=[BEN], quorum=True)
    log.enter(key, ANA, add=["@x", None], quorum=101, **{"pass": ["majority"]})
    assert [entry.state for entry in log.circle(key).minutes[2:]] == [before, before]


def test_the_state_at_an_entry_stays(log: StatementLog) -> None:
    key = log.found(ANA, BEN)
    earlier = log.circle(key).last
    log.enter(key, ANA, remove=[BEN])
    assert log.circle(key).state_at(earlier).members == (ANA, BEN)
    assert log.circle(key).state_at(STREET) is None


# Requests


def test_asking_admitting_and_leaving(log: StatementLog) -> None:
    key = log.found(ANA)
    request(log, key, BEN)
    assert (log.circle(key).applicants(), log.circle(key).members) == ([BEN], (ANA,))
    log.enter(key, ANA, add=[BEN])
    assert (log.circle(key).applicants(), log.circle(key).has_joined(BEN)) == ([], True)
    request(log, key, BEN, is_joined=False)
    assert (log.circle(key).leavers(), log.circle(key).has_joined(BEN)) == ([BEN], False)
    log.enter(key, ANA, remove=[BEN], left=True)
    assert (log.circle(key).leavers(), log.circle(key).members) == ([], (ANA,))


def test_being_listed_is_not_having_joined(log: StatementLog) -> None:
    assert not log.circle(log.found(ANA, BEN)).has_joined(BEN)


def test_a_removal_ends_a_request_but_not_the_next(log: StatementLog) -> None:
    key = log.found(ANA)
    request(log, key, BEN)
    log.enter(key, ANA, remove=[BEN])
    assert (log.circle(key).applicants(), log.circle(key).has_joined(BEN)) == ([], False)
    request(log, key, BEN)
    assert log.circle(key).applicants() == [BEN]


def test_a_recorded_departure_does_not_refuse_a_request_made_meanwhile(log: StatementLog) -> None:
    key = log.found(ANA, BEN)
    request(log, key, BEN, is_joined=False)
    request(log, key, BEN)
    log.enter(key, ANA, remove=[BEN], left=True)
    assert log.circle(key).applicants() == [BEN]


# Seats


def test_a_seat_has_at_most_two_delegates_who_are_members(log: StatementLog) -> None:
    key = log.found(ANA, BEN, CY, DEE, seats=dict.fromkeys([EVE, CY, BEN, DEE], STREET))
    assert [*log.circle(key).seats.items()] == [(CY, STREET), (BEN, STREET)]
    log.enter(key, ANA, remove=[CY], seats={DEE: STREET})
    assert [*log.circle(key).seats] == [BEN, DEE]
    log.enter(key, ANA, seats={BEN: None, DEE: OTHER_STREET})
    assert log.circle(key).seats == {DEE: OTHER_STREET}


def test_a_member_who_asks_for_a_seat_waits_for_it(log: StatementLog) -> None:
    key = log.found(ANA, BEN, CY)
    request(log, key, BEN, seat=STREET)
    request(log, key, CY, seat=STREET)
    assert {*log.circle(key).applicants()} == {BEN, CY}
    log.enter(key, ANA, seats={BEN: STREET, CY: None})
    assert (log.circle(key).applicants(), log.circle(key).has_joined(CY)) == ([], True)


def test_a_circle_is_neither_its_own_child_nor_its_own_parent(log: StatementLog) -> None:
    key = log.found(ANA, BEN)
    log.enter(key, ANA, seats={BEN: key}, parent=key)
    assert (log.circle(key).seats, log.circle(key).parent) == ({}, None)


def test_the_parent_stays_until_it_is_null(log: StatementLog) -> None:
    key = log.found(ANA, parent=STREET)
    log.enter(key, ANA, name="Other")
    assert log.circle(key).parent == STREET
    log.enter(key, ANA, parent=None)
    assert log.circle(key).parent is None


# Feeds


def test_readers_need_everybody_who_is_or_was_a_member(log: StatementLog) -> None:
    key = log.found(ANA, BEN, CY)
    log.enter(key, ANA, type="poll-close")
    log.enter(key, ANA, add=[DEE, EVE], steward=BEN)
    log.enter(key, BEN, remove=[ANA, CY, DEE])
    assert log.circle(key).feeds == (BEN, ANA, EVE, CY, DEE)


def test_readers_need_a_founder_who_hands_over_at_once(log: StatementLog) -> None:
    key = log.write(ANA, {"type": "circle", "add": [BEN], "steward": BEN, "remove": [ANA]}).key
    assert {*log.circle(key).feeds} == {ANA, BEN}


def test_a_continuation_begins_alone_and_is_found_under_the_old_circle(log: StatementLog) -> None:
    old = log.found(ANA, BEN, CY)
    first = log.write(BEN, {"type": "circle", "continues": old})
    assert (log.circle(first.key).continues, log.circle(first.key).members) == (old, (BEN,))
    assert old in subjects_of(first)
    assert log.circle(old).steward == ANA


def test_a_later_admission_does_not_change_an_earlier_state(log: StatementLog) -> None:
    key = log.found(ANA)
    log.enter(key, ANA, add=[BEN])
    log.enter(key, ANA, add=[CY, BEN])
    log.enter(key, ANA, remove=[BEN], add=[DEE])
    log.enter(key, ANA, add=[EVE])
    circle = log.circle(key)
    people = ANA, BEN, CY, DEE, EVE
    members = [[e for e in people if e in entry.state.members] for entry in circle.minutes[-4:]]
    assert members == [[ANA, BEN], [ANA, BEN, CY], [ANA, CY, DEE], [ANA, CY, DEE, EVE]]
    assert circle.feeds == (ANA, CY, DEE, EVE, BEN)


def calls_to_read(admissions: int) -> int:
    log = StatementLog()
    key = log.found(ANA)
    last = None
    for feed in crowd(admissions):
        last = log.enter(key, ANA, last, add=[feed])
    with cProfile.Profile() as profile:
        assert len(log.circle(key).members) == admissions + 1
    return sum(entry.callcount for entry in profile.getstats())


def test_reading_the_minutes_costs_the_same_for_each_admission() -> None:
    assert calls_to_read(180) <= 4 * calls_to_read(45)
