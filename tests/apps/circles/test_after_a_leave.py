"""What the remaining members see once somebody has left, whether or not the minutes record it."""

import re
from collections.abc import Callable

import pytest
from circle_scenes import answer, ask, found_circle, poll, text_of, until, verdict
from simulated_circles.peers import Network
from statement_log import DAY_MS

from lichen.apps.circles import api, news
from lichen.apps.circles.membership import duties
from lichen.apps.circles.paths import circle_path, poll_path
from lichen.node.interface.replication import Replication
from lichen.node.runtime.service import Service
from lichen.sdk.testing import RunningPeer
from lichen.sdk.web import segment_of

pytestmark = [pytest.mark.slow, pytest.mark.rotating]


Trio = list[RunningPeer]
Skip = Callable[[float], None]


@pytest.fixture
def unrecorded(monkeypatch: pytest.MonkeyPatch) -> None:
    """Keep stewards from recording a leave, as an overdue question does."""
    monkeypatch.setattr(duties, "_due_leavers", lambda _peer, _circle: [])


def chat_of(peer: RunningPeer, circle: str) -> str:
    group = peer.call(api.GetCircle(circle)).group
    (root,) = (listed["root"] for listed in peer.call("groups.list") if listed["id"] == group)
    return text_of(peer.get(f"/groups/{segment_of(root)}"))


@pytest.mark.usefixtures("unrecorded")
def test_counts_lists_chat_and_activity_agree_at_once(trio: Trio) -> None:
    ana, ben, cy = trio
    circle = found_circle(ana, ben, cy, is_private=True)
    cy.call(api.Leave(circle))
    details = ben.call(api.GetCircle(circle))
    assert (details.member_count, details.remaining_count, details.leavers) == (3, 2, [cy.id])
    assert "2 members" in text_of(ben.get(f"{circle_path(circle)}/people"))
    minutes = text_of(ben.get(f"{circle_path(circle)}/minutes"))
    members, _, readers = minutes.partition("2 members")[2].partition("Others who can read")
    assert "Cy" not in members
    assert "Cy" in readers.partition("Minutes")[0]
    assert "Cy" not in ben.run("circle", "show", circle).stdout
    chat = chat_of(ben, circle)
    assert "Cy left." in chat
    assert chat.count("Today") == 1
    for peer in ana, ben:
        assert "Cy left a circle" in text_of(peer.get("/activity"))


def test_a_private_chat_says_that_the_other_has_left(trio: Trio) -> None:
    ana, ben, cy = trio
    circle = found_circle(ana, ben, cy, is_private=True)
    group = cy.call(api.GetCircle(circle)).group
    path = f"/private/{segment_of(cy.id)}"
    post = {"type": "post", "text": "Hello", "recps": [ben.id, cy.id]}
    cy.publish(post)
    cy.call(api.Leave(circle))
    assert "No longer in your circle" not in text_of(ben.get(path))
    cy.call("groups.leave", {"group": group})
    assert "No longer in your circle: Cy." in text_of(ben.get(path))
    cy.publish(post)
    assert "No longer in your circle" not in text_of(ben.get(path))


def test_a_gathering_says_that_its_organiser_has_left(trio: Trio, skip_days: Skip) -> None:
    ana, ben, cy = trio
    circle = found_circle(ana, ben, cy, is_private=True)
    brunch = {"title": "Brunch", "start": "in 3 days 10:00", "circle": circle}
    key = cy.call("gatherings.create", brunch)["id"]
    path = f"/gatherings/{segment_of(key)}"
    pages = "/", path, f"/gatherings?circle={segment_of(circle)}"
    assert not any("organiser has left" in text_of(ben.get(page)) for page in pages)
    assert re.search(r'class="tile +with-month"><i>\w+</i> \d+ <i>\w+</i>', ben.get("/").text)
    cy.call(api.Leave(circle))
    assert all("The organiser has left" in text_of(ben.get(page)) for page in pages)
    assert "The organiser has left" in ben.run("gathering", "show", key).stdout
    assert "I will attend" in text_of(ben.get(path))
    skip_days(5)
    assert not re.search("organiser has left|I will attend", text_of(ben.get(path)))


def test_namesakes_who_have_left_are_told_by_the_day(trio: Trio, skip_days: Skip) -> None:
    ana, *annas = trio
    circle = found_circle(ana, *annas, is_private=True)
    for anna in annas:
        anna.call(api.SetProfile(circle, name="Anna"))
        ask(anna, circle, "task")
    for anna in annas:
        anna.call(api.Leave(circle))
        skip_days(2)
    assert (
        len({*re.findall(r"Anna · member until (\w+ \d+, \d+) left\.", chat_of(ana, circle))}) == 2
    )
    # Each is also marked where the other is not shown.
    for question in ana.call(api.ListPolls(circle=circle)):
        assert re.search(r"Anna\W+member until ", text_of(ana.get(poll_path(question.id))))


def test_a_met_pledge_is_named_before_and_after(trio: Trio) -> None:
    ana, ben, cy = trio
    circle = found_circle(ana, ben, cy, is_private=True)
    key = ask(ana, circle, "pledge", "2", title="Pond")
    for peer in ben, cy:
        answer(peer, key, "2")
    assert verdict(cy, key) == ("met", (0,))
    assert "count on your promise here: Pond" in text_of(cy.get("/circles/moving-away"))
    assert "fallen short" not in text_of(ana.get("/activity"))
    cy.call(api.Leave(circle))
    until(lambda: poll(ana, key).has_fallen_short)
    for peer in ana, ben:
        assert "A pledge that was met has fallen short" in text_of(peer.get("/activity"))
    assert "Has fallen short since" in chat_of(ana, circle)
    assert "Has fallen short since" in text_of(ana.get(circle_path(circle)))


@pytest.mark.usefixtures("unrecorded")
def test_a_question_names_whom_it_waits_for_but_no_leaver(
    trio: Trio, skip_days: Skip, monkeypatch: pytest.MonkeyPatch
) -> None:
    ana, ben, cy = trio
    circle = found_circle(ana, ben, cy, is_private=True)
    key = ask(ana, circle, "proposal", until="1d")
    for peer in ben, cy:
        answer(peer, key, "agree")
    monkeypatch.setattr(Replication, "unheard", lambda _, feeds, _s: sorted({*feeds} - {ana.id}))
    skip_days(1.5)
    cy.call(api.Leave(circle))
    assert poll(ana, key).unheard == [ben.id]
    assert "on their way from: Ben" in ana.run("poll", "show", key).stdout
    page = text_of(ben.get(circle_path(circle)))
    assert "The deadline was" in page
    assert "I agree" not in page


def test_leaving_by_command_warns_of_what_is_unsettled(
    trio: Trio, monkeypatch: pytest.MonkeyPatch
) -> None:
    ana, ben, _ = trio
    circle = found_circle(ana, ben, is_private=True)

    async def unsettled(_service: Service, _group: str) -> list[str]:
        return ["You owe 30 EUR."]

    monkeypatch.setattr(Service, "unsettled", unsettled)
    assert "You owe 30 EUR." in ben.run("circle", "leave", circle).stderr
    assert ben.call(api.GetCircle(circle)).role == "outsider"


def test_recording_a_leave_repeats_no_news_and_a_newcomer_gets_none() -> None:
    network = Network(["Ana", "Ben", "Cy", "Nora"])
    ana, ben, cy, nora = network.peers.values()
    with network.installed():
        circle = ana.call(api.Create("Mill Lane")).id
        for peer in network.peers.values():
            peer.follows.update(member.id for member in (ana, ben, cy, nora) if member is not peer)
        network.settle()
        for peer in ben, cy:
            peer.call(api.Join(circle))
        network.settle()
        ana.call(api.Admit(circle, everybody=True))
        network.settle()
        rota = cy.call(api.Ask("sign-up", "Bins", options=["2099-01-09 10:00"], circle=circle)).id
        cy.call(api.AnswerPoll(rota, [0]))
        (leave,) = cy.call(api.Leave(circle)).messages
        network.settle()
        until(lambda: network.settle() or cy.id not in ben.call(api.GetCircle(circle)).members)
        items = news.items(ben, ben.now_ms)
        assert [entry.message for entry in items if entry.id.startswith("freed")] == [leave]
        assert not any(entry.id.startswith("left") for entry in items)  # the circle is public
        assert f"left {leave}" in {entry.id for entry in news.items(ana, ana.now_ms)}

        network.now_ms += DAY_MS
        nora.call(api.Join(circle))
        network.settle()
        ana.call(api.Admit(circle, everybody=True))
        network.settle()
        assert f"asked {rota}" not in {entry.id for entry in news.items(nora, nora.now_ms)}


def test_an_unanswered_private_chat_stays_in_chats_unless_its_writer_is_removed(trio: Trio) -> None:
    ana, ben, cy = trio
    circle = found_circle(ana, ben, cy, is_private=True)
    group = ana.call(api.GetCircle(circle)).group
    ben.call("private.write", {"people": [ana.id], "text": "My new address"})
    cy.call("private.write", {"people": [ana.id], "text": "Rude words"})
    ben.call(api.Leave(circle))
    ben.call("groups.leave", {"group": group})
    assert ana.run("circle", "remove", circle, cy.id, "--for-good", "--yes").returncode == 0
    for former in ben, cy:
        ana.publish({"type": "contact", "contact": former.id, "following": False})
    until(lambda: ana._service.peer_for("").known() == {ana.id})
    chats = text_of(ana.get("/private"))
    assert "My new address" in chats
    assert "Rude words" not in chats
    rows = ana.call("activity.requests")["rows"]
    assert [row["author"] for row in rows if "private" in row["counts"]] == [cy.id]


@pytest.mark.usefixtures("unrecorded")
def test_an_unrecorded_leave_is_not_blamed_on_questions(trio: Trio) -> None:
    ana, ben, cy = trio
    circle = found_circle(ana, ben, cy)
    cy.call(api.Leave(circle))
    until(lambda: ana.call(api.GetCircle(circle)).leavers)
    shown = ana.run("circle", "show", circle).stdout
    assert "No longer in the circle" in shown
    assert "overdue" not in shown
