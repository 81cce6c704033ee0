"""What a host and a member show and sign while their circle is incomplete."""

import asyncio
import re
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager, contextmanager
from functools import partial
from unittest.mock import Mock, patch

import pytest
from hosts import Street, text_of

from lichen.api.client import OfflineClient
from lichen.api.requests.health import GetHealth
from lichen.apps.activity.news import cursor_now, fresh_after
from lichen.apps.circles import api, duties
from lichen.apps.circles.polls.cards import read_card
from lichen.cli import notices
from lichen.features.hosting import limits as host_limits
from lichen.gossip.node import Node
from lichen.node.items import NotYetError
from lichen.node.runtime import catch_up, limits
from lichen.node.runtime.circle_backlog import CircleBacklog
from lichen.node.runtime.progress import BEHIND_MIN
from lichen.node.runtime.service import Service
from lichen.sdk.web import message_in, segment_of
from lichen.store.views.order import SLICE_ROWS, Order

pytestmark = [pytest.mark.slow, pytest.mark.anyio, pytest.mark.unix("Windows cannot host")]

WAITING = "Getting your messages ready"


async def ask(street: Street) -> str:
    asking = api.Ask(kind="choice", title="Paint", options=["Red", "Blue"], circle=street.circle)
    return f"/questions/{segment_of((await street.ask(asking)).id)}"


async def fill(service: Service, count: int) -> None:
    await service.publish([{"type": "filler"}] * count)


@contextmanager
def impatient() -> Iterator[None]:
    with patch.object(limits, "FOLD_S_MAX", 0.01):
        yield


@asynccontextmanager
async def rebuilding(view: str, *services: Service) -> AsyncIterator[None]:
    """Empty a view, and fold only its newest messages until the block ends."""
    with impatient(), patch.object(Order, "next", return_value=None):
        for service in services:
            await asyncio.wrap_future(service.store.rebuild([view]))
        yield
    for service in services:
        await asyncio.wrap_future(service.store.wait_folded(view))
        assert await service.context.catch_up.wait()


async def expect_explanations(street: Street) -> None:
    """Check that ``health`` and a slow command tell of the catch-up."""
    health = await street.ask(GetHealth())
    assert (health.status, health.backlog) == ("ok", "circles")
    assert health.hosting[-1].words.endswith("indexed: 1.")
    out = Mock()
    with patch.object(notices, "SILENT_S_MAX", 0):
        async with notices.explaining_wait(out, OfflineClient(street.service)):
            await street.until(lambda: out.info.called)
    out.info.assert_called_once_with(notices.BACKLOG)


async def test_a_newcomer_and_a_rebuild_show_progress_until_all_is_there(street: Street) -> None:
    poll = await ask(street)
    await fill(street.service, SLICE_ROWS + 1)
    await street.service.groups.memberships.caught_up()
    bea = await street.phone()
    await bea.sends(street.link, name="Bea")
    expect = catch_up.CatchUp.expect
    absent = "@" + "A" * 43 + "=.ed25519"
    with (
        patch.object(
            catch_up.CatchUp, "expect", lambda self, held: expect(self, {**held, absent: 99})
        ),
        patch.object(catch_up, "QUIET_S", 600),
        patch.object(host_limits, "FIRST_SYNC_S_MAX", 0),
    ):
        admitting = asyncio.create_task(street.admit(bea))
        await street.until(lambda: bea.member.progress.missing == 99)
        assert re.search(r"\d+% done", await bea.reads("/wait"))
        assert '<noscript><meta http-equiv="refresh"' in bea.page.text
        assert 0 < (await bea.http.get("/wait/progress")).json()["value"] < 100
        catch_up.QUIET_S = 0
        await admitting
    assert not bea.service.peer_for("").circles.pending()
    assert "Paint" in await bea.reads("/wait")

    peer = bea.service.peer_for("")
    chat = f"/groups/{segment_of(peer.groups.all()[0].root)}"
    items = [
        {"url": chat, "data": {"text": "Hello"}, "headers": {"outbox-item": "post"}},
        {"url": f"{poll}/card", "data": {"choice": "0"}, "headers": {"outbox-item": "tap"}},
    ]
    form = {"kind": "choice", "title": "Tea", "options": "A\nB", "act": "ask"}
    signed = peer.log.received(peer.id)
    async with street.browser() as ana:
        async with rebuilding("polls_private", street.service, bea.service):
            assert WAITING in text_of(await ana.get("/"))
            command = asyncio.create_task(street.call("circles.get", street.circle))
            twin = asyncio.create_task(ana.get("/questions.json"))
            for path in "/", "/private", "/search", "/circles/people", "/market/loans", chat, poll:
                assert WAITING in await bea.reads(path)
            for item in items:
                assert (await bea.http.post(**item)).headers["outbox-result"] == "later"
            with catch_up.waiting_briefly(), pytest.raises(NotYetError):
                await bea.service.publish([{"type": "post", "recps": [peer.groups.all()[0].id]}])
            assert WAITING in await bea.sends("/questions/new", circle=street.circle, **form)
            hidden_fields = dict(
                re.findall('type="hidden" name="(.*?)" value="([^"]*)"', bea.page.text)
            )
            assert peer.log.received(peer.id) == signed
            await expect_explanations(street)
            assert not command.done()
        assert (await command)["name"] == "Mill Lane"
        assert "Paint" in (await twin).text
        assert "Paint" in text_of(await ana.get("/"))
    for item in items:
        assert (await bea.http.post(**item)).headers["outbox-result"] == "done"
    await bea.sends("/questions/new", **hidden_fields)
    assert peer.log.received(peer.id) == signed + 3


@pytest.mark.parametrize("limit", ["QUIET_S", "CLAIMS_S_MAX"])
async def test_claimed_messages_count_only_while_they_arrive(street: Street, limit: str) -> None:
    bea = await street.join("Bea")
    ana = street.service.keyring.id
    peer = bea.service.peer_for("activity")
    cursor = cursor_now(peer)

    def has_all() -> bool:
        return peer.log.received(ana) == street.service.store.log.received(ana)

    with (
        patch.object(Node, "lacking", return_value={ana: 10_000}),
        patch.object(catch_up, "QUIET_S", 600),
    ):
        key = message_in((await ask(street)).rpartition("/")[2])
        card = partial(read_card, bea.service.peer_for("circles"), key)
        await street.until(card)
        assert not peer.circles.is_catching_up()

        await fill(street.service, BEHIND_MIN)
        await street.until(has_all)
        assert peer.circles.is_catching_up()
        assert await asyncio.to_thread(card) is None
        assert await fresh_after(peer, cursor, 0) == (None, cursor)
        with patch.object(duties, "circle_steps") as steps:
            await duties.perform(bea.service.peer_for("circles"))
        steps.assert_not_called()
        watches = {"watches": ["web.catch_up", "circles.version"]}
        with impatient():
            (update,) = (await bea.http.post("/-/poll", json=watches)).json()
        assert "% done" in update["answer"]["text"]

        with patch.object(catch_up, limit, 0):
            await street.until(peer.growth().is_set)
            await street.until(lambda: not peer.circles.is_catching_up())
    fresh, _ = await fresh_after(peer, cursor, 0)
    assert fresh is not None


async def test_one_member_who_writes_much_stops_nobody(street: Street) -> None:
    bea = await street.join("Bea")
    feed = bea.member.record.feed
    ana = street.service.peer_for("")
    with (
        patch.object(Node, "lacking", return_value={feed: 10_000}),
        patch.object(CircleBacklog, "_unindexed_feeds", return_value=[(feed, 10_000)]),
    ):
        await fill(bea.service, BEHIND_MIN)
        await street.until(lambda: ana.log.received(feed) > BEHIND_MIN)
        assert not ana.circles.is_catching_up()
        await street.ask(api.RemoveForGood(street.circle, people=[feed]))


def test_progress_goes_on_when_more_work_turns_up() -> None:
    progress = catch_up.Progress()
    shares = []
    for missing, unindexed in (100, 0), (0, 100), (0, 0), (0, 900), (0, 450):
        progress = progress.advanced(0, missing, unindexed)
        shares.append(progress.share)
    assert shares == [0, 0.5, 0.5, 0.5, 0.75]
