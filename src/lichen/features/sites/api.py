"""The request for the sites of a circle. Times are Unix times."""

from lichen.api.requests import Number, OwnRequest, Record
from lichen.feed.boxes.hidden import Hidden
from lichen.feed.message import FeedId


class SiteRow(Record, Hidden, frozen=True):
    """The site that a member offers."""

    feed: FeedId
    origin: str
    state: str
    """``dialled``, or why this computer does not dial it: it is its ``own``, it is ``local`` to a
    Wi-Fi, or it is ``unused`` because the circle has enough others."""
    reached_at: Number | None
    """When this computer last reached it."""
    failure: str
    """Why the last attempt has failed; empty if it has not."""


class ListSites(OwnRequest[list[SiteRow]], forbid_unknown_fields=True):
    """Return the sites that the members of a private circle offer."""

    METHOD = "lichen.circleSites"

    circle: str
