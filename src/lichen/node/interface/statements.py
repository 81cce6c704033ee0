"""Reads public and private messages by subject, for rules whose results must never be retracted.

Views fold the newest messages first, so a later message of a feed can be in a view before an
earlier one. A reader of this module sees only an unbroken beginning of each feed, as if the rest
had not arrived yet.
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
"""Subjects whose parsed messages stay in memory."""


class StatementIndex:
    """Declares a public and a private view that file the messages of some types under ids.

    Put ``public`` into ``App.views`` and ``private`` into ``App.private_views``, and read both with
    ``Peer.statements``. ``subjects_of`` returns the ids for a message; other values are ignored.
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
    @property
    def log(self) -> Log: ...
    @property
    def views(self) -> Views: ...
    @property
    def private(self) -> PrivateMessages: ...
    async def folded(self, *views: str) -> None: ...


class _Mark(NamedTuple):
    """What a reader could see at one time."""

    epoch: object
    seen: dict[str, int]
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
        self._basis: object = None
        self._epoch: object = None
        self._is_unbroken = False
        self._seen: dict[str, int] = {}
        """For each view, the ``received_no`` up to which the cache reflects it."""
        self._groups: set[str] = set()
        self._keys: set[str] = set()
        """The hashes of the keys that were tried on the whole log."""

    async def folded(self) -> None:
        """Wait briefly until both views have the newest messages."""
        await self._peer.folded(self._index.public.name)
        with suppress(ApiError):
            await self._peer.private.folded(self._index.private.name)

    def is_complete(self) -> bool:
        """Return whether both views have the whole log."""
        last_no = self._peer.log.last_no
        files = self._files()
        has_visibilities = all(views.shows(ACCESS, last_no) for _view, views in files[1:])
        return has_visibilities and all(views.shows(view.name, last_no) for view, views in files)

    def has_feed(self, feed: FeedId) -> bool:
        """Return whether both views have all stored messages of a feed."""
        last = self._peer.log.received(feed)
        return all(views.indexed_to(view.name, feed) >= last for view, views in self._files())

    def has_private(self) -> bool:
        """Return whether the caller may read private messages."""
        return len(self._files()) > 1

    def version(self) -> object:
        """Return a value that changes when the result of ``read`` may have changed."""
        return [_version(views, view.name) for view, views in self._files()]

    def read[Parsed](
        self, subject: str, parse: Callable[[str, Sequence[Statement]], Parsed]
    ) -> Parsed:
        """Return ``parse(subject, statements)`` for the messages that are filed under a subject.

        The same object is returned until these messages change, so ``parse`` must be a pure
        function that is defined once.
        """
        with self._lock:
            files = self._files()
            self._refresh(files)
            cached = self._cache.setdefault(subject, {})
            if parse not in cached:
                found = [each for file in files for each in self._counted(*file, subject)]
                cached[parse] = parse(subject, found)
            return cast("Parsed", cached[parse])

    def release(self, subject: str) -> None:
        """Free the memory of what ``read`` has returned for a subject."""
        with self._lock:
            self._cache.pop(subject, None)

    def changed_since(self, mark: object) -> tuple[object, Sequence[str] | None]:
        """Return a mark for the present, and the subjects with new messages since an earlier one.

        The subjects are None if any may have changed, or ``mark`` is None. Changes to earlier
        messages are reported once the views have no gaps.
        """
        with self._lock:
            files = self._files()
            self._refresh(files)
            old = mark if isinstance(mark, _Mark) and mark.digest is not None else None
            if old and (old.epoch, old.seen) == (self._epoch, self._seen):
                return old, ()
            digest = None
            if self._covers(old.seen if old else {}):
                if old and old.epoch != self._epoch and old.digest != self._digest({}, old.seen):
                    old = None
                digest = self._digest(old.seen if old else {}, self._seen)
                digest += (old.digest or 0) if old else 0
            new = _Mark(self._epoch, self._seen, digest)
            if old is None:
                return new, None
            found = (
                view.subjects_after(views, old.seen.get(view.name, 0)) for view, views in files
            )
            return new, [subject for each in found for subject in each]

    def holds(self, mark: object) -> bool:
        """Return whether the views had no gaps at a mark, and have only grown since.

        Only then may what was read after it be kept, and updated with ``changed_since``.
        """
        with self._lock:
            self._refresh(self._files())
            if not isinstance(mark, _Mark) or mark.digest is None:
                return False
            return mark.epoch == self._epoch and self._covers(mark.seen)

    def _covers(self, seen: dict[str, int]) -> bool:
        """Return whether the views have no gaps, and reach as far as they once did."""
        last_no = self._peer.log.last_no
        reached = (self._seen.get(name, 0) >= min(seen[name], last_no) for name in seen)
        return self._is_unbroken and all(reached)

    def _digest(self, after: dict[str, int], last: dict[str, int]) -> int:
        """Add up hashes of all that decides how the messages in a part of the log are read."""
        total = 0
        for view, views in self._files():
            rows = view.between(views, after.get(view.name, 0), last.get(view.name, 0))
            numbers = [number for number, _key, readers in rows if readers in self._groups]
            exceptions = exceptions_among(views.read, numbers)
            for number, key, readers in rows:
                visibility, key_hash = exceptions.get(number, (Visibility.SHOWN, FIRST_KEY))
                is_read = readers in self._groups and key_hash in self._keys
                total += hash(f"{number} {key} {readers} {visibility} {is_read}")
        return total

    def _files(self) -> list[tuple[StatementsView, Views]]:
        files = [(self._index.public, self._peer.views)]
        with suppress(ApiError):
            files.append((self._index.private, self._peer.private.views))
        return files

    def _refresh(self, files: Sequence[tuple[StatementsView, Views]]) -> None:
        """Drop what is outdated from the cache: all of it, if a view with gaps has changed."""
        resets = [self._peer.log.cuts, *(views.rewinds(view.name) for view, views in files)]
        folded = {view.name: views.folded(view.name) for view, views in files}
        basis = (folded, [views.changes(view.name) for view, views in files], resets)
        is_unbroken = all(map(_is_unbroken, folded.values()))
        if basis != self._basis or not is_unbroken:
            self._groups = groups_read(files[1][1]) if files[1:] else set()
            self._keys = {FIRST_KEY, *keys_tried(files[1][1])} if self._groups else set()
            epoch = (self._groups, self._keys, resets, None if is_unbroken else basis)
            if epoch != self._epoch or len(self._cache) > SUBJECTS_CACHED_MAX:
                self._cache = {}
            for view, views in files if self._cache and is_unbroken else ():
                for subject in view.subjects_after(views, self._seen.get(view.name, 0)):
                    self._cache.pop(subject, None)
            self._seen = {name: parts[0][1] if parts else 0 for name, parts in folded.items()}
            self._basis = basis
            self._epoch = epoch
            self._is_unbroken = is_unbroken

    def _counted(self, view: StatementsView, views: Views, subject: str) -> Iterator[Statement]:
        """Yield the statements of one view as their groups count them."""
        found = self._about(view, views, subject)
        numbers = [each.received_no for each in found if group_of_readers(each.readers)]
        exceptions = exceptions_among(views.read, numbers)
        for each in found:
            if each.received_no not in exceptions:
                yield each
                continue
            visibility, key_hash = exceptions[each.received_no]
            if visibility is Visibility.VOID or key_hash not in self._keys:
                continue
            # A newcomer's invitation is under a key that they get only once they are admitted.
            is_own_request = each.type == MEMBER and each.author in self._peer.private.own_ids
            if visibility is Visibility.SHOWN or is_own_request:
                yield each
            elif rest := silenced(each):
                yield rest

    def _about(self, view: StatementsView, views: Views, subject: str) -> list[Statement]:
        """Return the statements of one view that no missing message of their feed precedes."""
        was_unbroken = _is_unbroken(views.folded(view.name))
        found = [
            each
            for each in view.about(views, subject)
            # Until a group's key was tried on the whole log, older messages are missing.
            if group_of_readers(each.readers) is None or each.readers in self._groups
        ]
        if was_unbroken and _is_unbroken(views.folded(view.name)):
            return found
        last: dict[FeedId, int] = {
            feed: views.indexed_to(view.name, feed) for feed in {each.author for each in found}
        }
        # Read again: what was indexed in between would be missing from the first result.
        known = {each.readers for each in found}
        return [
            each
            for each in view.about(views, subject)
            if each.readers in known and each.sequence <= last.get(each.author, 0)
        ]


def _version(views: Views, name: str) -> object:
    """Return the state of a view. Closing a gap makes later rows readable, even if it adds none."""
    folded = views.folded(name)
    return views.changes(name), views.rewinds(name), len(folded), _is_unbroken(folded)


def _is_unbroken(folded: Sequence[tuple[int, int]]) -> bool:
    return not folded or (len(folded) == 1 and folded[0][0] <= 1)
