"""The log as apps read it: an edited message has its current text, a deleted one has none.

Replication, folds and the raw methods of the local API read the log itself.
"""

from collections.abc import Collection, Iterator, Sequence
from itertools import islice
from typing import cast

import orjson

from lichen.feed.canonical import encode_compact
from lichen.feed.message import FeedId
from lichen.feed.revisions import DELETIONS, EDITS, Content, revise
from lichen.store.log import Log, Stored
from lichen.store.log.reader import Revised
from lichen.store.views.queries import Views
from lichen.store.views.rows import decode_value

BATCH_MESSAGES = 500
"""Messages of a long range whose revisions are looked up at once."""

# An edit is looked up by its original, because deleting that deletes its text too.
_LAST = """
SELECT n.key, r.received_no FROM json_each(?) n CROSS JOIN revisions r ON r.received_no = (
    SELECT received_no FROM revisions
    WHERE original = ifnull((SELECT original FROM revisions WHERE received_no = n.value), n.value)
    ORDER BY is_deletion DESC, received_no DESC LIMIT 1)
"""


class CurrentLog(Log):
    """Returns a ``Revised`` for each message that its author edited or deleted."""

    __slots__ = ("_signed", "_views")

    def __init__(self, signed: Log, views: Views) -> None:
        self._signed = signed
        self._views = views

    def __getattr__(self, name: str) -> object:
        # The inherited slots stay empty, so clock and connections come from the wrapped log.
        return getattr(self._signed, name)

    def feed_of(self, mark: int) -> FeedId | None:
        """Return the stored feed with this mark (see ``feed_mark``), or None."""
        return self._signed.feed_of(mark)

    def run(self, feed: FeedId, first: int, last: int, bytes_max: int) -> list[Stored]:
        """Return messages ``first`` to ``last`` of a feed, as many as fit."""
        return self._current(self._signed.run(feed, first, last, bytes_max))

    def before(self, received_no: int, limit: int) -> list[Stored]:
        """Return up to ``limit`` messages received before ``received_no``, newest first."""
        return self._current(self._signed.before(received_no, limit))

    def at_numbers(self, numbers: Sequence[int]) -> list[Stored]:
        """Return the messages with these ``received_no``, in the order asked for."""
        return self._current(self._signed.at_numbers(numbers))

    def with_marks(self, marks: Collection[bytes]) -> dict[bytes, Stored]:
        """Return the stored messages with these marks (see ``message_mark``), by mark."""
        by_mark = self._signed.with_marks(marks)
        return dict(zip(by_mark, self._current([*by_mark.values()]), strict=True))

    def between(
        self, first: int, last: int, types: Sequence[str] | None = None
    ) -> Iterator[Stored]:
        """Yield messages by ``received_no``, both ends included, oldest first."""
        messages = self._signed.between(first, last, types)
        while batch := list(islice(messages, BATCH_MESSAGES)):
            yield from self._current(batch)

    def _select(self, where: str, bindings: tuple[int | str | bytes, ...]) -> list[Stored]:
        return self._current(self._signed._select(where, bindings))

    def _current(self, messages: list[Stored]) -> list[Stored]:
        if not messages:
            return messages
        numbers = orjson.dumps([stored.received_no for stored in messages]).decode()
        last = dict(cast("list[tuple[int, int]]", self._views.read(_LAST, (numbers,))))
        revisions = {
            revision.received_no: revision for revision in self._signed.at_numbers([*last.values()])
        }
        for index, number in last.items():
            if number in revisions:  # the audit may have removed it since
                messages[index] = _revised(messages[index], revisions[number])
        return messages


def _revised(stored: Stored, by: Stored) -> Stored:
    value = decode_value(stored.data)
    content = cast("Content", value["content"])
    revision = cast("Content", decode_value(by.data)["content"])
    if content["type"] in DELETIONS or (content["type"] in EDITS and revision["type"] in EDITS):
        return stored
    value["content"] = revise(content, revision)
    value.pop("signature", None)
    return Revised(
        stored.received_no,
        stored.key,
        stored.author,
        stored.sequence,
        stored.received_ms,
        encode_compact(value).encode(),
        stored.format,
        original=stored,
        by=by,
        change="deleted" if revision["type"] in DELETIONS else "edited",
    )
