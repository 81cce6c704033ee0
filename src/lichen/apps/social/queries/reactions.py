"""Public reactions to messages: each author's latest vote, counted by expression.

A *vote* is the message of a like. Its value is above 0, or else it takes the like back, and its
*expression* is an optional emoji or word. The view ``social_votes`` has the latest vote of each
author on each target, both as *marks*, the short forms of ids. Pages show the reactions to a
*viewer*, whose ``network`` says who is hidden.
"""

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
    """The likes of a message that have the same expression."""

    expression: str
    """Empty for a plain like, also if another app wrote it as a word such as "Like"."""
    count: int
    feeds: tuple[FeedId, ...]
    """Some of the authors: the viewer first, then the people whom the viewer follows."""
    is_mine: bool
    """The viewer is one of the authors."""


def reactions(
    store: Records, viewer: FeedId, keys: Collection[MsgId], *, network: SocialNetwork | None = None
) -> dict[MsgId, tuple[Reaction, ...]]:
    """Return the reactions to some messages, the most frequent first, in one SQL query.

    Only each author's latest vote counts, if it is above 0 and the author is not hidden. A message
    without reactions is not in the result.
    """
    network = network or network_of(store, viewer)
    voters_by_message: dict[MsgId, dict[str, list[FeedId]]] = {}
    ids_by_mark = {message_mark(key): key for key in keys}
    for target, author_mark, expression in store.views.read(
        "SELECT target, author, expression FROM social_votes"
        " WHERE target IN (SELECT unhex(value) FROM json_each(?)) AND value > 0"
        " AND author NOT IN (SELECT value FROM json_each(?)) LIMIT ?",
        (as_hex(ids_by_mark), network.hidden_marked, VOTES_MAX),
    ):
        author = store.log.feed_of(author_mark) if isinstance(author_mark, int) else None
        if author is not None and isinstance(target, bytes):
            by_expression = voters_by_message.setdefault(ids_by_mark[target], {})
            by_expression.setdefault(plain_expression(str(expression)), []).append(author)
    return {target: _ranked(voters, network) for target, voters in voters_by_message.items()}


def own_vote(store: Records, viewer: FeedId, key: MsgId) -> tuple[int, str] | None:
    """Return the value and expression of the viewer's latest vote on a message.

    A like that was taken back is a vote too. None means that the viewer has no public vote on the
    message.
    """
    for value, expression in store.views.read(
        "SELECT value, expression FROM social_votes WHERE target = ? AND author = ?",
        (message_mark(key), feed_mark(viewer)),
    ):
        assert isinstance(value, int), "the column holds integers"
        return value, str(expression)[:EXPRESSION_CHARACTERS_MAX]
    return None


def _ranked(voters: Mapping[str, Sequence[FeedId]], network: SocialNetwork) -> tuple[Reaction, ...]:
    """Return a reaction for each expression in ``voters``, the most frequent first."""
    return tuple(
        Reaction(
            expression=expression,
            count=len(feeds),
            feeds=nearest(feeds, network)[:VOTERS_MAX],
            is_mine=network.viewer in feeds,
        )
        for expression, feeds in sorted(voters.items(), key=lambda item: (-len(item[1]), item[0]))
    )
