"""Cards: the summaries of threads that a timeline shows to one viewer.

A card has the root, the last replies in reading order, and counts. Hidden messages are left out and
counted separately.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from itertools import filterfalse, islice

import msgspec
from msgspec.structs import replace

from lichen.apps.social.api import Reason
from lichen.apps.social.queries.entries import (
    Gap,
    causes_of,
    is_unread,
    named_by,
    person_in,
    read_mark,
    read_numbers,
    titled,
)
from lichen.apps.social.rules import sort_thread
from lichen.apps.social.view import BEGINS
from lichen.feed.canonical import JsonValue
from lichen.feed.marks import message_mark
from lichen.feed.message import FeedId, MsgId
from lichen.feed.threads import ThreadMessage, message_links
from lichen.people.mutes import NAMED_MAX
from lichen.people.network import as_hex
from lichen.people.records import Records
from lichen.sdk import Cause, Peer, SocialNetwork, Stored, link_of
from lichen.sdk.web import Entry, read_entry

CARDS_MAX = 100
"""The most cards on one page."""
PAGE_BYTES_MAX = 74_000
"""The estimated HTML size of the cards on one page, which keeps the whole page under 100 kB."""
MESSAGE_MARKUP_BYTES = 1_700
"""The HTML that a message needs beyond its signed size: author, time and buttons."""
REPLIES_SHOWN = 2
"""The number of final replies on a card."""
REPLIES_SORTED_MAX = 60
"""The newest replies that are sorted to find the final ones; usually the whole thread."""
CARD_ROWS_MAX = 1_000
"""The newest posts of a thread that a card examines; older ones are only counted."""
THREADS_LOOKED_AT_MAX = 400
"""The most threads examined for one page, since a muted word may hide nearly all."""

Found = tuple[bytes, int]
"""The mark of a thread, and the ``received_no`` of the newest message that bumps it."""


class Card(msgspec.Struct, frozen=True):
    """A thread on a timeline. ``newest_no`` is the message that last bumped it.

    All counts are of posts. ``reply_count`` excludes the ``hidden_count`` replies hidden for
    ``causes``. ``unread_count`` includes the root, but no own or deleted post. ``thread_no`` is
    the newest post of all, to which the read mark can be set.
    """

    thread: MsgId
    root: Entry | Gap
    reason: Reason
    replies: tuple[Entry, ...]
    reply_count: int
    hidden_count: int
    unread_count: int
    read_to_no: int
    newest_no: int
    thread_no: int
    causes: tuple[Cause, ...] = ()

    def is_new(self, item: object, viewer: FeedId) -> bool:
        """Return whether to mark one of its messages as unread."""
        return is_unread(item, viewer, self.read_to_no)

    @property
    def entries(self) -> list[Entry]:
        """The messages that it shows."""
        return [each for each in (self.root, *self.replies) if isinstance(each, Entry)]

    @property
    def people(self) -> set[FeedId]:
        """Every feed that it names: authors, repliers and mentions."""
        named = (feed for entry in self.entries for feed in named_in(entry))
        return {*self.reason.feeds, *self.reason.by, *named_by(self.causes), *named}

    def among(self, by_message: Mapping[MsgId, object]) -> list[object]:
        """Look up each of the card's messages in a mapping."""
        return [by_message.get(entry.key) for entry in self.entries]


class Timeline(msgspec.Struct, frozen=True):
    """A page of cards. ``older_before`` is the cursor of the next page, None after the last.

    ``newest_no`` is the starting point for ``count_fresh``; 0 if the page is empty.
    """

    cards: tuple[Card, ...]
    older_before: int | None
    newest_no: int


class Row(msgspec.Struct, frozen=True):
    """A post's row in the threads view."""

    received_no: int
    feed: FeedId
    is_root: bool
    is_deleted: bool = False


class Sketch(msgspec.Struct, frozen=True):
    """A card's rows from the view, before its messages are read.

    ``root`` is the message, or its ``received_no`` if a row has that, or its id if it is missing.
    """

    mark: bytes
    newest_no: int
    root: Stored | int | MsgId
    root_feed: FeedId | None
    rows: tuple[Row, ...]
    replies: tuple[Row, ...]


Why = Callable[[SocialNetwork, Sketch], Reason]
"""A function that explains why a card is shown."""


def make_page(
    store: Records, network: SocialNetwork, found: Iterator[Found], limit: int, why: Why
) -> Timeline:
    """Return the cards of the first visible threads, and the cursor of the next page."""
    limit = max(1, min(limit, CARDS_MAX))
    chosen: list[Sketch] = []
    looked_at = 0
    older_before = None
    # One extra thread shows whether there is a next page.
    while len(chosen) <= limit and (some := list(islice(found, limit + 1 - len(chosen)))):
        chosen += _sketches(store, network, some)
        looked_at += len(some)
        if looked_at >= THREADS_LOOKED_AT_MAX:
            older_before = some[-1][1]
            break
    sketches = chosen[:limit]
    numbers = [row.received_no for sketch in sketches for row in sketch.replies]
    numbers += [sketch.root for sketch in sketches if isinstance(sketch.root, int)]
    messages = {stored.received_no: stored for stored in store.log.at_numbers(numbers)}
    cards = tuple(
        _card(store, network, sketch, root, messages, why)
        for sketch in sketches
        if (root := messages.get(sketch.root) if isinstance(sketch.root, int) else sketch.root)
    )
    return Timeline(
        cards,
        older_before=sketches[-1].newest_no if len(chosen) > limit else older_before,
        newest_no=cards[0].newest_no if cards else 0,
    )


def muted_among(store: Records, network: SocialNetwork, marks: Sequence[bytes]) -> set[bytes]:
    """Return the threads among ``marks`` that are muted or whose root has a muted word."""
    muted = set(network.muted_marks.intersection(marks))
    if network.choices.words:
        roots = map(read_entry, store.log.with_marks(marks).values())
        muted.update(map(message_mark, causes_of(network, roots)))
    return muted


def _sketches(store: Records, network: SocialNetwork, found: Sequence[Found]) -> Iterator[Sketch]:
    """Read the rows of threads, and skip the hidden threads."""
    muted = muted_among(store, network, [mark for mark, _ in found])
    found = [each for each in found if each[0] not in muted]
    rows: dict[bytes, list[Row]] = {mark: [] for mark, _ in found}
    for mark, number, whose, role, is_deleted in store.views.read(
        "SELECT thread, received_no, feed, role, EXISTS (SELECT 1 FROM revisions"
        "  WHERE original = social_threads.received_no AND is_deletion = 1) FROM json_each(?) t"
        " CROSS JOIN social_threads ON thread = unhex(t.value) AND is_post = 1"
        # In a very long thread, only the newest posts are examined.
        " AND received_no >= ifnull((SELECT received_no FROM social_threads"
        "  WHERE thread = unhex(t.value) AND is_post = 1"
        "  ORDER BY received_no DESC LIMIT 1 OFFSET ?), 0)"
        " ORDER BY t.key, received_no DESC",
        (as_hex(rows), CARD_ROWS_MAX - 1),
    ):
        assert isinstance(mark, bytes), "the column holds marks"
        assert isinstance(number, int), "the column holds integers"
        assert isinstance(whose, int), "the column holds marks"
        if (feed := store.log.feed_of(whose)) is not None:
            rows[mark].append(Row(number, feed, role == BEGINS, bool(is_deleted)))
    starts = {mark: row for mark, of_thread in rows.items() for row in of_thread if row.is_root}
    # Side threads, and threads whose root is not a post, have no row for their root.
    others = store.log.with_marks([mark for mark in rows if mark not in starts])
    for mark, newest_no in found:
        row = starts.get(mark)
        other = others.get(mark)
        root_feed = row.feed if row else other.author if other else None
        root = row.received_no if row else other or _root_named(store, mark, newest_no)
        if root is None or root_feed in network.hidden:
            continue
        visible = (r for r in rows[mark] if not r.is_root and r.feed not in network.hidden)
        yield Sketch(
            mark,
            newest_no,
            root,
            root_feed,
            tuple(rows[mark]),
            tuple(islice(visible, REPLIES_SORTED_MAX)),
        )


def _root_named(store: Records, mark: bytes, number: int) -> MsgId | None:
    """Return a message's ``root`` or ``fork`` that has this mark; None if the message is gone."""
    places = [read_entry(stored).place for stored in store.log.at_numbers([number])]
    named = (thread for place in places for thread in (place.root, place.fork))
    return next((each for each in named if each and message_mark(each) == mark), None)


def _card(
    store: Records,
    network: SocialNetwork,
    sketch: Sketch,
    root: Stored | MsgId,
    messages: Mapping[int, Stored],
    why: Why,
) -> Card:
    rows = sketch.rows
    thread = root.key if isinstance(root, Stored) else root
    numbers = {row.received_no for row in rows}
    if isinstance(root, Stored):
        numbers.add(root.received_no)
    read_to_no = read_mark(store, thread, numbers)
    # A reply may have been removed from the log since.
    last = [stored for row in sketch.replies if (stored := messages.get(row.received_no))]
    worded = causes_of(network, map(read_entry, last)) if network.choices.words else {}
    causes = [network.cause_of(row.feed) for row in rows if row.feed in network.hidden]
    hidden = len(causes) + len(worded)
    replies = sum(not row.is_root for row in rows)
    if len(rows) == CARD_ROWS_MAX:
        sql = "SELECT count(*) FROM social_threads WHERE thread = ? AND is_post = 1 AND role > 0"
        (replies,) = read_numbers(store, sql, sketch.mark)
    return Card(
        thread=thread,
        root=titled(store, read_entry(root)) if isinstance(root, Stored) else Gap(root),
        reason=why(network, sketch),
        replies=_last_replies({each.key: each for each in last if each.key not in worded}),
        reply_count=replies - hidden,
        hidden_count=hidden,
        unread_count=sum(
            row.received_no > read_to_no
            and not row.is_deleted
            and row.feed != network.viewer
            and row.feed not in network.hidden
            for row in rows
        ),
        read_to_no=read_to_no,
        newest_no=sketch.newest_no,
        thread_no=rows[0].received_no if rows else sketch.newest_no,
        causes=tuple(dict.fromkeys([*filter(None, causes), *worded.values()]))[:NAMED_MAX],
    )


def _last_replies(candidates: Mapping[MsgId, Stored]) -> tuple[Entry, ...]:
    """Read the replies that are shown: the last in reading order."""
    if len(candidates) < 2:
        return tuple(map(read_entry, candidates.values()))
    # As ``Entry.message``, but without decoding the replies that are not shown.
    in_order = sort_thread(
        ThreadMessage(each.key, message_links(each.signed.data), each.received_ms, 0.0)
        for each in candidates.values()
    )
    return tuple(read_entry(candidates[each.key]) for each in in_order[-REPLIES_SHOWN:])


def fitted(timeline: Timeline) -> Timeline:
    """Return the first cards that fit on a web page, at least one; the rest go to the next."""
    size = 0
    for place, card in enumerate(timeline.cards):
        size += sum(MESSAGE_MARKUP_BYTES + len(entry.stored.data) for entry in card.entries)
        if place and size > PAGE_BYTES_MAX:
            fitting = timeline.cards[:place]
            return Timeline(fitting, fitting[-1].newest_no, timeline.newest_no)
    return timeline


def is_mentioned(feed: FeedId, content: JsonValue) -> bool:
    """Return whether a message's content mentions a person."""
    mentions = content.get("mentions") if isinstance(content, dict) else None
    return isinstance(mentions, list) and feed in map(link_of, mentions)


def without_requests(card: Card, peer: Peer) -> Card | None:
    """Return a card without the posts that unknown people address to the owner, or None.

    Those are mentions, and replies to a message of the owner's that is deleted or starts no thread.
    """
    root = card.root
    known = peer.known()
    is_own = isinstance(root, Entry) and root.author == peer.id
    is_thread = (
        isinstance(root, Entry)
        and root.change != "deleted"
        and root.type in {"post", *peer.home_types()}
    )
    if is_own and is_thread:
        return card

    def is_request(entry: Entry) -> bool:
        return entry.author not in known and (is_own or is_mentioned(peer.id, entry.content))

    replies = tuple(filterfalse(is_request, card.replies))
    if isinstance(root, Entry) and is_request(root):
        is_kept = any(each.author in known for each in replies)
    else:
        is_kept = is_thread or bool(replies) or not card.replies
    return replace(card, replies=replies) if is_kept else None


def causes_on(network: SocialNetwork, timeline: Timeline) -> dict[MsgId, Cause]:
    """Return the causes for the messages on an unfiltered page that are normally hidden."""
    causes: dict[MsgId, Cause] = {}
    for card in timeline.cards:
        if muted := network.cause_of(None, thread=card.thread):
            causes[card.thread] = muted
        causes |= causes_of(network, (card.root, *card.replies))
    return causes


def people_of(timeline: Timeline) -> frozenset[FeedId]:
    """Return every feed that a page of cards names."""
    return frozenset(feed for card in timeline.cards for feed in card.people)


def named_in(entry: Entry) -> Iterator[FeedId]:
    """Yield the feeds that an entry names: its author, its subject and its mentions."""
    yield entry.author
    if person := person_in(entry):
        yield person
    for mention in entry.mentions:
        if mention.link.startswith("@"):
            yield FeedId(mention.link)
