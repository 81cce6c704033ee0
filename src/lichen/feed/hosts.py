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
"""Those of each person in one circle, oldest first."""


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
    found: dict[FeedId, HostOffer] = {}
    for each in sorted(statements, key=attrgetter("received_no")):
        match each.content:
            case {"hosting": None} if each.author in found:
                found[each.author] = HostOffer(None, found[each.author].link)
            case {"hosting": {"poster": key, "link": str(link)}} if is_feed_id(key):
                if is_join_link(link):
                    if each.author in found and found[each.author].poster != key:
                        del found[each.author]
                    found[each.author] = HostOffer(key, link)
    return found


def encode_introduction(host: FeedId | None, name: str) -> dict[str, JsonValue]:
    """Return the fields with which somebody states their host and name."""
    return {"host": host, "nickname": name}


def read_introductions(statements: Iterable[Statement]) -> dict[FeedId, list[Introduction]]:
    """Return each author's introductions, from statements in the order of their feeds."""
    found: dict[FeedId, list[Introduction]] = {}
    for each in statements:
        host = each.content.get("host", "")
        name = each.content.get("nickname")
        if (host is None or is_feed_id(host)) and host != each.author:
            name = name if isinstance(name, str) else ""
            found.setdefault(each.author, []).append(Introduction(host, name, each.sequence))
    return found


def latest(circles: Iterable[Introductions]) -> dict[FeedId, Introduction]:
    """Return each person's newest introduction among those of several circles."""
    found = ((feed, said[-1]) for each in circles for feed, said in each.items())
    return dict(sorted(found, key=lambda pair: pair[1].sequence))


def host_at(circles: Iterable[Introductions], statement: Statement) -> FeedId | None:
    """Return the host that an author had last named when they wrote a statement."""
    said = (e for each in circles for e in each.get(statement.author, ()))
    earlier = [each for each in said if each.sequence < statement.sequence]
    return max(earlier, key=attrgetter("sequence")).host if earlier else None
