"""Cards: the summaries of threads that a timeline, such as Home, shows to one viewer.

A card has the thread's first message (its *root*), the last replies in reading order, and counts.
``timeline.py`` passes ``make_page`` the threads in the order of the newest message that *bumps*
each, that is, moves it to the top. A page is made in two steps, to need few SQL statements: a
``Sketch`` of each thread is read from the view ``social_threads``, and then the messages of all
chosen sketches are read from the log at once.

A ``received_no``, and any name that ends in ``_no``, is a position in this peer's log. A *mark* is
the short form of an id that views store.

``network`` says what the viewer hides: people (blocked, muted, or blocked by others), muted threads
and muted words. A thread is left out if it is muted or its root is hidden. Hidden replies are left
out and counted, and a ``Cause`` says why. The fields of ``Card`` and ``Timeline`` are keys of a
page's JSON form.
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
"""The number of replies on a card: the last ones in reading order."""
REPLIES_SORTED_MAX = 60
"""How many of the newest replies are sorted to find the last ones; usually all there are."""
CARD_ROWS_MAX = 1_000
"""The newest posts of a thread that a card examines; older ones are only counted."""
THREADS_LOOKED_AT_MAX = 400
"""The most threads examined for one page, since a muted word may hide nearly all."""

Bump = tuple[bytes, int]
"""The mark of a thread, and the ``received_no`` of the newest message that bumps it."""


class Card(msgspec.Struct, frozen=True):
    """A thread on a timeline. All counts are of posts."""

    thread: MsgId
    root: Entry | Gap
    """The first message, or a ``Gap`` if that is not stored here."""
    reason: Reason
    """Why the thread is on this timeline."""
    replies: tuple[Entry, ...]
    reply_count: int
    """The number of replies that are not hidden."""
    hidden_count: int
    """The number of hidden replies. Muted words are looked for only in the newest ones."""
    unread_count: int
    """Includes the root, but no post that is deleted, or by the viewer or a hidden person."""
    read_to_no: int
    """How far the viewer has read the thread."""
    newest_no: int
    """The message that last bumped the thread."""
    thread_no: int
    """The newest post by anybody, even if it bumped nothing; ``newest_no`` if there is none."""
    causes: tuple[Cause, ...] = ()
    """The first few different reasons why replies are hidden."""

    def is_new(self, item: object, viewer: FeedId) -> bool:
        """Return whether to mark the card's root or one of its replies as unread."""
        return is_unread(item, viewer, self.read_to_no)

    @property
    def entries(self) -> list[Entry]:
        """The messages that the card shows."""
        return [item for item in (self.root, *self.replies) if isinstance(item, Entry)]

    @property
    def people(self) -> set[FeedId]:
        """Every feed that the card names, so that a page can look up their names at once."""
        in_messages = (feed for entry in self.entries for feed in named_in(entry))
        return {*self.reason.feeds, *self.reason.by, *named_by(self.causes), *in_messages}

    def among(self, by_message: Mapping[MsgId, object]) -> list[object]:
        """Return the value of each of the card's messages in a mapping, or None.

        A template adds these, such as the reactions, to the key under which it caches the rendered
        card.
        """
        return [by_message.get(entry.key) for entry in self.entries]


class Timeline(msgspec.Struct, frozen=True):
    """A page of cards."""

    cards: tuple[Card, ...]
    older_before: int | None
    """The cursor of the next page; None after the last."""
    newest_no: int
    """The first card's ``newest_no``, or 0. An open page counts what is bumped after it."""


class Row(msgspec.Struct, frozen=True):
    """A post's row in the threads view."""

    received_no: int
    feed: FeedId
    is_root: bool
    is_deleted: bool = False


class Sketch(msgspec.Struct, frozen=True):
    """What the view says about a thread, before the messages for its card are read."""

    mark: bytes
    """The mark of the thread."""
    newest_no: int
    root: Stored | int | MsgId
    """The root's ``received_no`` if it has a row, else the message, or its id if it is missing."""
    root_feed: FeedId | None
    """The root's author; None if the root is missing."""
    rows: tuple[Row, ...]
    """The thread's newest posts, newest first, also those of hidden people."""
    replies: tuple[Row, ...]
    """The newest ``rows`` that are replies by people who are not hidden."""


Why = Callable[[SocialNetwork, Sketch], Reason]
"""A function that explains why a card is shown."""


def make_page(
    store: Records, network: SocialNetwork, bumps: Iterator[Bump], limit: int, why: Why
) -> Timeline:
    """Return the cards of the first ``limit`` visible threads, and the cursor of the next page.

    ``bumps`` is read only as far as needed. If many threads are hidden, a page may be short or even
    empty, and still have a cursor.
    """
    limit = max(1, min(limit, CARDS_MAX))
    visible: list[Sketch] = []
    examined_count = 0
    older_before = None
    # One extra thread shows whether there is a next page.
    while len(visible) <= limit and (batch := list(islice(bumps, limit + 1 - len(visible)))):
        visible += _visible_sketches(store, network, batch)
        examined_count += len(batch)
        if examined_count >= THREADS_LOOKED_AT_MAX:
            _, older_before = batch[-1]
            break
    sketches = visible[:limit]
    numbers = [row.received_no for sketch in sketches for row in sketch.replies]
    numbers += [sketch.root for sketch in sketches if isinstance(sketch.root, int)]
    messages = {stored.received_no: stored for stored in store.log.at_numbers(numbers)}
    cards = []
    for sketch in sketches:
        root = messages.get(sketch.root) if isinstance(sketch.root, int) else sketch.root
        # The root may have been removed from the log since the view got its row.
        if root:
            cards.append(_card(store, network, sketch, root=root, messages=messages, why=why))
    return Timeline(
        tuple(cards),
        older_before=sketches[-1].newest_no if len(visible) > limit else older_before,
        newest_no=cards[0].newest_no if cards else 0,
    )


def muted_among(store: Records, network: SocialNetwork, marks: Sequence[bytes]) -> set[bytes]:
    """Return the threads among ``marks`` that are muted or whose root has a muted word.

    If any word is muted, those whose root has a hidden author are returned too.
    """
    muted = set(network.muted_marks.intersection(marks))
    if network.choices.words:
        roots = map(read_entry, store.log.with_marks(marks).values())
        muted.update(map(message_mark, causes_of(network, roots)))
    return muted


def _visible_sketches(
    store: Records, network: SocialNetwork, bumps: Sequence[Bump]
) -> Iterator[Sketch]:
    """Yield a sketch of each thread that is not hidden, in the same order."""
    muted = muted_among(store, network, [thread for thread, _ in bumps])
    bumps = [(thread, newest_no) for thread, newest_no in bumps if thread not in muted]
    rows: dict[bytes, list[Row]] = {thread: [] for thread, _ in bumps}
    for thread, received_no, author_mark, role, is_deleted in store.views.read(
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
        assert isinstance(thread, bytes), "the column holds marks"
        assert isinstance(received_no, int), "the column holds integers"
        assert isinstance(author_mark, int), "the column holds marks"
        if (feed := store.log.feed_of(author_mark)) is not None:
            row = Row(received_no, feed, is_root=role == BEGINS, is_deleted=bool(is_deleted))
            rows[thread].append(row)
    root_rows = {thread: row for thread, posts in rows.items() for row in posts if row.is_root}
    # Side threads, and threads whose root is not a post, have no row for their root. In a
    # thread longer than ``CARD_ROWS_MAX``, that row may not have been read.
    stored_roots = store.log.with_marks([thread for thread in rows if thread not in root_rows])
    for thread, newest_no in bumps:
        root: Stored | int | MsgId | None
        root_feed = None
        if root_row := root_rows.get(thread):
            root = root_row.received_no
            root_feed = root_row.feed
        elif stored_root := stored_roots.get(thread):
            root = stored_root
            root_feed = stored_root.author
        else:
            root = _missing_root_id(store, thread, newest_no)
        if root is None or root_feed in network.hidden:
            continue
        visible = (
            row for row in rows[thread] if not row.is_root and row.feed not in network.hidden
        )
        yield Sketch(
            mark=thread,
            newest_no=newest_no,
            root=root,
            root_feed=root_feed,
            rows=tuple(rows[thread]),
            replies=tuple(islice(visible, REPLIES_SORTED_MAX)),
        )


def _missing_root_id(store: Records, thread_mark: bytes, reply_no: int) -> MsgId | None:
    """Return the full id of a root that is not stored; None if the reply is gone too.

    The view has only the root's mark, but the reply names the id as its ``root`` or ``fork``.
    """
    positions = [read_entry(stored).place for stored in store.log.at_numbers([reply_no])]
    named_ids = (key for position in positions for key in (position.root, position.fork))
    return next((key for key in named_ids if key and message_mark(key) == thread_mark), None)


def _card(
    store: Records,
    network: SocialNetwork,
    sketch: Sketch,
    *,
    root: Stored | MsgId,
    messages: Mapping[int, Stored],
    why: Why,
) -> Card:
    """Build a card. ``root`` is an id if it is missing; ``messages`` is by ``received_no``."""
    rows = sketch.rows
    thread = root.key if isinstance(root, Stored) else root
    numbers = {row.received_no for row in rows}
    if isinstance(root, Stored):
        numbers.add(root.received_no)
    read_to_no = read_mark(store, thread, numbers)
    # A reply may have been removed from the log since.
    newest_replies = [stored for row in sketch.replies if (stored := messages.get(row.received_no))]
    # These replies have no hidden authors, so only a muted word can hide one.
    word_causes = (
        causes_of(network, map(read_entry, newest_replies)) if network.choices.words else {}
    )
    author_causes = [network.cause_of(row.feed) for row in rows if row.feed in network.hidden]
    hidden_count = len(author_causes) + len(word_causes)
    all_replies_count = sum(not row.is_root for row in rows)
    # The rows may have been cut off, so count in the view. Every role but 0 is a reply.
    if len(rows) == CARD_ROWS_MAX:
        sql = "SELECT count(*) FROM social_threads WHERE thread = ? AND is_post = 1 AND role > 0"
        (all_replies_count,) = read_numbers(store, sql, sketch.mark)
    return Card(
        thread=thread,
        root=titled(store, read_entry(root)) if isinstance(root, Stored) else Gap(root),
        reason=why(network, sketch),
        replies=_last_replies(
            {reply.key: reply for reply in newest_replies if reply.key not in word_causes}
        ),
        reply_count=all_replies_count - hidden_count,
        hidden_count=hidden_count,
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
        causes=tuple(dict.fromkeys([*filter(None, author_causes), *word_causes.values()]))[
            :NAMED_MAX
        ],
    )


def _last_replies(candidates: Mapping[MsgId, Stored]) -> tuple[Entry, ...]:
    """Return the replies to show: the last ``REPLIES_SHOWN`` in reading order.

    In that order, a reply comes after the messages that it links to.
    """
    if len(candidates) < 2:
        return tuple(map(read_entry, candidates.values()))
    # As ``Entry.message``, but without decoding the replies that are not shown. So the claimed
    # time, which only breaks ties between equal times of receipt, is given as 0.
    in_order = sort_thread(
        ThreadMessage(reply.key, message_links(reply.signed.data), reply.received_ms, 0.0)
        for reply in candidates.values()
    )
    return tuple(read_entry(candidates[reply.key]) for reply in in_order[-REPLIES_SHOWN:])


def cut_to_page_size(timeline: Timeline) -> Timeline:
    """Return the first cards that fit on a web page, at least one; the rest go to the next."""
    size = 0
    for index, card in enumerate(timeline.cards):
        size += sum(MESSAGE_MARKUP_BYTES + len(entry.stored.data) for entry in card.entries)
        if index and size > PAGE_BYTES_MAX:
            fitting = timeline.cards[:index]
            return Timeline(fitting, fitting[-1].newest_no, timeline.newest_no)
    return timeline


def is_mentioned(feed: FeedId, content: JsonValue) -> bool:
    """Return whether a message's content mentions a person."""
    mentions = content.get("mentions") if isinstance(content, dict) else None
    return isinstance(mentions, list) and feed in map(link_of, mentions)


def without_requests(card: Card, peer: Peer) -> Card | None:
    """Return a card without its requests, for Home or the owner's profile; None to drop it.

    A *request* is a post that somebody unknown addresses to the owner: a mention, or a reply to a
    message of the owner's that is deleted or starts no thread, such as a follow. Known are the
    people whom the owner follows, and the members of the owner's circles and groups. Home lists
    friends of friends, so it would otherwise show their requests. The card's counts stay as they
    are.
    """
    root = card.root
    known = peer.known()
    is_own = isinstance(root, Entry) and root.author == peer.id
    is_thread = (
        isinstance(root, Entry)
        and root.change != "deleted"
        and root.type in {"post", *peer.home_types()}
    )
    # Anybody may answer in a thread that the owner has started.
    if is_own and is_thread:
        return card

    def is_request(entry: Entry) -> bool:
        return entry.author not in known and (is_own or is_mentioned(peer.id, entry.content))

    replies = tuple(filterfalse(is_request, card.replies))
    if isinstance(root, Entry) and is_request(root):
        # The root cannot be left out alone. It stays if a known person's reply is shown.
        is_kept = any(reply.author in known for reply in replies)
    else:
        # A root that is missing, deleted or starts no thread is dropped if all its shown replies
        # were requests.
        is_kept = is_thread or bool(replies) or not card.replies
    return replace(card, replies=replies) if is_kept else None


def causes_on(network: SocialNetwork, timeline: Timeline) -> dict[MsgId, Cause]:
    """Return why messages would normally be hidden, for a page that was made to show them.

    Pass the viewer's real network. The cause of a muted thread is under the id of its root.
    """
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
    """Yield an entry's author, the person whom it follows or names, and those it mentions."""
    yield entry.author
    if person := person_in(entry):
        yield person
    for mention in entry.mentions:
        if mention.link.startswith("@"):
            yield FeedId(mention.link)
