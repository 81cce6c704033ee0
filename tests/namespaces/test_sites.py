"""Three houses behind strict routers, whose computers meet only at the sites of their circle.

Ana hosts behind nginx. Dan is the standby, and his Lichen provides HTTPS itself. Both have
forwarded port 443. Nobody can dial the third house, where Eve and Fay live.
"""

import json
import os
import re
import socket
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import nginx
import pytest
from homes import Home, Mapping, homes
from lichen_peer import LichenPeer
from peers import CALL_S_MAX, PeerError, wait_until
from public_sites import AUTHORITY, own_address

from lichen.feed.sites import site_address

pytestmark = [pytest.mark.slow, pytest.mark.rotating, pytest.mark.needs("router", "nginx")]

SERVING = ("--no-lan", "--no-web", "--no-pubs")
# Lichen does not dial reserved names. No namespace has a route to a name server.
HOST = "ana.mill-lane.org"
STANDBY = "dan.mill-lane.org"
STANDBY_PORT = 8443
SITE = nginx.SITE.replace(nginx.NAME, HOST)
RELEASED_SITE = re.sub(r"proxy_set_header (Upgrade|Connection) .*", "", SITE)
"""The file of 0.4.0, which an update of Lichen does not replace."""


class Computer(LichenPeer):
    """A peer whose commands also run in its house."""

    def run(self, *arguments: str) -> list[Any]:
        command = [
            *self._within,
            self.python,
            "-m",
            "lichen",
            *arguments,
            *self._settings,
            "--json",
        ]
        done = subprocess.run(
            command, input="", capture_output=True, text=True, timeout=CALL_S_MAX, check=False
        )
        if done.returncode:
            raise PeerError(done.stderr)
        return [json.loads(line) for line in done.stdout.splitlines()]

    def start_hosting(self, *address: str) -> None:
        self.publish({"type": "about", "about": self.feed, "name": self.home.name})
        self.run("host", "start", *address, "--yes")

    def wait_for_chat(self, text: str) -> None:
        group = {"group": "Mill Lane"}
        wait_until(lambda: text.encode() in b"".join(self.source("groups.threads", group)))

    def failures(self) -> list[str | None]:
        return [entry["last_error"] for entry in self.call("conn.addresses")]


class Street:
    """The houses, and the circle Mill Lane."""

    ana: Computer
    link: str

    def __init__(self, folder: Path, stack: ExitStack) -> None:
        self._folder = folder
        self._stack = stack
        self._names = {"localhost": "127.0.0.1"}
        self.anas, self.dans, self.eves = stack.enter_context(homes("strict", "strict", "strict"))
        for house, name, port in (self.anas, HOST, 443), (self.dans, STANDBY, STANDBY_PORT):
            assert house.router is not None
            house.router.forward(Mapping(443, house.machine.host, port))
            self.point(name, house.router.outer)

    def point(self, name: str, ip: str) -> None:
        """Let a name lead to an address, for all computers."""
        self._names[name] = ip
        lines = (f"{address} {host_name}\n" for host_name, address in self._names.items())
        (self._folder / "hosts").write_text("".join(lines))

    def start(self, name: str, house: Home) -> Computer:
        machine = house.machine.with_file("/etc/hosts", self._folder / "hosts")
        computer = Computer(self._folder / name, within=machine.within, serving=SERVING)
        self._stack.callback(lambda: print(f"--- {name} printed:\n{computer.printed[-4000:]}"))
        self._stack.callback(computer.kill)
        return computer.start()

    def start_nginx(self, site: str) -> None:
        within = self.anas.machine.within
        certificate = AUTHORITY.issue_cert(HOST)
        self._stack.enter_context(nginx.run_nginx(self._folder, site, within, certificate))

    def start_host(self) -> Computer:
        self.ana = self.start("Ana", self.anas)
        self.ana.run("circle", "create", "Mill Lane", "--private")
        self.ana.start_hosting("--domain", HOST, "--behind-proxy", "--listen-port", "8992")
        self.link = self.ana.run("poster", "create", "mill")[0]["host_link"]
        return self.ana

    def join(self, computer: Computer) -> Computer:
        """Let somebody type the link of the poster, and admit them."""
        computer.run(
            "join", self.link.removeprefix("https://"), "--name", computer.home.name, "--yes"
        )
        wait_until(lambda: self.ana.call("poster.requests", "mill"))
        [request] = self.ana.call("poster.requests", "mill")
        self.ana.run("poster", "admit", "mill", request["code"], "--share-history")
        wait_until(lambda: computer.feed in self.ana.call("circles.get", "mill")["members"])
        wait_until(lambda: not computer.call("poster.waiting"))
        return computer

    def start_standby(self) -> Computer:
        dan = self.join(self.start("Dan", self.dans))
        certificate = own_address(self._folder, STANDBY, 443).certificate
        address = ("--domain", STANDBY, "--listen-port", str(STANDBY_PORT))
        dan.start_hosting(*address, "--certificate", certificate)
        dan.run("host", "agree", "mill")
        self.ana.run("circle", "deputy", "mill", dan.feed)
        return dan


@pytest.fixture
def street(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Street]:
    AUTHORITY.cert_pem.write_to_path(tmp_path / "authority.pem")
    monkeypatch.setenv("SSL_CERT_FILE", str(tmp_path / "authority.pem"))
    monkeypatch.delenv("LICHEN_ALLOW_LOOPBACK", raising=False)
    with ExitStack() as stack:
        yield Street(tmp_path, stack)


def assert_is_refused(stranger: Computer, host: Computer) -> None:
    with pytest.raises(PeerError, match="accepts only the members"):
        stranger.run("connect", site_address(f"https://{HOST}", host.feed))
    assert stranger.count() == 0


def assert_file_passes(sender: Computer, receiver: Computer) -> None:
    data = os.urandom(4_000_000)
    blob = sender.add_blob(data)
    receiver.want_blob(blob)
    wait_until(lambda: receiver.has_blob(blob))
    assert receiver.blob(blob) == data


def test_members_chat_through_the_standby_after_the_host_is_killed(street: Street) -> None:
    street.start_nginx(SITE)
    ana = street.start_host()
    eve = street.start("Eve", street.eves)
    assert_is_refused(eve, ana)
    street.join(eve)
    assert_file_passes(ana, eve)
    assert_file_passes(eve, ana)
    dan = street.start_standby()
    fay = street.join(street.start("Fay", street.eves))
    for member in dan, eve, fay:
        member.wait_for(ana.call("getVectorClock"))
    assert dan.call("host.checkTakeOver", {"circle": "mill"})["hostAnswers"]

    ana.kill()
    wait_until(lambda: eve.connected() == fay.connected() == [dan.feed])
    wait_until(lambda: ana.feed not in dan.connected())
    with pytest.raises(PeerError, match="error 502"):
        dan.call("invite.preview", street.link)
    assert not dan.call("host.checkTakeOver", {"circle": "mill"})["hostAnswers"]
    wait_until(lambda: "website-down" in eve.failures())
    for writer, reader, text in (eve, fay, "Is the host off?"), (fay, eve, "Yes, since noon."):
        writer.run("group", "write", "Mill Lane", text)
        reader.wait_for_chat(text)


def test_the_released_nginx_file_needs_no_change(street: Street) -> None:
    assert RELEASED_SITE != SITE
    street.start_nginx(RELEASED_SITE)
    ana = street.start_host()
    eve = street.start("Eve", street.eves)
    assert_is_refused(eve, ana)
    street.join(eve)
    assert_file_passes(ana, eve)
    assert_file_passes(eve, ana)

    ana.run("circle", "deputy", "mill", eve.feed)
    eve.wait_for(ana.call("getVectorClock"))
    # A connection would count as an answer too.
    eve.call("gossip.disconnect", site_address(f"https://{HOST}", ana.feed))
    wait_until(lambda: not eve.connected())
    assert eve.call("host.checkTakeOver", {"circle": "mill"})["hostAnswers"]


@pytest.mark.vital
def test_a_name_that_leads_into_the_own_house_is_not_dialled(street: Street) -> None:
    street.start_nginx(SITE)
    ana = street.start_host()
    eve = street.join(street.start("Eve", street.eves))
    machine = street.eves.machine
    with machine.call(socket.create_server, (machine.host, 443)) as private:
        street.point(HOST, machine.host)
        ana.kill()  # so that Eve dials again
        wait_until(lambda: eve.failures() == ["not-public"])
        with pytest.raises(PeerError, match="private network"):
            eve.run("join", street.link, "--yes")
        private.settimeout(0)
        with pytest.raises(BlockingIOError):
            private.accept()
