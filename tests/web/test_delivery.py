"""What pages, watches and commands say about the delivery of own messages."""

import time
from contextvars import ContextVar
from typing import Any

import pytest
from running_peers import WAIT_S_MAX

from lichen.apps.private.pages.paths import path_of
from lichen.gossip import events
from lichen.node.interface.page import OwnVisit, Visit
from lichen.node.runtime.shell import Shell
from lichen.sdk import ApiError
from lichen.sdk.testing import peers
from lichen.web import delivery
from lichen.web.data.readonly import PublicScriptPeer
from lichen.words import words_for

pytestmark = pytest.mark.slow


POST: Any = {"type": "post", "text": "The ferry is late."}


def asking(site: Any, **query: str) -> Visit:
    peer = site.service.peer_for("")
    return Visit(peer=peer, words=words_for("en"), now=0, path={}, query=query, form={})


def test_the_watch_answers_only_for_own_messages_to_others(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        bert = writer(1)
        cleo = writer(2)
        peer = site.service.peer_for("")
        for _ in range(9):
            bert.write(type="about", about=bert.id, name="<b>Bert")
        cleo.write(type="about", about=cleo.id, name="Cleo")
        await site.receive(bert, cleo)
        await peer.publish([POST])
        await peer.private.publish(POST, [])
        sent = await peer.private.publish(POST, [bert.id, cleo.id])
        site.service.shell.copies.save(bert.id, 3)
        copies: Any = await delivery.watch_copies(asking(site, of=f"1,2,3,9,0,-1,x,{'9' * 30}"))
        assert copies == {
            "0": None,
            "1": {
                "state": "on-its-way",
                "text": "Sent",
                "title": "Copied to 1 other computer",
                "mayChange": True,
            },
            "2": None,
            "3": {
                "state": "on-its-way",
                "text": "Sent",
                "title": "Delivered to <b>Bert. Cleo may already have it.",
                "mayChange": True,
            },
            "9": None,
        }
        page = (await site.get(path_of([bert.id, cleo.id]))).text
        assert "<span data-text>Sent</span></summary><p data-title>Delivered to " in page
        assert "Lichen knows no way to reach" in page
        assert "<b>Bert" not in page

        script = PublicScriptPeer(site.service, site.service.apps[0])
        assert script.delivery(sent.key) is None
        with pytest.raises(ApiError):
            script.unreachable([cleo.id])

    visit(scene)


def test_for_a_hosted_reader_it_is_at_their_host(
    visit: Any, writer: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def scene(site: Any) -> None:
        peer = site.service.peer_for("")
        bert, cleo, dora = (writer(seed).id for seed in (1, 2, 3))
        monkeypatch.setattr(type(peer), "hosts", lambda _: {bert: site.own, dora: site.own})
        sent = [
            await peer.private.publish(POST, readers)
            for readers in ([bert], [cleo], [bert, cleo], [bert, dora], [dora])
        ]
        for feed in (bert, cleo):
            site.service.shell.copies.save(feed, len(sent))
        copies: Any = await delivery.watch_copies(asking(site, of="1,2,3,4,5"))
        assert [(entry["text"], entry["state"]) for entry in copies.values()] == [
            ("Sent", "delivered"),
            ("Delivered", "delivered"),
            ("Sent", "delivered"),
            ("Sent", "on-its-way"),
            ("Sent", "on-its-way"),
        ]
        phrases = ("Delivered to", "It is at the host of", "may already have it")
        assert [[part in entry["title"] for part in phrases] for entry in copies.values()] == [
            [False, True, False],
            [True, False, False],
            [True, True, False],
            [False, True, True],
            [False, False, True],
        ]
        assert peer.delivery(sent[0].key).state == "delivered"
        page = (await site.get(path_of([bert]))).text
        assert "may not be on their phone" in page
        assert 'data-state="delivered" hidden' in page

    visit(scene)


def test_a_newcomer_does_not_undo_a_delivery(
    visit: Any, writer: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def scene(site: Any) -> None:
        peer = site.service.peer_for("")
        bert, cleo = (writer(seed).id for seed in (1, 2))
        monkeypatch.setattr(type(peer), "hosts", lambda _: {cleo: site.own})
        group = (await peer.groups.create()).id
        await peer.groups.invite(group, [bert])
        before = await peer.groups.publish(POST, group)
        await peer.groups.invite(group, [cleo])
        after = await peer.groups.publish(POST, group)
        for reader in (bert, cleo):
            site.service.shell.copies.save(reader, after.sequence)
            watch = asking(site, of=f"{before.sequence},{after.sequence}")
            copies: Any = await delivery.watch_copies(watch)
            assert [entry["text"] for entry in copies.values()] == ["Delivered", "Sent"]

    visit(scene)


def test_a_group_is_warned_only_if_nobody_is_reached(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        people = [writer(seed) for seed in range(1, delivery.NAMES_MAX + 3)]
        to = ",".join([site.own, "nonsense", *(person.id for person in people)])
        warning: Any = await delivery.watch_route(asking(site, to=to, group="1"))
        assert "and 2 others, so this may never arrive" in warning["text"]
        people[0].write(type="contact", contact=site.own, following=True)
        people[1].write(type="contact", contact=site.own, blocking=True)
        await site.receive(*people)
        assert await delivery.watch_route(asking(site, to=to, group="1")) is None
        warning = await delivery.watch_route(asking(site, to=to))
        assert warning["text"].startswith(f"You are blocked by {people[1].id[:8]}")
        assert people[0].id[:8] not in warning["text"]

    visit(scene)


def events_caused_by_pages(monkeypatch: pytest.MonkeyPatch) -> list[events.Event]:
    """Record what requests tell the core, but not the timers and receipts that run meanwhile."""
    caused: list[events.Event] = []
    is_page = ContextVar("is_page", default=False)
    for_app = OwnVisit.for_app
    deliver = Shell.deliver

    def begin_page(visit: OwnVisit, app: str) -> Visit:
        is_page.set(True)
        return for_app(visit, app)

    def record(shell: Shell, event: events.Event) -> None:
        if is_page.get():
            caused.append(event)
        deliver(shell, event)

    monkeypatch.setattr(OwnVisit, "for_app", begin_page)
    monkeypatch.setattr(Shell, "deliver", record)
    return caused


def test_opening_a_chat_reaches_nobody(monkeypatch: pytest.MonkeyPatch) -> None:
    with peers(3) as (anna, bert, cleo), cleo.offline():
        anna.call("private.write", {"people": [cleo.id], "text": "The ferry is late."})
        deadline = time.monotonic() + WAIT_S_MAX
        while ">Sent<" not in anna.get(path_of([cleo.id])).text:
            assert time.monotonic() < deadline, "no receipt"
        caused = events_caused_by_pages(monkeypatch)
        assert "may already have it" in anna.get(path_of([cleo.id])).text
        assert caused == []
        anna.post("/network/disconnect", {"peer": bert.id})
        assert events.PeerDismissed(bert.id) in caused, "a page that acts is noticed"


def test_commands_show_the_state_and_warn(writer: Any) -> None:
    with peers(1) as (anna,):
        stranger = writer(1).id
        assert "No route to" in anna.run("post", "--to", stranger, "Hello").stderr
        assert "waiting" in anna.run("private", stranger).stdout
        trial = anna.call("private.write", {"people": [stranger], "text": "Hi", "dryRun": True})
        assert trial["unreachable"] == {stranger: "no-route"}


def test_a_private_block_is_not_said_to_stop_a_message() -> None:
    with peers(3) as (anna, ben, _friend):
        anna.call("moderation.block", {"id": ben.id, "private": True})
        sent = anna.run("post", "--to", ben.id, "The ferry is late.")
        assert "Others may still pass this on" in sent.stderr
        assert "Others may still pass this on" in anna.get(path_of([ben.id])).text
        deadline = time.monotonic() + WAIT_S_MAX
        while "The ferry is late." not in ben.get(path_of([anna.id])).text:
            assert time.monotonic() < deadline, "the friend passes it on"
