"""The service files and proxy samples keep keys and invite codes out of dumps and logs."""

import plistlib
from pathlib import Path

from lichen.system.desktop import services

DEPLOY = Path(__file__).parent.parent.parent / "deploy"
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


def test_the_proxies_log_no_url() -> None:
    nginx, caddy = (lines_of((DEPLOY / name).read_text()) for name in ("nginx.conf", "Caddyfile"))
    assert {"access_log off;", "error_log /dev/null;"} <= nginx
    assert {"request>uri delete", "request>headers delete"} <= caddy
