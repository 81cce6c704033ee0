"""Circles with ``lichen sync``, a restore, a full disk, the largest circle and a partial index."""

import asyncio
from collections.abc import Callable
from typing import Any

import pytest
from circle_scenes import answer, ask, found_circle, poll, refused, until, verdict
from msgspec.structs import replace

from lichen.api.client import OfflineClient
from lichen.apps.circles import api, content, queries
from lichen.features.offline import sync
from lichen.feed.message import RawMessage
from lichen.feed.refs import msg_id_from_bytes
from lichen.gossip import events
from lichen.node.runtime.service import Service
from lichen.sdk import ApiError, Views
from lichen.sdk.testing import RunningPeer
from lichen.sdk.web import segment_of

pytestmark = pytest.mark.slow


Trio = list[RunningPeer]


async def run_sync(who: Service, other: Service) -> None:
    who.shell.deliver(events.AddressAdded(events.Address(other.addresses()[0], other.keyring.id)))
    async for _report in OfflineClient(who).source("lichen.sync", {}):
        pass


@pytest.mark.parametrize("is_private", [False, True])
def test_sync_closes_what_is_due_and_the_secret_restores_it(
    open_peer: Any,
    author: Any,
    link_up: Any,
    until: Any,
    skip_days: Callable[[float], None],
    monkeypatch: pytest.MonkeyPatch,
    is_private: bool,
) -> None:
    monkeypatch.setattr(sync, "QUIET_S", 0.1)
    monkeypatch.setattr("lichen.node.runtime.limits.MONITOR_S", 0.02)  # notices the new date
    alone = {"hops": 1, "has_lan": False, "has_pubs": False}

    def steward(folder: str) -> Any:
        return open_peer(folder, identity=author(1).identity, **alone)

    async def scene() -> None:
        async with open_peer("ben", **alone) as ben:
            bens = OfflineClient(ben)
            async with steward("ana") as ana:
                ana.shell.lift_guard()
                anas = OfflineClient(ana)
                people = [ben.keyring.id] if is_private else []
                await anas.call("social.follow", ben.keyring.id)
                await bens.call("social.follow", ana.keyring.id)
                circle = (await api.Create("Mill", is_private, people=people).call(anas)).id
                await link_up(ana, ben)
                await until(lambda: ben.store.log.count() == ana.store.log.count())
                if group := (await api.GetCircle(circle).call(anas)).group:
                    await bens.call("groups.accept", {"group": group})
                await api.Join(circle).call(bens)
                await until(lambda: ben.store.log.count() == ana.store.log.count())
                await api.Admit(circle, everybody=True).call(anas)
                key = (await api.Ask("proposal", "Bench", circle=circle).call(anas)).id
                await until(lambda: ben.store.log.count() == ana.store.log.count())
            await api.AnswerPoll(key, ["agree"]).call(bens)
            skip_days(9.1)
            async with steward("ana") as ana:
                await run_sync(ana, ben)
            closed = await api.GetPoll(key).call(bens)
            assert (closed.state, closed.answer_count, closed.notes) == ("checked", 1, [])

            async with steward("restored") as ana:
                await run_sync(ana, ben)
                again = await api.GetPoll(key).call(OfflineClient(ana))
                assert (again.state, again.verdict) == ("checked", closed.verdict)
                (joined,) = [e async for e in api.ListCircles().stream(OfflineClient(ana))]
                assert (joined.role, joined.member_count) == ("steward", 2)

    asyncio.run(scene())


def test_a_close_that_the_disk_refused_is_repeated_once(
    trio: Trio, monkeypatch: pytest.MonkeyPatch
) -> None:
    ana, ben, _cy = trio
    key = ask(ana, found_circle(ana, ben), "pledge", "1")
    publish = Service.publish_sealed
    attempts = []

    async def filling(service: Service, texts: Any) -> Any:
        attempts.extend([texts] if service.keyring.id == ana.id else [])
        if service.keyring.id == ana.id and len(attempts) < 3:
            raise ApiError("limit", "The disk is full.")
        return await publish(service, texts)

    monkeypatch.setattr(Service, "publish_sealed", filling)
    answer(ben, key, "1")
    assert (verdict(ben, key), len(attempts)) == (("met", (0,)), 3)


def test_the_largest_close_fits_into_a_group_message(trio: Trio) -> None:
    ana, ben, _cy = trio
    circle = found_circle(ana, ben, is_private=True)
    dates = [f"2031-05-{day:02}" for day in range(1, content.OPTIONS_MAX + 1)]
    key = ask(ana, circle, "date", *dates)
    answer(ben, key, 0)
    group = until(lambda: poll(ana, key).answers and ana.call(api.GetCircle(circle)).group)
    tally = queries.tally_of(ana._service.peer_for("circles"), key)
    assert tally is not None
    (template,) = tally.count.answers
    answers = [
        replace(
            template, statement=replace(template.statement, key=msg_id_from_bytes(bytes([n]) * 32))
        )
        for n in range(200)
    ]
    close = content.encode_close(tally.poll, circle, answers, [99_999] * len(dates) * 2)
    ana.publish(close | {"recps": [group]})
    assert (poll(ben, key).state, poll(ben, key).answer_count) == ("reported", 200)


def test_a_second_close_is_not_seen_before_the_first_is_indexed(
    trio: Trio, monkeypatch: pytest.MonkeyPatch
) -> None:
    ana, ben, _cy = trio
    key = ask(ana, None, "choice", "Red", "Blue")
    mark = answer(ben, key, 0).messages[0][1:21]
    first, _second = (
        ana.publish({"type": "poll-close", "root": key, "counted": counted, "totals": totals})
        for counted, totals in ((mark, [1, 0]), ("", [0, 0]))
    )
    assert verdict(ana, key) == ("chosen", (0,))

    # As during a rebuild, which folds the newest messages first.
    folded = Views.folded
    read = Views.read
    gap = first.received_no

    def with_gap(views: Views, name: str) -> Any:
        parts = folded(views, name)
        return ((1, gap - 1), (gap + 1, parts[-1][1])) if name == "polls" else parts

    def without_first(views: Views, *query: Any) -> Any:
        return [row for row in read(views, *query) if row[0] != first.key]

    with monkeypatch.context() as patch:
        patch.setattr(Views, "folded", with_gap)
        patch.setattr(Views, "read", without_first)
        assert (poll(ana, key).state, poll(ana, key).answer_count) == ("open", 1)
        with refused("not indexed yet"):
            ana.call(api.ClosePoll(key, anyway=True))
    assert verdict(ana, key) == ("chosen", (0,))


@pytest.mark.parametrize("place", ["circle", "group"])
def test_an_empty_place_is_not_the_public(trio: Trio, place: str) -> None:
    with pytest.raises(ApiError):
        trio[0].call("polls.ask", {"kind": "proposal", "title": "Secret", place: ""})
    assert trio[0].call(api.ListPolls()) == []


def test_the_result_of_a_closer_who_forks_is_kept_and_marked(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        original = writer(1)
        other = writer(1)
        details = {"type": "chooseOne", "choices": ["Red", "Blue"]}
        for choice, branch in enumerate((original, other)):
            key = branch.write(type="poll", title="Paint", details=details)
            mark = branch.write(type="position", root=key, details=details | {"choice": choice})
            totals = [1 - choice, choice]
            branch.write(type="poll-close", root=key, counted=mark[1:21], totals=totals)
        await site.receive(original)
        proof = other.messages[1]
        await site.service.context.ingest([RawMessage(proof.author, proof.sequence, proof.data)])
        question = await site.call("polls.get", key)
        assert (question["state"], question["verdict"]["choices"]) == ("checked", [0])
        assert "forked" in [note["code"] for note in question["notes"]]
        assert "have split in two" in (await site.get(f"/questions/{segment_of(key)}")).text

    visit(scene)


def test_circles_of_others_appear_when_the_oldest_messages_are_indexed(
    trio: Trio, monkeypatch: pytest.MonkeyPatch
) -> None:
    ana, ben, _cy = trio
    key = ana.call(api.Create("Mill Lane")).id
    folded = Views.folded

    def newest_only(views: Views, name: str) -> Any:
        parts = folded(views, name)
        return ((parts[-1][1], parts[-1][1]),) if name == "circles" else parts

    with monkeypatch.context() as patch:
        patch.setattr(Views, "folded", newest_only)
        assert ben.call(api.ListCircles(others=True)) == []
    assert [listed.id for listed in ben.call(api.ListCircles(others=True))] == [key]


def test_circles_of_others_change_with_follows_and_blocks(trio: Trio) -> None:
    ana, ben, _cy = trio
    ana.call(api.Create("Mill Lane"))
    assert len(ben.call(api.ListCircles(others=True))) == 1
    for following, blocking in (False, False), (True, False), (False, True):
        contact = {"contact": ana.id, "following": following, "blocking": blocking}
        ben.publish({"type": "contact", **contact})
        assert len(ben.call(api.ListCircles(others=True))) == int(following)
