"""The map of a circle's computers: which host counts, and which circles a host serves."""

import pytest
from statement_log import ANA, BEN, CY, DEE, GROUP, StatementLog

from lichen.feed.message import FeedId, MsgId

ORIGIN = "https://host.example"
OFFER = {"hosting": {"poster": ANA, "link": f"{ORIGIN}/join/secret"}}
LEAVE = {"joined": False}


def say(log: StatementLog, circle_id: MsgId, author: FeedId, fields: dict[str, object]) -> None:
    log.write(author, {"type": "circle-member", "circle": circle_id, **fields})


def circle_with_cy_at(host: FeedId) -> tuple[StatementLog, MsgId]:
    """Return Ana's circle with Ben and Cy, in which Cy has named a host."""
    log = StatementLog(GROUP)
    circle_id = log.found(ANA, BEN, CY)
    say(log, circle_id, CY, {"host": host})
    return log, circle_id


def test_a_member_is_the_computer_of_those_whom_it_hosts() -> None:
    log, circle_id = circle_with_cy_at(BEN)
    assert log.circle(circle_id).computers() == {ANA: [ANA], BEN: [BEN, CY]}
    assert log.circle(circle_id).hosts_in_use() == [BEN]


def test_a_host_who_has_left_stays_a_computer_while_it_hosts_a_member() -> None:
    log, circle_id = circle_with_cy_at(BEN)
    for fields in OFFER, {"hosting": None}, LEAVE:
        say(log, circle_id, BEN, fields)
    log.enter(circle_id, ANA, remove=[BEN], left=True)
    circle = log.circle(circle_id)
    assert circle.computers() == {ANA: [ANA], BEN: [CY]}
    assert (circle.sites(), circle.hosts) == ({BEN: ORIGIN}, {})
    assert circle.is_served_by(BEN)

    say(log, circle_id, CY, {"host": None})
    circle = log.circle(circle_id)
    assert (circle.computers(), circle.sites()) == ({ANA: [ANA], CY: [CY]}, {})


def test_a_removal_for_good_ends_that() -> None:
    log, circle_id = circle_with_cy_at(BEN)
    say(log, circle_id, BEN, OFFER)
    log.enter(circle_id, ANA, remove=[BEN], until={BEN: 1})
    circle = log.circle(circle_id)
    assert (circle.computers(), circle.sites()) == ({ANA: [ANA], CY: [CY]}, {})
    assert not circle.is_served_by(BEN)


@pytest.mark.parametrize(
    ("host", "its_messages"),
    [(DEE, []), (DEE, [{"joined": True}, OFFER]), (BEN, [LEAVE]), (BEN, [LEAVE, OFFER])],
    ids=["stranger", "never admitted", "never offered", "offered after leaving"],
)
def test_naming_an_outsider_as_host_makes_them_no_computer(
    host: FeedId, its_messages: list[dict[str, object]]
) -> None:
    log, circle_id = circle_with_cy_at(host)
    for fields in its_messages:
        say(log, circle_id, host, fields)
    circle = log.circle(circle_id)
    assert host not in circle.computers()
    assert circle.computers()[CY] == [CY]
    assert circle.sites() == {}
    assert not circle.is_served_by(host)


def test_a_host_does_not_serve_a_circle_that_only_lists_it() -> None:
    log, circle_id = circle_with_cy_at(BEN)
    assert not log.circle(circle_id).is_served_by(BEN)
    say(log, circle_id, BEN, {"joined": True})
    assert log.circle(circle_id).is_served_by(BEN)
