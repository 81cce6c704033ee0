"""Which pages count as Home, the web app's first page, and so show the notices meant for it.

Features and the web app ask ``is_home`` before they add such a notice. The *public network* is a
setting. While it is off, the owner uses Lichen for circles, and the main page of each circle then
counts as Home too.
"""

import re

from lichen.node.interface.page import OwnVisit

_is_circle_path = re.compile(r"/circles/[A-Za-z0-9_-]{43}").fullmatch
"""Matches only the main page of a circle. An id in a path has 43 characters; see ``paths.py``."""


def is_home(visit: OwnVisit, path: str) -> bool:
    """Return whether the page at a path, which may have a query, counts as Home."""
    bare_path = path.partition("?")[0]
    return bare_path == "/" or (bool(_is_circle_path(bare_path)) and not visit.has_public_network)
