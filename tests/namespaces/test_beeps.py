"""The computers of a private circle on a network of their own, with real broadcasts.

Most circles are formed on loopback, so no computer knows an address of another on the network.
``tests/browser/test_laptops.py`` forms one there, as people do.
"""

import base64
import json
import os
import socket
import sqlite3
from collections.abc import Iterator
from contextlib import ExitStack, closing
from pathlib import Path

import pytest
from capture import Packet, capture
from lichen_peer import LichenPeer
from networks import INTERFACE, Machine, ip, network
from peers import wait_until

from lichen.node.invites.pending_circles import APPLICATIONS
from lichen.store.local import BEEPS_BY_DEFAULT
from lichen.wire.beeps import DATAGRAM_BYTES, PORT

pytestmark = pytest.mark.slow


AT_HOME = ("--host", "127.0.0.1", "--no-web", "--no-pubs")
DEFAULTS = ("--no-web", "--no-pubs")
BROADCAST = "10.77.0.255"
ELSEWHERE = "10.88.0.1"
"""An address on another subnet, which gets no copy of a beep."""


class Laptop(LichenPeer):
    """A peer that can be carried to another machine."""

    def start_on(self, machine: Machine, *options: str) -> Laptop:
        self.stop()
        self.host = machine.host
        self._within = machine.within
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


def predate_beeps(laptop: Laptop) -> None:
    """Make a stopped laptop's folder like one that was created before beeps were the default."""
    with closing(sqlite3.connect(laptop.home / "local.db")) as db, db:
        assert db.execute("DELETE FROM settings WHERE name = ?", (BEEPS_BY_DEFAULT,)).rowcount == 1


def test_silent_peers_send_nothing_and_beeps_name_nobody(laptops: Laptops) -> None:
    machines = laptops.stack.enter_context(network(6))
    ana, hidden, off, proxied, older, loner = (
        laptops.make(name) for name in ("ana", "hidden", "off", "proxied", "older", "loner")
    )
    for laptop in (ana, hidden, off, proxied, older):
        laptop.start_on(machines[0], *AT_HOME)
    form_circle(ana, hidden, off, proxied, older)
    hidden.command("lan", "quiet")
    predate_beeps(older)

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

    assert {len(sent.payload) for sent in packets if sent.udp_port} == {DATAGRAM_BYTES}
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
    junk = [os.urandom(DATAGRAM_BYTES), recorded[-1][:-1], recorded[-1] + b"x", b"", bytes(1400)]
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
        broadcast(strangers, [os.urandom(DATAGRAM_BYTES) for _ in range(50)])
        return ana.connected() == [ben.feed]

    wait_until(is_connected_despite_flood)
    assert "Traceback" not in ana.printed


def assert_finds_nobody(laptop: Laptop, machine: Machine, *others: Laptop) -> None:
    """Start a stopped laptop that still beeps for the others, and see that they ignore it."""
    wait_until(lambda: not any(other.call("lichen.nearby") for other in others))
    with capture(machine) as packets:
        laptop.start_on(machine, *DEFAULTS)
        wait_for_beeps(packets, laptop, 4)
        assert laptop.call("lichen.nearby") == laptop.connected() == []
        ports = {sent.udp_port for sent in packets if sent.receiver == laptop.host}
        assert ports <= {PORT}, "like any stranger, it gets only copies of beeps"


def test_members_meet_without_their_steward_and_a_removed_one_finds_nobody(
    laptops: Laptops,
) -> None:
    machines = laptops.stack.enter_context(network(3))
    ana, ben, cleo = (
        laptops.make(name).start_on(machines[0], *AT_HOME) for name in ("ana", "ben", "cleo")
    )
    form_circle(ana, ben, cleo)

    ben.start_on(machines[1], *DEFAULTS)
    cleo.start_on(machines[2], *DEFAULTS).say("Ana is away")
    wait_until(lambda: ben.has_read("Ana is away"))

    cleo.stop()
    ana.start_on(machines[0], *DEFAULTS)
    wait_until(lambda: ana.has_read("Ana is away"))
    ana.command("circle remove", "mill", cleo.feed, "--for-good", "--yes")
    wait_until(lambda: cleo.feed not in ben.members())
    assert_finds_nobody(cleo, machines[2], ana, ben)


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


def admit_nearby(steward: Laptop, newcomer: Laptop) -> None:
    """Admit somebody by open invitation, and wait until they have the circle."""
    steward.call("invitation.open", "mill")
    wait_until(lambda: newcomer.call("invitation.nearby"))
    code = newcomer.call("invitation.ask", "mill", {"name": newcomer.home.name})["code"]
    steward.command("poster admit", "mill", code, "--share-history")
    steward.say(f"Welcome, {newcomer.home.name}")
    wait_until(lambda: not newcomer.call("poster.waiting"))
    wait_until(lambda: newcomer.has_read(f"Welcome, {newcomer.home.name}"))


def test_members_meet_newcomers_whose_admission_they_have_missed(laptops: Laptops) -> None:
    machines = laptops.stack.enter_context(network(4))
    ana, ben, cleo, dan = (laptops.make(name) for name in ("ana", "ben", "cleo", "dan"))
    ana.start_on(machines[0], *DEFAULTS).command("circle create", "Mill Lane", "--private")
    for newcomer, machine in zip((ben, cleo, dan), machines[1:], strict=True):
        admit_nearby(ana, newcomer.start_on(machine, *DEFAULTS))
        newcomer.stop()
    ana.stop()

    def meet(older: Laptop, newcomer: Laptop) -> None:
        older.start_on(machines[0], *DEFAULTS).say(f"Hello, says {older.home.name}")
        assert newcomer.feed not in older.members()
        newcomer.start_on(machines[1], *DEFAULTS).say(f"I am new, says {newcomer.home.name}")
        wait_until(lambda: older.has_read(f"I am new, says {newcomer.home.name}"))
        wait_until(lambda: newcomer.has_read(f"Hello, says {older.home.name}"))
        assert newcomer.feed in older.members()
        older.stop()
        newcomer.stop()

    with capture(machines[0], machines[1]) as packets:
        meet(ben, cleo)
        meet(cleo, dan)
    traffic = b"".join(sent.payload for sent in packets)
    for laptop in (ana, ben, cleo, dan):
        assert base64.b64decode(laptop.feed[1:45])[:8] not in traffic


def test_a_new_identity_meets_a_member_who_has_missed_a_change_of_key(laptops: Laptops) -> None:
    anas, bens, cleos, strangers = laptops.stack.enter_context(network(4))
    ana, ben, cleo, anew = (laptops.make(name) for name in ("ana", "ben", "cleo", "anew"))
    ana.start_on(anas, *DEFAULTS).command("circle create", "Mill Lane", "--private")
    admit_nearby(ana, cleo.start_on(cleos, *DEFAULTS))
    admit_nearby(ana, ben.start_on(bens, *DEFAULTS))
    wait_until(lambda: ben.feed in cleo.members())
    ben.stop()
    cleo.stop()
    ana.command("circle remove", "mill", cleo.feed, "--for-good", "--yes")
    admit_nearby(ana, anew.start_on(cleos, *DEFAULTS))
    ana.stop()
    anew.say("I am back")
    with capture(cleos) as packets:
        wait_for_beeps(packets, anew, 1)
    recorded = beeps_of(packets, anew)
    anew.stop()

    with capture(bens) as packets:
        ben.start_on(bens, *DEFAULTS)
        wait_for_beeps(packets, ben, 1)
        broadcast(strangers, recorded)
        wait_for_beeps(packets, ben, 2)
        assert {sent.udp_port for sent in packets} == {PORT}, "a recorded knock tests nothing"

    ben.start_on(bens, *DEFAULTS)
    anew.start_on(cleos, *DEFAULTS)
    wait_until(lambda: ben.has_read("I am back"))
    assert cleo.feed not in ben.members()

    # Cleo still knocks with her permit, but the news of her removal has made it void.
    anew.stop()
    with capture(bens, cleos) as packets:
        cleo.start_on(cleos, *DEFAULTS)
        wait_for_beeps(packets, cleo, 4)
        assert cleo.call("lichen.nearby") == cleo.connected() == []
        assert {sent.udp_port for sent in packets if sent.receiver == cleo.host} <= {PORT}


def test_no_address_from_home_is_dialled_on_the_next_network(laptops: Laptops) -> None:
    anas, bens, gateway = laptops.stack.enter_context(network(3))
    ana, ben = (laptops.make(name).start_on(anas, *AT_HOME) for name in ("ana", "ben"))
    form_circle(ana, ben)
    ana.start_on(anas, *DEFAULTS)
    ben.start_on(bens, *DEFAULTS)
    wait_until(lambda: ana.connected() and ana.call("conn.addresses"))
    ip("-n", gateway.within[3], "address", "add", "10.20.0.1/24", "dev", INTERFACE)
    with capture(anas, bens) as packets:
        for machine, host in (anas, "10.20.0.7"), (bens, "10.20.0.8"):
            ip("-n", machine.within[3], "address", "flush", "dev", INTERFACE)
            ip("-n", machine.within[3], "address", "add", f"{host}/24", "dev", INTERFACE)
            ip("-n", machine.within[3], "route", "add", "default", "via", "10.20.0.1")
        ben.say("I have moved")
        wait_until(lambda: ana.has_read("I have moved"))
    from_there = {sent.receiver for sent in packets if sent.sender.startswith("10.20.")}
    assert not from_there & {anas.host, bens.host}


def test_somebody_removed_for_good_is_told_and_then_disconnected(laptops: Laptops) -> None:
    anas, bens, cleos = laptops.stack.enter_context(network(3))
    ana, ben, cleo = (laptops.make(name) for name in ("ana", "ben", "cleo"))
    ana.start_on(anas, *DEFAULTS).command("circle create", "Mill Lane", "--private")
    admit_nearby(ana, ben.start_on(bens, *DEFAULTS))
    admit_nearby(ana, cleo.start_on(cleos, *DEFAULTS))
    wait_until(lambda: len(cleo.connected()) == 2)
    ana.command("circle remove", "mill", cleo.feed, "--for-good", "--yes")
    wait_until(lambda: cleo.feed not in cleo.members())
    # Without an address, she cannot dial again.
    wait_until(lambda: not cleo.connected() and not cleo.call("conn.addresses"))
    wait_until(lambda: ana.connected() == [ben.feed] and ben.connected() == [ana.feed])


@pytest.mark.parametrize("has_asked_nearby", [True, False])
def test_a_leaver_settles_up_nearby_until_leaving_for_good(
    laptops: Laptops, has_asked_nearby: bool
) -> None:
    anas, hals, new_place = laptops.stack.enter_context(network(3))
    ana, hal = (laptops.make(name) for name in ("ana", "hal"))
    if has_asked_nearby:
        ana.start_on(anas, *DEFAULTS).command("circle create", "Mill Lane", "--private")
        admit_nearby(ana, hal.start_on(hals, *DEFAULTS))
    else:
        form_circle(ana.start_on(anas, *AT_HOME), hal.start_on(anas, *AT_HOME))
        ana.start_on(anas, *DEFAULTS)
        hal.start_on(hals, *DEFAULTS)

    def owed_to_hal(laptop: Laptop) -> list[float]:
        currencies = laptop.call("market.expenses.settle", {"circle": "mill"})["currencies"]
        return [float(due["amount"]) for plan in currencies for due in plan["payments"]]

    hal.command("market bill create", "60 EUR", "Supper")
    wait_until(lambda: owed_to_hal(ana) == owed_to_hal(hal) == [30])
    hal.command("circle leave", "mill", "--yes")
    wait_until(lambda: hal.feed not in ana.members() and hal.feed not in hal.members())
    hal.stop()
    ana.start_on(new_place, *DEFAULTS).command("market bill pay", hal.feed, "10 EUR")
    hal.start_on(hals, *DEFAULTS)
    wait_until(lambda: owed_to_hal(hal) == [20])
    hal.command("market bill pay", ana.feed, "5 EUR", "--received", "--circle", "mill")
    wait_until(lambda: owed_to_hal(ana) == [15])

    hal.command("group leave", "Mill Lane", "--for-good", "--anyway")
    wait_until(lambda: hal.feed not in ana.call("groups.list")[0]["members"])
    hal.stop()
    wait_until(lambda: not ana.call("lichen.nearby"))
    with capture(hals, new_place) as packets:
        hal.start_on(hals, *DEFAULTS)
        [gap] = hal.call("market.expenses.settle", {"circle": "mill"})["gaps"]
        assert gap["kind"] == "left"
        assert beeps_of(packets, hal) == beeps_of(packets, ana) == []


def test_a_removed_member_meets_the_others_until_blocked(laptops: Laptops) -> None:
    anas, bens, cleos = laptops.stack.enter_context(network(3))
    ana, ben, cleo = (laptops.make(name) for name in ("ana", "ben", "cleo"))
    ana.start_on(anas, *DEFAULTS).command("circle create", "Mill Lane", "--private")
    admit_nearby(ana, ben.start_on(bens, *DEFAULTS))
    admit_nearby(ana, cleo.start_on(cleos, *DEFAULTS))
    cleo.stop()
    ana.command("circle remove", "mill", cleo.feed, "--yes")
    wait_until(lambda: ben.call("circles.get", "mill")["members"] == ana.members())
    ana.say("Cleo is out")
    wait_until(lambda: ben.has_read("Cleo is out"))
    ana.stop()
    ben.start_on(anas, *DEFAULTS)
    cleo.start_on(cleos, *DEFAULTS)
    wait_until(lambda: cleo.has_read("Cleo is out") and cleo.feed not in cleo.members())

    cleo.stop()
    ben.command("block", cleo.feed, "--yes")
    ben.start_on(bens, *DEFAULTS)
    assert_finds_nobody(cleo, cleos, ben)
