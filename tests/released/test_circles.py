"""Circles in which some members still run the release d883760c.

Such a member may fall behind, but never shows a wrong result as checked or an honest one as
invalid. Ana is the steward, and Mal runs the release. The clocks begin on Monday, 1 June 2026.
"""

import datetime as dt
from collections.abc import Iterator
from typing import Any

import pytest
from circle_scenes import answer, ask, poll
from releases import Release
from replay import Machine, until

from lichen.apps.circles import api
from lichen.apps.gatherings import api as gatherings
from lichen.apps.groups import api as groups
from lichen.library import CallError
from street import Neighbour, Street, sync

RELEASE = Release("d883760c")
THURSDAY, FRIDAY, SATURDAY, SUNDAY = (f"2026-06-{day} 10:00" for day in range(18, 22))
WEEK_MS = 7 * 86_400_000


@pytest.fixture(scope="module")
def shared_street(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Street]:
    with Machine(tmp_path_factory.mktemp("street")) as machine:
        street = Street(machine)
        for name in "ana", "ben", "cy":
            street.add(name)
        street.add("mal", RELEASE)
        yield street


@pytest.fixture
def street(shared_street: Street) -> Iterator[Street]:
    """Return the street, and check afterwards that only its follows are public."""
    yield shared_street
    peers = shared_street.peers
    for author in peers:
        public = [
            message.content for message in author.client.feed(author.id) if not message.is_private
        ]
        assert public == [
            {"type": "contact", "contact": peer.id, "following": True}
            for peer in peers
            if peer is not author
        ]


@pytest.fixture
def people(street: Street) -> list[Neighbour]:
    """Return Ana, Ben, Cy and Mal."""
    return street.peers[:4]


@pytest.fixture(scope="module")
def circle(shared_street: Street) -> str:
    return found_circle(*shared_street.peers[:4])


def found_circle(steward: Neighbour, *members: Neighbour) -> str:
    circle = steward.call(api.Create("Mill Lane", private=True)).id
    invite(steward, circle, *members)
    return circle


def invite(steward: Neighbour, circle: str, *people: Neighbour) -> None:
    steward.call(api.Invite(circle, [person.id for person in people]))
    sync(steward, *people)
    for person in people:
        person.call(groups.AcceptInvitation(details(steward, circle).group))
        person.call(api.Join(circle))
    until(lambda: all(details(person, circle).role == "member" for person in people))
    sync(steward, *people)


def details(peer: Neighbour, circle: str) -> api.CircleDetails:
    return peer.call(api.GetCircle(circle))


def notes(peer: Neighbour, circle: str) -> dict[str, list[Any]]:
    return {note.code: note.people for note in details(peer, circle).notes}


def result(peer: Neighbour, key: str) -> tuple[str, str | None, list[int]]:
    details = poll(peer, key)
    return (
        details.state,
        details.verdict and details.verdict.name,
        [option.total for option in details.options],
    )


def close(closer: Neighbour, key: str, readers: list[Neighbour]) -> None:
    sync(*readers)
    closer.call(api.ClosePoll(key, anyway=True))
    sync(*readers)


def post(peer: Neighbour, group: str, text: str) -> str:
    return peer.publish({"type": "post", "text": text, "recps": [group]})


def threads(peer: Neighbour, group: str) -> set[str]:
    return {thread.root for thread in peer.call(groups.ListThreads(group))}


def ms(date: str) -> float:
    return dt.datetime.fromisoformat(f"{date}Z").timestamp() * 1000


def test_a_correction_leaves_the_original(people: list[Neighbour], circle: str) -> None:
    ana, ben, _, mal = people
    key = ask(ana, circle, "proposal", title="Buy a bnech")
    ana.call(api.ChangePoll(key, title="Buy a bench"))
    sync(*people)
    assert poll(mal, key).title == "Buy a bnech"
    for person in ben, mal:
        answer(person, key, "agree")
    close(ana, key, people)
    for person in people:
        assert result(person, key) == ("checked", "passed", [2, 0, 0, 0])


def test_an_extension_is_checked_but_not_usable(people: list[Neighbour], circle: str) -> None:
    ana, ben, _, mal = people
    model = ana.content(ask(ana, circle, "choice", "Green", "Blue"))
    key = ana.publish(model | {"closesAt": "2026-06-01T10:00:00.000Z"})
    ana.call(api.ChangePoll(key, until=FRIDAY))
    sync(*people)
    assert poll(mal, key).cannot_answer == "late"
    answer(ben, key, "Blue")
    close(ana, key, people)
    for person in people:
        assert result(person, key) == ("checked", "chosen", [0, 1])


def test_a_withdrawn_question_stays_open_and_says_so(people: list[Neighbour], circle: str) -> None:
    _, ben, _, mal = people
    key = ask(ben, circle, "proposal")
    ben.call(api.WithdrawPoll(key))
    sync(*people)
    seen = poll(mal, key)
    assert (seen.state, seen.verdict, seen.outcome.body) == ("open", None, "Withdrawn")


def test_a_date_is_added_and_the_chosen_one_becomes_a_gathering(
    people: list[Neighbour], circle: str
) -> None:
    ana, ben, cy, mal = people
    first = ask(ana, circle, "date", FRIDAY, SATURDAY)
    sync(*people)
    answer(ben, first, SATURDAY)
    key = ana.call(api.ChangePoll(first, add_dates=[SUNDAY], drop_dates=[FRIDAY])).id
    sync(*people)
    answer(cy, key, SATURDAY, SUNDAY)
    close(ana, key, people)
    for person in people:
        assert result(person, key) == ("reported" if person is mal else "checked", "chosen", [2, 1])
        seen = poll(person, key)
        assert [seen.options[index].number for index in seen.verdict.choices] == [ms(SATURDAY)]
    assert poll(mal, first).verdict is None

    gathering = gatherings.Get(ana.call(gatherings.Create(poll=key)).id)
    sync(*people)
    for person in people:
        seen = person.call(gathering)
        assert (seen.start_ms, seen.attendees) == (ms(SATURDAY), [ana.id])
        assert {*seen.said_yes} == (set() if person is mal else {ben.id, cy.id})


def test_an_answer_to_the_replaced_question_counts(people: list[Neighbour], circle: str) -> None:
    ana, _, _, mal = people
    first = ask(ana, circle, "date", FRIDAY, SATURDAY)
    key = ana.call(api.ChangePoll(first, add_dates=[THURSDAY])).id
    sync(*people)
    answer(mal, first, SATURDAY)
    close(ana, key, people)
    for person in people:
        assert result(person, key) == (
            "reported" if person is mal else "checked",
            "chosen",
            [0, 0, 1],
        )


def test_of_a_date_with_an_end_the_start_is_shown(people: list[Neighbour], circle: str) -> None:
    ana, ben, _, mal = people
    key = ask(ana, circle, "date", f"{SATURDAY}-12:00", SUNDAY)
    sync(*people)
    assert poll(ben, key).options[0].end_ms == ms("2026-06-20 12:00")
    assert [option.number for option in poll(mal, key).options] == [ms(SATURDAY), ms(SUNDAY)]
    answer(mal, key, SATURDAY)
    close(ana, key, people)
    for person in people:
        assert result(person, key) == ("checked", "chosen", [1, 0])


@pytest.mark.parametrize("weeks", [1, 3])
def test_a_rota_is_a_sign_up_until_its_last_shift(
    people: list[Neighbour], circle: str, weeks: int
) -> None:
    ana, ben, _, mal = people
    key = ask(ana, circle, "sign-up", f"{SATURDAY}-12:00: 1", f"{SUNDAY}-12:00: 1", weeks=weeks)
    sync(*people)
    seen = poll(mal, key)
    assert (seen.kind, seen.deadline_ms) == ("sign-up", ms(SUNDAY) + (weeks - 1) * WEEK_MS)
    assert SATURDAY in seen.options[0].label
    answer(ben, key, 0, 1)
    ben.call(api.GiveUp(key, [0]))
    sync(*people)
    answer(mal, key, 0)
    sync(*people)
    for person in people:
        assert result(person, key) == ("open", None, [1, 1] + [0, 0] * (weeks - 1))


def test_a_pinned_notice_is_an_ordinary_message(people: list[Neighbour], circle: str) -> None:
    ana, ben, _, mal = people
    ana.call(api.Pin(circle, text="Bins go out on Monday"))
    ana.call(api.Change(circle, name="Mill Road"))
    sync(*people)
    seen = details(mal, circle)
    assert (seen.pin, seen.name) == (None, "Mill Road")
    assert details(ben, circle).pin.message in threads(mal, seen.group)


def test_the_key_changes_only_after_the_last_member_has_updated(
    street: Street, people: list[Neighbour]
) -> None:
    ana, ben, cy, mal = people
    dee = street.add("dee", RELEASE)
    circle = found_circle(ana, ben, dee, mal)
    group = details(ana, circle).group
    date = ask(dee, circle, "date", SATURDAY, SUNDAY)
    proposal = ask(ben, circle, "proposal")
    early_threads = {circle, date, proposal, post(mal, group, "Before the removal")}

    with street.apart(dee, mal):
        ana.call(api.RemoveForGood(circle, [mal.id]))
        answer(mal, date, SUNDAY)
        hidden = post(mal, group, "After the removal")
        close(dee, date, [dee, mal])
    for person in ana, ben, dee, mal:
        assert result(person, date) == ("checked", "chosen", [0, 1])
    assert threads(ana, group) == threads(ben, group) == early_threads
    assert hidden in threads(dee, group)
    assert mal.id not in details(dee, circle).members
    assert mal.id not in [member.id for member in dee.call(groups.ListMembers(group))]
    with pytest.raises(CallError):
        post(mal, group, "Refused by the own peer")

    until(lambda: notes(ana, circle) == {"still-reads": [mal.id], "awaited": [dee.id]})
    answer(dee, proposal, "agree")
    early = post(ben, group, "Under the first key")
    street.sync()
    assert mal.content(early)["text"] == "Under the first key"
    assert "key" not in [entry.event for entry in ana.call(api.Minutes(circle))]

    street.update(dee)
    until(lambda: notes(ana, circle) == {})
    assert [entry.event for entry in ana.call(api.Minutes(circle))].count("key") == 1
    late = [post(person, group, "Under the second key") for person in (ana, ben, dee)]
    answer(ben, proposal, "agree")
    close(ana, proposal, [ana, ben, dee])
    invite(ana, circle, cy)
    street.sync()
    assert [mal.content(key) for key in late] == [{}, {}, {}]
    assert result(mal, proposal) == ("open", None, [1, 0, 0, 0])
    for person in ana, ben, cy, dee:
        assert threads(person, group) == {*early_threads, early, *late}
        assert result(person, date) == ("checked", "chosen", [0, 1])
        assert result(person, proposal) == ("checked", "passed", [2, 0, 0, 0])


def test_a_deputy_continues_and_the_release_joins_by_hand(
    street: Street, people: list[Neighbour]
) -> None:
    ana, ben, cy, mal = people
    old = found_circle(*people)
    ana.call(api.NameDeputy(old, ben.id))
    decided = ask(ana, old, "proposal")
    waiting = ask(ana, old, "proposal", title="Plant a tree")
    sync(*people)
    answer(mal, decided, "disagree")
    answer(mal, waiting, "agree")
    close(ana, decided, people)

    with street.apart(ana):
        new = ben.call(api.Continue(old)).id
        until(lambda: cy.id in details(ben, new).members)
        sync(ben, cy, mal)
        (move,) = details(mal, old).moves
        assert (move.new.id, move.new.role) == (new, "outsider")
        mal.call(api.Join(new))
        until(lambda: details(mal, new).role == "member")
        (again,) = mal.call(api.ListPolls(circle=new))
        assert again.title == "Plant a tree"
        answer(mal, again.id, "agree")

    sync(*people)
    with pytest.raises(CallError, match="asked again"):
        close(ana, waiting, people)
    close(ben, again.id, people)
    ana.call(api.Join(new))
    until(lambda: ana.id in details(ben, new).members)
    ben.call(api.HandOver(new, ana.id))
    sync(*people)
    for person in people:
        assert result(person, decided) == ("checked", "rejected", [0, 1, 0, 0])
        assert result(person, again.id) == ("checked", "passed", [1, 0, 0, 0])
        assert details(person, old).steward == details(person, new).steward == ana.id
