"""Messages as one line each, in the lists of bookmarks and of a tag."""

from collections.abc import Sequence
from typing import Literal

import msgspec

from lichen.feed.message import FeedId, MsgId
from lichen.node.peer import Peer
from lichen.people.circle import circle_of
from lichen.sdk.entries import read_entry, title_of
from lichen.words import N_

PAGE_LINES = 50
REASONS = {
    "shown": N_("A message without text."),
    "missing": N_("A message that you do not have."),
    "hidden": N_("A message of somebody who is hidden."),
    "private": N_("An encrypted message."),
    "deleted": N_("Deleted by its author."),
}
"""What stands for a message without a title."""


class Line(msgspec.Struct, frozen=True):
    """A message in a list. ``state`` says why it has no title."""

    id: MsgId
    state: Literal["shown", "missing", "hidden", "private", "deleted"]
    author: FeedId | None = None
    timestamp: float | None = None
    type: str | None = None
    title: str = ""


def lines_of(peer: Peer, keys: Sequence[MsgId]) -> list[Line]:
    """Return a line for each message."""
    hidden = circle_of(peer, peer.id).hidden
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
