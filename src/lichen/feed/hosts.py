"""What the members of a private circle say about hosts, whose computers run the peers of others.

Offers and introductions are fields of ``circle-member`` messages, which earlier versions ignore.
"""

import re
from collections.abc import Iterable, Mapping, Sequence
from ipaddress import ip_address
from operator import attrgetter
from typing import Final, NamedTuple

from lichen.feed.boxes.hidden import Hidden
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId
from lichen.feed.refs import is_feed_id
from lichen.feed.statements import Statement

_JOIN_LINK: Final = re.compile(
    r"https://(?:[a-z0-9][a-z0-9.-]{0,252}|\[[0-9a-f:]{2,39}\])(?::[1-9][0-9]{0,4})?"
    r"/join/[A-Za-z0-9_-]{1,128}"
)


class HostOffer(NamedTuple):
    """The poster to which a host has agreed, None once that is withdrawn, and the page to join."""

    poster: FeedId | None
    link: str

    @property
    def origin(self) -> str:
        """The address of the host's site, without a path."""
        return self.link.rpartition("/join/")[0]


class Introduction(Hidden, frozen=True):
    """What a person has told a circle: their host, and their untrusted name there."""

    host: FeedId | None
    name: str
    sequence: int


Introductions = Mapping[FeedId, Sequence[Introduction]]
"""Each person's introductions in one circle, oldest first."""


def is_join_link(text: str) -> bool:
    """Return whether a text has the form ``https://HOST/join/SECRET``, and nothing more."""
    return _JOIN_LINK.fullmatch(text) is not None


def local_host(link: str) -> str:
    """Return the host of a link or origin if it is a private IP address, or else ""."""
    host = link.removeprefix("https://").partition("/")[0].partition(":")[0]
    try:
        return "" if ip_address(host).is_global else host
    except ValueError:
        return ""


def read_offers(statements: Iterable[Statement]) -> dict[FeedId, HostOffer]:
    """Return each author's last offer. They are in order of receipt, which nobody can backdate."""
    offers: dict[FeedId, HostOffer] = {}
    for statement in sorted(statements, key=attrgetter("received_no")):
        match statement.content:
            case {"hosting": None} if statement.author in offers:
                offers[statement.author] = HostOffer(None, offers[statement.author].link)
            case {"hosting": {"poster": key, "link": str(link)}} if is_feed_id(key):
                if is_join_link(link):
                    if statement.author in offers and offers[statement.author].poster != key:
                        del offers[statement.author]
                    offers[statement.author] = HostOffer(key, link)
    return offers


def encode_introduction(host: FeedId | None, name: str) -> dict[str, JsonValue]:
    """Return the fields with which somebody states their host and name."""
    return {"host": host, "nickname": name}


def read_introductions(statements: Iterable[Statement]) -> dict[FeedId, list[Introduction]]:
    """Return each author's introductions, from statements in the order of their feeds."""
    introductions: dict[FeedId, list[Introduction]] = {}
    for statement in statements:
        host = statement.content.get("host", "")
        name = statement.content.get("nickname")
        if (host is None or is_feed_id(host)) and host != statement.author:
            name = name if isinstance(name, str) else ""
            introductions.setdefault(statement.author, []).append(
                Introduction(host, name, statement.sequence)
            )
    return introductions


def latest(circles: Iterable[Introductions]) -> dict[FeedId, Introduction]:
    """Return each person's newest introduction among those of several circles."""
    last_per_circle = (
        (feed, history[-1]) for by_person in circles for feed, history in by_person.items()
    )
    return dict(sorted(last_per_circle, key=lambda pair: pair[1].sequence))


def host_at(circles: Iterable[Introductions], statement: Statement) -> FeedId | None:
    """Return the host that an author had last named when they wrote a statement."""
    history = (
        introduction
        for by_person in circles
        for introduction in by_person.get(statement.author, ())
    )
    earlier = [
        introduction for introduction in history if introduction.sequence < statement.sequence
    ]
    return max(earlier, key=attrgetter("sequence")).host if earlier else None
