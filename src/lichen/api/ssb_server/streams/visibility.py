"""Which private messages a program can find or read without asking for private ones.

ssb-server indexes every ``.box`` for the owner, and its queries decrypt them. Private git
repositories and chess games depend on that. But programs also put results on public pages, so
Lichen hides the kinds of message that they do not expect.
"""

from lichen.feed.boxes.texts import read_recps
from lichen.feed.canonical import JsonValue
from lichen.node.keyring import Keyring
from lichen.node.private.boxes import unseal, with_content
from lichen.store.log import Stored
from lichen.store.views.private import opened_row
from lichen.store.views.rows import FoldRow, decode_row

_RECORD_TYPES = ("lichen-", "group/", "market/")
"""The type prefixes of bookmarks and other facts, of group keys, and of deals."""


def is_record(content: JsonValue) -> bool:
    """Return whether a private content has such a type, or is a private block or name."""
    if not isinstance(content, dict):
        return False
    kind = str(content.get("type"))
    is_note = len(set(read_recps(content.get("recps")))) == 1
    return kind.startswith(_RECORD_TYPES) or (is_note and kind in {"contact", "about"})


def is_visible(opened: FoldRow) -> bool:
    """Return whether programs see a private message. ssb-viewer publishes whole channels."""
    has_channel = isinstance(opened.content, dict) and opened.content.get("channel") is not None
    return not (opened.is_envelope or has_channel or is_record(opened.content))


def visible_row(keyring: Keyring, stored: Stored) -> FoldRow:
    """Return a message as an index sees it."""
    unsealed = unseal(keyring, stored)
    return (
        row if unsealed and is_visible(row := opened_row(stored, unsealed)) else decode_row(stored)
    )


def open_visible(keyring: Keyring, stored: Stored) -> Stored:
    """Return a message as a query sees it."""
    unsealed = unseal(keyring, stored)
    if unsealed and is_visible(opened_row(stored, unsealed)):
        return with_content(stored, unsealed)
    return stored
