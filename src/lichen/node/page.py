"""What an app shows in a browser: a page is a function from a visit to an answer.

An app knows no HTTP. The web room turns requests into visits and answers into responses; whoever a
visit reaches has been let in by it: right host, right origin, a session of this peer's own person
or a read-only token.
"""

import hashlib
from collections.abc import Awaitable, Callable, Iterator, Mapping
from typing import TYPE_CHECKING, Any

import msgspec

from lichen.feed.canonical import JsonValue
from lichen.node.errors import ApiError

if TYPE_CHECKING:
    from lichen.node.peer import Peer
    from lichen.node.service import Service
    from lichen.words import Words


OWN_PAGES = "web"
"""The name of the app that Lichen's own pages are."""


class Upload(msgspec.Struct, frozen=True):
    """A file that a person sent with a form."""

    name: str
    data: bytes


class Visit(msgspec.Struct, frozen=True):
    """One request. ``path`` holds what stands in the braces of a page's path."""

    peer: "Peer"
    words: "Words"
    now: float
    """Seconds of the wall clock."""
    path: Mapping[str, str] = {}
    query: Mapping[str, str] = {}
    form: Mapping[str, str] = {}
    uploads: Mapping[str, Upload] = {}
    origin: str = ""
    """What makes a path an absolute address, e.g. ``http://127.0.0.1:8990``."""
    feed_url: Callable[[str], str] = str
    """Give the absolute address of a page with ``is_feed``, with the token for that path alone."""


class OwnVisit(Visit, frozen=True, kw_only=True):
    """A request as Lichen's own pages see it."""

    service: "Service"

    def for_app(self, app: str) -> Visit:
        """Return the request as the pages of an app see it; Lichen's own see all of it."""
        if app == OWN_PAGES:
            return self
        fields = {name: getattr(self, name) for name in Visit.__struct_fields__}
        return Visit(**{**fields, "peer": self.service.peer_for(app)})


class Shown(msgspec.Struct, frozen=True):
    """A template with its data. ``template`` is ``APP/FILE``, e.g. ``social/thread.html``."""

    template: str
    data: Mapping[str, object] = {}
    status: int = 200


class Moved(msgspec.Struct, frozen=True):
    """Go on at another path of this peer; what a form that was accepted answers."""

    to: str


class Sent(msgspec.Struct, frozen=True):
    """Bytes as they are."""

    body: bytes
    media_type: str
    headers: Mapping[str, str] = {}
    is_immutable: bool = False
    """The same path never gives other bytes."""


class Download(msgspec.Struct, frozen=True):
    """A file to save. Its pieces are made in threads, as fast as the browser takes them."""

    pieces: Iterator[bytes]
    media_type: str
    name: str


Answer = Shown | Moved | Sent | Download


class Page(msgspec.Struct, frozen=True):
    """A path and what answers it. ``GET`` changes nothing that others see; ``POST`` is a form."""

    path: str
    function: Callable[[Any], Awaitable[Answer]]
    """Takes a ``Visit``."""
    method: str = "GET"
    is_feed: bool = False
    """Also served without a session, at ``visit.feed_url``. It answers ``Sent``, all public."""
    retry_invite: Callable[[Visit, str, ApiError], Awaitable[Answer]] | None = None
    """Show the page again with an invite that was typed there and failed."""
    is_fetch: bool = False
    """For plain git, with a token and no session. The request is ``visit.uploads["body"]``."""


class Watch(msgspec.Struct, frozen=True):
    """A question that an open page asks again whenever the log has grown, by name."""

    name: str
    function: Callable[[Any], Awaitable[JsonValue]]
    """Takes a ``Visit``."""
    is_polled: bool = False
    """The answer changes without a message or a notice, so it is also asked every second."""


def digest_of(shown: object) -> str:
    """Return a short text that changes when what is shown does."""
    return hashlib.sha256(msgspec.json.encode(shown)).hexdigest()[:16]
