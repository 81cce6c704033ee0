"""A person's profile as one viewer sees it, for the profile page and the lists of people.

The *viewer* is the person for whom a page is made, and ``network`` has whom they follow, block and
hide. *Friends* follow each other. *Nearest first* means the viewer, then their follows, then
others. Counts cover only the feeds that this peer stores, as far as they are indexed.

Two views are read. ``contacts`` has the latest public follow (``value`` 1) or block (-1) of each
``source``, which is the *mark* of a feed (a short form of its id), for each ``target``, which is a
full id. ``abouts`` has the latest name and description that each author has given a subject. A
``received_no`` is a message's position in this peer's log.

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
"""How much of a feed is read at once to measure it."""
QUICK_MESSAGES_MAX = 1_500
"""The most messages that a profile measures automatically: a few milliseconds' work."""
_find_blob_ids = re.compile(rb"&[A-Za-z0-9+/]{43}=\.sha256").findall
"""Finds the ids of files in the JSON text of messages. Those in encrypted ones are missed."""


class OtherName(msgspec.Struct, frozen=True):
    """A name given by ``count`` other people; ``feeds`` are some of them, nearest first."""

    name: str
    feeds: tuple[FeedId, ...]
    count: int


class Some(msgspec.Struct, frozen=True):
    """A number of people whom the viewer follows, and the first few of them by id."""

    count: int
    feeds: tuple[FeedId, ...] = ()


class Profile(msgspec.Struct, frozen=True):
    """A feed as the viewer sees it. The fields are keys of the page's JSON form."""

    feed: FeedId
    face: Face
    """The displayed name and picture, and the source of that name."""
    petname: str | None
    """The public name that the viewer has given the feed; None on the viewer's own profile."""
    own_name: str | None
    """The name that the person has given themselves."""
    other_names: tuple[OtherName, ...]
    description: str | None
    image: BlobId | None
    relation: Relation
    follows: int
    """How many people the feed follows in public."""
    followers: int
    in_common: Some
    """The friends of both. Like ``followed_by``, it is empty on the viewer's own profile."""
    followed_by: Some
    """The feed's followers whom the viewer follows."""
    blocked_by: Some
    """The people who block the feed in public, and whom the viewer follows."""
    last_heard_ms: float | None
    """When this peer received the feed's latest message, which may be years after its writing."""
    message_count: int
    """The number of stored messages."""
    is_forked: bool
    """Two different messages have been seen at one position of the feed."""
    last_written_ms: float | None = None
    """When the latest message was written, as far as its author's claim is plausible."""


def open_profile(
    store: Records, viewer: FeedId, feed: FeedId, *, network: SocialNetwork | None = None
) -> Profile:
    """Return the profile of a feed. A feed of which nothing is stored has one too.

    The description is the viewer's, else the person's own, else the one that most others give.
    """
    network = network or network_of(store, viewer)
    face = faces(store, viewer, [feed], network=network)[feed]
    fields = _own_fields(store, viewer, feed)
    # A contact of a feed with itself does not count.
    (row,) = store.views.read(
        "SELECT (SELECT count(*) FROM contacts WHERE source = ?1 AND value = 1 AND target != ?2),"
        " (SELECT count(*) FROM contacts WHERE target = ?2 AND value = 1 AND source != ?1),"
        " (SELECT value FROM contacts WHERE source = ?1 AND target = ?3 AND target != ?2)",
        (feed_mark(feed), feed, viewer),
    )
    follows, followers, contact_to_viewer = cast("tuple[int, int, int | None]", row)
    followed_by, in_common = introducers_and_mutual_friends(store, network, feed)
    blockers = network.follows & _blockers(store, feed)
    latest_message = store.log.at(feed, store.log.received(feed))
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
        relation=Relation(network.word_for(feed), relation_word(contact_to_viewer)),
        follows=follows,
        followers=followers,
        in_common=_count_and_sample(in_common),
        followed_by=_count_and_sample(followed_by),
        blocked_by=_count_and_sample(blockers),
        last_heard_ms=None if latest_message is None else latest_message.received_ms,
        message_count=store.log.received(feed),
        is_forked=store.log.is_forked(feed),
        last_written_ms=None if latest_message is None else read_entry(latest_message).shown_ms,
    )


class Replies(msgspec.Struct, frozen=True):
    """A page of replies. ``older_before`` is the cursor of the next page, None after the last."""

    entries: tuple[Entry, ...]
    older_before: int | None


def replies_of(store: Records, feed: FeedId, before: int | None = None) -> Replies:
    """Return a page of a feed's public replies, newest first, before a ``received_no``."""
    # Role 1 is a reply. ``role < 2`` repeats the condition of the partial index, which SQLite could
    # not use otherwise. One extra row shows whether there is a next page.
    rows = store.views.read(
        "SELECT received_no FROM social_threads INDEXED BY social_threads_by_feed"
        " WHERE feed = ? AND is_post = 1 AND role < 2 AND role = 1 AND received_no < ?"
        " ORDER BY received_no DESC LIMIT ?",
        (feed_mark(feed), store.log.last_no + 1 if before is None else before, REPLIES_MAX + 1),
    )
    numbers = [number for (number,) in rows if isinstance(number, int)]
    replies = sorted(
        store.log.at_numbers(numbers[:REPLIES_MAX]), key=lambda stored: -stored.received_no
    )
    older_before = numbers[REPLIES_MAX - 1] if len(numbers) > REPLIES_MAX else None
    return Replies(tuple(map(read_entry, replies)), older_before)


def is_blocked_privately(store: Records, network: SocialNetwork, feed: FeedId) -> bool:
    """Return whether the viewer blocks a feed, but not publicly."""
    return feed in network.blocks and network.viewer not in _blockers(store, feed)


def _own_fields(
    store: Records, viewer: FeedId, feed: FeedId
) -> dict[tuple[str, FeedId], str | None]:
    """Return the name and description that the viewer and the feed itself have given the feed.

    The keys are pairs of field and author. A value is None if its author has removed it.
    """
    return {
        (str(field), FeedId(str(author))): claim_of(author, value, is_line=field == "name").value
        for field, author, value in store.views.read(
            "SELECT field, author, value FROM abouts WHERE subject = ?1"
            " AND field IN ('name', 'description') AND author IN (?1, ?2)",
            (feed, viewer),
        )
    }


def _description_by_others(store: Records, network: SocialNetwork, feed: FeedId) -> str | None:
    """Return the most frequent description by others; None if there is none.

    For the viewer and followed feeds, only descriptions by followed people count, so that a
    stranger cannot describe them.
    """
    rows = store.views.read(
        "SELECT author, value FROM abouts WHERE subject = ? AND field = 'description' LIMIT ?",
        (feed, PROFILE_CLAIMS_MAX),
    )
    claims = [claim_of(author, value, is_line=False) for author, value in rows]
    if feed in network.mine:  # the viewer, or somebody whom they follow
        claims = [claim for claim in claims if claim.author in network.follows]
    # ``choose_value`` prefers the viewer's text, then the described feed's. The caller has already
    # tried the viewer's, so the feed is passed for both.
    return choose_value(claims, feed, feed)


def _other_names(store: Records, feed: FeedId, network: SocialNetwork) -> tuple[OtherName, ...]:
    """Return the names that others gave, ordered by their nearest user, then by popularity.

    Names from the feed itself, the viewer and hidden people are left out. Among strangers, friends
    of friends are nearer.
    """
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
    friends_of_friends = introduced_since(store, network, authors - network.follows)
    sorted_namers = {
        name: nearest(feeds, network, friends_of_friends) for name, feeds in namers.items()
    }

    def rank(name: str) -> tuple[int, bool, int, str]:
        nearest_namer = sorted_namers[name][0]
        return (
            network.steps(nearest_namer),
            nearest_namer not in friends_of_friends,
            -len(sorted_namers[name]),
            name,
        )

    return tuple(
        OtherName(name, sorted_namers[name][:FEEDS_NAMED_MAX], len(sorted_namers[name]))
        for name in sorted(sorted_namers, key=rank)[:OTHER_NAMES_MAX]
    )


def introducers_and_mutual_friends(
    store: Records, network: SocialNetwork, feed: FeedId
) -> tuple[frozenset[FeedId], frozenset[FeedId]]:
    """Return the feed's followers whom the viewer follows, and the friends of both.

    The second set is part of the first: those whom the feed follows back, and who follow the
    viewer. Both are empty for the viewer's own feed.
    """
    if feed == network.viewer:
        return frozenset(), frozenset()
    subject_mark = feed_mark(feed)
    followed_by = _read_sources(
        store,
        "SELECT source FROM contacts INDEXED BY contacts_by_target WHERE target = ?1"
        " AND value = 1 AND source != ?2 AND source IN (SELECT value FROM json_each(?3))",
        (feed, subject_mark, network.follows_marked),
    )
    friends_of_feed = feeds_in(
        store.views.read(
            "SELECT target FROM json_each(?) t CROSS JOIN contacts"
            " ON source = ? AND target = t.value AND contacts.value = 1",
            (as_list(followed_by), subject_mark),
        )
    )
    in_common = _read_sources(
        store,
        "SELECT source FROM json_each(?) s CROSS JOIN contacts"
        " ON source = s.value AND target = ? AND contacts.value = 1",
        (as_numbers(list(map(feed_mark, friends_of_feed))), network.viewer),
    )
    return followed_by, in_common


def introduced_since(
    store: Records, network: SocialNetwork, among: Collection[FeedId], first_no: int = 0
) -> frozenset[FeedId]:
    """Return the feeds in ``among`` that one of the viewer's follows follows.

    With ``first_no``, only contact messages from that ``received_no`` on count.
    """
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
    return _read_sources(
        store,
        "SELECT source FROM contacts WHERE target = ? AND value = ? AND source != ?",
        (feed, BLOCKS, feed_mark(feed)),
    )


def _read_sources(store: Records, sql: str, bindings: Sequence[SqlValue]) -> frozenset[FeedId]:
    """Run a query for one column of marks, and return their feeds."""
    return frozenset(feeds_marked(store, (source for (source,) in store.views.read(sql, bindings))))


def _count_and_sample(feeds: Collection[FeedId]) -> Some:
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
    """What has been measured of a feed, from its first message up to ``sequence``."""

    cuts: int
    """How often the log had truncated any feed by then. If that changes, the totals are void."""
    sequence: int = 0
    size: int = 0
    blobs: frozenset[BlobId] = frozenset()
    """The linked files. Their sizes are not kept, since a file can arrive or be deleted later."""


_cache: WeakKeyDictionary[Peer, dict[FeedId, _Totals]] = WeakKeyDictionary()
"""The totals that each running peer has measured so far."""


def is_quick_to_measure(peer: Peer, feed: FeedId) -> bool:
    """Return whether so few of a feed's messages are unmeasured that a page can wait.

    Otherwise the profile page measures only when it is asked to.
    """
    return peer.log.received(feed) - _cached_totals(peer, feed).sequence <= QUICK_MESSAGES_MAX


def storage_of(peer: Peer, feed: FeedId) -> Storage:
    """Return the disk space that a feed takes. Thread-safe."""
    cached = _cached_totals(peer, feed)
    last = peer.log.received(feed)
    sequence = cached.sequence
    size = cached.size
    blobs = set(cached.blobs)
    while sequence < last and (run := peer.log.run_texts(feed, sequence + 1, last, RUN_BYTES)):
        data = b"".join(text for _key, text in run)
        sequence += len(run)
        size += len(data)
        blobs.update(BlobId(blob.decode()) for blob in _find_blob_ids(data))
    if sequence > cached.sequence:
        _cache.setdefault(peer, {})[feed] = _Totals(cached.cuts, sequence, size, frozenset(blobs))
    return Storage(size, sum(peer.blobs.size(blob) or 0 for blob in blobs))


def largest_first(peer: Peer) -> dict[FeedId, Storage]:
    """Measure every feed with stored messages, and return the largest first."""
    last_sequences = dict(peer.log.clock())
    sizes = {feed: storage_of(peer, feed) for feed, last in last_sequences.items() if last}
    return dict(sorted(sizes.items(), key=lambda pair: (-pair[1].total_bytes, pair[0])))


def _cached_totals(peer: Peer, feed: FeedId) -> _Totals:
    """Return what is measured of a feed; empty totals if any feed was truncated since."""
    cached = _cache.get(peer, {}).get(feed)
    cuts = peer.log.cuts
    return cached if cached is not None and cached.cuts == cuts else _Totals(cuts)
