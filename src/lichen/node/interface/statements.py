"""Reads public and private messages by subject, for rules whose results must never be retracted.

A *statement* is a public or decrypted message as it was signed. An app declares a
``StatementIndex``, whose two *views* (database tables built from the log) file each statement under
some *subjects*, such as the id of its circle or poll. ``Peer.statements`` returns the reader, which
parses the statements of a subject and caches the result.

Views *fold* (index) the newest messages first, so a later message of a feed can be in a view before
an earlier one. The view then has a *gap*; without any it is *unbroken*. A rule that saw the later
message alone could give a result that it must retract. So a reader of this module sees only an
unbroken beginning of each feed, as if the rest had not arrived yet. For the same reason it sees
nothing under a group's key until that key was tried on the whole log.

A ``received_no`` is a message's position in this peer's log.
"""

from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import suppress
from threading import RLock
from typing import NamedTuple, Protocol, cast

from lichen.feed.boxes.later_keys import FIRST_KEY
from lichen.feed.circles import MEMBER
from lichen.feed.group_access import Visibility, silenced
from lichen.feed.message import FeedId
from lichen.feed.statements import Statement, group_of_readers
from lichen.node.errors import ApiError
from lichen.node.private.messages import PrivateMessages
from lichen.store.log import Log
from lichen.store.views.access import ACCESS, exceptions_among, keys_tried
from lichen.store.views.groups import groups_read
from lichen.store.views.queries import Views
from lichen.store.views.statements import StatementsView, SubjectsOf

SUBJECTS_CACHED_MAX = 20_000
"""If more subjects than this are cached when the views change, the whole cache is dropped."""


class StatementIndex:
    """Declares a public and a private view that file the messages of some types under ids.

    Put ``public`` into ``App.views`` and ``private`` into ``App.private_views``, and read both with
    ``Peer.statements``. ``subjects_of`` returns the ids for a message; values that are no texts are
    ignored. Raise ``version`` to have both views rebuilt.
    """

    def __init__(
        self,
        name: str,
        title: str,
        types: Collection[str],
        subjects_of: SubjectsOf,
        version: int = 1,
    ) -> None:
        shared = (title, frozenset(types), subjects_of)
        self.public = StatementsView(name, *shared, version=version, is_private=False)
        self.private = StatementsView(f"{name}_private", *shared, version=version, is_private=True)


class _Source(Protocol):
    """What is needed here of a ``Peer``."""

    @property
    def log(self) -> Log: ...
    @property
    def views(self) -> Views: ...
    @property
    def private(self) -> PrivateMessages: ...
    async def folded(self, *views: str) -> None: ...


class _Mark(NamedTuple):
    """What a reader could see at one time. Callers keep it for ``changed_since``."""

    epoch: object
    """``Statements._epoch`` at that time."""
    seen: dict[str, int]
    """For each view's name, the ``received_no`` up to which it was read."""
    digest: int | None
    """The sum of a hash for each message up to ``seen``; None if a view was incomplete."""


class Statements:
    """The messages of a ``StatementIndex``. Reading is thread-safe.

    Private ones are left out for a caller who may not read them. So are those that a group does
    not show, except what the check of a poll needs: see ``Statement.is_silenced``.
    """

    def __init__(self, peer: _Source, index: StatementIndex) -> None:
        self._peer = peer
        self._index = index
        self._lock = RLock()
        self._cache: dict[str, dict[object, object]] = {}
        """For each subject, the result of each ``parse`` function."""
        self._basis: object = None
        """The state of the views at the last refresh. It changes with every new message."""
        self._epoch: object = None
        """What can change how earlier messages are read. When it changes, the cache is dropped."""
        self._is_unbroken = False
        """No view had a gap at the last refresh."""
        self._seen: dict[str, int] = {}
        """For each view, the ``received_no`` up to which the cache reflects it."""
        self._groups: set[str] = set()
        """The groups whose first key was tried on the whole log."""
        self._keys: set[str] = set()
        """The hashes of the keys that were tried on the whole log. A group can change its key."""

    async def folded(self) -> None:
        """Wait briefly until both views have the newest messages."""
        await self._peer.folded(self._index.public.name)
        # Raised for a caller who may not read private messages.
        with suppress(ApiError):
            await self._peer.private.folded(self._index.private.name)

    def is_complete(self) -> bool:
        """Return whether both views have the whole log."""
        last_no = self._peer.log.last_no
        view_pairs = self._view_pairs()
        # The view ``ACCESS``, beside the private one, says which messages a group shows.
        has_visibilities = all(views.shows(ACCESS, last_no) for _view, views in view_pairs[1:])
        return has_visibilities and all(
            views.shows(view.name, last_no) for view, views in view_pairs
        )

    def has_feed(self, feed: FeedId) -> bool:
        """Return whether both views have all stored messages of a feed."""
        last = self._peer.log.received(feed)
        return all(views.indexed_to(view.name, feed) >= last for view, views in self._view_pairs())

    def has_private(self) -> bool:
        """Return whether the caller may read private messages."""
        return len(self._view_pairs()) > 1

    def version(self) -> object:
        """Return a value that changes when the result of ``read`` may have changed."""
        return [_version(views, view.name) for view, views in self._view_pairs()]

    def read[Parsed](
        self, subject: str, parse: Callable[[str, Sequence[Statement]], Parsed]
    ) -> Parsed:
        """Return ``parse(subject, statements)`` for the messages that are filed under a subject.

        The same object is returned until these messages change, so ``parse`` must be a pure
        function that is defined once.
        """
        with self._lock:
            view_pairs = self._view_pairs()
            self._refresh(view_pairs)
            cached = self._cache.setdefault(subject, {})
            if parse not in cached:
                statements = [
                    statement
                    for view, views in view_pairs
                    for statement in self._visible_statements(view, views, subject)
                ]
                cached[parse] = parse(subject, statements)
            return cast("Parsed", cached[parse])

    def release(self, subject: str) -> None:
        """Free the memory of what ``read`` has returned for a subject."""
        with self._lock:
            self._cache.pop(subject, None)

    def changed_since(self, mark: object) -> tuple[object, Sequence[str] | None]:
        """Return a mark for the present, and the subjects with new messages since an earlier one.

        A mark is an opaque value to pass to the next call. The subjects are None if any may have
        changed, or ``mark`` is None. Changes to earlier messages are reported once the views have
        no gaps.
        """
        with self._lock:
            view_pairs = self._view_pairs()
            self._refresh(view_pairs)
            old = mark if isinstance(mark, _Mark) and mark.digest is not None else None
            if old and (old.epoch, old.seen) == (self._epoch, self._seen):
                return old, ()
            digest = None
            if self._has_reached(old.seen if old else {}):
                # A new epoch need not have changed these messages, as when the key of an unrelated
                # group has arrived. The digest of the part that the old mark covers tells.
                if old and old.epoch != self._epoch and old.digest != self._digest({}, old.seen):
                    old = None
                if old:  # a digest is a sum, so only the new part has to be read
                    digest = self._digest(old.seen, self._seen) + (old.digest or 0)
                else:
                    digest = self._digest({}, self._seen)
            new = _Mark(self._epoch, self._seen, digest)
            if old is None:
                return new, None
            return new, [
                subject
                for view, views in view_pairs
                for subject in view.subjects_after(views, old.seen.get(view.name, 0))
            ]

    def holds(self, mark: object) -> bool:
        """Return whether the views had no gaps at a mark, and have only grown since.

        Only then may a caller keep what it has read after taking the mark, and update that with
        ``changed_since``.
        """
        with self._lock:
            self._refresh(self._view_pairs())
            if not isinstance(mark, _Mark) or mark.digest is None:
                return False
            return mark.epoch == self._epoch and self._has_reached(mark.seen)

    def _has_reached(self, seen: dict[str, int]) -> bool:
        """Return whether the views have no gaps, and each reaches ``seen`` or the log's end."""
        last_no = self._peer.log.last_no
        reached = (self._seen.get(name, 0) >= min(seen[name], last_no) for name in seen)
        return self._is_unbroken and all(reached)

    def _digest(self, after: dict[str, int], last: dict[str, int]) -> int:
        """Add up hashes of all that decides how the messages in a part of the log are read.

        ``after`` and ``last`` bound that part for each view, by ``received_no``; a missing entry is
        0.
        """
        total = 0
        for view, views in self._view_pairs():
            rows = view.between(views, after.get(view.name, 0), last.get(view.name, 0))
            numbers = [number for number, _key, readers in rows if readers in self._groups]
            exceptions = exceptions_among(views.read, numbers)
            for number, key, readers in rows:
                visibility, key_hash = exceptions.get(number, (Visibility.SHOWN, FIRST_KEY))
                is_read = readers in self._groups and key_hash in self._keys
                total += hash(f"{number} {key} {readers} {visibility} {is_read}")
        return total

    def _view_pairs(self) -> list[tuple[StatementsView, Views]]:
        """Return the public view and then the private one, each with the ``Views`` that reads it.

        The private one is missing for a caller who may not read it, such as a script with a public
        token.
        """
        view_pairs = [(self._index.public, self._peer.views)]
        with suppress(ApiError):
            view_pairs.append((self._index.private, self._peer.private.views))
        return view_pairs

    def _refresh(self, view_pairs: Sequence[tuple[StatementsView, Views]]) -> None:
        """Drop what is outdated from the cache: all of it, if a view with gaps has changed.

        The caller holds ``_lock``.
        """
        # These counts grow when messages were deleted, and when a view has to fold older messages
        # again or a group's messages have changed their visibility.
        resets = [self._peer.log.cuts, *(views.rewinds(view.name) for view, views in view_pairs)]
        folded = {view.name: views.folded(view.name) for view, views in view_pairs}
        basis = (folded, [views.changes(view.name) for view, views in view_pairs], resets)
        is_unbroken = all(map(_is_unbroken, folded.values()))
        if basis == self._basis and is_unbroken:
            return
        self._groups = groups_read(view_pairs[1][1]) if view_pairs[1:] else set()
        self._keys = {FIRST_KEY, *keys_tried(view_pairs[1][1])} if self._groups else set()
        # With gaps, a view also gains older messages, which ``subjects_after`` would not report. So
        # every change of it then begins a new epoch.
        epoch = (self._groups, self._keys, resets, None if is_unbroken else basis)
        if epoch != self._epoch or len(self._cache) > SUBJECTS_CACHED_MAX:
            self._cache = {}
        if self._cache and is_unbroken:
            for view, views in view_pairs:
                for subject in view.subjects_after(views, self._seen.get(view.name, 0)):
                    self._cache.pop(subject, None)
        self._seen = {name: parts[0][1] if parts else 0 for name, parts in folded.items()}
        self._basis = basis
        self._epoch = epoch
        self._is_unbroken = is_unbroken

    def _visible_statements(
        self, view: StatementsView, views: Views, subject: str
    ) -> Iterator[Statement]:
        """Yield the statements of one view as their groups count them.

        A group *silences* some messages, such as those of a person who was removed for good. If the
        check of a poll can depend on one, it is yielded without its texts.
        """
        statements = self._gapless_statements(view, views, subject)
        received_nos = [
            statement.received_no for statement in statements if group_of_readers(statement.readers)
        ]
        # The exceptions are the messages that a group does not show, or that have a later key.
        exceptions = exceptions_among(views.read, received_nos)
        for statement in statements:
            if statement.received_no not in exceptions:
                yield statement
                continue
            visibility, key_hash = exceptions[statement.received_no]
            # A void message counts for nothing. Under an untried key, older ones may be missing.
            if visibility is Visibility.VOID or key_hash not in self._keys:
                continue
            # A newcomer's invitation is under a key that they get only once they are admitted. So
            # their own request to join can look uninvited to them, and must count all the same.
            is_own_request = (
                statement.type == MEMBER and statement.author in self._peer.private.own_ids
            )
            if visibility is Visibility.SHOWN or is_own_request:
                yield statement
            elif without_texts := silenced(statement):
                yield without_texts

    def _gapless_statements(
        self, view: StatementsView, views: Views, subject: str
    ) -> list[Statement]:
        """Return the statements of one view that no missing message of their feed precedes."""
        was_unbroken = _is_unbroken(views.folded(view.name))
        statements = [
            statement
            for statement in view.about(views, subject)
            # Until a group's key was tried on the whole log, older messages are missing.
            if group_of_readers(statement.readers) is None or statement.readers in self._groups
        ]
        # Checked before and after the read, since another thread folds meanwhile.
        if was_unbroken and _is_unbroken(views.folded(view.name)):
            return statements
        authors = {statement.author for statement in statements}
        indexed_to: dict[FeedId, int] = {
            feed: views.indexed_to(view.name, feed) for feed in authors
        }
        # Read again: what was indexed in between would be missing from the first result.
        allowed_readers = {statement.readers for statement in statements}
        return [
            statement
            for statement in view.about(views, subject)
            if statement.readers in allowed_readers
            and statement.sequence <= indexed_to.get(statement.author, 0)
        ]


def _version(views: Views, name: str) -> object:
    """Return the state of a view. Closing a gap makes later rows readable, even if it adds none."""
    folded = views.folded(name)
    return views.changes(name), views.rewinds(name), len(folded), _is_unbroken(folded)


def _is_unbroken(folded: Sequence[tuple[int, int]]) -> bool:
    """Return whether the intervals of ``received_no`` that a view covers leave no gap.

    The view may still lack the newest messages.
    """
    return not folded or (len(folded) == 1 and folded[0][0] <= 1)
