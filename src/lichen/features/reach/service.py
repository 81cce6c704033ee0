"""Methods for the ways in which friends reach this peer without a server.

They answer the requests in ``api.py``, for the commands and the page, and leave the work to
``Reach``. The ways ``mapping`` (a port that the router forwards) and ``onion`` (through Tor) run in
the background. As an ``introducer``, this peer passes on connections between its friends, up to a
limit of bytes a day. For each option of a request, None keeps the saved value and "" resets it.
"""

import os
from pathlib import Path

from lichen.api.call import own_methods
from lichen.api.requests.ways import Ways
from lichen.features.reach import api
from lichen.features.reach.introducer import LIMIT_BYTES_DEFAULT
from lichen.features.reach.reach import Reach
from lichen.node.errors import ApiError, no_file
from lichen.node.runtime.service import Service
from lichen.words import N_
from lichen.words.sizes import parse_size

LIMIT_BYTES_MAX = 1 << 53  # bytes a day; JSON has no larger whole numbers


async def get_reach(service: Service, _request: api.GetReach) -> Ways:
    """Return the state of all ways."""
    return Reach.of(service).status()


async def set_reach(service: Service, request: api.SetReach) -> Ways:
    """Switch a way on or off, and return the state of all ways. Raises ApiError."""
    reach = Reach.of(service)
    if request.way == "introducer":
        reach.introduce(_limit_bytes(reach, request.limit) if request.on else None)
    else:
        # With new settings for Tor, a running onion service is restarted.
        has_changed = request.way == "onion" and request.on and _save_tor(service, request)
        await reach.choose(request.way, request.on, has_changed=has_changed)
        await reach.settle(request.way, request.wait_s)
    return reach.status()


def _limit_bytes(reach: Reach, limit: int | str | None) -> int:
    """Return the introducer's daily limit for a request's option. Raises ApiError."""
    if limit is None:
        return reach.introducer.status().limit or LIMIT_BYTES_DEFAULT
    if limit == "":
        return LIMIT_BYTES_DEFAULT
    size = limit if isinstance(limit, int) else parse_size(limit)
    if size is None or size <= 0:
        message = N_(
            "{value} is not a size. Examples: {examples}", value=limit, examples="500MB, 2GB"
        )
        raise ApiError("usage", message)
    return min(size, LIMIT_BYTES_MAX)


def _save_tor(service: Service, request: api.SetReach) -> bool:
    """Save where Tor and its password are, and return whether that is new. Raises ApiError."""
    from lichen.features.reach import onion  # noqa: PLC0415 (only for a peer that uses Tor)

    control = request.control
    file = request.password_file
    local = service.store.local
    # ``os.path.isfile`` never raises, whatever the text is.
    if file and not (Path(file).is_absolute() and os.path.isfile(file)):  # noqa: PTH113
        raise no_file(Path(file))
    requested = {onion.CONTROL: control and onion.parse_control(control), onion.PASSWORD_FILE: file}
    changed = {
        name: text
        for name, text in requested.items()
        if text not in {None, local.setting(name) or ""}
    }
    for name, text in changed.items():
        local.set_setting(name, text or None)
    return bool(changed)


METHODS = own_methods(get_reach, set_reach)
