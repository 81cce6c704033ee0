"""Watched downloads at a small size, with the defence and without each half of it."""

import pytest

from lichen.gossip.connections.confidants import Confidants
from lichen.gossip.exchange.blobs import BlobExchange
from lichen.lab.failures.observers import SCENARIO

pytestmark = pytest.mark.slow


PAIRS = "pairs learnt by observers whom nobody follows"


def test_only_a_trusted_observer_learns_pairs_and_notes_show_private_contacts() -> None:
    result = SCENARIO.measure(1, SCENARIO.small_size)
    by_name = {figure.name: figure.ours for figure in result.figures}
    assert result.missed == []
    assert by_name["pairs learnt by an observer whom 1 % follow"] > 0
    assert by_name["pairs learnt by a pub that 1 % joined"] > 0
    assert by_name["of the pairs of those who trust them, learnt"] == 100
    assert all(figure.assumed == tuple(figure.rivals) for figure in result.figures)
    assert by_name["people whose id and address announced pubs learn"] > 0
    assert by_name["private follows inferred from notes"] == 100
    assert by_name["private blocks within two hops inferred from notes"] == 100


def test_without_confidants_one_observer_learns_as_much_as_a_tracker(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(Confidants, "_is_chosen", lambda _self, _peer: True)
    result = SCENARIO.measure(1, 20)
    assert PAIRS in result.missed
    assert result.chart.series["Lichen"][0] == result.chart.series["public tracker (model)"][0]


def test_forwarding_wants_for_linked_files_to_strangers_misses_the_bound(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(
        BlobExchange,
        "_may_know",
        lambda self, peer, blob: self.disclosure.may_mention(blob, peer.peer),
    )
    assert SCENARIO.measure(1, 20).missed == [PAIRS]
