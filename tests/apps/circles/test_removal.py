"""Removal for good, as the steward and the members see it."""

from collections.abc import Iterator
from typing import Any

import pytest
from circle_scenes import answer, ask, found_circle, refused, text_of, until
from statement_log import EVE

from lichen.appkit.private_requests import ListGroups
from lichen.apps.circles import api, app
from lichen.apps.circles.membership import access
from lichen.apps.circles.paths import circle_path, poll_path
from lichen.apps.gatherings import api as gatherings
from lichen.feed.circles import encode_entry
from lichen.feed.statements import addressed
from lichen.node.interface.circles import Circles
from lichen.sdk import N_, Circle, Groups, Phrase
from lichen.sdk.testing import RunningPeer, peers
from lichen.sdk.web import segment_of

pytestmark = pytest.mark.slow


Peers = list[RunningPeer]


@pytest.fixture
def four(monkeypatch: pytest.MonkeyPatch) -> Iterator[Peers]:
    monkeypatch.setattr(app, "PAUSE_S", 0.02)
    monkeypatch.setattr(app, "CHECK_S", 0.2)
    with peers(4) as running:
        yield running


@pytest.fixture
def outdated(monkeypatch: pytest.MonkeyPatch) -> set[str]:
    """The feeds whose peers do not say that they have updated."""
    feeds: set[str] = set()
    should = access.should_say_updated
    monkeypatch.setattr(
        access,
        "should_say_updated",
        lambda peer, circle: peer.id not in feeds and should(peer, circle),
    )
    request = Circles._request

    def as_released(circles: Circles, circle: Circle, *more: str) -> dict[str, Any]:
        is_outdated = circles._context.keyring.id in feeds
        return request(circles, circle, *more) | ({"reads": 1} if is_outdated else {})

    monkeypatch.setattr(Circles, "_request", as_released)
    return feeds


def notes(peer: RunningPeer, key: str) -> dict[str, list[str]]:
    return {note.code: [*note.people] for note in peer.call(api.GetCircle(key)).notes}


def group(peer: RunningPeer, key: str) -> str:
    return peer.call(api.GetCircle(key)).group or ""


def events(peer: RunningPeer, key: str) -> list[str]:
    return [row.event for row in peer.call(api.Minutes(key))]


def test_the_key_changes_once_everybody_has_updated(four: Peers, outdated: set[str]) -> None:
    ana, ben, mal, dee = four
    outdated.update([ben.id, dee.id])
    key = found_circle(ana, ben, mal, is_private=True)
    page = f"{circle_path(key)}/members/{segment_of(mal.id)}"
    assert "Remove for good" in text_of(ana.get(page))
    assert "The new key waits for" in text_of(ana.get(f"{page}/removal"))
    assert "If you cannot wait" in text_of(ana.post(f"{page}/removal", {}))
    assert notes(ana, key) == {"still-reads": [mal.id], "awaited": [ben.id]}
    assert "You were removed" in text_of(mal.get(circle_path(key)))
    assert not ana.call(api.RemoveForGood(key, [mal.id])).messages
    with refused("has to update"):
        ana.call(api.HandOver(key, ben.id))

    outdated.remove(ben.id)
    until(lambda: not notes(ana, key))
    assert events(ben, key)[-2:] == ["excluded", "key"]
    question = ask(ben, key, "proposal")
    with refused("no such question"):
        mal.call(api.GetPoll(question))

    ana.call(api.Invite(key, [dee.id]))
    dee.call("groups.accept", {"group": group(ana, key)})
    dee.call(api.Join(key))
    assert notes(ana, key) == {"must-update": [dee.id]}
    with refused("has to update"):
        ana.call(api.Admit(key, [dee.id]))
    ana.call(api.Remove(key, [dee.id]))
    outdated.clear()
    dee.publish({"type": "circle-member", "circle": key, "reads": 2, "recps": [group(ana, key)]})
    ana.call(api.Invite(key, [dee.id]))
    until(lambda: dee.call(api.ListPolls()))

    ben.call(api.Leave(key))
    until(lambda: "left" in events(dee, key))
    assert dee.call(api.GetPoll(question)).title == "What now?"
    assert "Others who can read" in text_of(ana.get(f"{circle_path(key)}/minutes"))
    signed = dee._service.store.log.received(dee.id)
    with dee.offline():
        ana.call(api.RemoveForGood(key, [ben.id]))
        assert notes(ana, key) == {"not-switched": [dee.id]}
        with refused("new key yet"):
            ana.call(api.HandOver(key, dee.id))
    until(lambda: not notes(ana, key))
    ana.call(api.HandOver(key, dee.id))
    until(lambda: dee.call(api.GetCircle(key)).role == "steward")
    assert dee._service.store.log.received(dee.id) == signed


def test_an_interrupted_removal_is_finished_and_a_deputy_passes_on_its_key(four: Peers) -> None:
    ana, ben, mal, dee = four
    key = found_circle(ana, ben, mal, is_private=True)
    (last,) = ana.call(api.NameDeputy(key, ben.id)).messages
    entry = encode_entry(key, last, {"remove": [mal.id], "until": {mal.id: 0}})
    ana.publish(addressed(entry, group(ana, key)))
    until(lambda: "key" in events(ben, key) and not notes(ana, key))
    ask(ana, key, "proposal")
    with ana.offline():
        new = ben.call(api.Continue(key)).id
        ben.call(api.Invite(new, [dee.id]))
        dee.call("groups.accept", {"group": group(ben, key)})
        until(lambda: new in [listed.id for listed in dee.call(api.ListCircles(others=True))])
        assert f'"{circle_path(key)}"' not in dee.get("/circles").text
        dee.call(api.Join(new))
        until(lambda: dee.call(api.GetCircle(new)).role == "member")
        assert len(dee.call(api.ListPolls(circle=new))) == 1
        assert ben.call(api.GetPoll(ask(dee, new, "task"))).title == "What now?"
        with refused("Only the steward"):
            dee.call(api.Invite(new, [EVE]))
        with refused("continued circle cannot get a new key"):
            ben.call(api.RemoveForGood(new, [dee.id]))


def test_a_circle_in_a_family_group_cannot_silence_the_family(trio: Peers) -> None:
    ana, ben, cy = trio
    ana.call("groups.create", {"name": "Garden", "people": [ben.id, cy.id]})
    (family,) = ana.call(ListGroups())
    key = ana.call(api.Create("Garden", group=family.id)).id
    ben.call("groups.accept", {"group": family.id})
    ben.call(api.Join(key))
    ana.call(api.Admit(key, [ben.id]))
    page = f"{circle_path(key)}/members/{segment_of(ben.id)}"
    assert "never in this circle: Cy" in text_of(ana.get(f"{page}/removal"))
    with refused("never in this circle"):
        ana.call(api.RemoveForGood(key, [ben.id]))
    ana.call(api.Invite(key, [cy.id]))
    assert "those who are not members: Cy" in text_of(ana.get(f"{page}/removal"))
    with refused("public circle"):
        ana.call(api.RemoveForGood(found_circle(ana, ben), [ben.id]))


def test_the_commands_and_an_unsettled_account(
    trio: Peers, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def debts(*_args: object) -> list[Phrase]:
        return [N_("They owe something.")]

    monkeypatch.setattr(Groups, "unsettled_of", debts)
    ana, ben, cy = trio
    key = found_circle(ana, ben, cy, is_private=True)
    page = f"{circle_path(key)}/members/{segment_of(cy.id)}/removal"
    assert "They owe something" in text_of(ana.get(page))
    assert ana.post(page, {}).status == 400
    removed = ana.run("circle", "remove", "mill", "Cy", "--for-good", "--anyway")
    assert "Removed for good: Cy" in removed.stderr
    assert "became the deputy" in ana.run("circle", "deputy", "mill", "Ben").stderr
    assert "was pinned" in ana.run("circle", "pin", "mill", "Bins on Monday").stderr
    assert "> Bins on Monday" in ben.run("circle", "show", "mill").stdout
    assert "You are the steward" in ben.run("circle", "continue", "mill").stderr


def test_everybody_is_told_and_nothing_expects_the_removed(trio: Peers) -> None:
    ana, ben, cy = trio
    key = found_circle(ana, ben, cy, is_private=True)
    slots = ask(ana, key, "sign-up", "Cake")
    answer(cy, slots, 0)
    ana.call(gatherings.Create(title="Picnic", start="2090-01-01 12:00", circle=key))
    (picnic,) = cy.call(gatherings.List())
    cy.call(gatherings.Attend(picnic.id))
    ana.call(api.RemoveForGood(key, [cy.id]))
    activity = text_of(ben.get("/activity?kind=update"))
    assert "Ana removed somebody for good" in activity
    assert "Mill Lane: Cy" in activity
    [group] = cy.call("groups.list")
    chat = text_of(cy.get(f"/groups/{segment_of(group['root'])}"))
    assert "At least 2 people can read this" in chat
    assert "You keep the earlier messages" in chat
    assert "Ana removed you for good" in text_of(cy.get("/activity?kind=update"))
    assert "could join" not in text_of(cy.get("/circles"))
    page = text_of(cy.get(poll_path(slots)))
    assert "You were removed" in page
    assert not any(label in page for label in ("Take me off", "Ask to join", "Ask again"))
    for peer in ben, cy:
        seen = peer.call(gatherings.Get(picnic.id))
        assert (seen.attendees, seen.attendee_count, seen.is_attending) == ([ana.id], 1, None)


def test_a_continuation_records_a_removal_in_the_old_circle(trio: Peers) -> None:
    ana, ben, cy = trio
    old = found_circle(ana, ben, cy, is_private=True)
    ana.call(api.NameDeputy(old, ben.id))
    new = ben.call(api.Continue(old)).id
    until(lambda: ben.call(api.GetCircle(new)).member_count == 3)
    ana.call(api.RemoveForGood(old, [cy.id]))
    until(lambda: cy.id not in ben.call(api.GetCircle(new)).members)
    assert "Ask a question" not in text_of(cy.get(circle_path(new)))


def test_a_steward_without_the_feed_is_warned(trio: Peers) -> None:
    ana = trio[0]
    key = found_circle(ana, is_private=True)
    ana.publish(addressed(encode_entry(key, key, {"add": [EVE]}), group(ana, key)))
    with refused("hidden for everybody"):
        ana.call(api.RemoveForGood(key, [EVE]))
    assert ana.call(api.RemoveForGood(key, [EVE], anyway=True)).messages
