"""The row of hijacked routes, and what it shows without each defence."""

import pytest

from lichen.gossip import limits
from lichen.lab.failures import hijack
from lichen.lab.world.formats import SealedFormat

pytestmark = [pytest.mark.slow, pytest.mark.rotating]


@pytest.fixture(autouse=True)
def _one_hijack(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(hijack, "SHARES", (50,))


def measure() -> hijack.Result:
    return hijack.SCENARIO.measure(1, hijack.SCENARIO.small_size)


def test_the_bounds_hold_where_a_server_fails() -> None:
    result = measure()
    assert result.missed == []
    of_all = result.figure("50 % hijacked: of all carriers, have it in 60 s")
    with_path = result.figure("50 % hijacked: those with a path have it in 60 s")
    share = result.figure("50 % hijacked: carriers that have a path").ours / 100
    assert share < 1, "somebody was cut off"
    assert of_all.ours == pytest.approx(share * with_path.ours)
    assert with_path.rivals[hijack.SERVER] < 60
    assert of_all.rivals[hijack.SERVER] == pytest.approx(share * with_path.rivals[hijack.SERVER])
    assert result.figure("50 % hijacked: all have it after the end").assumed == (hijack.SERVER,)
    assert result.figure("forged messages that arrived").ours > 0


def test_without_probes_messages_wait_for_the_idle_timeout(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(limits, "PROBE_S", 1e9)
    monkeypatch.setattr(limits, "REPLY_S", 1e9)
    # In the small size, the few links that survive already join all who have a path.
    missed = hijack.SCENARIO.measure(3, 40).missed
    assert missed == ["50 % hijacked: those with a path have it in 60 s"]


def test_without_signatures_forgeries_are_stored(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(hijack, "WAIT_S", 1.0)
    monkeypatch.setattr(SealedFormat, "is_signed", lambda *_: True)
    assert "forged messages that were stored" in measure().missed
