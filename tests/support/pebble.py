"""Debian's pebble, a certificate authority for tests, with a name server of its own.

    with reserve_port() as port, run_pebble(folder, port) as pebble:
        # peers get SSL_CERT_FILE=pebble.trusted and --authority pebble.directory
        # browsers trust pebble.root

Tests that use it are marked ``needs("pebble")``.
"""

import json
import os
import ssl
import subprocess
import sys
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path

import debian
import trustme
from ports import HOST, reserve_port, reserve_udp_port

START_S_MAX = 60
_FETCH_ROOT = """
import http.client, socket, ssl, sys, time
trusted, host, port, management, dns = sys.argv[1:]
context = ssl.create_default_context(cafile=trusted)
while True:
    try:
        for address in ((host, port), ("127.0.0.1", dns)):
            socket.create_connection(address).close()
        connection = http.client.HTTPSConnection(host, int(management), context=context)
        connection.request("GET", "/roots/0")
        sys.stdout.buffer.write(connection.getresponse().read())
        break
    except ConnectionError:
        time.sleep(0.05)
"""
"""A program, since pebble may be in another network namespace."""


@dataclass(frozen=True)
class Pebble:
    directory: str
    """The URL of its ACME directory."""
    root: Path
    """The root of the certificates that it issues."""
    trusted: Path
    """That root, and the one of its own HTTPS."""

    def context(self) -> ssl.SSLContext:
        """Return a client's context that trusts only what pebble has issued."""
        return ssl.create_default_context(cafile=self.root)

    def trust_in(self, home: Path) -> None:
        """Make a Chromium with this ``HOME`` trust the root."""
        folder = home / ".pki" / "nssdb"
        folder.mkdir(parents=True)
        certutil = [debian.program("certutil"), "-d", f"sql:{folder}"]
        subprocess.run([*certutil, "-N", "--empty-password"], check=True)
        subprocess.run([*certutil, "-A", "-n", "pebble", "-t", "C,,", "-i", self.root], check=True)


@contextmanager
def run_pebble(
    folder: Path,
    tls_port: int,
    *,
    target: str = HOST,
    host: str = HOST,
    prefix: Sequence[str] = (),
    bad_nonces_percent: int = 0,
) -> Iterator[Pebble]:
    """Run pebble on ``host``. It checks every name at ``target`` and ``tls_port``.

    ``prefix`` is a command that enters a network namespace. The name ``blocked.test`` is refused.
    """
    folder.mkdir(parents=True, exist_ok=True)
    authority = trustme.CA()
    own = folder / "own.pem"
    authority.issue_cert(host).private_key_and_cert_chain_pem.write_to_path(own)
    with ExitStack() as stack:
        port, management, dns_management = (stack.enter_context(reserve_port()) for _ in range(3))
        with reserve_udp_port() as dns:
            pass  # the name server binds it for both protocols, which also keeps other tests away
        settings = {
            "listenAddress": f"{host}:{port}",
            "managementListenAddress": f"{host}:{management}",
            "certificate": str(own),
            "privateKey": str(own),
            "tlsPort": tls_port,
            "domainBlocklist": ["blocked.test"],
        }
        (folder / "pebble.json").write_text(json.dumps({"pebble": settings}))
        environment = os.environ | {
            "PEBBLE_VA_NOSLEEP": "1",
            "PEBBLE_AUTHZREUSE": "0",
            "PEBBLE_WFE_NONCEREJECT": str(bad_nonces_percent),
        }
        log = stack.enter_context((folder / "pebble.log").open("wb"))

        def start(name: str, **options: object) -> None:
            flags = [f"-{flag}={value}" for flag, value in options.items()]
            command = [*prefix, debian.program(name), *flags]
            process = subprocess.Popen(command, env=environment, stdout=log, stderr=log)
            stack.enter_context(process)
            stack.callback(process.kill)

        start(
            "pebble-challtestsrv",
            dns01=f"{HOST}:{dns}",
            management=f"{HOST}:{dns_management}",
            defaultIPv4=target,
            **dict.fromkeys(("defaultIPv6", "http01", "https01", "tlsalpn01"), ""),
        )
        start("pebble", config=folder / "pebble.json", dnsserver=f"{HOST}:{dns}")
        pebble = Pebble(f"https://{host}:{port}/dir", folder / "root.pem", folder / "trusted.pem")
        authority.cert_pem.write_to_path(pebble.trusted)
        arguments = map(str, (pebble.trusted, host, port, management, dns_management))
        fetch = [*prefix, sys.executable, "-c", _FETCH_ROOT, *arguments]
        root = subprocess.check_output(fetch, timeout=START_S_MAX)
        pebble.root.write_bytes(root)
        pebble.trusted.write_bytes(authority.cert_pem.bytes() + root)
        yield pebble
