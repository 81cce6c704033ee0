"""The request for the sites of a circle. Times are Unix times.

A *site* is a web address that a member offers, at which other members' computers connect.
``service.py`` answers the request, for the page and for ``lichen host sites``. A ``Hidden`` result
stays out of logs and tracebacks.
"""

from lichen.api.requests import Number, OwnRequest, Record
from lichen.feed.boxes.hidden import Hidden
from lichen.feed.message import FeedId


class SiteRow(Record, Hidden, frozen=True):
    """The site that a member offers."""

    feed: FeedId
    """The member who offers the site."""
    origin: str
    """The site's address, such as ``https://mill.example.org``."""
    state: str
    """``dialled``, or why this computer does not dial it: it is its ``own``, it is ``local`` to a
    Wi-Fi, or it is ``unused`` because the circle has enough others."""
    reached_at: Number | None
    """When this computer last reached the site; null if that is not recorded."""
    failure: str
    """Why the last attempt has failed, such as ``connection-refused``; empty if it has not."""


class ListSites(OwnRequest[list[SiteRow]], forbid_unknown_fields=True):
    """Return the sites that the members of a private circle offer."""

    METHOD = "lichen.circleSites"

    circle: str
