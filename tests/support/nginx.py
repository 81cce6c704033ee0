"""Debian's nginx with the configuration of the guide "Behind a proxy or tunnel".

Tests that use it are marked ``needs("nginx")``.
"""

import re
import subprocess
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

import debian
import trustme

SITE = (Path(__file__).resolve().parents[2] / "deploy" / "site.nginx.conf").read_text()
NAME = "anna.example.org"
TEMPORARY = ("client_body", "proxy", "fastcgi", "uwsgi", "scgi")


@contextmanager
def run_nginx(
    folder: Path,
    site: str = SITE,
    prefix: Sequence[str] = (),
    certificate: trustme.LeafCert | None = None,
) -> Iterator[None]:
    """Run nginx, by default with a certificate that nobody trusts.

    ``prefix`` enters a network namespace.
    """
    pem = (certificate or trustme.CA().issue_cert(NAME)).private_key_and_cert_chain_pem
    pem.write_to_path(folder / "all.pem")
    site = re.sub(r"/etc/\S+\.pem", str(folder / "all.pem"), site)
    paths = "".join(f"{kind}_temp_path {folder}/{kind};" for kind in TEMPORARY)
    (folder / "nginx.conf").write_text(
        f"daemon off; master_process off; pid {folder}/pid; events {{}}"
        f"http {{ access_log off; {paths}\n{site} }}"
    )
    command = [*prefix, debian.program("nginx"), "-e", "stderr", "-c", str(folder / "nginx.conf")]
    with subprocess.Popen(command) as nginx:
        try:
            while not (folder / "pid").exists():  # written once it listens
                assert nginx.poll() is None
                time.sleep(0.05)
            yield
        finally:
            nginx.terminate()
