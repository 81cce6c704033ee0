"""Mirror lists: the owner's choices, other people's lists, and changes to publish."""

import time
from collections.abc import Collection, Mapping
from typing import Any

import msgspec

from lichen.apps.mirror.app import CHOICES, first_choice
from lichen.apps.mirror.rules import FEEDS_MAX, Choices
from lichen.apps.mirror.view import TYPE
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId
from lichen.sdk import BLOCKS, Peer, to_json
from lichen.words.words import DAY_S

CLAIM_MS_MAX = 90 * DAY_S * 1000
"""An older claim does not count as a copy: a mirror that is switched off cannot retract it."""
RENEW_MS = 30 * DAY_S * 1000
"""The owner's claims are republished at this age, even if nothing has changed."""
ENTRIES_PER_MESSAGE = 90
"""An entry has at most 75 characters, and a message 8,192."""


class Claim(msgspec.Struct, frozen=True):
    """A row of the view: ``owner`` claimed in message ``sequence`` to have ``held`` messages."""

    owner: FeedId
    feed: FeedId
    held: int
    is_listed: int
    sequence: int
    claimed_ms: float


def choices_of(peer: Peer) -> Choices:
    """Return the owner's choices on this machine."""
    return msgspec.convert(peer.note(CHOICES) or {}, Choices)


def choose(peer: Peer, **changes: object) -> bool:
    """Update members of the choices, and return whether anything changed."""
    before = choices_of(peer)
    after = msgspec.structs.replace(before, **changes)
    if after != before or peer.note(CHOICES):  # an earlier write may still be unsaved
        peer.set_note(CHOICES, to_json(after))
        peer.shared(first_choice).set()
    return after != before


def is_blocked(peer: Peer, feed: FeedId) -> bool:
    """Return whether the owner blocks a feed or is blocked by it."""
    return peer.real_relation(feed) == BLOCKS or peer.replication.is_blocked_by(feed)


def claims_by(peer: Peer, owner: FeedId) -> list[Claim]:
    """Return the claims in somebody's published list."""
    sql = "SELECT * FROM mirror_lists WHERE owner = ? AND held NOT NULL ORDER BY feed LIMIT ?"
    return _claims(peer, sql, owner, FEEDS_MAX)


def claims_on(peer: Peer, feed: FeedId, chosen: Collection[FeedId]) -> list[Claim]:
    """Return other people's recent claims to hold a feed.

    Only people within the owner's hops or ``chosen`` count, so that a followed list cannot add
    witnesses of its own.
    """
    since_ms = time.time() * 1000 - CLAIM_MS_MAX
    sql = "SELECT * FROM mirror_lists WHERE feed = ? AND held > 0 AND said_ms > ?"
    return [
        claim
        for claim in _claims(peer, sql, feed, since_ms)
        if claim.owner not in (feed, peer.id)
        and (claim.owner in chosen or peer.replicates(claim.owner))
        and not is_blocked(peer, claim.owner)
    ]


def _claims(peer: Peer, sql: str, *bindings: str | float) -> list[Claim]:
    rows: list[Any] = peer.views.read(sql, bindings)
    return [Claim(*row) for row in rows]


def listed_feeds(peer: Peer, choices: Choices, kept: Collection[FeedId]) -> dict[FeedId, FeedId]:
    """Map each listed feed to the owner of its list, in order of priority.

    A feed that is ``kept`` already does not lose its place to a newer entry of a followed list. No
    feed is added by a message whose signature has not been verified yet.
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
    published = {claim.feed: claim for claim in claims_by(peer, peer.id)}
    changes: list[tuple[str, FeedId, int | None]] = [
        ("feeds", feed, None) for feed in published if feed not in kept
    ]
    old_ms = time.time() * 1000 - RENEW_MS
    for feed, owner in kept.items():
        held = peer.log.audited(feed)
        is_listed = owner == peer.id
        last = published.get(feed)
        if last is None and not (held or is_listed):
            continue
        if not last or (last.held, last.is_listed) != (held, is_listed) or last.claimed_ms < old_ms:
            changes.append(("feeds" if is_listed else "copies", feed, held))
    contents: list[JsonValue] = []
    for first in range(0, len(changes), ENTRIES_PER_MESSAGE):
        members: dict[str, dict[str, JsonValue]] = {}
        for member, feed, count in changes[first : first + ENTRIES_PER_MESSAGE]:
            members.setdefault(member, {})[feed] = count
        contents.append({"type": TYPE, **members})
    return contents
