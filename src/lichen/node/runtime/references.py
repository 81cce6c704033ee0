"""References to own messages, as evidence that their authors have the own feed.

``node/interface/delivery.py`` shows whether a private message has reached its readers. A reader who
never connects to this peer gives no receipt, but a reply or a reaction shows the same. Feeds are
replicated in order, so whoever has one message has all earlier ones.

Only references that a program takes from a stored message count. A ``root`` does not, because it is
copied from other replies, and neither does a mention, because an id can be pasted.

Public references are in the view ``links``, and ``ReferencesView`` indexes those of decrypted
messages. Both store *marks*, short numbers in place of ids, and name a message by ``received_no``,
its position in the log.
"""

from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import suppress

import apsw
import orjson

from lichen.feed.marks import feed_mark, link_mark
from lichen.feed.message import FeedId
from lichen.store.errors import StoreError
from lichen.store.store import Store
from lichen.store.views.base import IndexView, kept_path, links_in
from lichen.store.views.private import PRIVATE_FILE
from lichen.store.views.queries import EVERYTHING, Views
from lichen.store.views.rows import FoldRow, delete_rows
from lichen.words import N_

PROOFS = ("branch", "vote.link", "quote", "tangles.group.previous", "tangles.members.previous")
"""The key paths of a reply, a reaction, a quote, and the newest messages known in a group."""
BATCH = 200
"""Own messages whose references are read at once."""
_PROVING_FIELDS = frozenset(path.partition(".")[0] for path in PROOFS)
"""The top-level fields of ``PROOFS``. A content with none of them need not be searched."""
_PUBLIC_PROOFS = orjson.dumps([*map(kept_path, PROOFS)]).decode()
"""``PROOFS`` as the table ``links`` stores them, as a JSON list for a query."""


class ReferencesView:
    """Which messages the authors of private messages had, and who has written in which group."""

    name = "private_references"
    title = N_("Delivery of private messages")
    version = 1
    schema = """
        CREATE TABLE private_references(
            target INTEGER NOT NULL, received_no INTEGER NOT NULL, feed INTEGER NOT NULL,
            PRIMARY KEY(target, received_no)) STRICT, WITHOUT ROWID;
        CREATE TABLE group_authors(
            feed INTEGER NOT NULL, group_id INTEGER NOT NULL, received_no INTEGER NOT NULL,
            PRIMARY KEY(feed, group_id, received_no)) STRICT, WITHOUT ROWID;
        """

    def fold(self, db: apsw.Connection, rows: Sequence[FoldRow]) -> None:
        """Index the references and the group of each message."""
        db.executemany(
            "INSERT OR IGNORE INTO private_references VALUES(?,?,?)",
            [
                (link_mark(target), row.received_no, feed_mark(row.author))
                for row in rows
                for target in _proved_by(row)
            ],
        )
        db.executemany(
            "INSERT OR IGNORE INTO group_authors VALUES(?,?,?)",
            [
                (feed_mark(row.author), link_mark(row.group), row.received_no)
                for row in rows
                if row.group is not None
            ],
        )

    def unfold(self, db: apsw.Connection, numbers: Sequence[int]) -> None:
        """Remove the messages with these ``received_no``, by a full scan."""
        delete_rows(db, numbers, "private_references", "group_authors")


def _proved_by(row: FoldRow) -> set[str]:
    """Return the ids of messages that the author of this one must have had.

    A group's root does not count, since its id is in the invitation.
    """
    if isinstance(row.content, str) or _PROVING_FIELDS.isdisjoint(row.content):
        return set()
    links = links_in(row.content)
    roots = {target for target, path in links if path == "tangles.group.root"}
    return {target for target, path in links if path in PROOFS} - roots


def has_written_in(views: Views, feed: FeedId, group: str) -> bool:
    """Return whether somebody has written in a group, which shows that they have joined it."""
    query = "SELECT 1 FROM group_authors WHERE feed = ? AND group_id = ? LIMIT 1"
    return bool(views.read(query, (feed_mark(feed), link_mark(group))))


class References:
    """Finds the newest own message that somebody has referred to. Thread-safe.

    A public reference counts only if ``replicates_own`` holds for its author, because the
    JavaScript plugin ssb-ooo fetches single public messages of feeds that are not replicated.
    """

    __slots__ = ("_known", "_own", "_replicates_own", "_store")

    def __init__(self, store: Store, own: FeedId, replicates_own: Callable[[FeedId], bool]) -> None:
        self._store = store
        self._own = own
        self._replicates_own = replicates_own
        self._known: dict[FeedId, tuple[int, int, tuple[int, int]]] = {}
        """The last search for each author, so that it is repeated only if it could find more.

        It has the highest own sequence referred to, the lowest one that was searched, and the
        lengths that the author's feed and the own feed had then.
        """

    def authors(self, feeds: Collection[FeedId], sequence: int) -> set[FeedId]:
        """Return those feeds that refer to the own message with this sequence, or a later one."""
        log = self._store.log
        referring = set()
        to_search = {}
        for feed in feeds:
            lengths_now = log.received(feed), log.received(self._own)
            referred_sequence, searched_from, lengths_then = self._known.get(feed, (0, 0, None))
            if referred_sequence >= sequence:
                referring.add(feed)
            # An empty feed refers to nothing. Another is searched if a feed has changed, or if the
            # last search did not go back far enough.
            elif lengths_now[0] and (lengths_then != lengths_now or searched_from > sequence):
                to_search[feed] = referred_sequence, lengths_now
        if to_search:
            with suppress(StoreError):  # a view is being rebuilt
                is_complete = not self._store.views.behind(IndexView.name, ReferencesView.name)
                newest = self._search({*to_search}, sequence)
                referring |= newest.keys()
                for feed, (referred_sequence, lengths_now) in to_search.items():
                    # Views that are behind may lack a reference. ``EVERYTHING`` is above every
                    # sequence, so the next call searches again.
                    searched_from = sequence if is_complete else EVERYTHING
                    self._known[feed] = (
                        newest.get(feed, referred_sequence),
                        searched_from,
                        lengths_now,
                    )
        return referring

    def _search(self, feeds: set[FeedId], first: int) -> dict[FeedId, int]:
        """Return the newest own sequence, from ``first`` on, that each of the feeds refers to.

        It reads the own feed backwards, and stops once every feed has one. A feed without one is
        left out.
        """
        log = self._store.log
        newest = dict[FeedId, int]()
        public_authors = {*filter(self._replicates_own, feeds)}
        for last in range(log.received(self._own), first - 1, -BATCH):
            run = log.run(self._own, max(first, last - BATCH + 1), last, EVERYTHING)
            sequences = {link_mark(stored.key): stored.sequence for stored in run}
            for target, feed in self._references([*sequences], public_authors):
                if feed is not None and feed in feeds:
                    newest[feed] = max(newest.get(feed, 0), sequences[target])
            if len(newest) == len(feeds):
                break
        return newest

    def _references(
        self, targets: list[int], public_authors: set[FeedId]
    ) -> Iterator[tuple[int, FeedId | None]]:
        """Yield the target's mark and the author for each reference to these marks.

        The author is None if it is unknown, or if the reference is public and its author is not
        among ``public_authors``.
        """
        log = self._store.log
        targets_json = orjson.dumps(targets).decode()
        if public_authors:
            # CROSS JOIN and the plus sign make SQLite look up by target, instead of choosing
            # another plan.
            links = self._store.views.read(
                "SELECT target, received_no FROM json_each(?) asked CROSS JOIN links"
                " ON target = asked.value WHERE +rel IN (SELECT value FROM json_each(?))",
                (targets_json, _PUBLIC_PROOFS),
            )
            sources = log.at_numbers([*{int(number or 0) for _, number in links}])
            authors = {
                source.received_no: source.author
                for source in sources
                if source.author in public_authors
            }
            yield from ((int(mark or 0), authors.get(int(number or 0))) for mark, number in links)
        if private := self._store.extra_views.get(PRIVATE_FILE):
            rows = private.read(
                "SELECT target, feed FROM json_each(?) asked"
                " CROSS JOIN private_references ON target = asked.value",
                (targets_json,),
            )
            yield from ((int(mark or 0), log.feed_of(int(feed or 0))) for mark, feed in rows)
