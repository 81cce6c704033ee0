"""The time of day that a page's script sends with its requests."""

import re
from ipaddress import ip_address

from starlette.requests import Request

from lichen.web.connections import parse_visitor

BROWSER_TIME = "browser-time"
"""The header that holds it, as a Unix time in milliseconds."""

_match_time = re.compile(r"[0-9]{1,15}").fullmatch


def phone_time_s(request: Request) -> float | None:
    """Return the Unix time that a request tells, unless its browser runs on this computer."""
    told = request.headers.get(BROWSER_TIME, "")
    if not _match_time(told) or _is_from_own_address(request):
        return None
    return int(told) / 1000


def _is_from_own_address(request: Request) -> bool:
    """Loopback does not count, because a proxy on this computer connects from there for phones."""
    server = request.scope.get("server")
    if request.client is None or server is None:
        return False
    client = parse_visitor(request.client.host)[0]
    try:
        return client == parse_visitor(server[0])[0] and not ip_address(client).is_loopback
    except ValueError:  # the connection came through a room
        return False
