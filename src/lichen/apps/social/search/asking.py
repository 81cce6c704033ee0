"""A question as it is typed, to an answer with what there is to say about it, for every face."""

import datetime as dt
from collections.abc import Iterator, Mapping

import msgspec

from lichen.apps.social.search.indexes import private_index
from lichen.apps.social.search.people import PEOPLE_MAX, people_meant
from lichen.apps.social.search.query import BEST, Complaint, Query, parse_query
from lichen.apps.social.search.reading import (
    BEST_WINDOW,
    LIMIT_DEFAULT,
    WINDOW,
    Answer,
    answer_query,
    find,
    parse_cursor,
)
from lichen.feed.message import FeedId
from lichen.node.errors import ApiError
from lichen.node.private.messages import PrivateMessages
from lichen.people.circle import Circle, circle_of
from lichen.store.records import Records
from lichen.words import N_, N_many, Phrase

WORD_CHARACTERS_SHOWN = 60
"""Characters of what was typed that stand in a sentence of ours."""


class Asked(msgspec.Struct, frozen=True):
    """What was understood, whom its names mean, what fits, and what to say about it."""

    query: Query
    people: Mapping[str, tuple[FeedId, ...]]
    answer: Answer
    notes: tuple[Phrase, ...]
    has_private: bool | None = None
    """Whether a private message fits a question about public ones; None if that is not known."""


def ask(
    store: Records,
    viewer: FeedId,
    text: str,
    now_s: float,
    *,
    after: str = "",
    limit: int = LIMIT_DEFAULT,
    private: PrivateMessages | None = None,
    shows_hidden: bool = False,
) -> Asked | Complaint:
    """Answer a question as it was typed. Days are those of this machine's zone.

    ``after``: where a page goes on, as the answer before said; another text begins anew.
    ``private``: where ``is:private`` looks; without it that finds nothing. The first page of
    another question says whether something fits there, too.
    """
    now = dt.datetime.fromtimestamp(now_s)  # noqa: DTZ006 (the reader's day, summer time and all)
    query = parse_query(text, now)
    if isinstance(query, Complaint):
        return query
    people = {typed: people_meant(store, viewer, typed) for typed in query.people()}
    circle = circle_of(store, viewer)
    # Mutes and the blocks of others hide public messages only.
    private_circle = Circle(viewer, circle.follows, circle.blocks)
    if query.is_private:
        circle = private_circle
    elif shows_hidden:
        circle = circle.showing_all()
    answer = answer_query(
        store,
        viewer,
        query,
        people,
        after=parse_cursor(after),
        limit=limit,
        circle=circle,
        index=private_index(private) if private and query.is_private else None,
    )
    notes = [*_notes(query, people, answer, circle)]
    if query.is_private or query.is_empty or after:
        return Asked(query, people, answer, tuple(notes))
    has_private = _fits_private(store, query, people, private_circle, private) if private else None
    if has_private:
        notes.append(N_("There are results in your private messages. Add is:private to see them."))
    elif has_private is None and private and not answer.found:
        notes.append(N_("Private messages were not searched. Add is:private to search them."))
    return Asked(query, people, answer, tuple(notes), has_private)


def _fits_private(
    store: Records,
    query: Query,
    people: Mapping[str, tuple[FeedId, ...]],
    circle: Circle,
    private: PrivateMessages,
) -> bool | None:
    """Tell whether a private message fits; None if they are not all indexed, or cannot be read."""
    try:
        index = private_index(private)
    except ApiError:
        return None
    asked = msgspec.structs.replace(query, is_private=True)
    matched = find(store, asked, people, circle, limit=1, index=index)
    if matched.entries:
        return True
    return None if matched.after or index.views.behind(index.view.name) else False


def asks_for_private(text: str) -> bool:
    """Tell whether a question is about private messages."""
    query = parse_query(text, dt.datetime.now())  # noqa: DTZ005 (its days do not matter here)
    return isinstance(query, Query) and query.is_private


def _notes(
    query: Query, people: Mapping[str, tuple[FeedId, ...]], answer: Answer, circle: Circle
) -> Iterator[Phrase]:
    if query.is_empty:
        yield N_("You can only search for words and numbers, and there are none here.")
    if query.is_private:
        yield N_("Private messages and groups were searched; public messages were not.")
    for typed, feeds in people.items():
        shown = typed[:WORD_CHARACTERS_SHOWN]
        if not feeds:
            yield N_("Nobody here is called {name}.", name=shown)
        elif len(feeds) >= PEOPLE_MAX:
            yield N_(
                "{name} matches {n} people or more; those closest to you are used.",
                n=PEOPLE_MAX,
                name=shown,
            )
        elif len(feeds) > 1:
            yield N_many(
                "{name} matches {n} person; all are included.",
                "{name} matches {n} people; all are included.",
                len(feeds),
                name=shown,
            )
        elif feeds[0] in circle.blocks:
            yield N_("You block {name}; messages by blocked people are left out.", name=shown)
        elif feeds[0] in circle.hidden:
            yield N_("{name} is hidden; their profile shows their messages.", name=shown)
    if query.order == BEST and not answer.is_count_whole:
        yield N_("The best of the {n} newest results.", n=BEST_WINDOW)
    elif answer.count is not None and not answer.is_count_whole:
        yield N_("More than {n} results. Add a word or an operator to narrow them down.", n=WINDOW)
