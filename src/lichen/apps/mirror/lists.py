"""Mirror lists: the owner's choices, other people's lists, and changes to publish.

A mirror stores and serves feeds without following them. Its owner's *choices* stay on this machine:
which feeds to mirror, and whose published lists to *follow*, which mirrors the feeds on those too.
A published list consists of *claims*: "I hold this many messages of that feed". Nobody verifies
them. The table ``mirror_lists`` has each author's latest claim for each feed.

A claim is *listed* if its author chose the feed. Otherwise it reports a copy that the author holds
for a list which they follow. Followers take over only listed feeds, so lists do not chain.

``replicator`` calls ``listed_feeds`` and ``unpublished``. Its ``kept`` maps each mirrored feed to
the person whose list names it.
"""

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
"""So many fit into a message: an entry has at most 75 characters, and a message 8,192."""


class Claim(msgspec.Struct, frozen=True):
    """A row of ``mirror_lists``: somebody's claim to have ``held`` messages of ``feed``."""

    owner: FeedId
    """The author of the list, who need not be the owner of this peer."""
    feed: FeedId
    held: int
    is_listed: int
    sequence: int
    """The position in the author's feed of the message that made the claim."""
    claimed_ms: float


def choices_of(peer: Peer) -> Choices:
    """Return the owner's choices on this machine."""
    return msgspec.convert(peer.note(CHOICES) or {}, Choices)


def choose(peer: Peer, **changes: object) -> bool:
    """Save changes to fields of ``Choices``, and return whether anything changed."""
    before = choices_of(peer)
    after = msgspec.structs.replace(before, **changes)
    # Unchanged choices are written too, since an earlier write may still be unsaved. But no note is
    # created for them, because its presence starts the mirror's background work.
    if after != before or peer.note(CHOICES):
        peer.set_note(CHOICES, to_json(after))
        peer.shared(first_choice).set()  # wakes that work, if it awaits the first choice
    return after != before


def is_blocked(peer: Peer, feed: FeedId) -> bool:
    """Return whether the owner blocks a feed, even privately, or is blocked by it."""
    return peer.real_relation(feed) == BLOCKS or peer.replication.is_blocked_by(feed)


def claims_by(peer: Peer, owner: FeedId) -> list[Claim]:
    """Return the claims in somebody's published list, without removed ones, up to ``FEEDS_MAX``."""
    sql = "SELECT * FROM mirror_lists WHERE owner = ? AND held NOT NULL ORDER BY feed LIMIT ?"
    return _claims(peer, sql, owner, FEEDS_MAX)


def claims_on(peer: Peer, feed: FeedId, chosen: Collection[FeedId]) -> list[Claim]:
    """Return other people's recent claims to hold a feed.

    A claim counts only if this peer replicates its author anyway, such as a follow of a follow, or
    the author is ``chosen`` by the owner for the mirror. So a followed list cannot raise the number
    of copies by naming feeds that then claim to hold one.
    """
    since_ms = time.time() * 1000 - CLAIM_MS_MAX
    sql = "SELECT * FROM mirror_lists WHERE feed = ? AND held > 0 AND said_ms > ?"
    return [
        claim
        for claim in _claims(peer, sql, feed, since_ms)
        # The feed's author has the original and no copy, and the caller counts this peer's own.
        if claim.owner not in (feed, peer.id)
        and (claim.owner in chosen or peer.replicates(claim.owner))
        and not is_blocked(peer, claim.owner)
    ]


def _claims(peer: Peer, sql: str, *bindings: str | float) -> list[Claim]:
    rows: list[Any] = peer.views.read(sql, bindings)
    return [Claim(*row) for row in rows]


def listed_feeds(peer: Peer, choices: Choices, kept: Collection[FeedId]) -> dict[FeedId, FeedId]:
    """Map each feed that should be mirrored to the person whose list names it, by priority.

    The owner's feeds come first. Then come the authors of followed lists, whose feeds bring the
    changes of those lists, and then the lists' entries. A feed that is ``kept`` already does not
    lose its place to a newer entry. No feed is added by a message whose signature has not been
    verified yet.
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
    # A followed list can name the owner, whose own feed needs no mirroring here.
    listed.pop(peer.id, None)
    return listed


def unpublished(peer: Peer, kept: Mapping[FeedId, FeedId]) -> list[JsonValue]:
    """Return the contents of the messages that bring the owner's published list up to date.

    The list is empty if there is nothing to publish.
    """
    published = {claim.feed: claim for claim in claims_by(peer, peer.id)}
    # Each has a key of the content ("feeds" or "copies"), a feed, and its count of messages. A
    # count of None removes the feed from the list.
    changes: list[tuple[str, FeedId, int | None]] = [
        ("feeds", feed, None) for feed in published if feed not in kept
    ]
    renew_before_ms = time.time() * 1000 - RENEW_MS
    for feed, listed_by in kept.items():
        # Only messages with verified signatures are claimed.
        held = peer.log.audited(feed)
        is_listed = listed_by == peer.id
        claim = published.get(feed)
        # A feed from a followed list is not reported until there is a copy to claim.
        if claim is None and not (held or is_listed):
            continue
        is_current = (
            claim is not None
            and (claim.held, claim.is_listed) == (held, is_listed)
            and claim.claimed_ms >= renew_before_ms
        )
        if not is_current:
            changes.append(("feeds" if is_listed else "copies", feed, held))
    contents: list[JsonValue] = []
    for start in range(0, len(changes), ENTRIES_PER_MESSAGE):
        members: dict[str, dict[str, JsonValue]] = {}
        for member, feed, count in changes[start : start + ENTRIES_PER_MESSAGE]:
            members.setdefault(member, {})[feed] = count
        contents.append({"type": TYPE, **members})
    return contents
