"""The machines of a street with a host, who types the commands of "Set up your street".

    server     a room, a certificate authority and a push service
    computer   the host's, public or behind a router that lets nothing in
    mobile     the browsers

None has a route out, or a name server.
"""

import re
import shlex
import ssl
import subprocess
import sys
from collections.abc import Sequence
from contextlib import ExitStack
from pathlib import Path

import trustme
from audit import audit_page
from homes import homes
from networks import Machine
from pebble import run_pebble
from peers import CALL_S_MAX, Process
from playwright.sync_api import Browser, Page, expect
from push import PushService, push_service
from reader_terminals import blocks_of
from whole_browser import launch_whole

from windows import FLAGS, NARROW, WebPeer

ROOM = "room.example.org"
BLOCKS = [block for block in blocks_of("guides/street.md") if block.startswith("lichen ")]
LICHEN = (sys.executable, "-m", "lichen")


def block_with(command: str) -> str:
    """Return the one block of the guide that has a command."""
    (block,) = (block for block in BLOCKS if f"lichen {command}" in block)
    return block


class HostedStreet:
    """Everything ends with the stack."""

    def __init__(self, folder: Path, stack: ExitStack, *, has_room: bool) -> None:
        self.folder = folder
        self._stack = stack
        households = stack.enter_context(
            homes("public", "strict" if has_room else "public", "public")
        )
        self.server, self.computer, self.mobile = (
            home.machine.with_file("/etc/hosts", folder / "hosts") for home in households
        )
        domain, front = (ROOM, self.server) if has_room else ("example.org", self.computer)
        names = f"{front.host} {domain} mill-lane.{domain} ana.{domain}"
        (folder / "hosts").write_text(f"127.0.0.1 localhost\n{names}\n")
        self.origin = f"https://mill-lane.{domain}"
        self.pebble = stack.enter_context(
            run_pebble(
                folder, 443, target=front.host, host=self.server.host, prefix=self.server.within
            )
        )
        self._certificate = self._certify_server()
        (folder / "backup" / "lichen").mkdir(parents=True)
        self.in_place_of = {
            "--agree-to-terms": f"--agree-to-terms --authority {self.pebble.directory}",
            "/mnt/backup": str(folder / "backup"),
            "/tmp/words.txt": "words.txt",
            # These would use a terminal.
            "lichen restore": "lichen restore --words words.txt",
            "devices pair": "devices pair --json",
        }
        """What is typed in place of the guide's text."""
        if has_room:
            self.in_place_of["INVITE"] = self._start_room()
            self.in_place_of["--domain ana.example.org"] = "--name ana"
        self.ana = self.peer("ana", self.computer).start()

    def peer(self, name: str, machine: Machine) -> WebPeer:
        """Return a peer with the default settings, which is not started yet."""
        peer = WebPeer(self.folder / name, within=self._trusting(machine), serving=())
        self._stack.callback(lambda: print(f"--- {name} printed:\n{peer.printed[-4000:]}"))
        self._stack.callback(peer.kill)
        return peer

    def follow_guide(self, command: str) -> str:
        """Run the guide's block that has a command, on Ana's computer. Return its output."""
        block = block_with(command)
        for text, typed in self.in_place_of.items():
            block = block.replace(text, typed)
        alias = f'lichen() {{ {shlex.join([*LICHEN, "--home", str(self.ana.home)])} "$@"; }}'
        return self._run(*self._trusting(self.computer), "bash", "-ec", f"{alias}\n{block}")

    def link_in(self, output: str) -> str:
        """Return the first link to the members' site."""
        return re.findall(rf"{re.escape(self.origin)}/\S+", output)[0]

    def start_push_service(self) -> PushService:
        tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
        tls.load_cert_chain(self._certificate)
        return self.server.call(self._stack.enter_context, push_service(self.server.host, 0, tls))

    def _certify_server(self) -> Path:
        """Return a certificate that peers trust, and browsers do not."""
        authority = trustme.CA()
        file = self.folder / "server.pem"
        authority.cert_pem.write_to_path(self.pebble.trusted, append=True)
        issued = authority.issue_cert(ROOM, self.server.host)
        issued.private_key_and_cert_chain_pem.write_to_path(file)
        return file

    def _start_room(self) -> str:
        """Start a room that lends names, and return an invite."""
        room = (*LICHEN, "--home", str(self.folder / "room"), "room")
        options = ("--url", ROOM, "--certificate", str(self._certificate), "--lend-names", "--json")
        log = self.folder / "room.printed.txt"
        process = Process([*self.server.within, *room, "start", *options], log, {})
        self._stack.callback(process.kill)
        assert process.popen.stdout.readline(), log.read_text()
        return self._run(*room, "invite", "--quiet").strip()

    def _trusting(self, machine: Machine) -> tuple[str, ...]:
        return (*machine.within, "env", f"SSL_CERT_FILE={self.pebble.trusted}")

    def _run(self, *command: str) -> str:
        ended = subprocess.run(
            command,
            cwd=self.folder,
            input="",
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            timeout=3 * CALL_S_MAX,
            check=False,
        )
        print(ended.stdout)
        assert ended.returncode == 0, ended.stdout
        return ended.stdout


def launch(browser: Browser, machine: Machine, home: Path, flags: Sequence[str] = FLAGS) -> Browser:
    """Start a whole Chromium on a machine."""
    return launch_whole(browser, [*flags, "--no-proxy-server"], within=machine.within, home=home)


def sees(page: Page, *texts: str) -> None:
    for text in texts:
        expect(page.get_by_role("main")).to_contain_text(text, use_inner_text=True)


def audit(page: Page) -> None:
    page.wait_for_load_state()
    audit_page(page)
    page.set_viewport_size(NARROW)
