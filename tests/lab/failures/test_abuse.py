"""Abuse at a small size, with the defences and without them."""

import pytest

from lichen.apps.activity import rules
from lichen.gossip.connections.confidants import Confidants
from lichen.gossip.exchange.ebt import Ebt, Verdict
from lichen.lab.acceptance.community import draw_follows
from lichen.lab.failures import abuse, newcomers
from lichen.sdk import private_senders

pytestmark = [pytest.mark.slow, pytest.mark.rotating]


SIZE = abuse.SCENARIO.small_size


def test_a_target_that_does_nothing_gets_only_requests_and_replies() -> None:
    result = abuse.attack(1, SIZE)
    by_name = {figure.name: figure.ours for figure in result.figures}
    assert result.missed == []
    assert by_name["items that notify, of an abuser whom the target follows"] > 0
    replies = by_name["replies to the target's own post that notify"]
    assert replies > by_name["the same after blocking three main accounts"] > 0
    assert by_name["the same with that thread muted"] == 0
    followed = by_name["items that notify, of an abuser whom the target follows"]
    assert by_name["the same with replies and a followed abuser"] == replies + followed
    for name in ("messages stored from inside two hops", "items in those rows, for each account"):
        assert by_name[name] == result.figure(name).rivals[abuse.OPEN] > 0
    assert all(figure.assumed == tuple(figure.rivals) for figure in result.figures)


def test_each_defence_that_is_switched_off_misses_its_bound(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(Ebt, "receive_message", lambda *_: Verdict.TAKE)
    monkeypatch.setattr(rules, "is_request", lambda *_: False)
    monkeypatch.setattr(private_senders, "is_unasked", lambda *_: False)
    monkeypatch.setattr(Confidants, "_is_chosen", lambda *_: True)
    assert abuse.attack(1, SIZE).missed == [
        "messages stored from outside two hops",
        "rows for each account inside",
        "items of accounts that notify",
        "files of accounts that are fetched",
    ]


def test_a_newcomer_reaches_the_introducer_and_its_followers_and_nobody_else() -> None:
    size = 12
    follows = draw_follows(1, size).values()
    near = sorted(1 + sum(number in followed for followed in follows) for number in range(size))
    one_hop, _ = newcomers.readers(1, size)
    assert one_hop == [near[0], near[(size - 1) // 2], near[-1]]
