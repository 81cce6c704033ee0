"""Facts: private key-value data that follows the owner to other machines.

``peer.note`` stores data of this machine; ``peer.private.facts`` stores data of the person, such as
private names or bookmarks. Each change is a message in the own feed, encrypted to the owner alone.
Everybody sees that a message was written, and it cannot be deleted: use facts for the user's
decisions, not for values that change constantly.

    facts = peer.private.facts
    await facts.set("seeds-wish", "tomato", {"count": 3})    # True: it was published
    facts.all("seeds-wish")                                  # {"tomato": {"count": 3}}

``FactsView`` *folds* (indexes) these messages into a table, which ``Facts`` reads. The later
message in the own feed wins, regardless of timestamps and folding order. Decrypted values are
stored only in private.db, and appear in no conversation.
"""

from collections.abc import Callable, Sequence
from typing import Final

import apsw
import orjson

from lichen.feed.boxes.texts import read_recps
from lichen.feed.canonical import JsonValue, encode_compact
from lichen.feed.marks import feed_mark
from lichen.node.errors import ApiError
from lichen.node.runtime.context import Context
from lichen.store.views.queries import Views
from lichen.store.views.rows import FoldRow
from lichen.words import N_

TYPE: Final = "lichen-fact"
NAME_CHARACTERS_MAX: Final = 200
"""The length of a kind or a name: enough for an id with a prefix."""
_SET = """
INSERT INTO private_facts(feed, kind, name, sequence, value) VALUES (?, ?, ?, ?, ?)
ON CONFLICT DO UPDATE SET sequence = excluded.sequence, value = excluded.value
WHERE excluded.sequence > sequence
"""


class FactsView:
    """The newest value of each fact.

    A deleted fact stays as null, since an older message may be folded later and must not bring it
    back. ``feed`` is a number that stands for the author: others may write such messages too, but
    only the owner's count.
    """

    name = "private_facts"
    title = N_("Notes to yourself")
    version = 1
    types = frozenset({TYPE})
    schema = """
    CREATE TABLE private_facts(
        feed INTEGER NOT NULL, kind TEXT NOT NULL, name TEXT NOT NULL,
        sequence INTEGER NOT NULL, value TEXT NOT NULL,
        PRIMARY KEY (feed, kind, name)) STRICT, WITHOUT ROWID;
    """

    def fold(self, db: apsw.Connection, rows: Sequence[FoldRow]) -> None:
        """Fold the facts that authors wrote to themselves."""
        facts = []
        for row in rows:
            content = row.content if isinstance(row.content, dict) else {}
            kind = content.get("kind")
            name = content.get("name")
            recps = read_recps(content.get("recps"))
            is_fact = content.get("type") == TYPE and recps == (row.author,)
            if is_fact and isinstance(kind, str) and isinstance(name, str):
                value = _encode(content.get("value"))
                facts.append((feed_mark(row.author), kind, name, row.sequence, value))
        db.executemany(_SET, facts)


class Facts:
    """The owner's private key-value data, as ``peer.private.facts``.

    Each fact has a kind and a name. Kinds are shared by all apps, so prefix yours with your app's
    name. Every change publishes an encrypted message, so facts return with the own feed on another
    machine, once it is folded. Reading is thread-safe, but fails while another process has locked
    the data folder.
    """

    __slots__ = ("_context", "_own", "_tables")

    def __init__(self, context: Context, tables: Callable[[], Views]) -> None:
        self._context = context
        self._tables = tables
        """Returns the views of private.db. Raises ApiError if they cannot be read."""
        self._own = feed_mark(self._context.keyring.id)

    def get(self, kind: str, name: str) -> JsonValue:
        """Return a fact, or None if it is unset. Raises ApiError."""
        return _decode(self._read(kind, name))

    def all(self, kind: str) -> dict[str, JsonValue]:
        """Return all facts of a kind by name. Raises ApiError."""
        rows = self._tables().read(
            "SELECT name, value FROM private_facts"
            " WHERE feed = ? AND kind = ? AND value != 'null' ORDER BY name",
            (self._own, kind),
        )
        return {str(name): _decode(str(value)) for name, value in rows}

    def changes(self) -> int | None:
        """Return a counter that grows when facts may have changed; None if they are unreadable."""
        try:
            return self._tables().changes(FactsView.name)
        except ApiError, KeyError:  # no private data for this caller, or no app brings the view
            return None

    async def set(self, kind: str, name: str, value: JsonValue) -> bool:
        """Set a fact, or delete it with None; return whether that published a message.

        Nothing is published if the value is unchanged. Returns once the message is durable. Raises
        ApiError if the fact is too long or cannot be published.
        """
        if not (0 < len(kind) <= NAME_CHARACTERS_MAX and len(name) <= NAME_CHARACTERS_MAX):
            raise ApiError(
                "usage",
                N_("A kind or name has at most {most} characters.", most=NAME_CHARACTERS_MAX),
            )
        self._tables()  # if the facts cannot be read, raise before waiting
        # With the lock and the waits, a second call compares with what the first has published.
        async with self._context.lock("facts"):
            await self._context.folded(FactsView.name)
            if self._read(kind, name) == _encode(value):
                return False
            await self._context.publish([self.encode(kind, name, value)])
            await self._context.folded(FactsView.name)
        return True

    def encode(self, kind: str, name: str, value: JsonValue) -> dict[str, JsonValue]:
        """Return the content that sets a fact, to publish it together with other messages."""
        own = self._context.keyring.id
        return {"type": TYPE, "kind": kind, "name": name, "value": value, "recps": [own]}

    def _read(self, kind: str, name: str) -> str:
        """Return a fact as canonical JSON, which is "null" if it is unset or deleted."""
        rows = self._tables().read(
            "SELECT value FROM private_facts WHERE feed = ? AND kind = ? AND name = ?",
            (self._own, kind, name),
        )
        return str(rows[0][0]) if rows else "null"


def _encode(value: JsonValue) -> str:
    """Return the canonical JSON of a value, with sorted keys, so that texts can be compared."""
    plain = orjson.loads(encode_compact(value).encode("utf-8", "replace"))
    return orjson.dumps(plain, option=orjson.OPT_SORT_KEYS).decode()


def _decode(text: str) -> JsonValue:
    value: JsonValue = orjson.loads(text)
    return value
