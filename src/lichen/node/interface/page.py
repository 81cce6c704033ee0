"""Pages of an app: each is a function from a ``Visit``, one request, to an ``Answer``.

Apps do not handle HTTP. The package ``web`` turns requests into visits and answers into responses.
Before that it checks host, origin, and the owner's session or a read-only token.

The *owner* is the person whose key the peer holds. A *paired device* is their phone or another
browser that is not on the peer's computer. A *twin* is the JSON form of a page, which a script gets
with a token: the page's ``data`` instead of its HTML. The *public network* is a setting that shows
or hides the pages about public messages. A peer is *catching up* while many messages of the owner's
circles have yet to be stored or indexed, so that counts would be too low.
"""

import hashlib
from collections.abc import Awaitable, Callable, Iterator, Mapping
from typing import TYPE_CHECKING, Any, Literal

import msgspec

from lichen.feed.canonical import JsonValue
from lichen.node.errors import ApiError

if TYPE_CHECKING:
    from lichen.node.interface.notices import Notice
    from lichen.node.interface.peer import Peer
    from lichen.node.runtime.service import Service
    from lichen.words import Words


OWN_PAGES = "web"
"""The app name of Lichen's own pages: those of the web app and of features, not of any app."""


class Upload(msgspec.Struct, frozen=True):
    """A file that was sent with a form."""

    name: str
    data: bytes


class Visit(msgspec.Struct, frozen=True):
    """One request for a page. ``path`` has the values of the braces in the page's path."""

    peer: "Peer"
    words: "Words"
    """The translator for the reader's language, which also formats times and numbers."""
    now: float
    """The time of the request, in seconds since 1970."""
    path: Mapping[str, str] = {}
    query: Mapping[str, str] = {}
    form: Mapping[str, str] = {}
    uploads: Mapping[str, Upload] = {}
    origin: str = ""
    """The start of this peer's URLs, such as ``http://127.0.0.1:8990``."""
    feed_url: Callable[[str], str] = str
    """Returns the URL of a page with ``is_feed``, for a news reader.

    The URL has a token that is valid for that path with any query.
    """
    device: str = ""
    """The name of the paired device that asks. Empty on the peer's own computer."""
    is_twin: bool = False
    """A script asks for the page's data as JSON."""
    device_id: str = ""
    """The id of the device that asks for a page, for ``peer.push``."""
    is_kept: bool = False
    """A device asks in order to keep the page for when it is offline; see ``App.kept_pages``."""

    @property
    def has_public_network(self) -> bool:
        """Whether the page should offer what is public. For scripts, it always does."""
        return self.is_twin or self.peer.has_public_network()


class OwnVisit(Visit, frozen=True, kw_only=True):
    """The visit that Lichen's own pages get.

    Unlike that of an app, it has the whole ``Service``.
    """

    service: "Service"
    site_notices: "Callable[[OwnVisit, str], Awaitable[list[Notice]]] | None" = None
    """Returns the notices that a host's site has for its member on the page at a path.

    A host runs the peers of its members, who use them at its site. None outside such a site.
    """

    def for_app(self, app: str) -> Visit:
        """Return the visit as an app's pages get it: with the app's peer, and no ``service``."""
        if app == OWN_PAGES:
            return self
        fields = {name: getattr(self, name) for name in Visit.__struct_fields__}
        fields["peer"] = self.service.peer_for(app)
        return Visit(**fields)


class Shown(msgspec.Struct, frozen=True):
    """An answer that renders the template ``APP/FILE.html`` with data."""

    template: str
    data: Mapping[str, object] = {}
    """The template's variables. The page's JSON twin shows them to scripts."""
    status: int = 200
    is_private: bool = False
    """Browsers must not cache the answer, even if its page is not among ``App.private_pages``."""
    is_part: bool = False
    """The answer is a part of a page, without the menu, so the menu's counters are not computed."""
    template_only: Mapping[str, object] = {}
    """More variables, which no script may read. The JSON twin leaves them out."""

    @property
    def variables(self) -> dict[str, object]:
        """All that the template gets."""
        return {**self.data, **self.template_only}


class Moved(msgspec.Struct, frozen=True):
    """An answer that redirects to another path, as an accepted form does."""

    to: str


class Sent(msgspec.Struct, frozen=True):
    """An answer that sends bytes unchanged."""

    body: bytes
    media_type: str
    headers: Mapping[str, str] = {}
    is_immutable: bool = False
    """The path never gives other bytes, so browsers may cache them."""


class Download(msgspec.Struct, frozen=True):
    """An answer that sends a file to save. ``pieces`` runs in threads, at the browser's pace."""

    pieces: Iterator[bytes]
    media_type: str
    name: str


Answer = Shown | Moved | Sent | Download
"""What the function of a page returns."""


class Page(msgspec.Struct, frozen=True):
    """A path and its function. ``GET`` must publish nothing; forms use ``POST``."""

    path: str
    function: Callable[[Any], Awaitable[Answer]]
    """Takes a ``Visit`` and returns an ``Answer``."""
    method: str = "GET"
    is_feed: bool = False
    """The page is for news readers, and is also served without a session, at ``visit.feed_url``.

    It must answer with a ``Sent`` that has only public data.
    """
    retry_invite: Callable[[Visit, str, ApiError], Awaitable[Answer]] | None = None
    """Renders the page again when an invite that was entered on it has failed.

    It gets the visit, the text that was entered, and the error.
    """
    is_fetch: bool = False
    """The page is for plain git, and takes a token, not a session.

    The request's body is ``visit.uploads["body"]``.
    """
    is_everyday: bool = False
    """Paired devices, such as a phone, may use it too; see ``everyday``."""
    needs_circles: Literal["never", "always", "without public network"] = "never"
    """When a progress bar takes the page's place while ``peer.circles.is_catching_up``."""


class Watch(msgspec.Struct, frozen=True):
    """A named query that an open page runs again whenever the log has grown."""

    name: str
    function: Callable[[Any], Awaitable[JsonValue]]
    """Takes a ``Visit`` and returns JSON."""
    is_polled: bool = False
    """The result can change without a message, so the query also runs every second."""
    is_everyday: bool = False
    """Paired devices may use it too."""
    ignores_chat: bool = False
    """The query need not run for a private post among known people, a chat's read mark, or a
    receipt.
    """
    needs_circles: Literal["never", "always"] = "never"
    """With ``always``, the query rests while ``peer.circles.is_catching_up``.

    Its page then stays as it is.
    """


def everyday[Route: (Page, Watch)](*routes: Route) -> tuple[Route, ...]:
    """Open pages or watches to paired devices. All others work only on the peer's computer.

    Leave out whatever shows a secret or a token, touches files of the computer, or runs a program.
    """
    return tuple(msgspec.structs.replace(route, is_everyday=True) for route in routes)


def digest_of(shown: object) -> str:
    """Return a short hash of a value, as the result of a ``Watch`` that only reports a change."""
    try:
        data = msgspec.json.encode(shown)
    except UnicodeEncodeError:  # a path that is not UTF-8
        data = ascii(shown).encode()
    return hashlib.sha256(data).hexdigest()[:16]
