"""Homes behind routers, joined by an "internet" that is a bridge in a network namespace.

    with homes("strict", "public", Kind("cooperative", protocols=("upnp",))) as (ana, ben, cleo):
        make_lichen("ana", within=ana.machine.within, serving=("--no-lan", "--no-web"))

No namespace has a route out, so the internet can use addresses that count as global. It has to:
miniupnpd and Lichen refuse private addresses and those reserved for documentation.
"""

import re
import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Literal, NamedTuple

import debian
from networks import INTERFACE, Machine, bridged, ip, join, namespace, wire, within
from peers import wait_until

Name = Literal["cooperative", "strict", "public"]

INTERNET = "11.77.0"
INTERNET_V6 = "2a77:77"
START_S_MAX = 30

RULES = """
table inet router {
    chain input {
        type filter hook input priority 0;
        ct state established,related accept
        meta l4proto ipv6-icmp accept
        iifname "wan" drop
        %s
    }
    chain forward {
        type filter hook forward priority 0; policy drop;
        ct state established,related accept
        iifname "lan" accept
        jump mapped
    }
    chain prerouting {
        type nat hook prerouting priority -100;
        jump mapped_in
    }
    chain postrouting {
        type nat hook postrouting priority 100;
        jump mapped_out
        meta nfproto ipv4 oifname "wan" masquerade fully-random
    }
    chain mapped {}
    chain mapped_in {}
    chain mapped_out {}
}
"""
VERSIONS = {"pcp": 2, "nat-pmp": 0}
"""The first byte of a request. miniupnpd has one switch for both protocols, so a rule drops one."""

CONFIGURATION = """
ext_ifname=wan
listening_ip=lan
enable_natpmp={datagrams}
enable_upnp={upnp}
ipv6_disable={no_ipv6}
secure_mode=yes
min_lifetime=1
uuid=00000000-0000-4000-8000-000000000077
upnp_table_name=router
upnp_nat_table_name=router
upnp_forward_chain=mapped
upnp_nat_chain=mapped_in
upnp_nat_postrouting_chain=mapped_out
{more}
allow 1024-65535 192.168.0.0/16 1024-65535
deny 0-65535 0.0.0.0/0 0-65535
"""


class Kind(NamedTuple):
    """How a home is connected."""

    name: Name
    """A ``strict`` router gives random ports and drops what nobody asked for. A ``cooperative``
    one also runs miniupnpd. A ``public`` machine has no router."""
    protocols: tuple[Literal["pcp", "nat-pmp", "upnp"], ...] = ("pcp", "nat-pmp", "upnp")
    has_second_nat: bool = False
    """The router's outer address is private, and a strict router stands before it."""
    has_ipv6: bool = False
    """The machine also has a global IPv6 address, behind the router's firewall."""
    settings: tuple[str, ...] = ()
    """More lines for the configuration of miniupnpd, such as ``max_lifetime=4``."""


class Mapping(NamedTuple):
    """A port that the router forwards."""

    outer_port: int
    host: str
    port: int


class Router:
    """A namespace that translates addresses between the interfaces ``lan`` and ``wan``."""

    def __init__(self, name: str, kind: Kind, outer: str, folder: Path) -> None:
        self.within = within(name)
        self.outer = outer
        """The address of ``wan``."""
        self._name = name
        self._kind = kind
        self._folder = folder
        self._daemon: subprocess.Popen[bytes] | None = None

    @property
    def printed(self) -> str:
        """What miniupnpd has logged since its last start."""
        return (self._folder / "log").read_text(errors="replace")

    def start(self) -> None:
        """Start miniupnpd, and return once it listens."""
        protocols = set(self._kind.protocols)
        text = CONFIGURATION.format(
            datagrams="yes" if protocols & set(VERSIONS) else "no",
            upnp="yes" if "upnp" in protocols else "no",
            no_ipv6="no" if self._kind.has_ipv6 else "yes",
            more="\n".join(self._kind.settings),
        )
        (self._folder / "conf").write_text(text)
        program = debian.program("miniupnpd")
        with (self._folder / "log").open("wb") as log:
            self._daemon = subprocess.Popen(
                (*self.within, program, "-d", "-f", "conf", "-P", "pid"),
                cwd=self._folder,
                stdout=log,
                stderr=log,
            )
        port = ":5351 " if protocols & set(VERSIONS) else ":1900 "
        wait_until(lambda: port in _run(self._name, "ss", "-uln"), START_S_MAX)

    def stop(self) -> None:
        """End miniupnpd. The mappings stay."""
        if self._daemon is not None:
            self._daemon.kill()
            self._daemon.wait()
            self._daemon = None
            (self._folder / "pid").unlink(missing_ok=True)

    def restart(self) -> None:
        """Forget the mappings and the connections, as after a power cut."""
        self.stop()
        for chain in ("mapped", "mapped_in", "mapped_out"):
            self.nft(f"flush chain inet router {chain}")
        self.forget_connections()
        if self._kind.name == "cooperative":
            self.start()

    def change_outer(self) -> str:
        """Take another outer address, as after a forced disconnection, and return it."""
        network, _, last = self.outer.rpartition(".")
        ip("-n", self._name, "-4", "address", "flush", "dev", "wan")
        self.outer = f"{network}.{int(last) + 20}"
        _address(self._name, "wan", self.outer)
        self.forget_connections()
        return self.outer

    def forget_connections(self) -> None:
        """Empty the table of connections."""
        _run(self._name, debian.program("conntrack"), "-F")

    def forward(self, mapping: Mapping) -> None:
        """Forward a TCP port, as the owner does in the router's settings."""
        outer_port, host, port = mapping
        self.nft(
            f'add rule inet router mapped_in iifname "wan" tcp dport {outer_port}'
            f" dnat ip to {host}:{port}\n"
            f"add rule inet router mapped ip daddr {host} tcp dport {port} accept"
        )

    def mappings(self) -> list[Mapping]:
        """Return the forwarded IPv4 ports."""
        rules = self.nft("list chain inet router mapped_in")
        matches = re.findall(r"dport (\d+) .*dnat ip to ([\d.]+):(\d+)", rules)
        return [Mapping(int(outer), host, int(port)) for outer, host, port in matches]

    def pinholes(self) -> list[int]:
        """Return the ports that the IPv6 firewall lets through."""
        rules = self.nft("list chain inet router mapped").splitlines()
        opened = "\n".join(rule for rule in rules if f"0x{INTERNET_V6.replace(':', '00')}" in rule)
        return [int(port) for port in re.findall(r"dport (\d+)", opened)]

    def nft(self, script: str) -> str:
        """Run commands of nftables, and return what they print."""
        return _run(self._name, debian.program("nft"), "-nf", "-", script=script)


class Home(NamedTuple):
    """A machine and what stands between it and the internet."""

    machine: Machine
    router: Router | None
    host_v6: str
    """The machine's global IPv6 address, or nothing."""


@contextmanager
def homes(*kinds: Name | Kind) -> Iterator[list[Home]]:
    """Create the internet and a home of each kind, and remove them afterwards."""
    with ExitStack() as stack:
        internet = stack.enter_context(bridged())
        _forward(internet)
        ip("-n", internet, "address", "add", f"{INTERNET}.254/24", "dev", "bridge")
        ip("-n", internet, "address", "add", f"{INTERNET_V6}::fe/64", "dev", "bridge", "nodad")
        yield [
            _home(stack, internet, number, Kind(kind) if isinstance(kind, str) else kind)
            for number, kind in enumerate(kinds, start=1)
        ]


def _home(stack: ExitStack, internet: str, number: int, kind: Kind) -> Home:
    name = stack.enter_context(namespace())
    outer = f"{INTERNET}.{number}"
    outer_v6 = f"{INTERNET_V6}::{number}"
    if kind.name == "public":
        join(internet, f"port{number}", name, INTERFACE)
        _address(name, INTERFACE, outer)
        if kind.has_ipv6:
            _address(name, INTERFACE, outer_v6)
        return Home(Machine(within(name), outer), None, outer_v6 if kind.has_ipv6 else "")
    box = stack.enter_context(namespace())
    if kind.has_second_nat:
        carrier = stack.enter_context(namespace())
        join(internet, f"port{number}", carrier, "wan")
        wire(carrier, "lan", box, "wan")
        _router(stack, carrier, Kind("strict"), outer, f"10.64.{number}.254")
        outer = f"10.64.{number}.2"
    else:
        join(internet, f"port{number}", box, "wan")
    wire(box, "lan", name, INTERFACE)
    router = _router(stack, box, kind, outer, f"192.168.{number}.254")
    host = f"192.168.{number}.2"
    host_v6 = ""
    _address(name, INTERFACE, host)
    if kind.has_ipv6:
        prefix = f"{INTERNET_V6}:{number}"
        host_v6 = f"{prefix}::2"
        _address(box, "wan", outer_v6)
        for address in (f"{prefix}::fe/64", "fe80::fe/64"):
            ip("-n", box, "address", "add", address, "dev", "lan", "nodad")
        _address(name, INTERFACE, host_v6, "fe80::fe")  # as a router advertises itself
        ip("-n", internet, "route", "add", f"{prefix}::/64", "via", outer_v6)
    if kind.name == "cooperative":
        router.start()
    return Home(Machine(within(name), host), router, host_v6)


def _router(stack: ExitStack, name: str, kind: Kind, outer: str, inner: str) -> Router:
    router = Router(name, kind, outer, Path(stack.enter_context(tempfile.TemporaryDirectory())))
    stack.callback(router.stop)
    _address(name, "wan", outer)
    ip("-n", name, "address", "add", f"{inner}/24", "dev", "lan")
    _forward(name)
    silent = (version for protocol, version in VERSIONS.items() if protocol not in kind.protocols)
    router.nft(RULES % "\n".join(f"udp dport 5351 @th,64,8 {version} drop" for version in silent))
    return router


def _address(name: str, interface: str, host: str, gateway: str = "") -> None:
    """Give an interface an address, and a default route through the last host of its network."""
    if ":" in host:
        ip("-n", name, "address", "add", f"{host}/64", "dev", interface, "nodad")
        gateway = gateway or f"{host.rpartition(':')[0]}:fe"
    else:
        ip("-n", name, "address", "add", f"{host}/24", "dev", interface)
        gateway = f"{host.rpartition('.')[0]}.254"
    ip("-n", name, "route", "add", "default", "via", gateway, "dev", interface)


def _forward(name: str) -> None:
    switches = "/proc/sys/net/ipv4/ip_forward /proc/sys/net/ipv6/conf/all/forwarding"
    _run(name, "tee", *switches.split(), script="1")


def _run(name: str, *command: str, script: str = "") -> str:
    finished = subprocess.run(
        (*within(name), *command),
        input=script,
        capture_output=True,
        text=True,
        timeout=START_S_MAX,
        check=False,
    )
    assert finished.returncode == 0, finished.stderr
    return finished.stdout
