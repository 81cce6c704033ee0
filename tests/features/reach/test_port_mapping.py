"""Port mapping with a router on loopback that refuses, lies, restarts or falls silent.

The fixture ``router`` replaces the gateway, the own addresses and the multicast group, so that no
test here can reach a real network.
"""

import asyncio
import errno
import re
import socket
import struct
import sys
import threading
import time
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import asynccontextmanager, suppress
from ipaddress import IPv6Address
from socketserver import BaseRequestHandler, StreamRequestHandler, ThreadingTCPServer, UDPServer
from types import SimpleNamespace
from typing import Any

import pytest

from lichen.features.reach import mapping, routers, upnp_client
from lichen.features.reach.way import WayState
from lichen.feed.message import FeedId
from lichen.node.runtime.home import Settings
from lichen.system import local_network
from lichen.wire import pcp, upnp

OWN = "127.0.0.1"
GATEWAY = "127.0.0.2"
STRANGER = "127.0.0.3"
if sys.platform == "win32":  # Wine sends every datagram on loopback from that address
    GATEWAY = OWN
OUTER = "11.77.0.1"
PORT = 8008
KEY = "A" * 43 + "="
PROTOCOLS = ("pcp", "nat-pmp", "upnp")
SHORT_S = 0.05
ANSWER_S_MAX = routers.ANSWER_S_MAX

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("router")]
each_protocol = pytest.mark.parametrize("protocol", PROTOCOLS)


class Router:
    """Speaks the three protocols, and misbehaves as its members say."""

    def __init__(self) -> None:
        self.protocols = PROTOCOLS
        self.outer = OUTER
        self.lifetime_s = 120
        self.refusal = 0
        self.taken: set[int] = set()
        """The outer ports of other machines."""
        self.mapped: set[int] = set()
        self.heard: list[bytes] = []
        self.asked_ports: list[int] = []
        self.answers_from = GATEWAY
        self.alter: Callable[[bytes], bytes] = lambda answer: answer
        """Changes datagrams and whole HTTP answers."""
        self.errors: dict[str, int] = {}
        """UPnP errors by action, and for a ``lease`` or a ``renewal``."""
        self.entries: dict[int, dict[str, str]] = {}
        """The arguments of the UPnP mappings."""
        self.first_line: dict[str, str] = {}
        """The answers of a line that is not connected."""
        self.other_device = b""
        """An answer to a search that is sent before the router's."""
        self.nonce = b""
        self.started_s = time.time() - 1000
        self.trickles = False
        self.http_port = 0

    def datagram(self, data: bytes, sender: tuple[str, int]) -> None:
        self.heard.append(data)
        protocol = {2: "pcp", 0: "nat-pmp"}.get(data[0], "upnp")
        if protocol in self.protocols:
            answer = {"pcp": self._pcp, "nat-pmp": self._pmp, "upnp": self._search}[protocol](data)
            with socket.socket(type=socket.SOCK_DGRAM) as sock:
                sock.bind((self.answers_from, 0))
                if self.other_device:
                    sock.sendto(self.other_device, sender)
                sock.sendto(self.alter(answer), sender)

    def _map(self, port: int, lifetime_s: int) -> int:
        if not lifetime_s:
            self.mapped.clear()
        elif not self.refusal:
            self.asked_ports.append(port)
            port += port in self.taken
            self.mapped.add(port)
        return port

    def _pcp(self, data: bytes) -> bytes:
        if data[1] == 0:
            return struct.pack("!BB6xI12x", 2, 0x80, int(time.time() - self.started_s))
        if self.mapped and self.nonce not in {b"", data[24:36]}:
            return b"\x02\x81\x00\x02" + data[4:]
        self.nonce = data[24:36]
        port = self._map(int.from_bytes(data[42:44]), int.from_bytes(data[4:8]))
        host = IPv6Address(self.outer if ":" in self.outer else f"::ffff:{self.outer}")
        header = struct.pack("!BBxBI16x", 2, 0x81, self.refusal, self.lifetime_s)
        return header + data[24:42] + port.to_bytes(2) + host.packed

    def _pmp(self, data: bytes) -> bytes:
        if data[1] == 0:
            return b"\x00\x80" + bytes(6) + socket.inet_aton(self.outer)
        inner, port, lifetime_s = struct.unpack("!4xHHI", data)
        port = self._map(port, lifetime_s)
        return struct.pack("!xBH4xHHI", 0x82, self.refusal, inner, port, self.lifetime_s)

    def _search(self, _data: bytes) -> bytes:
        return f"HTTP/1.1 200 OK\r\nLOCATION: http://{GATEWAY}:{self.http_port}/\r\n\r\n".encode()

    def http(self, head: str, body: str) -> bytes:
        self.heard.append(head.encode())
        if called := re.search(r'SOAPAction: ".*#(\w+)"', head):
            fields = dict(re.findall(r"<New(\w+)>([^<]*)", body))
            result = self._call(head.split()[1], called[1], fields)
            text = f"<u:{called[1]}Response>{result}"
            if isinstance(result, int):
                text = f"<errorCode>{result}</errorCode>"
        elif head.startswith("GET /other"):
            text = "<root/>"
        else:
            text = "".join(
                f"<service><serviceType>urn:schemas-upnp-org:service:WAN{line}Connection:1"
                f"</serviceType><controlURL>/{line}</controlURL></service>"
                for line in ("PPP", "IP")
            )
        return self.alter(f"HTTP/1.1 200 OK\r\n\r\n{text}".encode())

    def _call(self, path: str, action: str, fields: dict[str, str]) -> str | int:
        port = int(fields.get("ExternalPort", 0))
        if path == "/PPP":
            return self.first_line.get(action, 501)
        if action in self.errors:
            return self.errors[action]
        if action == "GetExternalIPAddress":
            return f"<NewExternalIPAddress>{self.outer}</NewExternalIPAddress>"
        if action == "GetSpecificPortMappingEntry":
            entry = self.entries.get(port, {})
            if port in self.taken:
                entry = {"InternalClient": STRANGER, "PortMappingDescription": "Lichen"}
            return "".join(f"<New{name}>{text}</a>" for name, text in entry.items()) or 714
        if action == "DeletePortMapping":
            self.taken.discard(port)
            self.mapped.discard(port)
            self.entries.pop(port, None)
            return ""
        return self._add(port, fields)

    def _add(self, port: int, fields: dict[str, str]) -> str | int:
        if self.refusal:
            return 606
        if fields["LeaseDuration"] != "0" and "lease" in self.errors:
            return self.errors["lease"]
        if port in self.taken:
            return 718
        if port in self.mapped and "renewal" in self.errors:
            return self.errors["renewal"]
        self.entries[port] = fields
        self._map(port, 1)
        return ""

    def nonces(self) -> set[bytes]:
        """Return the nonces that were heard since the last call."""
        heard, self.heard = self.heard, []
        return {data[24:36] for data in heard if data[:2] == b"\x02\x01"}


@pytest.fixture
def router(monkeypatch: pytest.MonkeyPatch) -> Iterator[Router]:
    router = Router()

    class Datagrams(BaseRequestHandler):
        def handle(self) -> None:
            router.datagram(self.request[0], self.client_address)

    class Requests(StreamRequestHandler):
        def handle(self) -> None:
            head = "".join(iter(lambda: self.rfile.readline().decode().strip(" \r\n"), ""))
            length = re.search(r"Content-Length: (\d+)", head)
            answer = router.http(head, self.rfile.read(int(length[1]) if length else 0).decode())
            with suppress(OSError):
                self.wfile.write(answer)
                while router.trickles:
                    threading.Event().wait(0.01)
                    self.wfile.write(b" ")

    async def find_gateway(*, is_ipv6: bool) -> str:
        return "" if is_ipv6 else GATEWAY

    with (
        UDPServer((GATEWAY, 0), Datagrams) as udp,
        ThreadingTCPServer((GATEWAY, 0), Requests) as tcp,
    ):
        router.http_port = tcp.server_address[1]
        monkeypatch.setattr(mapping, "find_gateway", find_gateway)
        monkeypatch.setattr(mapping, "source_address", lambda _host: OWN)
        monkeypatch.setattr(mapping, "global_ipv6", lambda: "")
        monkeypatch.setattr(mapping, "HEAD_START_S", 0.01)
        monkeypatch.setattr(mapping, "REMOVE_S_MAX", 30)
        monkeypatch.setattr(routers, "ANSWER_S_MAX", 30)
        monkeypatch.setattr(upnp, "GROUP", GATEWAY)
        for module in (pcp, upnp):
            monkeypatch.setattr(module, "PORT", udp.server_address[1])
        for server in (udp, tcp):
            threading.Thread(target=server.serve_forever, args=(0.005,)).start()
        yield router
        for server in (udp, tcp):
            server.shutdown()


@pytest.fixture
def impatient(router: Router, monkeypatch: pytest.MonkeyPatch) -> None:
    """Give up soon. Only for tests whose outcome is the same if a genuine answer comes too late."""
    monkeypatch.setattr(routers, "ANSWER_S_MAX", 0.2)
    monkeypatch.setattr(mapping, "REMOVE_S_MAX", SHORT_S)
    monkeypatch.setattr(mapping, "RETRY_S", SHORT_S)


@pytest.fixture
def renewing(monkeypatch: pytest.MonkeyPatch) -> None:
    """Shorten every wait of a second or more."""
    sleep = asyncio.sleep
    monkeypatch.setattr(asyncio, "sleep", lambda s: sleep(SHORT_S if s >= 1 else s))


class Peer:
    """What the way uses of a peer, and what it has reported."""

    def __init__(self, host: str = "", proxy: object = None) -> None:
        self.saved: dict[str, Any] = {}
        self.port = PORT
        self.states: list[WayState] = []
        local = SimpleNamespace(setting=self.saved.get, set_setting=self._save)
        self._context: Any = SimpleNamespace(
            settings=Settings(host=host),
            route=SimpleNamespace(proxy=proxy),
            keyring=SimpleNamespace(id=FeedId(f"@{KEY}.ed25519")),
            store=SimpleNamespace(local=local),
        )
        self._changed: asyncio.Queue[WayState] = asyncio.Queue()

    def _save(self, name: str, value: object, *, is_durable: bool = False) -> None:
        self.saved[name] = value

    def crash(self) -> None:
        """Get a mapping, and end without removing it."""
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(mapping._Lease, "_remove", lambda _self: asyncio.sleep(0))
            self.outcome(state="ready")

    @asynccontextmanager
    async def running(self) -> AsyncIterator[None]:
        self._changed = asyncio.Queue()
        task = asyncio.create_task(mapping.keep_mapped(self._context, self.port, self._report))
        try:
            yield
        finally:
            task.cancel()
            with suppress(asyncio.CancelledError):
                await task

    def _report(self, state: WayState) -> None:
        self.states.append(state)
        self._changed.put_nowait(state)

    async def reaches(self, **wanted: object) -> WayState:
        """Return the next state after ``trying`` that has these members."""
        async with asyncio.timeout(30):
            while True:
                state = await self._changed.get()
                actual = {name: getattr(state, name) for name in wanted}
                if state.state != "trying" and actual == wanted:
                    return state

    def outcome(self, **wanted: object) -> WayState:
        async def run() -> WayState:
            async with self.running():
                return await self.reaches(**wanted)

        return asyncio.run(run())


def at(host: str, port: int = PORT) -> tuple[str]:
    return (f"net:{host}:{port}~shs:{KEY}",)


@pytest.mark.main_path("reach")
@each_protocol
def test_a_port_is_mapped_and_removed_while_the_other_protocols_are_silent(
    router: Router, protocol: str
) -> None:
    router.protocols = (protocol,)
    assert Peer().outcome() == WayState("ready", at(OUTER), protocol)
    assert (set(router.asked_ports), router.mapped) == ({PORT}, set())


def test_nothing_else_is_tried_if_pcp_works(
    router: Router, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(mapping, "HEAD_START_S", 60)
    assert Peer().outcome().cause == "pcp"
    assert {data[0] for data in router.heard} == {2}


def test_after_a_refusal_the_next_protocol_is_tried(router: Router) -> None:
    router.protocols = ("pcp", "upnp")
    router.alter = lambda data: data[:3] + b"\x02" + data[4:] if data[0] == 2 else data
    assert Peer().outcome() == WayState("ready", at(OUTER), "upnp")


@each_protocol
def test_a_taken_port_is_left_alone_and_the_other_one_is_kept_after_a_restart(
    router: Router, protocol: str
) -> None:
    router.protocols, router.taken, peer = (protocol,), {PORT}, Peer()
    first = peer.outcome()
    saved = dict(peer.saved)
    assert first.addresses == at(OUTER, router.asked_ports[-1] + (protocol != "upnp")) != at(OUTER)
    assert router.taken == {PORT}
    router.taken = set()
    assert (peer.outcome(), peer.saved) == (first, saved)


@pytest.mark.parametrize("has_moved", [False, True], ids=["port-lost", "other-network"])
def test_the_exit_deletes_no_mapping_of_somebody_else(
    router: Router, has_moved: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    router.protocols, peer = ("upnp",), Peer()

    async def run() -> None:
        async with peer.running():
            await peer.reaches(state="ready")
            if has_moved:
                monkeypatch.setattr(upnp_client, "source_address", lambda _host: "127.0.0.4")
            else:
                router.taken = {PORT}

    asyncio.run(run())
    assert router.mapped == {PORT}


@each_protocol
@pytest.mark.usefixtures("renewing")
def test_a_restart_of_the_router_and_a_new_outer_address_are_noticed(
    router: Router, protocol: str, until: Any
) -> None:
    router.protocols, peer = (protocol,), Peer()

    async def run() -> None:
        async with peer.running():
            await peer.reaches(state="ready")
            router.mapped.clear()
            await until(lambda: router.mapped == {PORT})
            router.outer = "11.77.0.2"
            await peer.reaches(addresses=at("11.77.0.2"))

    asyncio.run(run())
    assert [state.state for state in peer.states] == ["trying", "ready", "ready"]


@pytest.mark.usefixtures("renewing", "impatient")
def test_a_router_that_is_gone_is_reported_and_found_again_and_delays_no_exit(
    router: Router, monkeypatch: pytest.MonkeyPatch
) -> None:
    router.protocols, peer = ("pcp",), Peer()

    async def run() -> None:
        async with asyncio.timeout(60), peer.running():
            await peer.reaches(state="ready")
            router.protocols = ()
            await peer.reaches(state="failed", addresses=(), cause="no-answer")
            router.protocols = ("upnp",)
            await peer.reaches(addresses=at(OUTER), cause="upnp")
            monkeypatch.setattr(routers, "ANSWER_S_MAX", 600)
            router.trickles = True

    asyncio.run(run())


@pytest.mark.parametrize(("granted_s", "wait_s"), [(120, 60), (1, 4), (2**32 - 1, 180)])
def test_the_renewal_is_due_at_half_of_a_sensible_lifetime(
    router: Router, granted_s: int, wait_s: int, monkeypatch: pytest.MonkeyPatch, until: Any
) -> None:
    router.protocols = ("pcp",)
    router.lifetime_s = granted_s
    waits = []
    sleep = asyncio.sleep
    monkeypatch.setattr(mapping, "RETRY_S", 1000)
    monkeypatch.setattr(asyncio, "sleep", lambda s: (waits.append(s), sleep(s))[1])

    async def run() -> list[float]:
        async with Peer().running():
            return await until(lambda: [wait_s for wait_s in waits if 1 <= wait_s < 1000])

    assert asyncio.run(run()) == [wait_s]


@pytest.mark.usefixtures("renewing")
@pytest.mark.parametrize(
    "errors",
    [
        {"renewal": 718},
        {"lease": 725},
        {"lease": 402, "renewal": 501},
        {"lease": 402, "GetSpecificPortMappingEntry": 401},
    ],
    ids=str,
)
def test_old_upnp_routers_keep_one_port(router: Router, errors: dict[str, int], until: Any) -> None:
    router.protocols, router.errors, peer = ("upnp",), errors, Peer()

    async def run() -> None:
        async with peer.running():
            await until(lambda: len(router.asked_ports) >= 3)

    asyncio.run(run())
    assert set(router.asked_ports) == {PORT}


@pytest.mark.parametrize("errors", [{}, {"GetSpecificPortMappingEntry": 401}], ids=str)
def test_the_exit_waits_until_a_permanent_mapping_is_removed(
    router: Router, errors: dict[str, int], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(mapping, "REMOVE_S_MAX", 0)
    router.protocols, router.errors, peer = ("upnp",), {"lease": 402, **errors}, Peer()
    assert peer.outcome().addresses == at(OUTER)
    assert (router.mapped, peer.saved["mapping-permanent"]) == (set(), None)


@pytest.mark.parametrize("is_ours", [True, False])
def test_a_permanent_mapping_is_removed_after_a_crash_only_if_it_is_ours(
    router: Router, is_ours: bool
) -> None:
    router.protocols, router.errors, peer = ("upnp",), {"lease": 725, "renewal": 718}, Peer()
    peer.crash()
    if not is_ours:
        router.mapped = set()
        router.entries = {}
        Peer().crash()
    peer.port += 1
    assert peer.outcome().addresses == at(OUTER, PORT if is_ours else peer.port)
    assert router.mapped == (set() if is_ours else {PORT})


@pytest.mark.parametrize("errors", [{"renewal": 718}, {"lease": 402}], ids=str)
def test_a_port_that_the_owner_forwards_here_stays(router: Router, errors: dict[str, int]) -> None:
    router.protocols = ("upnp",)
    router.errors = errors
    Peer().crash()
    router.entries[PORT]["PortMappingDescription"] = "by hand"
    assert (Peer().outcome().state, router.mapped) == ("ready", {PORT})


@pytest.mark.parametrize("kind", ["MediaServer", "InternetGatewayDevice"])
def test_another_device_of_the_gateway_answers_first(router: Router, kind: str) -> None:
    router.protocols = ("upnp",)
    url = f"http://{GATEWAY}:{router.http_port}/other"
    router.other_device = f"ST: urn:a:device:{kind}:1\r\nLOCATION: {url}\r\n".encode()
    assert Peer().outcome().cause == "upnp"
    assert any(b"/other" in data for data in router.heard) == (kind != "MediaServer")


def test_a_router_that_answers_only_a_search_for_everything(
    router: Router, monkeypatch: pytest.MonkeyPatch
) -> None:
    search = router._search
    monkeypatch.setattr(upnp_client, "NARROW_SEARCHES", 1)
    monkeypatch.setattr(router, "_search", lambda data: search(data) * (b"ssdp:all" in data))
    router.protocols = ("upnp",)
    assert Peer().outcome().cause == "upnp"


def test_a_line_that_is_down_is_skipped_although_it_has_an_address(router: Router) -> None:
    router.protocols = ("upnp",)
    router.first_line = {
        "GetExternalIPAddress": "<NewExternalIPAddress>11.77.0.9</a>",
        "GetStatusInfo": "<NewConnectionStatus>Disconnected</a>",
    }
    assert Peer().outcome().addresses == at(OUTER)


@each_protocol
def test_an_answer_after_five_seconds_counts(
    router: Router, protocol: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(routers, "ANSWER_S_MAX", ANSWER_S_MAX)
    late_s = 0

    def delay(answer: bytes) -> bytes:
        nonlocal late_s
        late_s = 5
        return answer

    monkeypatch.setattr(asyncio.BaseEventLoop, "time", lambda _self: time.monotonic() + late_s)
    router.protocols = (protocol,)
    router.alter = delay
    assert Peer().outcome().cause == protocol


def test_a_refusal_is_shown_while_a_slow_protocol_can_still_succeed(
    router: Router, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(mapping, "REFUSAL_S", 0.01)
    router.protocols, router.refusal, peer = ("pcp",), 2, Peer()

    async def run() -> None:
        async with peer.running():
            await peer.reaches(cause="refused")
            router.refusal = 0
            router.protocols = ("upnp",)
            await peer.reaches(cause="upnp")

    asyncio.run(run())


@pytest.mark.parametrize("is_released", [False, True])
def test_a_pcp_mapping_is_renewed_and_deleted_after_a_crash(
    router: Router, is_released: bool
) -> None:
    router.protocols, peer = ("pcp",), Peer()
    (Peer() if is_released else peer).crash()
    if is_released:
        peer.saved["mapping-nonce"] = router.nonce.hex()
    assert (peer.outcome().addresses, router.mapped) == (at(OUTER), set())
    known = router.nonces()
    peer.outcome()
    assert not known & router.nonces()


def test_a_router_that_checks_the_nonce_only_to_delete(router: Router) -> None:
    router.protocols, peer = ("pcp",), Peer()
    peer.crash()
    first, router.nonce = router.nonce, b""

    async def run() -> None:
        async with peer.running():
            await peer.reaches(state="ready")
            router.nonce = first

    asyncio.run(run())
    assert router.mapped == set()


def test_a_router_with_the_same_address_gets_no_nonce_by_refusing(
    router: Router, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(mapping, "REFUSAL_S", 0.01)
    router.protocols, peer = ("pcp",), Peer()
    peer.crash()
    (known,) = router.nonces()
    router.started_s -= 500
    assert peer.outcome().cause == "refused"
    assert known not in router.nonces()
    router.started_s += 500
    assert (peer.outcome().cause, router.mapped) == ("pcp", set())


@pytest.mark.parametrize("renews", [False, True], ids=["exit", "renewal"])
def test_a_nonce_does_not_follow_an_unnoticed_change_of_network(
    router: Router, renews: bool
) -> None:
    router.protocols = ("pcp",)

    async def run() -> None:
        lease = mapping._Lease(Peer()._context, PORT, False, lambda _state: None)
        await lease._refresh()
        known = router.nonces()
        router.started_s, router.mapped = router.started_s - 500, set()
        await (lease._refresh() if renews else lease._remove())
        assert not known & router.nonces()

    asyncio.run(run())


def test_an_unanswered_renewal_is_not_repeated_at_once(
    router: Router, monkeypatch: pytest.MonkeyPatch, until: Any
) -> None:
    monkeypatch.setattr(routers, "RESEND_S", 0.01)
    monkeypatch.setattr(routers, "RENEW_S_MIN", 60)
    router.protocols = ("pcp",)

    async def run() -> None:
        lease = mapping._Lease(Peer()._context, PORT, False, lambda _state: None)
        await lease._refresh()
        await lease._refresh()  # repetitions of the first request have arrived by now
        router.asked_ports = []
        router.alter = lambda data: data[:24]
        renewal = asyncio.create_task(lease._refresh())
        await until(lambda: router.asked_ports)
        await asyncio.wait([renewal], timeout=SHORT_S)
        assert router.asked_ports == [PORT]

    asyncio.run(run())


@pytest.mark.usefixtures("impatient")
def test_the_router_is_not_blamed_for_what_macos_may_deny(monkeypatch: pytest.MonkeyPatch) -> None:
    def deny(*_given: object) -> None:
        raise OSError(errno.EHOSTUNREACH, "No route to host")

    monkeypatch.setattr(socket.socket, "sendto", deny)
    monkeypatch.setattr(local_network, "NEEDS_PERMISSION", True)
    monkeypatch.setattr(local_network, "_is_on_link", lambda _host: True)
    assert "macOS may be" in str(Peer().outcome().explanation)


@pytest.mark.parametrize(
    "outer", ["192.168.0.2", "100.64.0.9", "127.0.0.1", "0.0.0.0", "224.0.0.1", "192.0.0.2"]
)
def test_an_outer_address_that_is_not_public_means_a_second_nat(router: Router, outer: str) -> None:
    router.outer = outer
    state = Peer().outcome()
    assert (state.state, state.addresses, state.cause) == ("failed", (), "second-nat")
    assert "second router" in str(state.explanation)
    assert router.mapped == set()


@pytest.mark.usefixtures("impatient")
@pytest.mark.parametrize(
    ("protocol", "member", "value", "cause"),
    [
        *((protocol, "refusal", 2, "refused") for protocol in PROTOCOLS),
        ("pcp", "refusal", 8, "second-nat"),
        ("pcp", "lifetime_s", 0, "router-fault"),
        ("pcp", "refusal", 12, "second-nat"),
        ("nat-pmp", "refusal", 4, "router-fault"),
        ("upnp", "errors", {"AddPortMapping": 501}, "router-fault"),
        ("upnp", "errors", {"GetExternalIPAddress": 606}, "refused"),
        ("pcp", "outer", "2a77::1", "router-fault"),
        ("upnp", "outer", "example.org", "second-nat"),
    ],
)
def test_refusals_and_useless_grants_are_explained(
    router: Router, protocol: str, member: str, value: object, cause: str
) -> None:
    router.protocols, peer = (protocol,), Peer()
    setattr(router, member, value)
    assert peer.outcome(cause=cause).explanation
    assert not any(state.addresses for state in peer.states)


def http(change: Callable[[bytes], bytes]) -> Callable[[bytes], bytes]:
    return lambda data: data if b"LOCATION" in data else change(data)


BOMB = b"".join(b'<!ENTITY e%d "%s">' % (n + 1, b"&e%d;" % n * 10) for n in range(30))
BAD_ANSWERS = {
    "wrong-nonce": ("pcp", lambda data: data[:24] + bytes(12) + data[36:]),
    "cut-off": ("nat-pmp", lambda data: data[:11]),
    "not-http": ("upnp", http(lambda data: data[3:])),
    "huge": ("upnp", http(lambda data: data + b"<a>" * 1_000_000)),
    "bomb": ("upnp", http(lambda data: data[:19] + b"<!DOCTYPE a [%s]><a>&e30;</a>" % BOMB)),
    "no-result": ("upnp", http(lambda data: data.replace(b"AddPortMappingResponse", b"html"))),
}


@pytest.mark.usefixtures("impatient")
@pytest.mark.parametrize(
    "name",
    [
        *BAD_ANSWERS,
        "trickle",
        pytest.param("stranger", marks=pytest.mark.unix("Wine hides the sender")),
    ],
)
def test_bad_answers_open_no_port(router: Router, name: str) -> None:
    if name == "trickle":
        router.protocols = ("upnp",)
        router.trickles = True
    elif name == "stranger":
        router.answers_from = STRANGER
    else:
        protocol, router.alter = BAD_ANSWERS[name]
        router.protocols = (protocol,)
    peer = Peer()
    is_unheard = name in {"cut-off", "bomb", "stranger"}
    peer.outcome(cause="no-answer" if is_unheard else "router-fault")
    assert not any(state.addresses for state in peer.states)


@pytest.mark.usefixtures("impatient")
@pytest.mark.parametrize("by", ["location", "control", "redirect"])
def test_the_router_cannot_send_us_to_another_host(router: Router, by: str) -> None:
    with socket.create_server((STRANGER, router.http_port)) as stranger:
        url = f"http://{STRANGER}:{router.http_port}/".encode()
        old, new = {
            "location": (GATEWAY.encode(), STRANGER.encode()),
            "control": (b"<controlURL>/", b"<controlURL>" + url),
            "redirect": (
                b"200 OK\r\n\r\n",
                b"307 \r\nLocation: %s\r\nContent-Length: 0\r\n\r\n" % url,
            ),
        }[by]
        router.protocols, router.alter = ("upnp",), lambda data: data.replace(old, new)
        Peer().outcome(cause="router-fault" if by == "redirect" else "upnp")
        stranger.setblocking(False)
        with pytest.raises(BlockingIOError):
            stranger.accept()


@pytest.mark.parametrize(
    ("peer", "own", "cause"),
    [
        ({"host": "127.0.0.1"}, "127.0.0.4", "not-listening"),
        ({"host": "::1"}, OWN, "not-listening"),
        ({"proxy": object()}, OWN, "proxy"),
        ({}, "", "no-gateway"),
    ],
)
def test_nothing_is_sent_or_offered_if_it_cannot_or_must_not_work(
    router: Router, peer: dict[str, Any], own: str, cause: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(mapping, "source_address", lambda _host: own)
    monkeypatch.setattr(mapping, "global_ipv6", lambda: "2a77::2" if own else "")
    quiet = Peer(**peer)
    assert quiet.outcome().explanation
    assert [(state.cause, state.addresses) for state in quiet.states] == [("", ()), (cause, ())]
    assert router.heard == []


def test_a_public_machine_asks_no_router(router: Router, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(mapping, "source_address", lambda _host: OUTER)
    assert Peer().outcome() == WayState("ready", at(OUTER), "public")
    assert router.heard == []


def test_ipv6_is_offered_while_ipv4_is_explained(
    router: Router, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(mapping, "global_ipv6", lambda: "2a77::2")
    router.outer = "100.64.0.9"
    state = Peer().outcome()
    assert (state.state, state.addresses, state.cause) == ("ready", at("2a77::2"), "second-nat")
