"""Reactions to messages: each author's latest vote, counted by expression."""

from collections.abc import Collection, Mapping, Sequence

import msgspec

from lichen.feed.marks import message_mark
from lichen.feed.message import FeedId, MsgId
from lichen.people.faces import nearest
from lichen.people.network import as_hex
from lichen.people.records import Records
from lichen.sdk import SocialNetwork, feed_mark, network_of
from lichen.text.expressions import EXPRESSION_CHARACTERS_MAX, plain_expression

VOTES_MAX = 20_000
"""The most votes read for one page."""
VOTERS_MAX = 30
"""The most feeds that a reaction names."""


class Reaction(msgspec.Struct, frozen=True):
    """The likes of a message with one expression; an empty expression is a plain like.

    ``feeds`` are some of their authors, nearest first.
    """

    expression: str
    count: int
    feeds: tuple[FeedId, ...]
    is_mine: bool


def reactions(
    store: Records, viewer: FeedId, keys: Collection[MsgId], *, network: SocialNetwork | None = None
) -> dict[MsgId, tuple[Reaction, ...]]:
    """Return the reactions to some messages, the most frequent first, in one SQL query.

    Only each author's latest vote counts, if it is above 0 and the author is not hidden.
    """
    network = network or network_of(store, viewer)
    found: dict[MsgId, dict[str, list[FeedId]]] = {}
    marks = {message_mark(key): key for key in keys}
    for target, mark, expression in store.views.read(
        "SELECT target, author, expression FROM social_votes"
        " WHERE target IN (SELECT unhex(value) FROM json_each(?)) AND value > 0"
        " AND author NOT IN (SELECT value FROM json_each(?)) LIMIT ?",
        (as_hex(marks), network.hidden_marked, VOTES_MAX),
    ):
        author = store.log.feed_of(mark) if isinstance(mark, int) else None
        if author is not None and isinstance(target, bytes):
            of_target = found.setdefault(marks[target], {})
            of_target.setdefault(plain_expression(str(expression)), []).append(author)
    return {target: _ranked(voters, network) for target, voters in found.items()}


def own_vote(store: Records, viewer: FeedId, key: MsgId) -> tuple[int, str] | None:
    """Return value and expression of the viewer's latest vote on a message; None for no vote."""
    for value, expression in store.views.read(
        "SELECT value, expression FROM social_votes WHERE target = ? AND author = ?",
        (message_mark(key), feed_mark(viewer)),
    ):
        assert isinstance(value, int), "the column holds integers"
        return value, str(expression)[:EXPRESSION_CHARACTERS_MAX]
    return None


def _ranked(voters: Mapping[str, Sequence[FeedId]], network: SocialNetwork) -> tuple[Reaction, ...]:
    return tuple(
        Reaction(
            expression,
            len(feeds),
            nearest(feeds, network)[:VOTERS_MAX],
            network.viewer in feeds,
        )
        for expression, feeds in sorted(voters.items(), key=lambda item: (-len(item[1]), item[0]))
    )
