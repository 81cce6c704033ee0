"""Lists: the own choices, what others have published, and publishing the own list."""

import time
from collections.abc import Collection, Mapping
from typing import Any

import msgspec

from lichen.apps.mirror.app import CHOICES, first_choice
from lichen.apps.mirror.rules import FEEDS_MAX, Choices
from lichen.apps.mirror.view import TYPE
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId
from lichen.node.peer import Peer
from lichen.node.values import to_json
from lichen.people.circle import BLOCKS

DAY_MS = 86_400_000
CLAIM_MS_MAX = 90 * DAY_MS
"""An older claim counts as no copy: a mirror that is switched off cannot say so."""
RENEW_MS = 30 * DAY_MS
"""An own claim of this age is published again although nothing has changed."""
ENTRIES_PER_MESSAGE = 90
"""At most 75 characters each, of the 8,192 that a message may have."""


class Claim(msgspec.Struct, frozen=True):
    """A row of the view: ``owner`` said in message ``sequence`` that it holds so much of a feed."""

    owner: FeedId
    feed: FeedId
    held: int
    is_listed: int
    sequence: int
    said_ms: float


def choices_of(peer: Peer) -> Choices:
    """Return what the owner has chosen on this machine."""
    return msgspec.convert(peer.note(CHOICES) or {}, Choices)


def choose(peer: Peer, **changes: object) -> bool:
    """Change members of the choices; tell whether they were different."""
    before = choices_of(peer)
    after = msgspec.structs.replace(before, **changes)
    if after != before or peer.note(CHOICES):  # it may still wait for the disk
        peer.set_note(CHOICES, to_json(after))
        peer.shared(first_choice).set()
    return after != before


def is_blocked(peer: Peer, feed: FeedId) -> bool:
    """Tell whether the owner blocks somebody, or they block the owner."""
    return peer.real_relation(feed) == BLOCKS or peer.further.is_blocked_by(feed)


def claims_by(peer: Peer, owner: FeedId) -> list[Claim]:
    """Return what somebody says they keep."""
    ask = "SELECT * FROM mirror_lists WHERE owner = ? AND held NOT NULL ORDER BY feed LIMIT ?"
    return _claims(peer.views.read(ask, (owner, FEEDS_MAX)))


def claims_on(peer: Peer, feed: FeedId, chosen: Collection[FeedId]) -> list[Claim]:
    """Return the recent claims of others to hold a feed.

    Only people within the owner's hops or ``chosen`` count, so that a followed list cannot add
    witnesses of its own.
    """
    ask = "SELECT * FROM mirror_lists WHERE feed = ? AND held > 0 AND said_ms > ?"
    return [
        claim
        for claim in _claims(peer.views.read(ask, (feed, time.time() * 1000 - CLAIM_MS_MAX)))
        if claim.owner not in (feed, peer.id)
        and (claim.owner in chosen or peer.is_kept(claim.owner))
        and not is_blocked(peer, claim.owner)
    ]


def _claims(rows: list[Any]) -> list[Claim]:
    return [Claim(*row) for row in rows]


def listed_feeds(peer: Peer, choices: Choices, kept: Collection[FeedId]) -> dict[FeedId, FeedId]:
    """Return each listed feed with the owner of its list, in the order in which they get a place.

    A feed that is ``kept`` already does not lose its place to a newer entry of a followed list. No
    feed is added by a message whose signature is still to be checked.
    """
    listed = dict.fromkeys(choices.feeds, peer.id)
    for owner in choices.lists:
        listed.setdefault(owner, owner)
    claims = [
        claim
        for owner in choices.lists
        if not is_blocked(peer, owner)
        for claim in claims_by(peer, owner)
        if claim.is_listed and (claim.feed in kept or peer.log.is_audited(owner, claim.sequence))
    ]
    for claim in sorted(claims, key=lambda claim: claim.feed not in kept)[:FEEDS_MAX]:
        listed.setdefault(claim.feed, claim.owner)
    listed.pop(peer.id, None)
    return listed


def unpublished(peer: Peer, kept: Mapping[FeedId, FeedId]) -> list[JsonValue]:
    """Return the contents that bring the published list up to date."""
    said = {claim.feed: claim for claim in claims_by(peer, peer.id)}
    changes: list[tuple[str, FeedId, int | None]] = [
        ("feeds", feed, None) for feed in said if feed not in kept
    ]
    old_ms = time.time() * 1000 - RENEW_MS
    for feed, owner in kept.items():
        held, is_listed, last = peer.log.audited(feed), owner == peer.id, said.get(feed)
        if last is None and not (held or is_listed):
            continue
        if not last or (last.held, last.is_listed) != (held, is_listed) or last.said_ms < old_ms:
            changes.append(("feeds" if is_listed else "copies", feed, held))
    contents: list[JsonValue] = []
    for first in range(0, len(changes), ENTRIES_PER_MESSAGE):
        members: dict[str, dict[str, JsonValue]] = {}
        for member, feed, count in changes[first : first + ENTRIES_PER_MESSAGE]:
            members.setdefault(member, {})[feed] = count
        contents.append({"type": TYPE, **members})
    return contents
