"""The time of day that a page's script sends with its requests.

A poll closes after its deadline, and a wrong clock must not close it early. A signed-in phone is a
second clock for a computer that meets no other, so ``application.py`` records what it tells; see
``node/runtime/phone_clocks.py``. A browser on this computer has the same clock, and confirms
nothing.
"""

import re
from ipaddress import ip_address

from starlette.requests import Request

from lichen.web.connections import parse_visitor

BROWSER_TIME = "browser-time"
"""The header with the browser's Unix time, in milliseconds."""

_match_time = re.compile(r"[0-9]{1,15}").fullmatch


def phone_time_s(request: Request) -> float | None:
    """Return the Unix time that a request tells, in seconds.

    None if it tells no valid one, or if its browser runs on this computer.
    """
    time_ms = request.headers.get(BROWSER_TIME, "")
    if not _match_time(time_ms) or _is_from_own_address(request):
        return None
    return int(time_ms) / 1000


def _is_from_own_address(request: Request) -> bool:
    """Return whether a request comes from the IP address at which it has arrived.

    Loopback does not count, because a proxy on this computer connects from there for phones.
    """
    server = request.scope.get("server")
    if request.client is None or server is None:
        return False
    client = parse_visitor(request.client.host)[0]
    try:
        return client == parse_visitor(server[0])[0] and not ip_address(client).is_loopback
    except ValueError:  # the connection came through a room
        return False
