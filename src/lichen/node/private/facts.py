"""Facts of the person: what an app keeps of its owner, wherever that is next, as notes to oneself.

``peer.note`` keeps facts of this machine, ``peer.private.facts`` those of the person, such as names
that only the owner sees, or bookmarks. Each is a message that only the owner can read, so it is
there again on another machine once the own feed is. Everybody sees that something was written, and
nothing can be taken back: keep what a person has decided here, not what changes all the time.

    facts = peer.private.facts
    await facts.set("seeds-wish", "tomato", {"count": 3})    # True: it was published
    facts.get("seeds-wish", "tomato")                        # {"count": 3}
    facts.all("seeds-wish")                                  # {"tomato": {"count": 3}}
    await facts.set("seeds-wish", "tomato", None)            # forget it

A kind is shared by all apps; begin yours with the name of your app. The message that comes later in
the own feed counts, whatever clocks say and in whatever order they are read. The values lie in
private.db alone. They are in no conversation.
"""

from collections.abc import Callable, Sequence
from typing import Final

import apsw
import orjson

from lichen.feed.boxes.texts import read_recps
from lichen.feed.canonical import JsonValue, encode_compact
from lichen.node.context import Context
from lichen.node.errors import ApiError
from lichen.store.log import feed_mark
from lichen.store.views.queries import Views
from lichen.store.views.rows import FoldRow
from lichen.words import N_

TYPE: Final = "lichen-fact"
NAME_CHARACTERS_MAX: Final = 200
"""Characters of a kind or a name: an id, and what stands around it."""
_SET = """
INSERT INTO private_facts(feed, kind, name, sequence, value) VALUES (?, ?, ?, ?, ?)
ON CONFLICT DO UPDATE SET sequence = excluded.sequence, value = excluded.value
WHERE excluded.sequence > sequence
"""


class FactsView:
    """The newest value of each fact. What was forgotten stays, as null: an older value may come.

    ``feed`` is who wrote it: others may write such messages, too, and only the owner's count.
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
        """Take in what people noted for themselves."""
        found = []
        for row in rows:
            content = row.content if isinstance(row.content, dict) else {}
            kind, name = content.get("kind"), content.get("name")
            is_fact = content.get("type") == TYPE and read_recps(content.get("recps")) == (
                row.feed,
            )
            if is_fact and isinstance(kind, str) and isinstance(name, str):
                value = _encode(content.get("value"))
                found.append((feed_mark(row.feed), kind, name, row.sequence, value))
        db.executemany(_SET, found)


class Facts:
    """The facts of the owner. Reading is for any thread, and needs the data directory.

    What was set just now is there at once; what came from another machine once it is folded.
    """

    __slots__ = ("_context", "_own", "_tables")

    def __init__(self, context: Context, tables: Callable[[], Views]) -> None:
        self._context = context
        self._tables = tables
        self._own = feed_mark(context.keyring.id)

    def get(self, kind: str, name: str) -> JsonValue:
        """Return a fact; None if it was never set, or forgotten. Raises ApiError."""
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
        """Return a number that grows when facts may have changed; None: they cannot be read."""
        try:
            return self._tables().changes(FactsView.name)
        except (ApiError, KeyError):  # no private data for this caller, or no app brings the view
            return None

    async def set(self, kind: str, name: str, value: JsonValue) -> bool:
        """Keep a fact, None to forget it; return once that is durable.

        Tells whether something was published: nothing is if it was so already. Raises ApiError:
        what cannot be published, or is too long.
        """
        if not (0 < len(kind) <= NAME_CHARACTERS_MAX and len(name) <= NAME_CHARACTERS_MAX):
            raise ApiError(
                "usage",
                N_("A kind or name has at most {most} characters.", most=NAME_CHARACTERS_MAX),
            )
        self._tables()  # refuses before anything is waited for
        async with self._context.lock("facts"):
            await self._context.folded(FactsView.name)
            if self._read(kind, name) == _encode(value):
                return False
            own = self._context.keyring.id
            content: dict[str, JsonValue] = {"type": TYPE, "kind": kind, "name": name}
            await self._context.publish([{**content, "value": value, "recps": [own]}])
            await self._context.folded(FactsView.name)
        return True

    def _read(self, kind: str, name: str) -> str:
        rows = self._tables().read(
            "SELECT value FROM private_facts WHERE feed = ? AND kind = ? AND name = ?",
            (self._own, kind, name),
        )
        return str(rows[0][0]) if rows else "null"


def _encode(value: JsonValue) -> str:
    """Return one text for one value, in whatever order its members stand."""
    plain = orjson.loads(encode_compact(value).encode("utf-8", "replace"))
    return orjson.dumps(plain, option=orjson.OPT_SORT_KEYS).decode()


def _decode(text: str) -> JsonValue:
    value: JsonValue = orjson.loads(text)
    return value
