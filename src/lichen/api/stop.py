"""The method that stops the peer."""

import asyncio
import os

from lichen.api.call import OwnCall
from lichen.feed.canonical import JsonValue
from lichen.node.errors import ApiError
from lichen.node.interface.app import Method, answer
from lichen.words import N_

DELAY_S = 0.5
"""Time to answer, and for a browser to load the style sheets of the last page."""


async def stop(call: OwnCall) -> JsonValue:
    """Stop the peer, with exit code 0. Returns ``{pid}``, the process that is about to end.

    Refused if the peer is part of another program than ``lichen start``.
    """
    if call.service.autostart is None:
        message = N_("This peer is part of another program.")
        raise ApiError("refused", message, N_("Stop that program instead."))
    asyncio.get_running_loop().call_later(DELAY_S, call.service.stop)
    return {"pid": os.getpid()}


METHODS: dict[str, Method] = {"lichen.stop": answer(stop)}
