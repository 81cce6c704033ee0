"""The saved airtime under changes of clocks, of modems and of its file."""

from collections.abc import Callable
from pathlib import Path

import pytest

from lichen.features.radio import ledger
from lichen.features.radio.ledger import Ledger
from lichen.gossip.radio.budget import Budget
from lichen.node.net.monitor import Clocks

Open = Callable[..., Ledger]


@pytest.fixture
def open_at(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Open:
    """Open the ledger so long after the computer started. The loop's clock shows 0."""

    def open_it(boot: float, wall: float = 2e9) -> Ledger:
        monkeypatch.setattr(ledger, "read_clocks", lambda: Clocks(0, boot, wall, 0))
        return Ledger(tmp_path)

    return open_it


def used(opened: Ledger, device: str = "a", devices: str = "a") -> float:
    return Budget(1, opened.spent(device, [*devices], 36)).used(0)


@pytest.mark.parametrize(
    ("boot", "wall", "expected"),
    [
        (9001, 0, 30),
        (9001, 4e9, 30),
        (10_000, 2e9, 20),
        (13_000, 0, 0),
        (60, 4e9, 30),
        (4000, 0, 0),
    ],
)
def test_only_time_that_has_surely_passed_frees_airtime(
    open_at: Open, boot: float, wall: float, expected: float
) -> None:
    first = open_at(9000)
    first.begin()
    first.save("a", ["a"], [(-3000, 10), (0, 20)])
    assert used(open_at(boot, wall)) == expected


def test_modems_have_their_own_budgets_and_inherit_those_of_removed_ones(open_at: Open) -> None:
    first = open_at(9000)
    first.begin()
    first.save("a", ["a", "b"], [(0, 10)])
    first.save("b", ["a", "b"], [(0, 5)])
    assert used(open_at(9000), "a", "ab") == 10
    first.save("b", ["b"], first.spent("b", ["b"], 36))
    assert used(open_at(9000), "c", "bc") == 10
    assert used(open_at(9000), "b", "bc") == 5


@pytest.mark.parametrize("text", ["", "{", '{"saved_at": "x"}'])
def test_a_damaged_file_costs_one_hour_however_often_the_peer_starts(
    open_at: Open, tmp_path: Path, text: str
) -> None:
    (tmp_path / ledger.FILE).write_text(text)
    for boot in (100, 2000, 3700):
        opened = open_at(boot)
        opened.begin()
        assert used(opened) == 36
        opened.save("a", ["a"], opened.spent("a", ["a"], 36))
    assert used(open_at(3800)) == 0
