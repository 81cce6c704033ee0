"""A steward who moves hands over first, or is told who can continue the circle."""

import asyncio
import time
from functools import partial
from pathlib import Path
from typing import Any

import pytest

from lichen.api.client import OfflineClient
from lichen.apps.circles import api
from lichen.cli.exits import Exit
from lichen.cli.output import Output
from lichen.features.recovery.api.move import GetLastMove, Move, MoveResult, PreviewMove
from lichen.feed.circles import encode_entry
from lichen.node.errors import ApiError
from lichen.node.runtime.apps import run_app_work
from lichen.node.runtime.service import Service

pytestmark = pytest.mark.slow


PATH = "/recovery/move"
NAME = "Mill Lane"


async def send(service: Service, request: Any) -> Any:
    return await request.call(OfflineClient(service))


async def move(service: Service, heirs: dict[str, Any], **choices: Any) -> MoveResult:
    preview = await send(service, PreviewMove(**choices))
    return await send(service, Move(digest=preview.digest, heirs=heirs, private=True, **choices))


def steward(service: Service, circle: str) -> str:
    return service.peer_for("").circles.get(circle).steward


@pytest.fixture
def peer(open_peer: Any, monkeypatch: pytest.MonkeyPatch) -> Any:
    monkeypatch.setattr("lichen.apps.circles.app.PAUSE_S", 0.02)
    return partial(open_peer, allows_loopback=True, has_lan=False, has_pubs=False)


@pytest.fixture
def join(until: Any) -> Any:
    """Return a function by which a newcomer uses the steward's link, who accepts any move."""

    async def use_link(
        host: Service, newcomer: Service, circle: str, moved: MoveResult | None = None
    ) -> None:
        choices = {"circle": circle, "shareHistory": True, "local": True}
        invite = await OfflineClient(host).call("invite.friend", choices)
        await OfflineClient(newcomer).call("lichen.join", invite["link"], True)
        if moved is not None:
            await until(lambda: moved.new in host.peer_for("").circles.get(circle).applicants())
            await OfflineClient(host).call("social.answerMove", moved.old, moved.new, "accept")
        circles = newcomer.peer_for("").circles
        await until(
            lambda: (
                (held_circle := circles.get(circle)) and newcomer.keyring.id in held_circle.members
            )
        )

    return use_link


@pytest.mark.parametrize("kind", ["public", "private", "second key"])
def test_a_circle_is_handed_over_offline_and_comes_back(
    peer: Any, until: Any, link_up: Any, join: Any, kind: str
) -> None:
    is_private = kind != "public"

    async def change_key(ana: Service, circle: str) -> None:
        async with peer("mal") as mal:
            await join(ana, mal, circle)
        await send(ana, api.RemoveForGood(circle, [mal.keyring.id]))
        status = partial(ana.groups.keys.status, (await send(ana, api.GetCircle(circle))).group)
        await until(lambda: status().has_changed and not status().unreached)

    async def scene() -> None:
        async with peer("ben") as ben, run_app_work(ben):
            async with peer("ana") as ana, run_app_work(ana):
                circle = (await send(ana, api.Create(NAME, is_private))).id
                await join(ana, ben, circle)
                if kind == "second key":
                    await change_key(ana, circle)
            async with peer("ana", listens=False) as ana:
                assert (await send(ana, PreviewMove())).circles == []
                # No follow leads to the old feed, and the entry is written after the given time.
                followed = tuple(ana.peer_for("").relations())
                choices = {"without": followed, "as_of_ms": time.time() * 1000}
                moved = await move(ana, {circle: ben.keyring.id}, **choices)
            saved = (ana.home.directory / "next-identity/handover.json").read_bytes()
            assert steward(ben, circle) == moved.old

            async with peer("ana") as ana, run_app_work(ana):
                await link_up(ana, ben)
                await until(lambda: steward(ben, circle) == ben.keyring.id)
                assert (await send(ana, GetLastMove())).circles == []
                for feed in moved.old, moved.new:
                    saved += b"".join(
                        message.data for message in ana.store.log.run(feed, 1, 99, 1 << 20)
                    )
                assert (NAME.encode() in saved) != is_private
                assert (f'"circle":"{circle}'.encode() in saved) != is_private

                await join(ben, ana, circle, moved)
                replaced = await until(lambda: ben.peer_for("").circles.get(circle).replaced)
                assert replaced == {moved.old: moved.new}
                await send(ben, api.HandOver(circle, moved.new))
                await until(lambda: steward(ana, circle) == moved.new)
                await send(ana, api.Change(circle, name="Mill Road"))
                await until(lambda: ben.peer_for("").circles.get(circle).name == "Mill Road")

    asyncio.run(scene())


def test_a_founder_is_invited_back_without_following_the_old_identity(
    peer: Any, until: Any, link_up: Any, join: Any
) -> None:
    async def scene() -> None:
        async with peer("ben") as ben, run_app_work(ben):
            async with peer("ana") as ana, run_app_work(ana):
                circle = (await send(ana, api.Create(NAME, private=True))).id
                await join(ana, ben, circle)
                moved = await move(ana, {circle: ben.keyring.id})
            async with peer("ana") as ana, run_app_work(ana):
                await OfflineClient(ben).call("social.follow", moved.new)
                await link_up(ana, ben)
                await until(lambda: ben.store.log.received(moved.new))
                with pytest.raises(ApiError, match="does not follow the founder"):
                    await send(ben, api.Invite(circle, [moved.new]))
                await OfflineClient(ben).call("social.answerMove", moved.old, moved.new, "accept")
                (key, *_) = (await send(ben, api.Invite(circle, [moved.new]))).messages
                await until(lambda: ana.store.log.get(key))
                group = (await send(ben, api.GetCircle(circle))).group
                await OfflineClient(ana).call("groups.accept", {"group": group})
                await send(ana, api.Join(circle))
                circles = ana.peer_for("").circles
                assert await until(lambda: circles.get(circle).replaced) == {moved.old: moved.new}
                assert ana.context.relation(moved.old) is None

    asyncio.run(scene())


def test_after_a_theft_a_connected_heir_has_the_circle_before_the_key_changes(
    peer: Any, join: Any
) -> None:
    async def scene() -> None:
        async with peer("ben") as ben, peer("ana") as ana:
            async with run_app_work(ben), run_app_work(ana):
                circle = (await send(ana, api.Create(NAME, private=True))).id
                await join(ana, ben, circle)
            moved = await move(ana, {circle: ben.keyring.id}, as_of_ms=1)
            assert ben.store.log.received(moved.old) == ana.store.log.received(moved.old)
            assert moved.circles[0].needs_new_group

    asyncio.run(scene())


def test_a_member_without_the_new_key_stops_the_move_before_any_hand_over(
    peer: Any, until: Any, join: Any, lichen: Any
) -> None:
    async def scene() -> tuple[Path, str]:
        async with peer("ana") as ana, run_app_work(ana):
            choir = (await send(ana, api.Create("Choir"))).id
            circle = (await send(ana, api.Create(NAME, private=True))).id
            async with peer("ben") as ben, peer("mal") as mal, run_app_work(ben), run_app_work(mal):
                for newcomer, key in (ben, choir), (ben, circle), (mal, circle):
                    await join(ana, newcomer, key)
            heir = ben.keyring.id
            await send(ana, api.RemoveForGood(circle, [mal.keyring.id]))
            group = (await send(ana, api.GetCircle(circle))).group
            await until(lambda: ana.groups.keys.status(group).has_changed)
            preview = await send(ana, PreviewMove(private=True))
            obstacles = {entry.id: entry.obstacles for entry in preview.circles}
            assert obstacles == {choir: {}, circle: {heir: "lacks-key"}}
            with pytest.raises(ApiError, match=f"You have not moved, since {NAME}.*new key yet"):
                await move(ana, {choir: heir, circle: heir})
            assert steward(ana, choir) == ana.keyring.id
        return ana.home.directory, heir

    home, heir = asyncio.run(scene())
    command = "identity", "move", "--home", str(home)
    preview = lichen(*command, "--dry-run").out
    assert preview.count("--hand-over %") == 1
    assert f"under the circle's new key: {heir[:7]}" in preview
    ended = lichen(*command, "--yes", "--hand-over", "mill", heir)
    assert ended.code == Exit.REFUSED
    assert "You have not moved" in ended.err
    assert "is the steward once" not in ended.err


async def found_circle(site: Any, *members: Any, name: str = NAME, **changes: Any) -> str:
    circle = (await send(site.service, api.Create(name))).id
    for member in members:
        member.write(type="circle-member", circle=circle, joined=True)
    changes["add"] = [member.id for member in members]
    await site.service.publish([encode_entry(circle, circle, changes)])
    await site.receive(*members)
    return circle


def test_the_page_offers_the_members_whom_a_hand_over_can_reach(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        ben, cy, left, blocked = map(writer, range(1, 5))
        cy.write(type="about", about=cy.id, name="<b>Cy")
        circle = await found_circle(site, ben, cy, left, blocked, deputy=cy.id)
        other = await found_circle(site, ben, name="Choir")
        await found_circle(site, name="Alone")
        left.write(type="circle-member", circle=circle, joined=False)
        await site.service.publish([{"type": "contact", "contact": blocked.id, "blocking": True}])
        await site.receive(left)
        preview = await send(site.service, PreviewMove(private=True))
        assert [entry.candidates for entry in preview.circles] == [[cy.id, ben.id], [ben.id]]
        assert f'value="{cy.id}" selected>&lt;b&gt;Cy' in (await site.get(PATH)).text

        form = {"digest": preview.digest, f"heir-{circle}": cy.id}
        assert (await site.post(PATH, form | {f"heir-{other}": left.id})).status_code == 400
        assert steward(site.service, circle) == site.own
        await site.post(PATH, form | {f"heir-{other}": "nobody"})
        await site.reopen()
        done = (await site.get(f"{PATH}/done")).text
        for fragment in "&lt;b&gt;Cy", "is the steward once", "ask any member", "get a circle back":
            assert fragment in done
        assert "ask a member for a link" in done
        assert "<b>Cy" not in done

    visit(scene)


def test_the_page_names_who_cannot_take_over_and_says_that_nothing_moved(
    visit: Any, writer: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def scene(site: Any) -> None:
        ben = writer(1)
        ben.write(type="about", about=ben.id, name="<b>Ben")
        circle = await found_circle(site, ben)

        def outdated(*_: object) -> dict[str, str]:
            return {ben.id: "must-update"}

        # The obstacle arises after the move has checked, so the hand-over itself is refused.
        monkeypatch.setattr("lichen.apps.circles.membership.actions.obstacles_of", outdated)
        form = {"digest": (await send(site.service, PreviewMove())).digest}
        page = (await site.post(PATH, form | {f"heir-{circle}": ben.id})).text
        assert f"You have not moved, since {NAME}" in page
        monkeypatch.setattr("lichen.features.recovery.move_circles.obstacles_of", outdated)
        assert "updated Lichen:\n<bdi>&lt;b&gt;Ben" in (await site.get(PATH)).text

    visit(scene)


@pytest.mark.parametrize("cause", ["guard", "fork"])
def test_a_feed_in_doubt_signs_nothing(visit: Any, writer: Any, cause: str) -> None:
    async def scene(site: Any) -> None:
        ben = writer(1)
        old = site.own
        service = site.service
        circle = await found_circle(site, ben, deputy=ben.id)
        if cause == "guard":
            await asyncio.wrap_future(service.store.local.save_guard(is_guarded=True))
        else:
            other = service.format.create(b'{"type":"post"}', service.keyring.identity, None, 1)
            await service.context.ingest([other])
        await site.reopen()
        last = site.service.store.log.received(old)
        page = (await site.get(PATH)).text
        assert ("ask your deputy" in page, "heir-" in page) == (True, False)
        with pytest.raises(ApiError, match="does not offer"):
            await move(site.service, {circle: ben.id})
        await move(site.service, {})
        await site.reopen()
        assert "ask your deputy" in (await site.get(f"{PATH}/done")).text
        assert site.service.store.log.received(old) == last
        assert old not in site.service.shell.core.wanted()

    visit(scene)


def test_the_circle_of_a_lost_key_names_its_deputy(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        lost = writer(1)
        ben = writer(2)
        lost.write(type="circle", name=NAME, add=[ben.id], deputy=ben.id)
        await site.receive(lost)
        (circle,) = (await move(site.service, {}, lost=lost.id)).circles
        assert (circle.deputy, circle.heir) == (ben.id, None)

    visit(scene)


def test_the_command_offers_each_circle_and_resumes(
    visit: Any, writer: Any, lichen: Any, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    ben = writer(1)
    cy = writer(2)

    async def scene(site: Any) -> None:
        await found_circle(site, ben, cy)
        await found_circle(site, ben, cy, name="Choir")

    def fail(*_: object) -> None:
        raise ApiError("limit", "The disk is full.")

    visit(scene)
    command = "identity", "move", "--home", str(tmp_path / "site")
    assert lichen(*command, "--dry-run").out.count("--hand-over %") == 2
    assert lichen(*command, "--yes", "--hand-over", "typo", cy.id).code == 2
    with monkeypatch.context() as patch:
        patch.setattr("lichen.features.recovery.handover._stage", fail)
        assert "disk is full" in lichen(*command, "--yes", "--hand-over", "mill", cy.id).err

    questions: list[str] = []
    monkeypatch.setattr(Output, "can_ask", lambda _: True)
    monkeypatch.setattr(Output, "confirm", lambda _, question: questions.append(question) or True)
    assert "get a circle back" in lichen(*command, "--hand-over", "mill", cy.id).err
    assert [question.partition(" to ")[0] for question in questions] == [
        "Hand Choir over",
        "Move now?",
    ]
    (result,) = lichen(*command, "--json").lines
    assert [entry["heir"] for entry in result["circles"]] == [cy.id, ben.id]
