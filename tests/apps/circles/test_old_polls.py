"""Old polls cost neither memory nor work, and nothing that is still owed becomes old."""

import datetime as dt
import time
from collections.abc import Callable, Iterator
from typing import Any
from unittest.mock import Mock

import pytest
from circle_scenes import answer, ask, found_circle, text_of, until
from simulated_circles.history import History, events_of
from simulated_circles.peers import MemoryPeer, Network
from statement_log import DAY_MS, START_MS

from lichen.apps.circles import api, current, lists, minutes, news, queries, tallies, versions
from lichen.apps.circles.expiry import STALE_MS
from lichen.apps.circles.polls import moves
from lichen.apps.circles.polls.news import poll_news
from lichen.apps.circles.rules import Tally
from lichen.apps.circles.view import POLLS
from lichen.sdk import Views
from lichen.sdk.testing import RunningPeer, peers
from lichen.sdk.web import segment_of
from lichen.store.views.statements import StatementsView

pytestmark = pytest.mark.slow


class Street:
    """Ana's circle with Ben, in memory."""

    def __init__(self, network: Network) -> None:
        self.network = network
        self.ana, self.ben, self.cy = network.peers.values()
        self.circle = self.ana.call(api.Create("Mill Lane")).id
        self.admit(self.ben)

    def admit(self, peer: MemoryPeer) -> None:
        self.ana.follows.add(peer.id)
        peer.follows.add(self.ana.id)
        self.network.settle()
        self.do(peer, api.Join(self.circle))
        self.do(self.ana, api.Admit(self.circle, everybody=True))

    def do(self, peer: MemoryPeer, request: Any) -> str:
        key = peer.call(request).id
        self.network.settle()
        return key

    def ask(self, kind: str, *options: str) -> str:
        request = api.Ask(kind, kind, options=[*options], circle=self.circle, zone="UTC")
        request.until = "" if kind == "task" else "7d"
        key = self.do(self.ana, request)
        return self.do(self.ben, api.AnswerPoll(key, [0]))

    def close(self, key: str) -> str:
        return self.do(self.ana, api.ClosePoll(key, anyway=True))

    def current(self, peer: MemoryPeer, day: int) -> set[str]:
        self.network.now_ms = START_MS + day * DAY_MS
        return {tally.poll.key for tally in queries.concerning_owner(peer, peer.now_ms)}


@pytest.fixture
def street() -> Iterator[Street]:
    network = Network(["Ana", "Ben", "Cy"])
    for peer in network.peers.values():
        peer.does_duties = False
    with network.installed():
        yield Street(network)


def date_of(day: int, start_ms: float = START_MS) -> str:
    return f"{dt.datetime.fromtimestamp((start_ms + day * DAY_MS) / 1000, dt.UTC):%Y-%m-%d}"


def test_what_is_unfinished_or_ahead_stays(street: Street) -> None:
    decided = street.close(street.ask("proposal"))
    unclosed = street.ask("choice", "Red", "Blue")
    promised = street.close(street.ask("pledge", "1"))
    shift = street.ask("sign-up", date_of(200))
    chosen = street.close(street.ask("date", date_of(200), date_of(201)))
    task = street.ask("task")
    ahead = {unclosed, promised, shift, chosen}
    assert street.current(street.ben, 29) == {*ahead, task, decided}
    assert street.current(street.ben, 55) == {*ahead, task}
    assert street.current(street.ben, 199) == ahead
    assert street.current(street.ben, 400) == {unclosed, promised}
    assert street.current(street.ana, 400) == {unclosed}
    street.do(street.ben, api.AnswerPoll(promised, done=True))
    assert street.current(street.ben, 440) == {unclosed}


def test_a_corrected_clock_and_a_new_message_bring_a_poll_back(street: Street) -> None:
    key = street.close(street.ask("proposal"))
    assert [street.current(street.ben, day) for day in (900, 1, 90)] == [set(), {key}, set()]
    street.do(street.ana, api.WriteOutcome(key, "It is built"))
    assert street.current(street.ben, 90) == {key}


def test_a_late_result_is_news_to_a_member_but_not_to_a_newcomer(street: Street) -> None:
    street.ask("sign-up", date_of(10))
    street.ben.side = 1
    key = street.close(street.do(street.ana, api.Ask("proposal", "Bench", circle=street.circle)))
    assert not street.current(street.ben, 90)
    street.ben.side = 0
    street.admit(street.cy)
    assert street.current(street.ben, 91) == {key}
    assert "Bench" in [entry.text for entry in news.items(street.ben, street.ben.now_ms)]
    assert not street.current(street.cy, 91)


def all_keys(peer: MemoryPeer, places: list[str], _now_ms: float) -> list[str]:
    return [key for circle in places for key in current.read_once(peer, circle, current.poll_keys)]


def check_lists(peer: MemoryPeer) -> list[Tally]:
    """Compare lists and pages of minutes with a count of all polls, and return the owner's."""
    now_ms = peer.now_ms
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(current, "keys_in", all_keys)
        patch.setattr(minutes, "PAGE_ROWS", 2)
        everything = queries._concerning_owner(peer, now_ms)
        for which in "all", "closed", "board":
            expected = queries.select(peer, everything, which, now_ms)
            assert [*lists.concerning_owner(peer, which, now_ms)] == expected
        for circle in peer.circles.joined():
            expected = queries.select(peer, moves.in_street(peer, circle, now_ms), "all", now_ms)
            assert [*lists.in_street(peer, circle, "all", now_ms)] == expected
            rows = minutes.rows_of(peer, circle, now_ms)
            for start in range(len(rows) - 1):
                page = minutes.page_of(peer, circle, start + 2, now_ms)
                assert page == (start, rows[start : start + 2])
    return everything


@pytest.mark.parametrize("step_ms", [-1, 0], ids=["at one time", "in turn"])
def test_pages_have_the_order_of_the_whole(street: Street, step_ms: int) -> None:
    dates = [date_of(20), date_of(21)]
    replaced = street.ask("date", *dates)
    vote = street.ask("proposal")
    date = street.do(street.ben, api.Ask("date", "Fair", options=dates, circle=street.circle))
    street.network.now_ms += step_ms
    street.do(street.ana, api.ChangePoll(replaced, add_dates=[date_of(22)]))
    street.ben.side = 1  # both closes follow the same entry
    street.close(vote)
    street.network.now_ms += step_ms
    street.do(street.ben, api.ClosePoll(date, anyway=True))
    street.ben.side = 0
    street.network.settle()
    assert len(check_lists(street.ana)) == 3


@pytest.mark.parametrize("count", [2, pytest.param(200, marks=pytest.mark.campaign)])
def test_no_omitted_poll_of_a_random_history_asks_anything(count: int) -> None:
    omitted = 0
    for seed in range(count):
        network = History(seed).play(events_of(seed)).network
        for peer in network.peers.values():
            everything = check_lists(peer)
            for now_ms in (peer.now_ms + day * DAY_MS for day in (0, 15, 32, 60)):
                included = {tally.poll.key for tally in queries.concerning_owner(peer, now_ms)}
                old = [tally for tally in everything if tally.poll.key not in included]
                omitted += len(old)
                for which in queries.CURRENT_LISTS:
                    assert not queries.select(peer, old, which, now_ms)
                events = (event for tally in old for event in poll_news(peer, tally, now_ms))
                assert all(at_ms <= now_ms - STALE_MS for *_, at_ms in events)
    assert omitted


def in_memory(peer: RunningPeer) -> tuple[int, int]:
    """Return how many ids have cached messages, and how many a cached tally."""
    its_peer = peer._service.peer_for("circles")
    return len(its_peer.statements(POLLS)._cache), len(tallies._cache_of(its_peer).counted)


def test_memory_and_reads_do_not_grow_with_history(
    skip_days: Callable[[float], None], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("lichen.apps.circles.app.PAUSE_S", 3600)  # only pages read
    monkeypatch.setattr("lichen.apps.circles.pages.circle.CLOSED_ROWS_MAX", 2)
    monkeypatch.setattr(tallies, "OTHERS_CACHED_MAX", 2)
    about = StatementsView.about
    read: set[str] = set()

    def noting(view: StatementsView, views: Views, subject: str) -> Any:
        statements = about(view, views, subject)
        read.update(statement.key for statement in statements if statement.type == "poll")
        return statements

    monkeypatch.setattr(StatementsView, "about", noting)
    with peers(1) as (ana,):
        circle = found_circle(ana, is_private=True)
        old: list[str] = []
        for size in 3, 9:
            while len(old) < size:
                dates = (date_of(day, time.time() * 1000) for day in (3, 4))
                old.append(ask(ana, circle, "date", *dates, title=f"Number {len(old) + 1}"))
                answer(ana, old[-1], 0)
                ana.call(api.ClosePoll(old[-1], anyway=True))
            ana.call(api.ListPolls("waiting"))
            skip_days(40)
            ana._is_logged_in = False
            ana.call(api.ListPolls("waiting"))
            assert in_memory(ana) == (0, 0)

            read.clear()
            key = ask(ana, circle, "proposal")
            answer(ana, key, "agree")
            ana.call("lichen.rebuild", {"views": [POLLS.private.name]})
            for path in "/", "/activity", "/circles":
                text_of(ana.get(path))
            assert read == {key}
            assert "Number" not in text_of(ana.get(f"/circles/{segment_of(circle)}"))
            assert read == {key, *old[-2:]}  # the page's JSON form still lists the last ones

            assert [question.id for question in ana.call(api.ListPolls("closed"))] == old[::-1]
            assert in_memory(ana) == (3, 3)
            old.append(ana.call(api.ClosePoll(key, anyway=True)).id)


def test_a_page_counts_only_its_own_polls(
    skip_days: Callable[[float], None], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("lichen.apps.circles.app.PAUSE_S", 3600)  # only pages read
    monkeypatch.setattr("lichen.apps.circles.pages.overview.PAGE_ROWS", 1)
    monkeypatch.setattr(minutes, "PAGE_ROWS", 2)
    monkeypatch.setattr(tallies, "OTHERS_CACHED_MAX", 0)
    count = Mock(wraps=versions.tallies)
    monkeypatch.setattr(versions, "tallies", count)

    def counted_by(read: Callable[[Any], object], request: object) -> set[str]:
        count.reset_mock()
        read(request)
        return {call.args[0].poll.key for call in count.call_args_list}

    with peers(1) as (ana,):
        circle = found_circle(ana, is_private=True)
        path = f"/circles/{segment_of(circle)}"
        task = ask(ana, circle, "task")
        old: list[str] = []
        for size in 3, 9:
            while len(old) < size:
                old.append(ask(ana, circle, "proposal"))
                answer(ana, old[-1], "agree")
                ana.call(api.ClosePoll(old[-1], anyway=True))
                skip_days(1)
            skip_days(60)
            ana._is_logged_in = False
            ana.get("/circles")
            for which, expected in ("all", {*old[-2:]}), ("closed", {*old[-2:]}), ("board", {task}):
                for page in "/questions", f"{path}/questions":
                    assert counted_by(ana.get, f"{page}?list={which}") == expected
                for circle_filter in None, circle:
                    request = api.ListPolls(which, circle=circle_filter, offset=1, limit=1)
                    assert counted_by(ana.call, request) == expected
            assert counted_by(ana.get, f"{path}/minutes") == {*old[-2:]}


def test_polls_that_a_late_key_opens_are_found() -> None:
    with peers(2) as (ana, ben):
        circle = found_circle(ana, is_private=True)
        ask(ana, circle, "proposal")
        statements = ben._service.peer_for("circles").statements(POLLS)
        until(lambda: not ben.call(api.ListPolls("open")) and statements.is_complete())
        mark, _ = statements.changed_since(None)
        assert statements.holds(mark)
        group = ana.call(api.GetCircle(circle)).group
        ana.call(api.Invite(circle, people=[ben.id]))
        ben.call("groups.accept", {"group": group})
        until(lambda: ben.call(api.ListPolls("open")) and statements.is_complete())
        assert not statements.holds(mark)
        assert statements.changed_since(mark)[1] is None
