"""Networks of a few machines on one: network namespaces joined by a bridge, cut off from the rest.

Each network has a namespace for the bridge and one for each machine, with unique names, so that
nothing is sent on a real interface and parallel tests do not interfere. This needs root and the
program ``ip``.
"""

import ctypes
import os
import secrets
import subprocess
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import NamedTuple

INTERFACE = "eth0"


class Machine(NamedTuple):
    """One namespace: the command prefix that runs a program in it, and its address."""

    within: tuple[str, ...]
    host: str

    def call[Result](self, function: Callable[..., Result], *arguments: object) -> Result:
        """Call a function in this namespace. The sockets that it opens stay there."""

        def enter_and_call() -> Result:
            with Path("/run/netns", self.within[3]).open("rb") as file:
                assert ctypes.CDLL(None).setns(file.fileno(), 0) == 0
            return function(*arguments)

        with ThreadPoolExecutor(1) as thread:
            return thread.submit(enter_and_call).result()

    def with_file(self, path: str, file: Path) -> Machine:
        """Return this machine with a file of its own, such as ``/etc/hosts``."""
        # `ip netns exec` gives each program its own mounts.
        script = 'mount -n --bind "$0" "$1" && shift && exec "$@"'
        return self._replace(within=(*self.within, "sh", "-c", script, str(file), path))


@contextmanager
def network(count: int) -> Iterator[list[Machine]]:
    """Create a network of this many machines, and remove it afterwards."""
    with ExitStack() as stack:
        bridge = stack.enter_context(bridged())
        machines = []
        for number in range(1, count + 1):
            name = stack.enter_context(namespace())
            host = f"10.77.0.{number}"
            join(bridge, f"port{number}", name, INTERFACE)
            ip("-n", name, "address", "add", f"{host}/24", "dev", INTERFACE)
            machines.append(Machine(within(name), host))
        yield machines


@contextmanager
def namespace() -> Iterator[str]:
    """Create a namespace that has only loopback, and yield its name."""
    name = f"lichen-{os.getpid()}-{secrets.token_hex(4)}"
    ip("netns", "add", name)
    try:
        ip("-n", name, "link", "set", "lo", "up")
        yield name
    finally:
        ip("netns", "delete", name)


@contextmanager
def bridged() -> Iterator[str]:
    """Create a namespace with an interface named ``bridge``, and yield its name."""
    with namespace() as name:
        ip("-n", name, "link", "add", "bridge", "type", "bridge")
        ip("-n", name, "link", "set", "bridge", "up")
        yield name


def join(bridge: str, port: str, name: str, interface: str) -> None:
    """Connect a new interface of a namespace to a new port of a bridge."""
    wire(bridge, port, name, interface)
    ip("-n", bridge, "link", "set", port, "master", "bridge")


def wire(namespace: str, interface: str, other_namespace: str, other_interface: str) -> None:
    """Connect two namespaces by a pair of new interfaces."""
    peer = ("peer", "name", other_interface, "netns", other_namespace)
    ip("-n", namespace, "link", "add", interface, "type", "veth", *peer)
    ip("-n", namespace, "link", "set", interface, "up")
    ip("-n", other_namespace, "link", "set", other_interface, "up")


def within(name: str) -> tuple[str, ...]:
    """Return the command prefix that runs a program in a namespace."""
    return ("ip", "netns", "exec", name)


def ip(*arguments: str) -> None:
    """Run the program ``ip``."""
    subprocess.run(("ip", *arguments), check=True, capture_output=True, text=True, timeout=30)
