"""Connected peers, and a clock that tests move."""

import time
from collections.abc import Callable, Iterator

import pytest
from running_peers import author, link_up, open_peer, until

from lichen.apps.circles import app
from lichen.sdk.testing import RunningPeer, peers

__all__ = ["author", "link_up", "open_peer", "until"]


@pytest.fixture
def trio(monkeypatch: pytest.MonkeyPatch) -> Iterator[list[RunningPeer]]:
    """Ana, Ben and Cy, whose peers check often what is due, and whether the clock was set."""
    monkeypatch.setattr(app, "PAUSE_S", 0.02)
    monkeypatch.setattr(app, "CHECK_S", 0.5)
    monkeypatch.setattr("lichen.node.runtime.limits.MONITOR_S", 0.1)
    with peers(3) as running:
        for peer, name in zip(running, ("Ana", "Ben", "Cy"), strict=True):
            peer.publish({"type": "about", "about": peer.id, "name": name})
        yield running


@pytest.fixture
def skip_days(monkeypatch: pytest.MonkeyPatch) -> Callable[[float], None]:
    """Return a function that moves the clock of all peers forward."""

    def skip(days: float) -> None:
        before = time.time
        monkeypatch.setattr(time, "time", lambda: before() + days * 86_400)

    return skip
