"""Open pages get the updates that concern them, no faster than anybody can read."""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable
from concurrent.futures import Future
from contextlib import aclosing
from typing import Any
from urllib.parse import quote

import msgspec
import pytest

from lichen.node.errors import ApiError
from lichen.node.interface.app import App, NavItem
from lichen.node.interface.page import OwnVisit, Visit, Watch
from lichen.node.interface.paths import segment_of
from lichen.web import limits, live, navigation
from lichen.web.live import PING, Live
from lichen.web.navigation import Places
from lichen.words import N_, words_for

pytestmark = pytest.mark.slow


Play = Callable[[Any], None]
Ask = Callable[[Visit], Awaitable[Any]]
SOON_S = 20.0
CALM_S = 0.3
"""A pending event arrives within this time. Only its content is asserted, not its timing."""


class EventStream:
    """One event stream of a page."""

    def __init__(self, lines: Live, site: Any, *watches: str) -> None:
        peer = site.service.peer_for("")
        visit = OwnVisit(peer, words_for("en"), 0.0, service=site.service)
        self.is_let_in = True
        self.questions = lines.questions(watches, visit)
        self.events: AsyncIterator[bytes] = self._subscribed(lines)
        self._next: asyncio.Task[bytes] | None = None

    async def _subscribed(self, lines: Live) -> AsyncIterator[bytes]:
        """Send the watches after the first ping, as a page does, and yield what follows."""
        events: Any = lines.events(lambda: self.is_let_in, self)
        async with aclosing(events):
            if await anext(events, None) == PING:
                assert lines.subscribe(self, self.questions)
            async for event in events:
                yield event

    async def receive(self) -> tuple[str, Any]:
        """Return the next event; wait for it."""
        event = msgspec.json.decode((await self._wait(SOON_S)).removeprefix(b"data: "))
        return event["watch"], event["answer"]

    async def is_silent(self) -> bool:
        try:
            await self._wait(CALM_S)
        except TimeoutError:
            return True
        return False

    async def is_over(self) -> bool:
        try:
            await self._wait(SOON_S)
        except StopAsyncIteration:
            return True
        return False

    async def _wait(self, time_s: float) -> bytes:
        if self._next is None:
            self._next = asyncio.ensure_future(anext(self.events))
        heard = await asyncio.wait_for(asyncio.shield(self._next), time_s)
        self._next = None
        return heard

    async def close(self) -> None:
        if self._next is not None:
            self._next.cancel()
            await asyncio.wait([self._next])
        await self.events.aclose()  # type: ignore[attr-defined]


class Counter:
    """A watch that answers how often it was asked."""

    def __init__(self, answer: Any = None) -> None:
        self.count = 0
        self.answer = answer

    async def __call__(self, _visit: Visit) -> Any:
        self.count += 1
        if isinstance(self.answer, Exception):
            raise self.answer
        return self.count if self.answer is None else self.answer


def lines_of(site: Any, **watches: Ask) -> Live:
    return Live(
        site.service,
        [App("test", "", watches=tuple(Watch(name, watch) for name, watch in watches.items()))],
    )


def test_a_place_within_another_adds_to_its_count(visit: Play) -> None:
    async def scene(site: Any) -> None:
        inner = Counter(2)
        broken = Counter(ApiError("refused", "no"))
        app = App(
            "test",
            "",
            watches=(Watch("a", Counter(3)), Watch("b", inner), Watch("c", broken)),
            places=(
                NavItem("/b", N_("B"), "home", 1, "b", within="/a"),
                NavItem("/a", N_("A"), "home", 2, "a"),
                NavItem("/c", N_("C"), "home", 3, "c", within="/a"),
                NavItem("/alone", N_("Alone"), "home", 4, within="/missing"),
            ),
        )
        lines = Live(site.service, [app])
        asking = OwnVisit(site.service.peer_for(""), words_for("en"), 0.0, service=site.service)
        inside, tab, _, alone = await Places([app], lines).tabs(asking, "/b/page?x")
        assert (inside.number, inside.is_in_menu, alone.is_in_menu) == (2, False, True)
        assert (tab.path, tab.number, tab.is_here) == ("/a", 5, True)
        assert (alone.path, alone.is_here) == ("/alone", False)
        inner.answer = 4
        line = EventStream(lines, site, tab.watch)
        assert await line.receive() == (tab.watch, 7)
        await line.close()

    visit(scene)


def note_runs(monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """Return a list that gets the name of each watch that runs, for a stream or for a menu."""
    names: list[str] = []
    ask = live.ask

    async def noting(watch: Watch, visit: Visit) -> bytes | None:
        names.append(watch.name)
        return await ask(watch, visit)

    for module in (live, navigation):
        monkeypatch.setattr(module, "ask", noting)
    monkeypatch.setattr(Live, "_is_unsettled", lambda _live: False)
    return names


def test_a_chat_message_runs_the_chat_first_and_each_counter_once(
    visit: Play, writer: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def scene(site: Any) -> None:
        ran = note_runs(monkeypatch)
        anna = writer(1).id
        path = f"/private/{segment_of(anna)}?part=1"
        marks = "web.copies?of=1"
        counters = ["activity.unread", "private.unread"]
        line = EventStream(site.server._live, site, *counters, marks, "private.fresh")
        assert [(await line.receive())[0] for _ in range(4)] == [marks, "private.fresh", *counters]
        ran.clear()
        monkeypatch.setattr(limits, "LIVE_LATER_S", 1e6)

        await site.post(path, {"text": "Hello", "act": "send"})
        assert (await line.receive())[0] == "private.fresh"
        site.service.shell.copies.save(anna, 1)
        assert (await line.receive())[1]["1"]["state"] == "delivered"
        assert "Hello" in (await site.get(path)).text
        assert ran == ["private.fresh", "web.copies"]

        monkeypatch.setattr(limits, "LIVE_LATER_S", 0)
        await site.get(f"{path}&seen=1")
        async with asyncio.timeout(SOON_S):
            while await line.is_silent() and counters[-1] not in ran:
                continue
        assert ran[2:] == ["web.copies", "private.fresh", "private.unread"]
        await line.close()

    visit(scene)


@pytest.mark.parametrize(("kind", "is_known"), [("post", True), ("post", False), ("vote", True)])
def test_chatting_with_known_people_runs_only_the_watches_that_it_can_change(
    visit: Play, writer: Any, monkeypatch: pytest.MonkeyPatch, kind: str, is_known: bool
) -> None:
    async def scene(site: Any) -> None:
        ran = note_runs(monkeypatch)
        anna = writer(1).id
        monkeypatch.setattr(limits, "LIVE_LATER_S", 0)
        await site.call("publish", {"type": "contact", "contact": anna, "following": is_known})
        await site.receive()
        others = ["activity.unread", "circles.waiting", "gatherings.due", "market.waiting"]
        site.server._live.add(Watch("last", Counter()))
        line = EventStream(site.server._live, site, *others, "last")
        assert [(await line.receive())[0] for _ in range(5)] == [*others, "last"]
        ran.clear()
        await site.call("publish", {"type": kind, "text": "Hello", "recps": [site.own, anna]})
        site.service.shell.copies.save(anna, 2)
        await site.get(f"/private/{segment_of(anna)}?part=1&seen=1")
        await line.receive()
        assert {*ran} == ({"last"} if kind == "post" and is_known else {*others, "last"})
        await line.close()

    visit(scene)


def test_a_form_that_saves_something_reaches_other_windows(
    visit: Play, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def scene(site: Any) -> None:
        monkeypatch.setattr(limits, "LIVE_LATER_S", 0)
        site.server._live.add(Watch("count", Counter()))
        line = EventStream(site.server._live, site, "count")
        assert await line.receive() == ("count", 1)
        assert (await site.post("/settings", {"theme": "dark"})).status_code == 303
        assert await line.receive() == ("count", 2)
        await line.close()

    visit(scene)


def test_every_watch_follows_a_notice_and_a_receipt(
    visit: Play, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def scene(site: Any) -> None:
        monkeypatch.setattr(limits, "LIVE_LATER_S", 0.1)
        monkeypatch.setattr(Live, "_is_unsettled", lambda _live: False)
        names = ("page", live.COPIES, "counter")
        lines = lines_of(site, **{name: Counter() for name in names[:2]})
        lines.add(Watch("counter", Counter()))
        line = EventStream(lines, site, *names)
        changes = (lambda: site.service.hub.notify("message"), site.service.shell.copies.on_change)
        for count, change in enumerate([lambda: None, *changes], 1):
            change()
            assert dict([await line.receive() for _ in names]) == dict.fromkeys(names, count)
        await line.close()

    visit(scene)


def test_a_watch_gets_the_time_of_its_round(visit: Play) -> None:
    async def scene(site: Any) -> None:
        async def now(asking: Visit) -> float:
            return asking.now

        line = EventStream(lines_of(site, now=now), site, "now")
        assert (await line.receive())[1] > line.questions["now"][1].now
        await line.close()

    visit(scene)


def test_what_followed_people_write_is_reported_and_what_others_do_is_not(
    visit: Play, writer: Any
) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        bert = writer(2)
        root = anna.write(type="post", text="first")
        await site.receive(anna)
        await site.call("social.follow", {"id": anna.id})
        after = site.service.store.log.last_no
        fresh = f"social.fresh?after={after}"
        replies = f"social.replies?thread={quote(root)}&after={after}"
        line = EventStream(site.server._live, site, fresh, replies, "social.nothing", "web.state")
        assert list(line.questions) == [fresh, replies, "web.state"]
        heard = dict([await line.receive() for _ in range(3)])
        assert heard[fresh] is heard[replies] is None
        assert heard["web.state"] == {"text": "Not connected", "mood": "off"}
        bert.write(type="post", text="noise")
        await site.receive(bert)
        assert await line.is_silent()
        anna.write(type="post", text="second")
        await site.receive(anna)
        assert await line.receive() == (fresh, {"text": "1 new"})
        bert.write(type="post", text="reply", root=root, branch=root)
        await site.receive(bert)
        assert await line.receive() == (replies, {"text": "1 new"})
        await site.call("social.post", {"text": "my own"})
        assert await line.is_silent()
        await line.close()

    visit(scene)


def test_nothing_is_asked_of_views_that_are_behind(
    visit: Play, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def scene(site: Any) -> None:
        monkeypatch.setattr(limits, "LIVE_FOLD_S_MAX", 1e6)
        folded: Future[None] = Future()
        monkeypatch.setattr(site.service.store.__class__, "wait_newest", lambda _store: folded)
        counter = Counter()
        line = EventStream(lines_of(site, count=counter), site, "count")
        assert await line.is_silent()
        assert counter.count == 0
        folded.set_result(None)
        assert await line.receive() == ("count", 1)
        await line.close()

    visit(scene)


def test_views_that_do_not_come_after_are_not_waited_for_for_ever(
    visit: Play, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def scene(site: Any) -> None:
        monkeypatch.setattr(limits, "LIVE_FOLD_S_MAX", 0.01)
        monkeypatch.setattr(site.service.store.__class__, "wait_newest", lambda _store: Future())
        line = EventStream(lines_of(site, count=Counter()), site, "count")
        assert await line.receive() == ("count", 1)
        await line.close()

    visit(scene)


def test_a_flood_is_reported_in_big_steps(visit: Play, monkeypatch: pytest.MonkeyPatch) -> None:
    async def scene(site: Any) -> None:
        pauses: list[float] = []
        go_on = asyncio.Event()

        async def sleep(time_s: float) -> None:
            pauses.append(time_s)
            await go_on.wait()

        counter = Counter()
        line = EventStream(lines_of(site, count=counter), site, "count")
        assert await line.receive() == ("count", 1)
        waiting = asyncio.ensure_future(line.receive())
        await asyncio.sleep(0.01)
        monkeypatch.setattr(live.asyncio, "sleep", sleep)  # type: ignore[attr-defined]
        site.service.hub.notify("message")
        site.service.hub.notify("messages", count=300)
        for _ in range(50):
            site.service.hub.notify("messages", count=300)
        while not pauses:
            await asyncio.wait([waiting], timeout=0.001)
        assert counter.count == 1
        go_on.set()
        assert await waiting == ("count", 2), "what came meanwhile is one answer"
        assert pauses[0] == limits.LIVE_FLOOD_S_MIN > limits.LIVE_CALM_S_MIN > 0
        await line.close()

    visit(scene)


def test_only_another_answer_is_reported(visit: Play) -> None:
    async def scene(site: Any) -> None:
        counter = Counter()
        same = Counter({"text": "same"})
        line = EventStream(lines_of(site, count=counter, same=same), site, "same", "count")
        assert [await line.receive(), await line.receive()] == [
            ("same", {"text": "same"}),
            ("count", 1),
        ]
        site.service.hub.notify("connected")
        assert await line.receive() == ("count", 2)
        assert same.count == 2
        await line.close()

    visit(scene)


def test_what_the_audit_settles_is_reported_although_nothing_happens(
    visit: Play, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def scene(site: Any) -> None:
        monkeypatch.setattr(limits, "LIVE_FLOOD_S_MIN", 0.05)
        log = site.service.store.log
        waiting = [2]
        monkeypatch.setattr(log.__class__, "unaudited_count", lambda _log: waiting[0])

        async def ask(_visit: Visit) -> Any:
            return log.unaudited_count()

        line = EventStream(lines_of(site, waiting=ask), site, "waiting")
        assert await line.receive() == ("waiting", 2)
        assert await line.is_silent()
        for count in (1, 0):
            waiting[0] = count
            assert await line.receive() == ("waiting", count)
        await line.close()

    visit(scene)


def test_a_watch_that_fails_is_left_out(visit: Play) -> None:
    async def scene(site: Any) -> None:
        bad = Counter(ApiError("failed", "No."))
        good = Counter()
        line = EventStream(lines_of(site, bad=bad, good=good), site, "bad", "good")
        assert await line.receive() == ("good", 1)
        bad.answer = "mended"
        site.service.hub.notify("connected")
        assert [await line.receive(), await line.receive()] == [("bad", "mended"), ("good", 2)]
        await line.close()

    visit(scene)


def test_a_stream_ends_with_its_session(visit: Play) -> None:
    async def scene(site: Any) -> None:
        counter = Counter()
        line = EventStream(lines_of(site, count=counter), site, "count")
        assert await line.receive() == ("count", 1)
        line.is_let_in = False
        site.service.hub.notify("connected")
        assert await line.is_over()

    visit(scene)


def test_a_silent_stream_is_shown_to_be_alive(visit: Play, monkeypatch: pytest.MonkeyPatch) -> None:
    async def scene(site: Any) -> None:
        monkeypatch.setattr(limits, "PING_S", 0.01)
        line = EventStream(lines_of(site, count=Counter()), site, "count")
        await line.receive()
        assert await line._wait(SOON_S) == await line._wait(SOON_S) == PING
        line.is_let_in = False
        assert await line.is_over()

    visit(scene)


def test_all_streams_end_at_the_stop(visit: Play) -> None:
    async def scene(site: Any) -> None:
        lines = lines_of(site, count=Counter())
        opened = [EventStream(lines, site, "count") for _ in range(5)]
        for line in opened:
            await line.receive()
        lines.close()
        assert all([await line.is_over() for line in opened])
        assert not lines._streams
        assert await EventStream(lines, site, "count").is_over()

    visit(scene)


def test_streams_are_limited(visit: Play, monkeypatch: pytest.MonkeyPatch) -> None:
    async def scene(site: Any) -> None:
        monkeypatch.setattr(limits, "PAGES_LIVE_MAX", 1)
        line = EventStream(site.server._live, site, "web.state")
        await line.receive()
        answer = await site.get("/live")
        assert answer.status_code == 503
        await line.close()
        assert not site.server._live.is_full
        assert (await site.browser.head("/live")).status_code == 200

    visit(scene)


@pytest.mark.parametrize(
    "asked",
    [
        "",
        "?",
        "nothing",
        "http://web.state/",
        "//[",
        "web.state\0",
        "x" * 10_000,
        "[]?[=]",
        "\ud800",
    ],
)
def test_unknown_watches_are_left_out(asked: str, visit: Play) -> None:
    async def scene(site: Any) -> None:
        line = EventStream(site.server._live, site, asked, "web.state")
        assert list(line.questions) == ["web.state"]

    visit(scene)


def test_watches_are_limited(visit: Play) -> None:
    async def scene(site: Any) -> None:
        watches = [f"web.state?{number}" for number in range(50)]
        line = EventStream(site.server._live, site, *watches)
        assert list(line.questions) == watches[: limits.WATCHES_PER_PAGE_MAX]

    visit(scene)


@pytest.mark.parametrize(
    "arguments",
    ["", "after=x", "after=-1", "after=" + "9" * 18, "after=" + "9" * 400, "thread=%", "kind=%ff"],
)
def test_every_watch_takes_any_arguments(arguments: str, visit: Play) -> None:
    async def scene(site: Any) -> None:
        names = list(site.server._live._watches)
        assert len(names) > 5
        for name in names:
            line = EventStream(site.server._live, site, f"{name}?{arguments}")
            assert (await line.receive())[0] == f"{name}?{arguments}"
            await line.close()

    visit(scene)


def test_a_polled_watch_is_asked_without_news(visit: Play, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(limits, "LIVE_FLOOD_S_MIN", 0.01)

    async def scene(site: Any) -> None:
        app = App("test", "lichen.web", watches=(Watch("count", Counter(), is_polled=True),))
        line = EventStream(Live(site.service, [app]), site, "count")
        assert [await line.receive(), await line.receive()] == [("count", 1), ("count", 2)]
        await line.close()

    visit(scene)
