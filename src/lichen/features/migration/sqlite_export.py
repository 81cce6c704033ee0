"""Exports public messages as a SQLite database for other programs, such as Datasette.

``lichen export --sqlite`` passes the whole log. The database is built only from those signed
messages, so it contains nothing decrypted or local. Encrypted messages are omitted, and so are
unencrypted ones that name recipients.

There are three steps. The table ``messages`` is filled, in the log's order. Then *revisions* are
applied: later messages in which an author edits or deletes one of their own. Last, the other tables
are derived. So messages have their current content, and edits are listed without their texts, since
a text that was replaced or deleted must not remain in the file.

In ``messages``, ``time`` is what the author claims, ``is_checked`` says that the signature is
verified, and ``change`` is "edited", "deleted" or NULL.
"""

from collections.abc import AsyncIterator
from contextlib import closing
from pathlib import Path

import apsw

from lichen.feed.canonical import JsonValue, encode_compact
from lichen.feed.revisions import DELETIONS, EDITS, ORIGINAL_IN, REVISES, original_of, revise
from lichen.store.errors import reason_of
from lichen.store.schema import open_file
from lichen.store.views.rows import decode_value

_SCHEMA = """
CREATE TABLE people(id TEXT PRIMARY KEY, name TEXT, description TEXT);
CREATE TABLE messages(
    key TEXT PRIMARY KEY, author TEXT REFERENCES people(id), sequence INTEGER, time TEXT,
    type TEXT, content TEXT, is_checked INTEGER, change TEXT);
CREATE TABLE posts(
    key TEXT PRIMARY KEY REFERENCES messages(key), author TEXT REFERENCES people(id), time TEXT,
    root TEXT REFERENCES messages(key), channel TEXT, content_warning TEXT, text TEXT);
CREATE VIRTUAL TABLE posts_fts USING FTS5(text, content="posts");
CREATE TABLE contacts(
    author TEXT REFERENCES people(id), contact TEXT REFERENCES people(id),
    following INTEGER, blocking INTEGER, PRIMARY KEY (author, contact));
CREATE TABLE votes(
    message TEXT REFERENCES messages(key), author TEXT REFERENCES people(id),
    value INTEGER, expression TEXT, PRIMARY KEY (message, author));
"""
_ADD_MESSAGE = """
REPLACE INTO messages VALUES (
    ?1, ?2, ?3, strftime('%Y-%m-%dT%H:%M:%SZ', ?4 / 1000, 'unixepoch'), ?5 ->> 'type', ?5, ?6,
    NULL)
"""
# The messages of a feed are in order, so with ``ORDER BY rowid`` its latest message wins.
# In ``contacts``, ``flagged`` counts as a block, and a block ends a follow.
# ``posts_fts``, the full-text index, has no triggers, so 'rebuild' fills it from ``posts``.
_DERIVE_TABLES = """
CREATE INDEX messages_by_author ON messages(author, sequence);
CREATE INDEX messages_by_type ON messages(type);
INSERT INTO people(id) SELECT DISTINCT author FROM messages;
INSERT INTO posts SELECT key, author, time, content ->> 'root', content ->> 'channel',
    content ->> 'contentWarning', content ->> 'text' FROM messages WHERE type = 'post';
CREATE INDEX posts_by_author ON posts(author);
CREATE INDEX posts_by_root ON posts(root);
INSERT INTO posts_fts(posts_fts) VALUES ('rebuild');
REPLACE INTO contacts SELECT author, content ->> 'contact', content -> 'following' IS 'true',
    (content ->> 'blocking' OR content ->> 'flagged') IS TRUE
    FROM messages WHERE type = 'contact' AND json_type(content, '$.contact') = 'text'
    ORDER BY rowid;
UPDATE contacts SET following = 0 WHERE blocking;
REPLACE INTO votes SELECT content ->> '$.vote.link', author, content ->> '$.vote.value',
    content ->> '$.vote.expression'
    FROM messages WHERE type = 'vote' AND json_type(content, '$.vote.link') = 'text' ORDER BY rowid;
"""
# Only what people say about themselves counts. Null is ignored, and any other value that is no text
# clears the field.
_SET_PROFILE_FIELD = """
INSERT INTO people(id, {field})
SELECT author, iif(json_type(content, '$.{field}') = 'text', content ->> '{field}', NULL)
    FROM messages WHERE type = 'about' AND content ->> 'about' = author
    AND content ->> '{field}' IS NOT NULL ORDER BY rowid
ON CONFLICT DO UPDATE SET {field} = excluded.{field}
"""


async def write_database(path: Path, messages: AsyncIterator[JsonValue]) -> int:
    """Write the public ``{key, value}`` items to an empty file; return how many. Raises OSError.

    The file is not flushed, and is unusable after an error.
    """
    try:
        with closing(open_file(path)) as db:
            # The caller flushes the file, and discards it after an error, so SQLite needs no
            # precautions.
            db.pragma("journal_mode", "off")
            db.pragma("synchronous", "off")
            db.pragma("secure_delete", "on")  # or free pages would keep deleted texts
            db.execute(f"BEGIN; {_SCHEMA}")
            count = 0
            async for message in messages:
                if row := _public_row(message):
                    db.execute(_ADD_MESSAGE, row)
                    count += 1
            _apply_revisions(db)
            db.execute(_DERIVE_TABLES)
            for field in ("name", "description"):
                db.execute(_SET_PROFILE_FIELD.format(field=field))
            db.execute("COMMIT")
            return count
    except apsw.Error as error:
        raise OSError(None, reason_of(error)) from error


def _apply_revisions(db: apsw.Connection) -> None:
    """Apply edits and deletions to their originals, and remove the texts of the edits."""
    revisions = "SELECT rowid FROM messages WHERE type IN (?, ?, ?, ?) ORDER BY rowid"
    # The loop updates the table that this query reads, and SQLite leaves undefined what an open
    # query sees of such changes. So all row ids are fetched before the first update.
    for (rowid,) in db.execute(revisions, (*EDITS, *DELETIONS)).fetchall():
        author, text = db.execute(
            "SELECT author, content FROM messages WHERE rowid = ?", (rowid,)
        ).get
        revision = decode_value(text.encode())
        original_key = original_of(revision)
        kind = str(revision["type"])
        # Only its author can revise a message, and a deletion is final.
        original = db.execute(
            "SELECT type, content FROM messages"
            " WHERE key = ? AND author = ? AND change IS NOT 'deleted'",
            (original_key, author),
        ).fetchone()
        # ``REVISES`` has the types of message to which each type of revision applies. ``revise``
        # replaces the text for an edit. For a deletion, it leaves little more than the links of the
        # thread.
        if original and original[0] in REVISES[kind]:
            content = encode_compact(revise(decode_value(original[1].encode()), revision))
            db.execute(
                "UPDATE messages SET content = ?, change = ? WHERE key = ?",
                (content, "edited" if kind in EDITS else "deleted", original_key),
            )
        # An edit keeps only its type and its original's id, even if it was not applied. A message
        # that names no valid original, or has no text, is no edit, and stays as it is.
        if original_key and kind in EDITS:
            content = encode_compact({"type": kind, ORIGINAL_IN[kind]: original_key})
            db.execute("UPDATE messages SET content = ? WHERE rowid = ?", (content, rowid))


def _public_row(message: JsonValue) -> tuple[str | float | None, ...]:
    """Return the parameters of ``_ADD_MESSAGE`` for a message, or () if it is not public."""
    assert isinstance(message, dict), "the log is asked for keys and values"
    value = message["value"]
    assert isinstance(value, dict), "only valid messages are in the log"
    content = value["content"]
    claimed_ms = value.get("timestamp")
    # Encrypted content is a string, and ``recps`` lists recipients.
    if not isinstance(content, dict) or content.get("recps"):
        return ()
    text = encode_compact(content)
    # JSON can escape half of a UTF-16 pair, a *lone surrogate*, which readers of SQLite could not
    # decode. ``decode_value`` replaces each with U+FFFD.
    if "\\ud" in text:
        text = encode_compact(decode_value(text.encode()))
    return (
        str(message["key"]),
        str(value["author"]),
        str(value["sequence"]),
        float(claimed_ms) if isinstance(claimed_ms, int | float) else None,
        text,
        # The log adds ``audited: false`` while the signature is not verified.
        message.get("audited") is not False,
    )
