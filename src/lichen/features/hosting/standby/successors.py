"""Leads phones to where their street goes on after a take-over. All functions block.

A street is a private circle in which a host runs the peers of members who have only a phone. If the
host is lost, a *standby* takes over. If that is the deputy, they *continue* the circle as a new
one. Members join again with new keys, and the steward *replaces* each old key with the new one.

Two things still lead to the past. If the old host returns, its members have to be sent to their new
site (``find_replacement``). And a printed poster has, besides the host's link for asking to join, a
second link to the standby's site, whose secret is still for the old circle (``continued_secret``).

A ``Community`` is a circle together with its continuations.
"""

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
    """The circle's name. Its steward chose it, so clean it before showing it."""
    origin: str
    """The web address of the new key's host, or "" if none is known."""


def find_replacement(circles: Circles, feed: FeedId) -> Replacement | None:
    """Return where somebody goes on whose key a steward has replaced; None if nobody has.

    Any member can found a successor of a circle and claim a replacement there, which must not
    count. So only the circles that the person has founded or asked to join are searched
    (``circles.of``). The ``community`` of each adds its deputies' continuations, but no later
    circle by an ordinary member.
    """
    for circle in reversed(circles.of(feed)):
        community = circles.community(circle)
        if (new_key := community.replaced.get(feed)) is not None:
            return Replacement(community.latest.name, _site_of(community, new_key))
    return None


def replacement_of(service: Service, feed: FeedId) -> Replacement | None:
    """Return ``find_replacement`` for a member's peer; None while its indexes are being rebuilt."""
    with suppress(StoreError):
        return find_replacement(service.peer_for("").circles, feed)
    return None


def _site_of(community: Community, new_key: FeedId) -> str:
    """Return the origin of a key's host, by the latest circle that names one; "" if unknown."""
    for circle in community.line:
        if (host := circle.hosted.get(new_key)) is not None:
            return circle.host_offers[host].origin if host in circle.host_offers else ""
    return ""


def continued_secret(
    circles: Circles, own_id: FeedId, typed: str, secrets_for: Callable[[Circle], Iterable[str]]
) -> str | None:
    """Return the secret of the new circle's poster, if ``typed`` is that of a link for the old one.

    Return None for any other secret. ``own_id`` is this host, who was the standby, and
    ``secrets_for`` returns the secrets of all links that it may have offered to a circle.

    A printed poster names the link that the standby had offered when it was printed, which need not
    be their last one. Each of these leads to the continuation's first poster only, so that
    replacing that poster still ends all printed copies.
    """
    typed_secret = "".join(filter(str.isalnum, typed.casefold())).encode("utf-8", "replace")
    for continuation in circles.joined():
        predecessor = (
            circles.get(continuation.continues)
            if continuation.continues and continuation.founder == own_id
            else None
        )
        # ``posters`` includes the replaced ones, so more than one means that the first was
        # replaced.
        if (
            predecessor is None
            or own_id not in predecessor.host_offers
            or len(continuation.posters) != 1
        ):
            continue
        # Up to 0.3.0, an offer that was made before any poster had "none" in place of a secret.
        old_secrets = {
            _secret_in(predecessor.host_offers[own_id].link),
            *secrets_for(predecessor),
        } - {"none"}
        if any(hmac.compare_digest(typed_secret, candidate.encode()) for candidate in old_secrets):
            return (
                _secret_in(continuation.hosts[own_id].link)
                if own_id in continuation.poster_hosts()
                else None
            )
    return None


def _secret_in(link: str) -> str:
    return link.rpartition("/")[2]
