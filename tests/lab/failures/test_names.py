"""The row of the name registry."""

from math import isnan

import pytest

from lichen.lab.failures import names
from lichen.lab.failures.names import REGISTRY, SCENARIO
from lichen.people import acquaintances

pytestmark = pytest.mark.slow


def test_no_contact_is_lost_to_the_squatter() -> None:
    result = SCENARIO.measure(1, SCENARIO.small_size)
    assert result.missed == []
    assert result.figures[0].rivals[REGISTRY] > 0
    assert {
        figure.name: figure.rivals[REGISTRY] for figure in result.figures if figure.assumed
    } == {
        "contacts of one name who are told apart": 100,
        "names of contacts that need the network": 100,
        "contacts: the writer is asked who is meant": 0,
    }
    assert result.figure("the squatter's followers: mentions that go to it").ours > 0
    right = result.figure("mentions of a contact that go to that contact")
    assert 0 < right.ours <= 100 - result.figure("contacts: the writer is asked who is meant").ours
    assert 0 < right.rivals[REGISTRY] < 100 - result.figures[0].rivals[REGISTRY]


def test_without_a_viewer_no_bound_is_met(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(names, "CARELESS", 0)
    result = SCENARIO.measure(1, 20)
    assert all(isnan(figure.ours) for figure in result.figures)
    assert len(result.missed) == 4


def test_the_squatter_wins_if_contacts_count_like_anybody(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(
        acquaintances,
        "_similar_contacts",
        lambda _store, _network, names: {n: set() for n in names},
    )
    result = SCENARIO.measure(1, SCENARIO.small_size)
    assert result.missed == [figure.name for figure in result.figures[:2]]
