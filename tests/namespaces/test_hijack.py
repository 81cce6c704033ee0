"""A hijacked route between real peers with default settings: first swallowed, then intercepted."""

import json
import subprocess
from collections.abc import Callable
from typing import Any

import pytest
from networks import INTERFACE, Machine, network
from peers import wait_until

pytestmark = pytest.mark.slow


SERVING = ("--no-lan", "--no-web", "--no-pubs")
NOBODY = "02:00:00:00:00:99"
NOTICED_S_MAX = 120.0
"""Far less than the ten minutes of the idle timeout."""


def ip(machine: Machine, *arguments: str) -> str:
    command = [*machine.within, "ip", "-json", *arguments]
    return subprocess.run(command, check=True, timeout=30, capture_output=True, text=True).stdout


def hardware_address(machine: Machine) -> str:
    return str(json.loads(ip(machine, "link", "show", INTERFACE))[0]["address"])


def divert(source: Machine, target: Machine, to: str) -> None:
    """Send one machine's packets for another elsewhere. No address or route changes."""
    ip(source, "neighbour", "replace", target.host, "lladdr", to, "dev", INTERFACE)


def test_a_hijacker_gains_nothing_but_delay(make_lichen: Callable[..., Any]) -> None:
    with network(4) as machines:
        here, there, _, hijacker_machine = machines
        ana, ben, cleo = people = [
            make_lichen(name, within=machine.within, serving=SERVING)
            for name, machine in zip(("ana", "ben", "cleo"), machines, strict=False)
        ]
        addresses = [
            peer.address.replace("127.0.0.1", machine.host)
            for peer, machine in zip(people, machines, strict=False)
        ]
        port = addresses[1].split("~")[0].split(":")[2]
        hijacker = make_lichen(
            "hijacker", within=hijacker_machine.within, serving=(*SERVING, "--port", port)
        )
        for peer in (ana, cleo):
            peer.follow(ben.feed)
            peer.connect(addresses[1])
        ana.connect(addresses[2])

        divert(here, there, NOBODY)
        divert(there, here, NOBODY)
        ben.publish({"type": "post", "text": "by way of Cleo"})
        wait_until(lambda: ana.received(ben.feed) == 1, NOTICED_S_MAX)
        cleo.stop()
        wait_until(lambda: ben.feed not in ana.connected(), NOTICED_S_MAX)

        ip(hijacker_machine, "address", "add", f"{there.host}/32", "dev", "lo")
        divert(here, there, hardware_address(hijacker_machine))
        ben.publish({"type": "post", "text": "when the route is back"})

        def last_error() -> str:
            known = ana.call("conn.addresses")
            return str(
                next(entry for entry in known if entry["address"] == addresses[1])["last_error"]
            )

        wait_until(lambda: last_error() == "handshake-not-accepted", NOTICED_S_MAX)
        assert (hijacker.connected(), hijacker.count(), ana.received(ben.feed)) == ([], 0, 1)

        divert(here, there, hardware_address(there))
        divert(there, here, hardware_address(here))
        wait_until(lambda: ana.received(ben.feed) == 2, NOTICED_S_MAX)
        assert ana.messages(ben.feed) == ben.messages(ben.feed)
