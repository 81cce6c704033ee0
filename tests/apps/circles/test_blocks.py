"""A block or a mute hides a person, and not the circle."""

import re
from typing import Any
from unittest.mock import AsyncMock

import pytest
from circle_scenes import answer, ask, found_circle, poll, refused, text_of, until

from lichen.appkit.private_requests import ListGroups
from lichen.apps.circles import api
from lichen.apps.circles.paths import circle_path, poll_path
from lichen.apps.gatherings import api as gatherings
from lichen.feed.boxes.later_keys import encode_switch
from lichen.node.private.group_keys import GroupKeys
from lichen.sdk.testing import RunningPeer
from lichen.sdk.web import segment_of

pytestmark = pytest.mark.slow


Trio = list[RunningPeer]


def chat_of(peer: RunningPeer) -> tuple[str, str]:
    """Return the id of the only group, and the path of its chat."""
    (group,) = peer.call(ListGroups())
    return group.id, f"/groups/{segment_of(group.root)}"


def write(peer: RunningPeer, text: str) -> Any:
    return peer.call("groups.write", {"group": chat_of(peer)[0], "text": text})


def caught_up(reader: RunningPeer, author: RunningPeer) -> None:
    """Wait for a feed, which the peers of a test do not do across a block."""
    logs = [peer._service.store.log for peer in (reader, author)]
    until(lambda: reader.call("whoami") and len({log.received(author.id) for log in logs}) == 1)


def reveal_block(blocker: RunningPeer, blocked: RunningPeer) -> None:
    """Hand a blocked peer the blocker's feed, which ends with the block.

    Gossip brings the block only if a third peer passes it on in the moment before obeying it.
    """
    log = blocker._service.store.log
    service = blocked._service
    sequences = range(1, log.received(blocker.id) + 1)
    feed = [service.format.parse(log.at(blocker.id, sequence).data) for sequence in sequences]
    blocked._network.step(lambda: service.context.ingest(feed))


def test_the_block_button_hides_a_steward_and_keeps_the_circle(trio: Trio) -> None:
    ana, ben, cy = trio
    circle = found_circle(ana, ben, cy, is_private=True)
    vote = ask(ana, circle, "proposal", title="Fell the oak")
    rota = ask(ben, circle, "sign-up", "Gate:2", title="Gate duty")
    answer(ben, vote, "agree")
    ben.post(f"/people/{segment_of(ana.id)}/relate", {"act": "block"})
    assert "Blocked by you, privately" in text_of(ben.get(f"/moderation/{segment_of(ana.id)}"))

    write(ana, "Chatter")
    answer(ana, rota, 0, guest="Rude name")
    ana.call(api.RemoveForGood(circle, [cy.id]))
    until(lambda: not any(e.code == "still-reads" for e in ana.call(api.GetCircle(circle)).notes))
    caught_up(ben, ana)
    assert not ben.call(api.GetCircle(circle)).notes
    write(ben, "Without Cy")
    answer(ben, vote, "disagree")
    caught_up(ana, ben)
    ana.call(api.ClosePoll(vote, anyway=True))
    caught_up(ben, ana)
    chat = chat_of(ben)[1]
    assert "Without Cy" in text_of(ana.get(chat))
    assert "Without Cy" not in text_of(cy.get(chat))
    result = poll(ben, vote)
    assert (result.state, [option.total for option in result.options][:2]) == ("checked", [0, 1])

    path = circle_path(circle)
    for page in (chat, path, f"{path}/minutes", "/", "/circles", "/activity"):
        text = text_of(ben.get(page))
        assert not any(phrase in text for phrase in ("Chatter", "Fell the oak", "Rude name")), page
    assert "A question has a result" in text_of(ben.get("/activity"))
    assert "Fell the oak" in text_of(ben.get(poll_path(vote)))
    visible, _, folded = ben.get(poll_path(rota)).text.partition("Show the guest")
    assert ("Rude name" in visible, "Rude name" in folded) == (False, True)


@pytest.mark.parametrize("is_private", [True, False])
def test_a_block_changes_no_fact_of_a_gathering(trio: Trio, is_private: bool) -> None:
    ana, ben, _cy = trio
    circle = found_circle(ana, ben, is_private=is_private)
    details: Any = {"circle": circle, "start": "2099-06-01 18:00", "zone": "UTC"}
    soup = ana.call(gatherings.Create(title="Soup", location="Hall", **details)).id
    party = ben.call(gatherings.Create(title="Party", description="Chatter", **details)).id
    ana.call(gatherings.Attend(party))
    ana.call("moderation.block", {"id": ben.id, "private": True})
    ben.call(gatherings.Attend(soup))
    ben.call(gatherings.Edit(soup, start="2099-05-01 18:00", location="Shed"))
    caught_up(ana, ben)
    listed = ana.call(gatherings.List("attending"))
    assert [(gathering.location, gathering.attendee_count) for gathering in listed] == [
        ("Shed", 2),
        ("", 2),
    ]
    assert re.search("Shed.* 2 going", text_of(ana.get("/")))
    page = ana.get(f"/gatherings/{segment_of(party)}").text
    assert "I cannot attend" in page
    assert page.index("<summary>Description") < page.index("Chatter")

    ben.call(gatherings.Cancel(party))
    caught_up(ana, ben)
    activity = text_of(ana.get("/activity"))
    assert all(
        phrase in activity for phrase in ("changed the time", "changed the place", "cancelled")
    )


def test_a_deputy_admits_the_neighbour_whom_they_block(trio: Trio) -> None:
    ana, ben, cy = trio
    circle = found_circle(ana, ben, cy)
    ana.call(api.NameDeputy(circle, ben.id))
    ben.call("moderation.block", {"id": cy.id, "private": True})
    new = ben.call(api.Continue(circle)).id
    until(lambda: cy.id in ben.call(api.GetCircle(new)).members)


def test_who_blocks_the_deputy_in_public_is_told_why_they_wait(trio: Trio) -> None:
    ana, ben, cy = trio
    circle = found_circle(ana, ben, cy, is_private=True)
    ana.call(api.NameDeputy(circle, ben.id))
    assert "They are the deputy" in text_of(cy.get(f"/moderation/{segment_of(ben.id)}"))
    assert "They are the deputy" in cy.run("block", ben.id).stderr
    new = ben.call(api.Continue(circle)).id
    until(lambda: new in [listed.id for listed in cy.call(api.ListCircles())])
    reason = "in public, so your requests and answers cannot reach them"
    for path in circle_path(new), "/":
        assert reason in text_of(cy.get(path)), path
    printed = cy.run("circle", "show", new)
    assert (reason in printed.stdout, "lichen unblock @" in printed.stderr) == (True, True)
    assert reason in cy.run("circle", "join", new).stderr
    withheld = "in public, so this will not arrive"
    assert withheld in cy.run("group", "write", "Mill Lane", "Hello").stderr
    assert withheld in text_of(cy.get(chat_of(cy)[1]))
    reveal_block(cy, ben)
    until(lambda: "You are blocked by Cy" in text_of(ben.get(circle_path(new))))

    assert cy.run(*printed.stderr.partition("Or: lichen ")[2].split()[:3]).returncode == 0
    assert reason not in text_of(cy.get("/"))
    assert "Others may still pass" in cy.run("group", "write", "Mill Lane", "Hello").stderr


def test_an_answer_that_a_block_stops_is_marked(trio: Trio) -> None:
    ana, ben, cy = trio
    vote = ask(ana, found_circle(ana, ben, cy), "proposal")
    answer(ana, vote, "agree")
    cy.call("moderation.block", {"id": ana.id})
    reveal_block(cy, ana)
    until(lambda: "Cy (cannot arrive here)" in text_of(ana.get(poll_path(vote))))
    output = ana.run("poll", "show", vote).stdout
    assert re.findall(r"(\w+) \(.*\) · cannot arrive here", output) == ["Cy"]


def test_a_mute_hides_chatter_and_nothing_of_the_circle(trio: Trio) -> None:
    ana, ben, _cy = trio
    circle = found_circle(ana, ben, is_private=True)
    ben.call("moderation.mute", {"id": ana.id})
    write(ben, "Good morning")
    write(ana, "Chatter")
    assert [group.unread for group in ben.call(ListGroups())] == [0]
    chats = text_of(ben.get("/private"))
    assert ("Chatter" in chats, "Good morning" in chats) == (False, True)
    ana.call(api.Pin(circle, text="Bins on Monday"))
    vote = ask(ana, circle, "proposal", title="Fell the oak")
    ana.call("gatherings.create", {"title": "Party", "start": "2099-06-01 18:00", "circle": circle})
    page = text_of(ben.get(circle_path(circle)))
    assert all(title in page for title in ("Bins on Monday", "Fell the oak", "Party"))
    chat = text_of(ben.get(chat_of(ben)[1]))
    assert [title in chat for title in ("Chatter", "Fell the oak", "Party")] == [False, True, True]
    assert "hidden" not in text_of(ben.get(poll_path(vote)))
    activity = text_of(ben.get("/activity"))
    assert all(title in activity for title in ("Bins on Monday", "Fell the oak"))


def test_a_key_that_only_a_switch_names_is_a_question(trio: Trio) -> None:
    ana, ben, cy = trio
    circle = found_circle(ana, ben, cy, is_private=True)
    group, chat = chat_of(ben)
    cy.publish(encode_switch("k" * 43 + "=") | {"recps": [group]})
    write(ana, "The steward knows all keys")
    with refused("lichen group write-anyway"):
        ask(ben, circle, "proposal")
    assert "To get it, connect to Cy." in text_of(ben.get(circle_path(circle)))
    assert f"{chat}/key" in ben.get(chat).text
    assert "do not have: Cy" in text_of(ben.get(f"{chat}/key"))
    assert f"{chat}/key" not in ben.post(f"{chat}/key", {}).text
    write(ben, "Hello")
    assert ben.call("groups.writeAnyway", {"group": group}) == []


def test_a_removal_without_its_key_is_a_question(
    trio: Trio, monkeypatch: pytest.MonkeyPatch
) -> None:
    ana, ben, cy = trio
    circle = found_circle(ana, ben, cy, is_private=True)
    monkeypatch.setattr(GroupKeys, "change", AsyncMock(return_value=[]))
    ana.call(api.RemoveForGood(circle, [cy.id]))
    with refused("connect to another member"):
        write(ben, "Not for Cy")
    assert ben.call("groups.writeAnyway", {"group": chat_of(ben)[0]}) == [ana.id]
    write(ben, "Cy may read this")


def test_a_public_block_and_a_removal_are_explained_first(trio: Trio) -> None:
    ana, ben, cy = trio
    circle = found_circle(ana, ben, cy)
    about_cy = f"/moderation/{segment_of(cy.id)}"
    page = text_of(ana.get(about_cy))
    assert "even after you hand it over. Remove them from Mill Lane instead" in page
    ana.call(api.HandOver(circle, ben.id))
    assert "You were the steward" in text_of(ana.get(about_cy))
    page = text_of(ben.get(f"/moderation/{segment_of(ana.id)}/remove"))
    assert "you lose the circle here: Mill Lane" in page
    assert "left without a steward: Cy" in page

    done = ben.run("block", cy.id)
    assert (done.returncode, "lichen circle remove" in done.stderr) == (0, True)
    until(lambda: "The steward blocks Cy" in text_of(ana.get(circle_path(circle))))
    reveal_block(ben, cy)
    until(lambda: "The steward blocks you" in text_of(cy.get(circle_path(circle))))
    vote = ask(ben, circle, "proposal")
    cy.call("moderation.block", {"id": ben.id})
    reveal_block(cy, ben)
    until(lambda: "block you in public" in text_of(ben.get(f"{poll_path(vote)}/close")))
    with refused("block you in public"):
        ben.call(api.ClosePoll(vote))
    warning = "This member blocks Ben"
    assert warning in text_of(ben.get(f"{circle_path(circle)}/members/{segment_of(cy.id)}"))
    assert warning in ben.run("circle", "hand-over", circle, cy.id, "--yes").stderr
