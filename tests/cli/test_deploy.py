"""The samples in ``deploy`` fit their guides, and keep secrets out of dumps and logs."""

import plistlib
import re
from pathlib import Path

import pytest
from reader_terminals import blocks_of

from lichen.system.desktop import services
from lichen.web.limits import BODY_BYTES_MAX

DEPLOY = Path(__file__).parent.parent.parent / "deploy"
PROXIES = ("nginx.conf", "Caddyfile")
JOB = services.Job("lichen", ("python",), ("python",), {}, ())


def lines_of(text: str) -> set[str]:
    return {line.strip() for line in text.splitlines()}


def test_no_service_dumps_core() -> None:
    shipped = [path.read_text() for path in DEPLOY.glob("*.service")]
    assert shipped
    for unit in (*shipped, services.systemd(JOB).text):
        assert "LimitCORE=0" in lines_of(unit)
    agent = plistlib.loads(services.launchd(JOB, 501).text.encode())
    assert agent["HardResourceLimits"]["Core"] == 0


@pytest.mark.parametrize("prefix", ["", "site."], ids=["room", "site"])
def test_the_proxies_log_no_url(prefix: str) -> None:
    nginx, caddy = (lines_of((DEPLOY / f"{prefix}{name}").read_text()) for name in PROXIES)
    assert {"access_log off;", "error_log /dev/null;"} <= nginx
    assert {"request>uri delete", "request>headers delete"} <= caddy


@pytest.mark.parametrize("name", PROXIES)
def test_a_sites_proxy_is_in_the_guide_and_takes_every_upload(name: str) -> None:
    sample = (DEPLOY / f"site.{name}").read_text()
    assert f"\n{sample}```" in (DEPLOY.parent / "docs" / "guides" / "proxy.md").read_text("utf-8")
    (mebibytes,) = re.findall(r"_size (\d+)(?:m;|MiB)", sample)
    assert int(mebibytes) << 20 > BODY_BYTES_MAX
    assert f"{BODY_BYTES_MAX >> 20} MiB" in sample


def test_the_images_copy_only_what_their_build_is_given() -> None:
    ignore_rules = lines_of((DEPLOY.parent / ".dockerignore").read_text())
    text = "".join(path.read_text() for path in DEPLOY.glob("*Dockerfile"))
    names = " ".join(re.findall(r"^COPY (\w.*) \S+$", text, re.MULTILINE)).split()
    assert "requirements/hosting.lock" in names
    for name in names:
        assert f"!{name}" in ignore_rules
        assert (DEPLOY.parent / name).exists()


@pytest.mark.parametrize("name", ["lichen-host.service", "lichen-mirror.service"])
def test_a_peers_unit_can_write_to_the_places_of_the_guides_examples(name: str) -> None:
    unit = dict(re.findall(r"(?m)^(\w+)=(.*)", (DEPLOY / name).read_text()))
    _data_folder, *other_folders = unit["StateDirectory"].split()
    writable = [f"/var/lib/{folder}" for folder in other_folders]
    writable += [path.removeprefix("-") for path in unit["ReadWritePaths"].split()]
    # The backup of a room or pub is written by the command, not by the service.
    pages = (page for page in DEPLOY.parent.glob("docs/guides/*.md") if page.name != "rooms.md")
    guides = "".join(page.read_text("utf-8") for page in pages)
    hands_over = r"(?:backups?|backups set|restore|host move|bundle \w+|--clock) (/[\w./-]+)"
    examples = re.findall(hands_over, guides)
    assert "/mnt/backup/lichen" in examples
    assert "/var/lib/lichen-backups" in writable
    assert [path for path in examples if not any(map(Path(path).is_relative_to, writable))] == []


def test_the_unit_of_a_host_allows_what_the_guide_does() -> None:
    unit = dict(re.findall(r"(?m)^(\w+)=(.*)", (DEPLOY / "lichen-host.service").read_text()))
    guide = "".join(blocks_of("guides/street.md"))
    program = unit["ExecStart"].split()[0]
    home = f"/var/lib/{unit['StateDirectory'].split()[0]}"
    assert unit["Environment"] == f"LICHEN_HOME={home}"
    script = dict(re.findall(r"(?m)^([A-Z]+)=(.*)", (DEPLOY / "install-host.sh").read_text()))
    assert (f"{script['PROGRAM']}/bin/lichen", script["DATA"]) == (program, home)
    assert f"--backups {script['DISK']}/lichen" in guide
    disk = f"/{script['DISK'].split('/')[1]}"
    assert f"-{disk}" in unit["ReadWritePaths"].split()
    assert unit["AmbientCapabilities"] == unit["CapabilityBoundingSet"] == "CAP_NET_BIND_SERVICE"
