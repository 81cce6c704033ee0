"""The request that signs a browser in. A peer has this method only while its web app runs."""

from lichen.api.requests import Number, OwnRequest, Record
from lichen.feed.boxes.hidden import Hidden


class LoginLink(Record, Hidden, frozen=True):
    """A link that signs in whoever opens it first."""

    url: str
    file: str
    """The path of a file that leads a browser to ``url``."""
    seconds: Number
    """How long the link is valid."""


class OpenWeb(OwnRequest[LoginLink]):
    """Return a one-time login link."""

    METHOD = "web.open"

    link: str = ""
    """Lead to the page that shows this ``ssb:`` link, instead of Home."""
