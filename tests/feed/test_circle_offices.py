"""What the minutes say about deputies, pins, removals for good and keys."""

import pytest
from statement_log import ANA, BEN, CY, DEE, GROUP, OTHER_GROUP, StatementLog, message_id

from lichen.feed.circles import Removals
from lichen.feed.message import FeedId


@pytest.mark.parametrize("change", [{"remove": [BEN]}, {"steward": BEN}, {"deputy": None}])
def test_a_deputy_whose_office_has_ended_stays_none(change: dict[str, object]) -> None:
    log = StatementLog()
    key = log.found(ANA, BEN, deputy=BEN)
    new = log.circle(log.write(BEN, {"type": "circle", "continues": key}).key)
    assert log.circle(key).is_continued_by_deputy(new)
    log.enter(key, ANA, **change)
    log.enter(key, log.circle(key).steward, add=[BEN], steward=ANA)
    assert not log.circle(key).is_continued_by_deputy(new)


def test_a_continuation_is_final_for_its_followers_and_after_the_steward_for_all() -> None:
    log = StatementLog()
    key = log.found(ANA, BEN, CY, DEE, deputy=BEN)
    new = log.write(BEN, {"type": "circle", "continues": key}).key
    log.enter(key, ANA, deputy=None)

    def readers() -> list[FeedId]:
        old = log.circle(key)
        return [e for e in (ANA, BEN, CY, DEE) if old.is_continued_by_deputy(log.circle(new), e)]

    assert readers() == []
    for is_joined in True, False:
        log.write(CY, {"type": "circle-member", "circle": new, "joined": is_joined})
        assert readers() == [BEN, CY]
    log.write(ANA, {"type": "circle-member", "circle": new, "joined": True})
    log.enter(key, ANA, steward=DEE)
    assert readers() == [ANA, BEN, CY, DEE]


def test_a_former_steward_and_deputy_cannot_take_the_circle_from_the_heir() -> None:
    log = StatementLog()
    key = log.found(ANA, BEN, CY, deputy=BEN)
    log.enter(key, ANA, deputy=None, steward=CY)
    new = log.write(BEN, {"type": "circle", "continues": key}).key
    log.write(ANA, {"type": "circle-member", "circle": new, "joined": True})
    assert not log.circle(key).is_continued_by_deputy(log.circle(new), CY)


@pytest.mark.parametrize("readers", ["", OTHER_GROUP])
def test_a_deputy_is_followed_only_to_the_same_readers(readers: str) -> None:
    log = StatementLog(GROUP)
    key = log.found(ANA, BEN, deputy=BEN)
    new = log.write(BEN, {"type": "circle", "continues": key}, readers=readers).key
    assert not log.circle(key).is_continued_by_deputy(log.circle(new))


def test_a_deputy_has_to_continue_before_leaving() -> None:
    log = StatementLog()
    key = log.found(ANA, BEN, deputy=BEN)
    early = log.write(BEN, {"type": "circle", "continues": key}).key
    log.write(BEN, {"type": "circle-member", "circle": key, "joined": False})
    late = log.write(BEN, {"type": "circle", "continues": key}).key
    assert log.circle(key).is_continued_by_deputy(log.circle(early))
    assert not log.circle(key).is_continued_by_deputy(log.circle(late))


@pytest.mark.parametrize("value", [1, True, [], [BEN], {CY: True}, {CY: -1}, {CY: 10**30}])
def test_values_of_the_wrong_type_count_as_absent(value: object) -> None:
    log = StatementLog(GROUP)
    key = log.found(ANA, BEN, CY, deputy=BEN, pin=message_id("notice"))
    log.enter(key, ANA, remove=[CY], deputy=value, pin=value, until=value, key=value, moved=value)
    log.write(BEN, {"type": "circle-member", "circle": key, "reads": value})
    circle = log.circle(key)
    assert (circle.deputy, circle.pin) == (BEN, message_id("notice"))
    assert (circle.removals.until, circle.removals.keys, circle.updated) == ({}, (), frozenset())


def test_a_removed_person_reads_until_the_next_key() -> None:
    log = StatementLog(GROUP)
    key = log.found(ANA, BEN, CY, DEE)
    log.enter(key, ANA, remove=[DEE])
    log.enter(key, ANA, remove=[CY], until={CY: 4})
    assert log.circle(key).removals.still_reading == (CY,)
    log.enter(key, ANA, key="second", until={CY: 9, DEE: 2})
    assert log.circle(key).removals.until == {CY: 4, DEE: 2}
    log.enter(key, ANA, add=[DEE], remove=[BEN])
    assert log.circle(key).removals == Removals(
        frozenset([CY]), {CY: 4}, ("second",), (), frozenset([ANA, BEN, DEE])
    )


def test_nobody_is_silenced_in_public() -> None:
    log = StatementLog()
    key = log.found(ANA, BEN)
    log.enter(key, ANA, remove=[BEN], until={BEN: 0}, key="second")
    assert log.circle(key).removals == Removals()
