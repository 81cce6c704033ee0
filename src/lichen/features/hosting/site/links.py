"""Repairs the site's links before they are routed, so that a damaged one never asks for words."""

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
"""No poster has this secret."""
_SHAPES = (
    LinkShape("/join", SECRET_CHARACTERS),
    LinkShape("/sign-in", 32),
    LinkShape("/move-here", 32),
    LinkShape(request_link.PATH, request_link.TOKEN_CHARACTERS),
    LinkShape("/pair", 22, is_base64=True),
)
_lacks_secret = re.compile(
    r"/+(?:join|continue|move\W?here|sign\W?in/)[\W_]*", re.IGNORECASE
).fullmatch


async def repair(scope: Scope, host: Host, attempts: Attempts, *, has_session: bool) -> None:
    """Change a request to the link that was meant, or to one that does not work."""
    repair_request(scope, _SHAPES)
    path = scope["path"]
    if _lacks_secret(plain_path(path)) or (is_shared_in_part(path) and not has_session):
        set_path(scope, _DEAD_LINK)
    elif path.startswith(_JOIN):
        address = scope["client"][0] if scope.get("client") else ""
        with suppress(ApiError), store_errors():  # the page meets the same error, and shows it
            typed = path.removeprefix(_JOIN)
            secret = await _choose_reading(typed, host.admission, attempts, address)
            peer = host.service.peer_for("")
            onward = await asyncio.to_thread(
                continued_secret, peer.circles, peer.id, secret, host.admission.secrets_for
            )
            set_path(scope, _JOIN + (onward or secret))


async def _choose_reading(
    typed: str, admission: Admission, attempts: Attempts, address: str
) -> str:
    """Return the reading of a typed secret that is a poster's. If none is, each is an attempt."""
    *others, last = base32_readings(typed)
    if not attempts.allows(address, time.monotonic()):
        return last
    for each in others:
        if await admission.circle_for(each) is not None:
            return each
    if others and await admission.circle_for(last) is None:
        for _ in others:  # the page counts the last
            attempts.count(address)
    return last
