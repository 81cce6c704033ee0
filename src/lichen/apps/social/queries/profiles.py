"""A person's profile as one viewer sees it.

Follows and blocks come from the contacts folded so far. Distance is counted in follows from the
viewer: 0 is the viewer, 1 a follow, 2 a follow's follow. Friends follow each other. Counts cover
only the feeds that this peer replicates.

Disk usage has no view. A feed is measured on demand, and afterwards only its new messages.
"""

import re
from collections.abc import Collection, Sequence
from typing import cast
from weakref import WeakKeyDictionary

import msgspec

from lichen.feed.message import BlobId, FeedId
from lichen.people.faces import faces, nearest
from lichen.people.names import claim_of
from lichen.people.network import Relation, as_numbers, feeds_in, feeds_marked, relation_word
from lichen.people.records import Records
from lichen.people.rules import choose_value
from lichen.sdk import BLOCKS, Face, Peer, SocialNetwork, SqlValue, as_list, feed_mark, network_of
from lichen.sdk.web import Entry, read_entry

PROFILE_CLAIMS_MAX = 5_000
"""The most descriptions of one feed by other people that are read."""
NAMERS_LOOKED_AT = 50
"""The most names given by other people that are read, those by follows first."""
OTHER_NAMES_MAX = 20
"""The most names given by other people that a profile lists."""
FEEDS_NAMED_MAX = 5
"""The most feeds that a profile names beside a count."""
REPLIES_MAX = 15
"""The replies on one page of a profile."""
DESCRIPTION_CHARACTERS_MAX = 8_000
"""The maximum length of a description; no message can hold more."""
RUN_BYTES = 1024 * 1024
"""How much of a feed is read at once."""
QUICK_MESSAGES_MAX = 1_500
"""The most messages that a profile measures automatically: a few milliseconds' work."""
_blobs_in = re.compile(rb"&[A-Za-z0-9+/]{43}=\.sha256").findall


class OtherName(msgspec.Struct, frozen=True):
    """A name given by ``count`` other people; ``feeds`` are some of them, nearest first."""

    name: str
    feeds: tuple[FeedId, ...]
    count: int


class Some(msgspec.Struct, frozen=True):
    """A number of feeds, and a sample of them, nearest first."""

    count: int
    feeds: tuple[FeedId, ...] = ()


class Profile(msgspec.Struct, frozen=True):
    """A feed as the viewer sees it. ``face`` has the displayed name and its source.

    ``follows`` and ``followers`` count the known contacts. ``in_common`` are friends of both, and
    ``blocked_by`` are blockers whom the viewer follows; both are empty for the viewer.
    ``message_count`` is the number of stored messages.
    """

    feed: FeedId
    face: Face
    petname: str | None
    own_name: str | None
    other_names: tuple[OtherName, ...]
    description: str | None
    image: BlobId | None
    relation: Relation
    follows: int
    followers: int
    in_common: Some
    followed_by: Some
    """The feed's followers whom the viewer follows."""
    blocked_by: Some
    last_heard_ms: float | None
    """When this peer received the feed's latest message, which may be years after its writing."""
    message_count: int
    is_forked: bool
    last_written_ms: float | None = None
    """When the latest message was written, as far as its author's claim is plausible."""


def open_profile(
    store: Records, viewer: FeedId, feed: FeedId, *, network: SocialNetwork | None = None
) -> Profile:
    """Return the profile of a feed."""
    network = network or network_of(store, viewer)
    face = faces(store, viewer, [feed], network=network)[feed]
    fields = _own_fields(store, viewer, feed)
    (row,) = store.views.read(
        "SELECT (SELECT count(*) FROM contacts WHERE source = ?1 AND value = 1 AND target != ?2),"
        " (SELECT count(*) FROM contacts WHERE target = ?2 AND value = 1 AND source != ?1),"
        " (SELECT value FROM contacts WHERE source = ?1 AND target = ?3 AND target != ?2)",
        (feed_mark(feed), feed, viewer),
    )
    follows, followers, theirs = cast("tuple[int, int, int | None]", row)
    followed_by, in_common = followed_in_between(store, network, feed)
    blockers = network.follows & _blockers(store, feed)
    last = store.log.at(feed, store.log.received(feed))
    description = fields.get(("description", viewer)) or fields.get(("description", feed))
    description = description or _description_by_others(store, network, feed)
    return Profile(
        feed=feed,
        face=face,
        petname=fields.get(("name", viewer)) if viewer != feed else None,
        own_name=face.own_name,
        other_names=_other_names(store, feed, network),
        description=description[:DESCRIPTION_CHARACTERS_MAX] if description else None,
        image=face.image,
        relation=Relation(network.word_for(feed), relation_word(theirs)),
        follows=follows,
        followers=followers,
        in_common=_some(in_common),
        followed_by=_some(followed_by),
        blocked_by=_some(blockers),
        last_heard_ms=None if last is None else last.received_ms,
        message_count=store.log.received(feed),
        is_forked=store.log.is_forked(feed),
        last_written_ms=None if last is None else read_entry(last).shown_ms,
    )


class Replies(msgspec.Struct, frozen=True):
    """A page of replies. ``older_before`` is the cursor of the next page, None after the last."""

    entries: tuple[Entry, ...]
    older_before: int | None


def replies_of(store: Records, feed: FeedId, before: int | None = None) -> Replies:
    """Return a page of a feed's replies, newest first."""
    rows = store.views.read(
        "SELECT received_no FROM social_threads INDEXED BY social_threads_by_feed"
        " WHERE feed = ? AND is_post = 1 AND role < 2 AND role = 1 AND received_no < ?"
        " ORDER BY received_no DESC LIMIT ?",
        (feed_mark(feed), store.log.last_no + 1 if before is None else before, REPLIES_MAX + 1),
    )
    numbers = [number for (number,) in rows if isinstance(number, int)]
    found = sorted(store.log.at_numbers(numbers[:REPLIES_MAX]), key=lambda one: -one.received_no)
    older = numbers[REPLIES_MAX - 1] if len(numbers) > REPLIES_MAX else None
    return Replies(tuple(map(read_entry, found)), older)


def is_blocked_privately(store: Records, network: SocialNetwork, feed: FeedId) -> bool:
    """Return whether the viewer blocks a feed, but not publicly."""
    return feed in network.blocks and network.viewer not in _blockers(store, feed)


def _own_fields(
    store: Records, viewer: FeedId, feed: FeedId
) -> dict[tuple[str, FeedId], str | None]:
    """Return the names and descriptions that the viewer and the feed itself gave it."""
    return {
        (str(field), FeedId(str(author))): claim_of(author, value, is_line=field == "name").value
        for field, author, value in store.views.read(
            "SELECT field, author, value FROM abouts WHERE subject = ?1"
            " AND field IN ('name', 'description') AND author IN (?1, ?2)",
            (feed, viewer),
        )
    }


def _description_by_others(store: Records, network: SocialNetwork, feed: FeedId) -> str | None:
    """Return the most frequent description by others.

    For the viewer and followed feeds, only descriptions by followed people count.
    """
    rows = store.views.read(
        "SELECT author, value FROM abouts WHERE subject = ? AND field = 'description' LIMIT ?",
        (feed, PROFILE_CLAIMS_MAX),
    )
    claims = [claim_of(author, value, is_line=False) for author, value in rows]
    if feed in network.mine:
        claims = [claim for claim in claims if claim.author in network.follows]
    return choose_value(claims, feed, feed)


def _other_names(store: Records, feed: FeedId, network: SocialNetwork) -> tuple[OtherName, ...]:
    """Return the names that others gave, ordered by their nearest user, then by popularity."""
    namers: dict[str, list[FeedId]] = {}
    for author, value in store.views.read(
        "SELECT author, value FROM abouts"
        " WHERE subject = ?1 AND field = 'name' AND author NOT IN (?1, ?2)"
        " AND author NOT IN (SELECT value FROM json_each(?3))"
        # If there are too many, prefer those whom the viewer follows.
        " ORDER BY author NOT IN (SELECT value FROM json_each(?4)) LIMIT ?5",
        (feed, network.viewer, as_list(network.hidden), network.follows_listed, NAMERS_LOOKED_AT),
    ):
        if name := claim_of(author, value, is_line=True).value:
            namers.setdefault(name, []).append(FeedId(str(author)))
    authors = {author for feeds in namers.values() for author in feeds}
    near = introduced_since(store, network, authors - network.follows)
    in_order = {name: nearest(feeds, network, near) for name, feeds in namers.items()}

    def rank(name: str) -> tuple[int, bool, int, str]:
        first = in_order[name][0]
        return network.steps(first), first not in near, -len(in_order[name]), name

    return tuple(
        OtherName(name, in_order[name][:FEEDS_NAMED_MAX], len(in_order[name]))
        for name in sorted(in_order, key=rank)[:OTHER_NAMES_MAX]
    )


def followed_in_between(
    store: Records, network: SocialNetwork, feed: FeedId
) -> tuple[frozenset[FeedId], frozenset[FeedId]]:
    """Return a feed's followers whom the viewer follows, and the mutual friends among them."""
    if feed == network.viewer:
        return frozenset(), frozenset()
    mark = feed_mark(feed)
    followed_by = _sources(
        store,
        "SELECT source FROM contacts INDEXED BY contacts_by_target WHERE target = ?1"
        " AND value = 1 AND source != ?2 AND source IN (SELECT value FROM json_each(?3))",
        (feed, mark, network.follows_marked),
    )
    friends = feeds_in(
        store.views.read(
            "SELECT target FROM json_each(?) t CROSS JOIN contacts"
            " ON source = ? AND target = t.value AND contacts.value = 1",
            (as_list(followed_by), mark),
        )
    )
    in_common = _sources(
        store,
        "SELECT source FROM json_each(?) s CROSS JOIN contacts"
        " ON source = s.value AND target = ? AND contacts.value = 1",
        (as_numbers(list(map(feed_mark, friends))), network.viewer),
    )
    return followed_by, in_common


def introduced_since(
    store: Records, network: SocialNetwork, among: Collection[FeedId], first_no: int = 0
) -> frozenset[FeedId]:
    """Return the feeds in ``among`` that a followed person has followed since ``first_no``."""
    rows = store.views.read(
        "SELECT a.value FROM json_each(?) a WHERE EXISTS ("
        " SELECT 1 FROM contacts INDEXED BY contacts_by_target WHERE target = a.value"
        " AND contacts.value = 1 AND received_no >= ?"
        " AND source IN (SELECT value FROM json_each(?)))",
        (as_list(among), first_no, network.follows_marked),
    )
    return feeds_in(rows)


def _blockers(store: Records, feed: FeedId) -> frozenset[FeedId]:
    """Return the feeds that publicly block a feed."""
    return _sources(
        store,
        "SELECT source FROM contacts WHERE target = ? AND value = ? AND source != ?",
        (feed, BLOCKS, feed_mark(feed)),
    )


def _sources(store: Records, sql: str, bindings: Sequence[SqlValue]) -> frozenset[FeedId]:
    return frozenset(feeds_marked(store, (mark for (mark,) in store.views.read(sql, bindings))))


def _some(feeds: Collection[FeedId]) -> Some:
    """Return a count and a sample of followed feeds, which are all equally near."""
    return Some(len(feeds), tuple(sorted(feeds)[:FEEDS_NAMED_MAX]))


class Storage(msgspec.Struct, frozen=True):
    """The bytes of a feed's signed messages, and of the stored files that public ones link to."""

    message_bytes: int
    file_bytes: int

    @property
    def total_bytes(self) -> int:
        """Return the sum of both."""
        return self.message_bytes + self.file_bytes


class _Totals(msgspec.Struct, frozen=True):
    """The totals of a feed up to a sequence, valid while the log's ``cuts`` is unchanged."""

    cuts: int
    sequence: int = 0
    size: int = 0
    blobs: frozenset[BlobId] = frozenset()


_cache: WeakKeyDictionary[Peer, dict[FeedId, _Totals]] = WeakKeyDictionary()


def is_quick(peer: Peer, feed: FeedId) -> bool:
    """Return whether few of a feed's messages remain to be measured."""
    return peer.log.received(feed) - _cached_totals(peer, feed).sequence <= QUICK_MESSAGES_MAX


def storage_of(peer: Peer, feed: FeedId) -> Storage:
    """Measure a feed. Thread-safe."""
    read = _cached_totals(peer, feed)
    last = peer.log.received(feed)
    sequence = read.sequence
    size = read.size
    blobs = set(read.blobs)
    while sequence < last and (run := peer.log.run_texts(feed, sequence + 1, last, RUN_BYTES)):
        data = b"".join(text for _key, text in run)
        sequence, size = sequence + len(run), size + len(data)
        blobs.update(BlobId(blob.decode()) for blob in _blobs_in(data))
    if sequence > read.sequence:
        _cache.setdefault(peer, {})[feed] = _Totals(read.cuts, sequence, size, frozenset(blobs))
    return Storage(size, sum(peer.blobs.size(blob) or 0 for blob in blobs))


def largest_first(peer: Peer) -> dict[FeedId, Storage]:
    """Measure every feed with stored messages."""
    found = {feed: storage_of(peer, feed) for feed, last in dict(peer.log.clock()).items() if last}
    return dict(sorted(found.items(), key=lambda each: (-each[1].total_bytes, each[0])))


def _cached_totals(peer: Peer, feed: FeedId) -> _Totals:
    read = _cache.get(peer, {}).get(feed)
    cuts = peer.log.cuts
    return read if read is not None and read.cuts == cuts else _Totals(cuts)
