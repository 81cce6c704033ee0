"""Which pages count as Home, and so show its warnings."""

import re

from lichen.node.interface.page import OwnVisit

_is_circle_path = re.compile(r"/circles/[A-Za-z0-9_-]{43}").fullmatch


def is_home(visit: OwnVisit, path: str) -> bool:
    """Return whether a page is Home. Without the public network, a circle's page is that too."""
    here = path.partition("?")[0]
    return here == "/" or (bool(_is_circle_path(here)) and not visit.has_public_network)
