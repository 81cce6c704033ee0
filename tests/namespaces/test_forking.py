"""A process that is forked into a namespace sees the same network as one that is started there."""

import subprocess
import sys

import forking
import pytest
from networks import network
from sizes import IS_FULL

pytestmark = pytest.mark.slow


NETWORK = """
import guard, os, socket, sys, timeouts
print(os.readlink("/proc/self/ns/net"), socket.if_nameindex())
print(guard.IS_REAL_NETWORK, [*timeouts.RAISED])
sys.exit("lichen" in sys.modules)
"""


def test_a_fork_sees_the_network_of_its_namespace_as_a_real_start_does() -> None:
    with network(2) as machines:
        for machine in machines:
            command = [*machine.within, sys.executable, "-c", NETWORK]
            real = subprocess.run(command, capture_output=True, check=True)
            forked = forking.run(command, capture_output=True, check=False)
            assert b"eth0" in real.stdout
            assert forked.stdout == real.stdout
            was_forked = bool(forked.returncode)
            assert was_forked != IS_FULL
