"""The computers of a private circle on a network of their own, with real broadcasts.

Most circles are formed on loopback, so no computer knows an address of another on the network.
``tests/browser/test_laptops.py`` forms one there, as people do.
"""

import base64
import json
import os
import socket
import sqlite3
import sys
from collections.abc import Iterator
from contextlib import ExitStack, closing
from pathlib import Path

import pytest
from capture import Packet, capture
from lichen_peer import LichenPeer
from networks import INTERFACE, Machine, ip, network
from peers import wait_until

from lichen.node.invites.pending_circles import APPLICATIONS
from lichen.wire.beeps import BEEP_BYTES, PORT

sys.path.append(str(Path(__file__).parent.parent / "released" / "harness"))

from releases import Release

AT_HOME = ("--host", "127.0.0.1", "--no-web", "--no-pubs")
DEFAULTS = ("--no-web", "--no-pubs")
RELEASED = Release("f7ebb7a9")
BROADCAST = "10.77.0.255"
ELSEWHERE = "10.88.0.1"
"""An address on another subnet, which gets no copy of a beep."""


class Laptop(LichenPeer):
    """A peer that can be carried to another machine."""

    def start_on(self, machine: Machine, *options: str, source: Path | None = None) -> Laptop:
        """Start anew. ``source`` is the code of a release to run instead of the current one."""
        self.stop()
        self.host = machine.host
        self._within = machine.within
        if source is not None:
            path = f"{os.environ['PYTHONPATH']}{os.pathsep}{source}"
            self._within = (*machine.within, "env", f"PYTHONPATH={path}")
        self.serving = options
        return self.start()

    def say(self, text: str) -> None:
        self.command("group write", "Mill Lane", text)

    def has_read(self, text: str) -> bool:
        return text.encode() in b"".join(self.source("groups.threads", {"group": "Mill Lane"}))

    def members(self) -> list[str]:
        return self.call("circles.get", "mill")["members"]


class Laptops:
    """Makes laptops, which end with the test."""

    def __init__(self, folder: Path, stack: ExitStack) -> None:
        self.folder = folder
        self.stack = stack

    def make(self, name: str) -> Laptop:
        laptop = Laptop(self.folder / name)
        self.stack.callback(lambda: print(f"--- {name} printed:\n{laptop.printed[-3000:]}"))
        self.stack.callback(laptop.kill)
        return laptop

    def released_source(self) -> Path:
        return RELEASED.unpack("program", self.folder / "released") / "src"


@pytest.fixture
def laptops(tmp_path: Path) -> Iterator[Laptops]:
    with ExitStack() as stack:
        yield Laptops(tmp_path, stack)


def form_circle(steward: Laptop, *others: Laptop) -> None:
    """Found Mill Lane among peers that run on one loopback, and then stop them all."""
    for other in others:
        steward.follow(other.feed)
        other.follow(steward.feed)
        other.connect(steward.address)
    invitations = [argument for other in others for argument in ("--invite", other.feed)]
    steward.command("circle create", "Mill Lane", "--private", *invitations)
    for other in others:
        wait_until(lambda other=other: other.call("groups.invitations"))
        other.command("circle accept", "Mill Lane")
    for laptop in (steward, *others):
        wait_until(lambda laptop=laptop: len(laptop.members()) == 1 + len(others))
    for laptop in (*others, steward):
        laptop.stop()


def beeps_of(packets: list[Packet], laptop: Laptop) -> list[bytes]:
    return [sent.payload for sent in packets if sent[:3] == (laptop.host, BROADCAST, PORT)]


def wait_for_beeps(packets: list[Packet], laptop: Laptop, count: int) -> None:
    """Wait for further beeps of a laptop. Everybody else has had as long to send something."""
    total = len(beeps_of(packets, laptop)) + count
    wait_until(lambda: len(beeps_of(packets, laptop)) >= total)


def broadcast(machine: Machine, datagrams: list[bytes], sender: str = "") -> None:
    """Send datagrams to the port of beeps, from the machine's address or from a borrowed one."""
    with machine.call(socket.socket, socket.AF_INET, socket.SOCK_DGRAM) as sock:
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_BROADCAST, 1)
        sock.bind((sender or machine.host, 0))
        for data in datagrams:
            sock.sendto(data, (BROADCAST, PORT))


def test_silent_peers_send_nothing_and_beeps_name_nobody(laptops: Laptops) -> None:
    machines = laptops.stack.enter_context(network(6))
    source = laptops.released_source()
    ana, hidden, off, proxied, older, loner = (
        laptops.make(name) for name in ("ana", "hidden", "off", "proxied", "older", "loner")
    )
    for laptop in (ana, hidden, off, proxied):
        laptop.start_on(machines[0], *AT_HOME)
    older.start_on(machines[0], *AT_HOME, source=source)
    form_circle(ana, hidden, off, proxied, older)
    hidden.command("lan", "quiet")

    with capture(*machines) as packets:
        hidden.start_on(machines[1], *DEFAULTS)
        off.start_on(machines[2], *DEFAULTS, "--no-lan")
        proxied.start_on(machines[3], *DEFAULTS, "--proxy", "127.0.0.1:1")
        older.start_on(machines[4], *DEFAULTS)
        loner.start_on(machines[5], *DEFAULTS).command("circle create", "Choir")
        ana.start_on(machines[0], *DEFAULTS)
        wait_for_beeps(packets, ana, 4)
        assert {sent[:3] for sent in packets} == {(ana.host, BROADCAST, PORT)}

        older.call("lichen.lan", "circles")
        wait_until(lambda: older.connected() == [ana.feed])
        assert {sent.sender for sent in packets} == {ana.host, older.host}

    assert {len(sent.payload) for sent in packets if sent.udp_port} == {BEEP_BYTES}
    traffic = b"".join(sent.payload for sent in packets)
    for feed in (ana.feed, older.feed):
        assert feed[1:20].encode() not in traffic
        assert base64.b64decode(feed[1:45])[:8] not in traffic
    assert b"Mill Lane" not in traffic


def test_recorded_forged_cut_and_flooding_beeps_lead_nowhere(laptops: Laptops) -> None:
    anas, bens, strangers = laptops.stack.enter_context(network(3))
    ana, ben = (laptops.make(name).start_on(anas, *AT_HOME) for name in ("ana", "ben"))
    form_circle(ana, ben)
    with capture(anas, bens) as packets:
        ana.start_on(anas, *DEFAULTS)
        ben.start_on(bens, *DEFAULTS)
        wait_until(lambda: ana.connected() == [ben.feed])
        wait_until(lambda: ana.call("conn.addresses"))  # so Ben has answered one of her beeps
    recorded = beeps_of(packets, ben)

    # Another day, a stranger has Ben's address and would like to know who answers to his beeps.
    ben.stop()
    ip("-n", bens.within[3], "address", "flush", "dev", INTERFACE)
    ip("-n", strangers.within[3], "address", "add", f"{ben.host}/24", "dev", INTERFACE)
    ip("-n", strangers.within[3], "address", "add", f"{ELSEWHERE}/32", "dev", INTERFACE)
    ip("-n", anas.within[3], "route", "add", "default", "via", strangers.host)
    junk = [os.urandom(BEEP_BYTES), recorded[-1][:-1], recorded[-1] + b"x", b"", bytes(1400)]
    with capture(anas) as packets:
        ana.start_on(anas, *DEFAULTS)
        wait_for_beeps(packets, ana, 1)
        broadcast(strangers, [*recorded, *junk], sender=ben.host)
        broadcast(strangers, [*recorded, *junk])
        broadcast(strangers, recorded, sender=ELSEWHERE)
        wait_for_beeps(packets, ana, 2)
        wait_until(lambda: {ben.host, strangers.host} <= {sent.receiver for sent in packets})
        assert ana.call("lichen.nearby") == []
        assert {sent.udp_port for sent in packets} == {PORT}, "Ana has dialled nobody"
    # Both addresses are answered alike, whether or not Ana has recognised their beeps.
    copies = [sent for sent in packets if sent.receiver != BROADCAST]
    assert {sent.receiver for sent in copies} == {ben.host, strangers.host}
    broadcasts = {sent.payload for sent in packets if sent.receiver == BROADCAST}
    assert {sent.payload for sent in copies} <= broadcasts

    ip("-n", strangers.within[3], "address", "delete", f"{ben.host}/24", "dev", INTERFACE)
    ip("-n", bens.within[3], "address", "add", "10.77.0.50/24", "dev", INTERFACE)
    ben.start_on(bens, *DEFAULTS)

    def is_connected_despite_flood() -> bool:
        broadcast(strangers, [os.urandom(BEEP_BYTES) for _ in range(50)])
        return ana.connected() == [ben.feed]

    wait_until(is_connected_despite_flood)
    assert "Traceback" not in ana.printed


def test_a_released_member_loses_nothing_and_a_removed_one_finds_nobody(laptops: Laptops) -> None:
    machines = laptops.stack.enter_context(network(4))
    source = laptops.released_source()
    ana, ben, cleo = (
        laptops.make(name).start_on(machines[0], *AT_HOME) for name in ("ana", "ben", "cleo")
    )
    dan = laptops.make("dan").start_on(machines[0], *AT_HOME, source=source)
    form_circle(ana, ben, cleo, dan)

    ben.start_on(machines[1], *DEFAULTS)
    cleo.start_on(machines[2], *DEFAULTS).say("Ana is away")
    wait_until(lambda: ben.has_read("Ana is away"))
    dan.start_on(machines[3], *DEFAULTS, source=source)
    assert "choice" not in dan.call("lichen.lan"), "this is not the release"
    dan.connect(ben.address.replace("127.0.0.1", ben.host))
    dan.say("I have not updated")
    wait_until(lambda: dan.has_read("Ana is away") and cleo.has_read("I have not updated"))

    dan.stop()
    cleo.stop()
    ana.start_on(machines[0], *DEFAULTS)
    wait_until(lambda: ana.has_read("I have not updated"))
    ana.command("circle remove", "mill", cleo.feed, "--yes")
    wait_until(lambda: cleo.feed not in ben.members())
    wait_until(lambda: not ana.call("lichen.nearby") and not ben.call("lichen.nearby"))
    with capture(*machines) as packets:
        cleo.start_on(machines[2], *DEFAULTS)
        wait_for_beeps(packets, cleo, 4)
        assert cleo.call("lichen.nearby") == cleo.connected() == []
        to_cleo = {sent.udp_port for sent in packets if sent.receiver == cleo.host}
        assert to_cleo <= {PORT}, "like any stranger, she gets only copies of beeps"


def backdate_request(laptop: Laptop, days: int) -> None:
    """Make the only request of a stopped laptop older."""
    [file] = laptop.home.rglob("local.db")
    with closing(sqlite3.connect(file)) as db, db:
        [[text]] = db.execute("SELECT value FROM settings WHERE name = ?", (APPLICATIONS,))
        [saved] = json.loads(text)
        saved["circle"]["accepted_s"] -= days * 86_400
        saved["until_ms"] -= days * 86_400_000
        db.execute(
            "UPDATE settings SET value = ? WHERE name = ?", (json.dumps([saved]), APPLICATIONS)
        )


def test_admitted_newcomers_find_a_steward_who_has_moved(laptops: Laptops) -> None:
    anas, eves, guses, new_place = laptops.stack.enter_context(network(4))
    ana = laptops.make("ana").start_on(anas, *DEFAULTS)
    ana.command("circle create", "Mill Lane", "--private")
    ana.call("invitation.open", "mill")
    newcomers = {eves: laptops.make("eve"), guses: laptops.make("gus")}
    codes = []
    for machine, newcomer in newcomers.items():
        newcomer.start_on(machine, *DEFAULTS)
        wait_until(lambda newcomer=newcomer: newcomer.call("invitation.nearby"))
        codes.append(newcomer.call("invitation.ask", "mill", {"name": newcomer.home.name})["code"])
        newcomer.stop()
    backdate_request(newcomers[guses], days=8)

    ana.start_on(new_place, *DEFAULTS)
    ana.command("poster admit", "mill", *codes, "--share-history")
    ana.say("Welcome")
    # One at a time, so that neither gets the circle from the other.
    for machine, newcomer in newcomers.items():
        newcomer.start_on(machine, *DEFAULTS)
        wait_until(lambda newcomer=newcomer: not newcomer.call("poster.waiting"))
        wait_until(lambda newcomer=newcomer: newcomer.has_read("Welcome"))
        newcomer.stop()
