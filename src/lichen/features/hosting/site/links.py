"""Repairs the links to a host's site before they are routed.

Links are typed from paper, or get cut short and gain punctuation in messengers. A visitor without a
session gets the sign-in page at any unknown path, and that asks for recovery words. So a damaged
link has to lead to the page that was meant, or to one that says that it does not work.

``/join/SECRET`` is a poster: a circle's link for asking to join. Its secret is short and in Base32,
so that it can be typed.
"""

import asyncio
import re
import time
from contextlib import suppress

from starlette.types import Scope

from lichen.features.hosting.admission import SECRET_CHARACTERS, Admission
from lichen.features.hosting.host import Host
from lichen.features.hosting.site import request_link
from lichen.features.hosting.site.attempts import Attempts
from lichen.features.hosting.standby.successors import continued_secret
from lichen.feed.links import LinkShape, base32_readings, is_shared_in_part, plain_path
from lichen.node.errors import ApiError, store_errors
from lichen.web.links import repair_request, set_path

_JOIN = "/join/"
_DEAD_LINK = f"{_JOIN}-"
"""A path whose page says that the link does not work, since no poster has this secret."""
_SHAPES = (
    LinkShape("/join", SECRET_CHARACTERS),
    LinkShape("/sign-in", 32),
    LinkShape("/move-here", 32),
    LinkShape(request_link.PATH, request_link.TOKEN_CHARACTERS),
    LinkShape("/pair", 22, is_base64=True),
)
"""The site's links, each with the number of characters in its secret."""
_lacks_secret = re.compile(
    r"/+(?:join|continue|move\W?here|sign\W?in/)[\W_]*", re.IGNORECASE
).fullmatch
"""Matches a link that was cut off before its secret. ``/sign-in`` without a slash is a page."""


async def repair(scope: Scope, host: Host, attempts: Attempts, *, has_session: bool) -> None:
    """Change the path in ``scope`` to the link that was meant, or to ``_DEAD_LINK``.

    ``attempts`` is the site's rate limit for guessing secrets.
    """
    repair_request(scope, _SHAPES)
    path = scope["path"]
    # ``is_shared_in_part``: a link to a circle or question ends within its id. With a session, the
    # member's own pages answer that.
    if _lacks_secret(plain_path(path)) or (is_shared_in_part(path) and not has_session):
        set_path(scope, _DEAD_LINK)
    elif path.startswith(_JOIN):
        address = scope["client"][0] if scope.get("client") else ""
        with suppress(ApiError), store_errors():  # the page meets the same error, and shows it
            typed_secret = path.removeprefix(_JOIN)
            secret = await _choose_reading(typed_secret, host.admission, attempts, address)
            # If this host has taken a circle over from a lost one, its printed link for the old
            # circle leads to the new circle's poster.
            peer = host.service.peer_for("")
            successor_secret = await asyncio.to_thread(
                continued_secret, peer.circles, peer.id, secret, host.admission.secrets_for
            )
            set_path(scope, _JOIN + (successor_secret or secret))


async def _choose_reading(
    typed: str, admission: Admission, attempts: Attempts, address: str
) -> str:
    """Return the reading of a typed secret that is a poster's, or else the last reading.

    Base32 has no digit 1, so a typed 1 can be l or i. If no reading is right, each counts as an
    attempt of the IP ``address``, or one request could try several secrets for the price of one.
    """
    *other_readings, last_reading = base32_readings(typed)
    if not attempts.allows(address, time.monotonic()):  # the page then refuses the visitor
        return last_reading
    for reading in other_readings:
        if await admission.circle_for(reading) is not None:
            return reading
    if other_readings and await admission.circle_for(last_reading) is None:
        for _ in other_readings:  # the page counts the last reading itself
            attempts.count(address)
    return last_reading
