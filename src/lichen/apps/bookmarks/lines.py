"""One-line summaries of messages, for the lists of bookmarks and of a tag."""

from collections.abc import Sequence

from lichen.apps.bookmarks.api import Line
from lichen.feed.message import MsgId
from lichen.sdk import Peer, network_of
from lichen.sdk.entries import title_of
from lichen.sdk.web import read_entry

PAGE_LINES = 50


def lines_of(peer: Peer, keys: Sequence[MsgId]) -> list[Line]:
    """Return a line for each message."""
    hidden = network_of(peer, peer.id).hidden
    lines = {key: Line(key, "missing") for key in keys}
    for key, stored in peer.log.with_keys(lines).items():
        entry = read_entry(stored)
        if entry.feed in hidden:
            lines[key] = Line(key, "hidden")
        elif entry.is_private or entry.change == "deleted":
            lines[key] = Line(
                key, "private" if entry.is_private else "deleted", entry.feed, entry.shown_ms
            )
        else:
            lines[key] = Line(key, "shown", entry.feed, entry.shown_ms, entry.type, title_of(entry))
    return list(lines.values())
