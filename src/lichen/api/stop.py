"""The method that stops the peer."""

import asyncio
import os

from lichen.api.call import own_methods
from lichen.api.requests.health import Stop, Stopping
from lichen.node.errors import ApiError
from lichen.node.runtime.service import Service
from lichen.words import N_

DELAY_S = 0.5
"""Time to answer, and for a browser to load the style sheets of the last page."""


async def stop(service: Service, _request: Stop) -> Stopping:
    """Stop the peer after the answer is sent. Raises ApiError."""
    if service.autostart is None:
        message = N_("This peer is part of another program.")
        raise ApiError("refused", message, N_("Stop that program instead."))
    asyncio.get_running_loop().call_later(DELAY_S, service.stop)
    return Stopping(os.getpid())


METHODS = own_methods(stop)
