"""``lichen room`` or ``lichen pub`` as a process on loopback, with HTTPS by a test authority.

Clients trust it through ``context``, ``authority`` (a PEM file) or ``environment``.
"""

import json
import ssl
import sys
from contextlib import closing
from pathlib import Path
from typing import Any, Self

import httpx
import trustme
from peers import CALL_S_MAX, PeerError, Process, port_for

from lichen.rooms.database import ServerDatabase

METRICS_TOKEN = "for-tests"


class LichenRoom:
    """A server of the kind ``room`` or ``pub``; as a context manager it is started and killed."""

    def __init__(
        self,
        folder: Path,
        kind: str = "room",
        *,
        mode: str = "community",
        has_tls: bool = True,
        lends_names: bool = False,
        pass_to: int = 0,
        home: Path | None = None,
    ) -> None:
        """With ``lends_names``, its domain is ``localhost``."""
        folder.mkdir(parents=True, exist_ok=True)
        self.kind = kind
        self.home = home or folder / "home"
        self.feed = self.address = self.listening = ""
        self.port, self.web_port = port_for(self), port_for(self)
        domain = "localhost" if lends_names else "127.0.0.1"
        self.url = f"{'https' if has_tls else 'http'}://{domain}:{self.web_port}"
        self.authority = folder / "authority.pem"
        self.environment = dict.fromkeys(
            ("SSL_CERT_FILE", "NODE_EXTRA_CA_CERTS"), str(self.authority)
        )
        self._certificate = folder / "certificate.pem"
        self._log = folder / "printed.txt"
        self._process: Process | None = None
        self._options = [
            "--home",
            str(self.home),
            "--url",
            self.url,
            "--mode",
            mode,
            "--host",
            "127.0.0.1",
            "--port",
            str(self.port),
            "--web-host",
            "127.0.0.1",
            *(("--certificate", str(self._certificate)) if has_tls and not pass_to else ()),
            *(("--pass-to", str(pass_to), "--web-port", "0") if pass_to else ()),
            *(("--lend-names", "--address", "127.0.0.1") if lends_names else ()),
        ]
        self.renew_certificate()

    def __enter__(self) -> Self:
        return self.start()

    def __exit__(self, *_error: object) -> None:
        self.kill()

    def renew_certificate(self) -> None:
        """Write a certificate of a new authority."""
        authority = trustme.CA()
        authority.cert_pem.write_to_path(self.authority)
        issued = authority.issue_cert("127.0.0.1", "localhost")
        issued.private_key_and_cert_chain_pem.write_to_path(self._certificate)
        self.context = ssl.create_default_context(cafile=self.authority)

    @property
    def pid(self) -> int:
        assert self._process is not None
        return self._process.popen.pid

    @property
    def printed(self) -> str:
        """What it has written to standard error."""
        return self._log.read_text()

    @property
    def complaints(self) -> list[str]:
        """The lines of ``printed`` other than log entries of the level ``info``."""
        return [line for line in self.printed.splitlines() if '"level": "info"' not in line]

    def logged(self) -> list[dict[str, Any]]:
        """Return the entries of its log."""
        return [json.loads(line) for line in self.printed.splitlines() if '"level": ' in line]

    def start(self, *more: str) -> Self:
        """Start it, again after ``stop`` or ``kill``; return once it answers."""
        command = [sys.executable, "-m", "lichen", self.kind, "start", "--json", *self._options]
        self._process = Process(
            [*command, *more], self._log, {"LICHEN_METRICS_TOKEN": METRICS_TOKEN}
        )
        assert self._process.popen.stdout is not None
        line = self._process.popen.stdout.readline()
        if not line:
            self.kill()
            raise PeerError(self.printed)
        started = json.loads(line)
        self.feed = started["id"]
        self.address = started["address"]
        self.listening = started["listening"]
        return self

    def stop(self) -> int:
        """Stop it cleanly, and return its exit code."""
        assert self._process is not None
        self._process.popen.terminate()
        self._process.close()
        return self._process.popen.returncode

    def kill(self) -> None:
        """Kill the process."""
        if self._process is not None:
            self._process.kill()

    def book(self) -> closing[ServerDatabase]:
        """Open its database, as its commands do."""
        return closing(ServerDatabase(self.home / f"{self.kind}.db"))

    def invite(self, **options: Any) -> str:
        """Return a room's link or a pub's code; ``days=-1`` gives an expired one."""
        with self.book() as book:
            site = book.settings.site
            return site.invite(book.invites.create(site.id, **options))

    def admin_link(self) -> str:
        """Return a link that signs a browser in as admin."""
        with self.book() as book:
            return f"{self.url}/login?token={book.sessions.make_link(book.settings.site.id)}"

    def browser(self) -> httpx.Client:
        """Return a client of its website that keeps cookies."""
        return httpx.Client(
            base_url=self.url,
            verify=self.context,
            headers={"origin": self.url},
            follow_redirects=True,
            trust_env=False,
            timeout=CALL_S_MAX,
        )

    def metric(self, name: str) -> float:
        """Return a metric, such as ``attendants`` or ``tunnels``."""
        with self.browser() as browser:
            page = browser.get("/metrics", headers={"authorization": f"Bearer {METRICS_TOKEN}"})
        values = dict(line.rsplit(" ", 1) for line in page.raise_for_status().text.splitlines())
        return float(values[f"lichen_{self.kind}_{name}"])
