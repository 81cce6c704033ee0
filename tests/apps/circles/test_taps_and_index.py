"""An action builds on the owner's last message, also while the index has not caught up."""

import asyncio
from types import SimpleNamespace
from typing import Any

import pytest
from circle_scenes import answer, ask, found_circle, poll

from lichen.apps.circles import api, queries
from lichen.apps.circles.polls import actions
from lichen.node.interface.statements import Statements
from lichen.sdk.testing import RunningPeer
from lichen.sdk.web import segment_of


def record[Value](value: Value, values: list[Value]) -> Value:
    values.append(value)
    return value


@pytest.mark.parametrize("is_from_outbox", [True, False])
def test_a_tap_keeps_a_date_that_is_indexed_only_while_it_runs(
    trio: list[RunningPeer], monkeypatch: pytest.MonkeyPatch, is_from_outbox: bool
) -> None:
    ana = trio[0]
    key = ask(ana, None, "date", "2099-05-17", "2099-05-18")
    tally_of = queries.tally_of
    unanswered: list[Any] = []
    with monkeypatch.context() as patch:
        patch.setattr(queries, "tally_of", lambda *poll_of: record(tally_of(*poll_of), unanswered))
        poll(ana, key)
    del unanswered[1:]
    answer(ana, key, 1)
    # The index lacks the answer until the first tap has read the poll, or has been refused.
    monkeypatch.setattr(
        queries, "tally_of", lambda *poll_of: unanswered.pop() if unanswered else tally_of(*poll_of)
    )
    monkeypatch.setattr(Statements, "has_feed", lambda *_feed: not unanswered)
    if is_from_outbox:
        item: Any = SimpleNamespace(may_replace=lambda _latest: True)
        monkeypatch.setattr(actions, "pending_item", lambda _feed: item)

    # A refused tap is repeated, as an outbox does.
    for _attempt in range(2):
        ana.post(f"/questions/{segment_of(key)}/card", {"add": "0"})
    assert [[*row.choices] for row in poll(ana, key).answers] == [[0, 1]]


def test_a_message_that_the_peer_publishes_meanwhile_does_not_refuse_an_action(
    trio: list[RunningPeer], monkeypatch: pytest.MonkeyPatch
) -> None:
    ana, bea, _cy = trio
    circle = found_circle(ana, bea)
    peer = ana._service.peer_for("")
    has_feed = Statements.has_feed
    posts: list[Any] = [{"type": "post", "text": "Meanwhile"}]

    def lacks_a_new_post_once(statements: Statements, feed: str) -> bool:
        if not posts:
            return has_feed(statements, feed)
        asyncio.run_coroutine_threadsafe(peer.publish([posts.pop()]), ana._network._loop).result()
        return False

    monkeypatch.setattr(Statements, "has_feed", lacks_a_new_post_once)
    assert ana.call(api.NameDeputy(circle, bea.id)).messages
    assert not posts
