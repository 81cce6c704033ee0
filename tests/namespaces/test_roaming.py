"""A peer that loses its network, or comes into another one: connections do not stay dead."""

import os
import signal
import subprocess
import time
from collections.abc import Callable, Iterator
from typing import Any

import pytest
from networks import INTERFACE, Machine, network
from peers import wait_until

pytestmark = [pytest.mark.slow, pytest.mark.rotating]


POST = {"type": "post", "text": "are you there?"}
NOTICED_S_MAX = 60.0
"""Far less than the ten minutes after which a silent connection counts as dead."""
ASLEEP_S = 7.5
"""Just long enough for the peer to take it for sleep."""


def ip(machine: Machine, *arguments: str) -> None:
    subprocess.run([*machine.within, "ip", *arguments], check=True, timeout=30)


@pytest.fixture
def friends(make_lichen: Any) -> Iterator[tuple[Machine, Any, Any]]:
    """Yield a machine, its peer, and another peer that it has dialled."""
    with network(2) as (here, there):
        anna = make_lichen("anna", within=here.within, serving=("--no-lan",))
        bert = make_lichen("bert", within=there.within, serving=("--no-lan",))
        anna.follow(bert.feed)
        anna.connect(bert.address.replace("127.0.0.1", there.host))
        bert.publish(POST)
        wait_until(lambda: anna.received(bert.feed) == 1)
        yield here, anna, bert


def move(machine: Machine, _peer: Any) -> None:
    """Give a machine another address, as another Wi-Fi does."""
    ip(machine, "address", "flush", "dev", INTERFACE, "scope", "global")
    ip(machine, "address", "add", "10.77.0.99/24", "dev", INTERFACE)


def lose_and_regain(machine: Machine, peer: Any) -> None:
    """Take the network away until the peer has given up its connection, and bring it back."""
    ip(machine, "link", "set", INTERFACE, "down")
    wait_until(lambda: not peer.connected(), NOTICED_S_MAX)
    ip(machine, "link", "set", INTERFACE, "up")


@pytest.mark.parametrize("happen", [move, lose_and_regain])
def test_news_come_soon_after_the_network_changed(
    friends: tuple[Machine, Any, Any], happen: Callable[[Machine, Any], None]
) -> None:
    machine, anna, bert = friends
    happen(machine, anna)
    bert.publish(POST)
    wait_until(lambda: anna.received(bert.feed) == 2, NOTICED_S_MAX)


def test_news_come_soon_after_sleep(friends: tuple[Machine, Any, Any]) -> None:
    machine, anna, bert = friends
    os.kill(anna.pid, signal.SIGSTOP)
    move(machine, anna)
    time.sleep(ASLEEP_S)
    bert.publish(POST)
    os.kill(anna.pid, signal.SIGCONT)
    wait_until(lambda: "stood-still" in anna.printed, NOTICED_S_MAX)
    wait_until(lambda: anna.received(bert.feed) == 2, NOTICED_S_MAX)
