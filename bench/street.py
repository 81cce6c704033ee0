"""A host on one core with a private circle, and the phones that join it by its poster."""

import asyncio
import html
import json
import os
import re
import ssl
import time
from base64 import b64encode
from contextlib import ExitStack, closing
from hashlib import sha256
from pathlib import Path

import httpx
import street_log
import trustme
from cryptography import x509
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat
from figures import cpu_s
from lichen_peer import LichenPeer
from pages import FOLD_S_MAX, WITH_WEB
from peers import wait_until
from ports import reserve_port
from street_history import CIRCLE, POLL

from lichen.sdk.web import segment_of
from lichen.store.log import Log

DOMAIN = "street.test"
ONE_CORE = "taskset", "-c", str(max(os.sched_getaffinity(0)))
SERVING = *WITH_WEB, "--no-pubs"
WAIT_S_MAX = 3600
QUIET_S = 3
QUIET_SHARE = 0.1
"""A peer has finished its work once it uses less than this share of a core for so long."""
_HIDDEN = re.compile('<input type="hidden" name="([^"]*)" value="([^"]*)"')


class Site:
    """A peer with a private circle, which becomes a host when ``host`` is called."""

    def __init__(self, stack: ExitStack, folder: Path, peer: LichenPeer) -> None:
        folder.mkdir()
        self._stack, self._folder, self._authority = stack, folder, trustme.CA()
        self._certificate = self._authority.issue_cert(DOMAIN, "127.0.0.1")
        self._port = stack.enter_context(reserve_port())
        self.link = ""
        self.circle = ""
        self.chat = ""
        self.peer = peer
        stack.callback(peer.kill)

    def find_circle(self) -> None:
        """Note the id of the circle, and the path of its chat."""
        self.circle = self.peer.call("circles.get", CIRCLE)["id"]
        self.chat = f"/groups/{segment_of(self.peer.call('groups.list')[0]['root'])}"

    def host(self) -> None:
        """Turn hosting on, and agree to a poster."""
        file = self._folder / "site.pem"
        domain = f"{DOMAIN}:{self._port}"
        self._certificate.private_key_and_cert_chain_pem.write_to_path(file)
        address = "--domain", domain, "--interface", "127.0.0.1", "--certificate", str(file)
        self.peer.command("host start", *address)
        self.peer.call("poster.make", self.circle)
        agreed = json.dumps(self.peer.command("host agree", self.circle))
        self.link = re.findall(r'https://[^"]+/join/[\w-]+', agreed)[0]

    def browser_flags(self) -> list[str]:
        """Return the flags with which Chromium finds and trusts the site."""
        pem = self._certificate.cert_chain_pems[0].bytes()
        key = x509.load_pem_x509_certificate(pem).public_key()
        digest = sha256(key.public_bytes(Encoding.DER, PublicFormat.SubjectPublicKeyInfo)).digest()
        return [
            f"--ignore-certificate-errors-spki-list={b64encode(digest).decode()}",
            f"--host-resolver-rules=MAP {DOMAIN} 127.0.0.1",
            "--no-proxy-server",
        ]

    def own_browser(self) -> httpx.Client:
        """Return a client that is signed in at the host's own pages."""
        link = httpx.URL(self.peer.open_web())
        client = self._client(link)
        client.get(link.path).raise_for_status()
        return client

    def ask(self, name: str) -> httpx.Client:
        """Send the poster's form from a new phone."""
        return self._submit(self.link, {"name": name})

    def _submit(self, address: str, typed: dict[str, str]) -> httpx.Client:
        link = httpx.URL(address)
        phone = self._client(link)
        form = _HIDDEN.findall(phone.get(link.path).raise_for_status().text)
        fields = {key: html.unescape(value) for key, value in form}
        phone.post(link.path, data=fields | typed).raise_for_status()
        return phone

    def admit(self, count: int) -> float:
        """Wait for so many requests, admit them at once, and return when that began."""
        wait_until(lambda: len(self._codes()) == count, FOLD_S_MAX)
        codes = self._codes()
        began = time.monotonic()
        self.peer.call("poster.admit", self.circle, codes, {"shareHistory": True})
        return began

    def _codes(self) -> list[str]:
        return [request["code"] for request in self.peer.call("poster.requests", self.circle)]

    def settle(self) -> None:
        """Wait until the process has nothing more to do."""
        wait_until(lambda: self.load(QUIET_S) < QUIET_SHARE, WAIT_S_MAX)

    def load(self, seconds: float) -> float:
        """Return the share of a core that is used in the coming seconds."""
        before = cpu_s(self.peer.pid)
        time.sleep(seconds)
        return (cpu_s(self.peer.pid) - before) / seconds

    def wait_for_logs(self, count: int, messages: int) -> None:
        """Wait until so many members have the messages, and have indexed them."""

        def is_done() -> bool:
            return self.load(QUIET_S) < QUIET_SHARE and self._members_with(messages) == count

        wait_until(is_done, WAIT_S_MAX)

    def _members_with(self, messages: int) -> int:
        """Return how many members have at least so many verified messages."""
        count = 0
        for file in self.peer.home.glob("hosting/members/*/log.db"):
            with closing(Log(file)) as log:
                count += log.count() - log.unaudited_count() >= messages
        return count

    def _client(self, link: httpx.URL) -> httpx.Client:
        def name_site(request: httpx.Request) -> None:
            request.extensions["sni_hostname"] = link.host

        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        authority = link.netloc.decode()
        self._authority.configure_trust(context)
        client = httpx.Client(
            base_url=f"{link.scheme}://127.0.0.1:{link.port}",
            headers={"host": authority, "origin": f"{link.scheme}://{authority}"},
            verify=context,
            event_hooks={"request": [name_site]},
            follow_redirects=True,
            trust_env=False,
            timeout=FOLD_S_MAX,
        )
        return self._stack.enter_context(client)


class Street(Site):
    """A new circle, in which the steward has filled the chat and asked for a date."""

    def __init__(self, stack: ExitStack, folder: Path, messages: int) -> None:
        peer = LichenPeer(folder / "host", hops=1, within=ONE_CORE, serving=SERVING)
        super().__init__(stack, folder, peer)
        peer.start().publish({"type": "about", "about": peer.feed, "name": "Ana"})
        peer.call("circles.create", {"name": CIRCLE, "private": True})
        self.find_circle()
        peer.stop()
        asyncio.run(street_log.fill(peer.home, messages))
        peer.start().wait_until_ready(FOLD_S_MAX)
        days = [time.strftime("%F", time.gmtime(time.time() + n * 86_400)) for n in (30, 31)]
        peer.call("polls.ask", {"kind": "date", "title": POLL, "options": days, "circle": CIRCLE})
