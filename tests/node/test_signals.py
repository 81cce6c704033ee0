"""Every stop signal shuts a peer down cleanly."""

import signal
from collections.abc import Callable
from typing import Any

import pytest

from lichen.node.runtime.home import Home

Start = Callable[..., Any]


@pytest.mark.parametrize("name", ["SIGHUP", "SIGINT", "SIGTERM"])
@pytest.mark.unix("sends signals")
def test_a_peer_ends_cleanly(start: Start, name: str) -> None:
    number = signal.Signals[name]
    before = signal.signal(number, signal.SIG_DFL)  # under nohup the peer would inherit "ignore"
    try:
        process = start()
    finally:
        signal.signal(number, before)
    home: Home = process.home
    assert home.socket.exists()
    process.popen.send_signal(number)
    assert process.popen.wait(30) == 0
    assert not home.socket.exists()
