"""Which private messages a program finds, or gets decrypted, without asking for private ones.

ssb-server indexes every ``.box`` for the owner, and its queries decrypt them. Private git
repositories and chess games depend on that. But programs also put answers on public pages, so
Lichen leaves out what they cannot expect.
"""

from lichen.feed.boxes.texts import read_recps
from lichen.feed.canonical import JsonValue
from lichen.node.keyring import Keyring
from lichen.node.private.boxes import unseal, with_content
from lichen.store.log import Stored
from lichen.store.views.private import opened_row
from lichen.store.views.rows import FoldRow, decode_row

_RECORD_TYPES = ("lichen-", "group/", "market/")
"""How the types begin of bookmarks and other facts, of keys of groups, and of deals."""


def is_record(content: JsonValue) -> bool:
    """Tell whether a private content is one of those, a private block, or a private name."""
    if not isinstance(content, dict):
        return False
    kind = str(content.get("type"))
    is_note = len(set(read_recps(content.get("recps")))) == 1
    return kind.startswith(_RECORD_TYPES) or (is_note and kind in {"contact", "about"})


def is_given(opened: FoldRow) -> bool:
    """Tell whether a private message is given unasked. ssb-viewer publishes whole channels."""
    has_channel = isinstance(opened.content, dict) and opened.content.get("channel") is not None
    return not (opened.is_envelope or has_channel or is_record(opened.content))


def given_row(keyring: Keyring, stored: Stored) -> FoldRow:
    """Return a message as an index sees it."""
    unsealed = unseal(keyring, stored)
    return row if unsealed and is_given(row := opened_row(stored, unsealed)) else decode_row(stored)


def open_given(keyring: Keyring, stored: Stored) -> Stored:
    """Return a message as a query sees it."""
    unsealed = unseal(keyring, stored)
    if unsealed and is_given(opened_row(stored, unsealed)):
        return with_content(stored, unsealed)
    return stored
