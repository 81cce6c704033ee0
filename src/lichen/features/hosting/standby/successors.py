"""Leads phones to where their street goes on. All functions block."""

import hmac
from collections.abc import Callable, Iterable
from contextlib import suppress
from typing import NamedTuple

from lichen.feed.circles import Circle
from lichen.feed.communities import Community
from lichen.feed.message import FeedId
from lichen.node.interface.circles import Circles
from lichen.node.runtime.service import Service
from lichen.store.errors import StoreError


class Replacement(NamedTuple):
    """A circle in which another key has taken a member's place."""

    circle: str
    """Its untrusted name."""
    origin: str
    """The site of that key's host, or "" if none is known."""


def find_replacement(circles: Circles, feed: FeedId) -> Replacement | None:
    """Return where somebody goes on whom a steward has replaced.

    Any member can found a successor and claim that, so only the deputy's counts, or one that the
    person has joined.
    """
    for circle in reversed(circles.of(feed)):
        community = circles.community(circle)
        if (key := community.replaced.get(feed)) is not None:
            return Replacement(community.latest.name, _site_of(community, key))
    return None


def replacement_of(service: Service, feed: FeedId) -> Replacement | None:
    """Return ``find_replacement`` for a member's peer; None while its views are being rebuilt."""
    with suppress(StoreError):
        return find_replacement(service.peer_for("").circles, feed)
    return None


def _site_of(community: Community, key: FeedId) -> str:
    """Return the origin of the host that a community names for a key, or ""."""
    for circle in community.line:
        if (host := circle.hosted.get(key)) is not None:
            return circle.host_offers[host].origin if host in circle.host_offers else ""
    return ""


def continued_secret(
    circles: Circles, own: FeedId, typed: str, secrets_for: Callable[[Circle], Iterable[str]]
) -> str | None:
    """Return the secret of the poster to which the link of a former standby leads now.

    An old sheet names the link that the standby had offered when it was printed, which need not be
    their last one. Each leads to the continuation's first poster only, so that replacing that
    poster still ends all printed copies.
    """
    secret = "".join(filter(str.isalnum, typed.casefold())).encode("utf-8", "replace")
    for new in circles.joined():
        old = circles.get(new.continues) if new.continues and new.founder == own else None
        if old is None or own not in old.host_offers or len(new.posters) != 1:
            continue
        offered = {_secret_in(old.host_offers[own].link), *secrets_for(old)} - {"none"}
        if any(hmac.compare_digest(secret, each.encode()) for each in offered):
            return _secret_in(new.hosts[own].link) if own in new.poster_hosts() else None
    return None


def _secret_in(link: str) -> str:
    return link.rpartition("/")[2]
