"""A private Tor network on one machine of the "internet" of ``homes.py``, and its clients.

Its authorities replace the real ones, and no namespace has a route out.
"""

import re
import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import debian
from networks import Machine
from peers import wait_until

AUTHORITIES = 3
RELAYS = 4
START_S_MAX = 400

COMMON = """
TestingTorNetwork 1
AssumeReachable 1
PathsNeededToBuildCircuits 0.67
VanguardsLiteEnabled 0
Log notice stdout
"""
RELAY = """
Nickname {name}
Address {host}
ORPort {port} IPv4Only
SocksPort 0
ExitRelay 0
"""
AUTHORITY = """
AuthoritativeDirectory 1
V3AuthoritativeDirectory 1
ContactInfo none
DirPort {port}
V3AuthVotingInterval 20
V3AuthVoteDelay 4
V3AuthDistDelay 4
TestingV3AuthInitialVotingInterval 20
TestingV3AuthInitialVoteDelay 4
TestingV3AuthInitialDistDelay 4
TestingDirAuthVoteGuard *
TestingDirAuthVoteHSDir *
TestingDirAuthVoteExit *
"""
CLIENT = """
SocksPort 9050
ControlPort 9051
CookieAuthentication 1
"""


class Tor:
    """One Tor process."""

    def __init__(self, machine: Machine, folder: Path, settings: str) -> None:
        self.folder = folder
        self.settings = f"{COMMON}DataDirectory {folder}\n{settings}"
        self._machine = machine
        self._process: subprocess.Popen[bytes] | None = None
        folder.mkdir(mode=0o700)

    @property
    def is_online(self) -> bool:
        """Whether it has built a circuit since its last start."""
        return "Bootstrapped 100%" in (self.folder / "log").read_text()

    def start(self) -> None:
        """Start it, again after ``stop``."""
        with (self.folder / "log").open("wb") as log:
            self._process = subprocess.Popen(self._command(), stdout=log, stderr=log)

    def stop(self) -> None:
        """Kill it."""
        if self._process is not None:
            self._process.kill()
            self._process.wait()

    def make_authority(self, address: str, relay_port: int) -> str:
        """Create the keys of an authority, and return the line that tells others of it."""
        keys = self.folder / "keys"
        keys.mkdir(mode=0o700)
        program = debian.program("tor-gencert")
        command = (program, "--create-identity-key", "-a", address, "--passphrase-fd", "0")
        subprocess.run(command, cwd=keys, input=b"\n", check=True, capture_output=True)
        dummy = ("DirAuthority", f"a {address} {'f' * 40}")  # a test network must name one
        subprocess.run((*self._command(), *dummy, "--hush", "--list-fingerprint"), check=True)
        (identity,) = re.findall(r"fingerprint (\w+)", (keys / "authority_certificate").read_text())
        name, fingerprint = (self.folder / "fingerprint").read_text().split()
        return (
            f"DirAuthority {name} orport={relay_port} v3ident={identity} {address} {fingerprint}\n"
        )

    def _command(self) -> tuple[str, ...]:
        own = self.folder / "torrc"
        defaults = self.folder / "defaults"
        own.write_text(self.settings)
        defaults.touch()
        files = ("-f", str(own), "--defaults-torrc", str(defaults))
        return (*self._machine.within, debian.program("tor"), *files)


@contextmanager
def tor_network(servers: Machine, *machines: Machine) -> Iterator[list[Tor]]:
    """Run the network on a public machine, and yield a client on each other one once it is online.

    The clients have Tor's usual ports.
    """
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        relays = []
        known = ""
        for number in range(AUTHORITIES + RELAYS):
            settings = RELAY.format(name=f"relay{number}", host=servers.host, port=5000 + number)
            relays.append(relay := Tor(servers, folder / f"relay{number}", settings))
            if number < AUTHORITIES:
                known += relay.make_authority(f"{servers.host}:{7000 + number}", 5000 + number)
                relay.settings += AUTHORITY.format(port=7000 + number)
        clients = [Tor(machine, folder / machine.host, CLIENT) for machine in machines]
        try:
            for tor in (*relays, *clients):
                tor.settings += known
                tor.start()
            wait_until(lambda: all(client.is_online for client in clients), START_S_MAX)
            yield clients
        finally:
            for tor in (*relays, *clients):
                tor.stop()
                print(f"--- {tor.folder.name}:\n{(tor.folder / 'log').read_text()[-1500:]}")
