"""The requests about the ways in which friends reach this peer.

The owner can switch three *ways*: ``mapping`` asks the home router to forward a port, ``onion``
gets an address from a local Tor, and ``introducer`` passes on connections between friends who
cannot reach each other. The commands and the page send these requests, and ``service.py`` answers
them.
"""

from typing import Annotated, Literal

import msgspec

from lichen.api.requests import OwnRequest
from lichen.api.requests.ways import Ways
from lichen.node.interface.requests import PathToRead


class GetReach(OwnRequest[Ways]):
    """Return the ways in which friends reach this peer."""

    METHOD = "lichen.reach"
    READS = "always"


class SetReach(OwnRequest[Ways]):
    """Switch a way on or off, also for later runs, and return all ways.

    An omitted option stays, and "" resets it. With a proxy, only the onion can be switched on,
    since the other ways could show where the owner is.
    """

    METHOD = "lichen.setReach"

    way: Literal["mapping", "onion", "introducer"]
    on: bool
    wait_s: Annotated[float, msgspec.Meta(ge=0, le=60)] = 0
    """The most seconds to wait while the way is trying. It keeps trying afterwards."""
    control: str | None = None
    """For the onion: the control port or socket of Tor."""
    password_file: PathToRead | None = None
    """For the onion: the absolute path of a file with the password of the control port."""
    limit: int | str | None = None
    """For the introducer: bytes a day, as a number or as a text such as ``1 GB``."""
