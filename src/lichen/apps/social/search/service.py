"""Runs a search from its typed text, for the search page and ``social.search``."""

import asyncio
import datetime as dt
import time
from collections.abc import Iterator, Mapping
from contextlib import suppress

import msgspec

from lichen.apps.social.search.people import PEOPLE_MAX, people_meant
from lichen.apps.social.search.query import BEST, InvalidQuery, Query, parse_query
from lichen.apps.social.search.results import (
    BEST_WINDOW,
    LIMIT_DEFAULT,
    LIMIT_MAX,
    WINDOW,
    Answer,
    Found,
    answer_query,
    find,
    parse_cursor,
    private_index,
)
from lichen.apps.social.search.view import PrivateSearchView, SearchView
from lichen.feed.canonical import JsonValue, parse_json
from lichen.feed.message import FeedId
from lichen.node.app import Call, Method, answer, to_json
from lichen.node.errors import ApiError
from lichen.node.net.runs import encode_for_program
from lichen.node.peer import Peer
from lichen.node.private import PrivateMessages
from lichen.people.circle import Circle, circle_of
from lichen.people.view import NamesView
from lichen.store.log import Log
from lichen.store.records import Records
from lichen.words import N_, N_many, Phrase

FOLD_S_MAX = 1.0
"""After so long an answer is given from what is in the index, and says what is not."""
PRIVATE_S_MAX = 0.5
"""How long a question about public messages waits for the index of private ones."""
VIEWS = (SearchView.name, NamesView.name, "contacts")
WORD_CHARACTERS_SHOWN = 60
"""Characters of what was typed that stand in a sentence of ours."""


class SearchResult(msgspec.Struct, frozen=True):
    """What was understood, whom its names mean, what fits, and what to say about it."""

    query: Query
    people: Mapping[str, tuple[FeedId, ...]]
    answer: Answer
    notes: tuple[Phrase, ...]
    has_private: bool | None = None
    """Whether a private message fits a question about public ones; None if that is not known."""


async def search_messages(
    peer: Peer,
    text: str,
    *,
    after: str = "",
    limit: int = LIMIT_DEFAULT,
    shows_hidden: bool = False,
) -> SearchResult | InvalidQuery:
    """Answer a question as it was typed, without holding up the peer."""
    # For all views: whoever waits for some of them has these folded first, and from the oldest on.
    await peer.folded_all(FOLD_S_MAX)
    if asks_for_private(text):
        await peer.private.folded(PrivateSearchView.name)
    else:
        with suppress(ApiError, TimeoutError):  # the answer says that they were not searched
            await asyncio.wait_for(peer.private.folded(PrivateSearchView.name), PRIVATE_S_MAX)
    return await asyncio.to_thread(
        run_search,
        peer,
        peer.id,
        text,
        time.time(),
        after=after,
        limit=limit,
        private=peer.private,
        shows_hidden=shows_hidden,
    )


async def search(call: Call) -> JsonValue:
    """Answer ``{query, limit, after}``: what fits, newest first, and where the next page begins.

    ``{found: [{message, excerpt: {text, marks}, care, thread, threadTitle}], after, count,
    isCountWhole, folded, total, people, notes, hasPrivate}``; marks are pairs of places in the
    text, counted in code points. A question that cannot be answered is refused with what to mend.
    """
    options = call.options()
    text, limit = options.get("query"), options.get("limit", LIMIT_DEFAULT)
    after = options.get("after", "")
    if not isinstance(text, str) or not text.strip():
        raise ApiError(
            "usage", N_("Enter something to search for."), N_("For example: bread -white")
        )
    if not isinstance(limit, int) or isinstance(limit, bool) or not 1 <= limit <= LIMIT_MAX:
        raise ApiError("usage", N_("limit must be a whole number up to {most}.", most=LIMIT_MAX))
    if not isinstance(after, str) or (after and parse_cursor(after) is None):
        raise ApiError(
            "usage",
            N_("This is not a valid position in a response."),
            N_("Use “after” from the previous response, or omit it."),
        )
    asked = await search_messages(call.peer, text, after=after, limit=limit)
    if isinstance(asked, InvalidQuery):
        raise ApiError("usage", asked.message, asked.hint)
    return _encode(call.peer.log, asked)


def _encode(messages: Log, asked: SearchResult) -> JsonValue:
    return {
        "found": [_encode_found(messages, one) for one in asked.answer.found],
        "after": asked.answer.after,
        "count": asked.answer.count,
        "isCountWhole": asked.answer.is_count_whole,
        "folded": asked.answer.folded,
        "total": asked.answer.total,
        "people": {typed: list(feeds) for typed, feeds in asked.people.items()},
        "hasPrivate": asked.has_private,
        "notes": [to_json(note.to_json()) for note in asked.notes],
    }


def _encode_found(messages: Log, found: Found) -> JsonValue:
    return {
        "message": parse_json(encode_for_program(messages, found.entry.stored)),
        "excerpt": to_json(found.excerpt),
        "care": found.care,
        "thread": found.entry.place.root or found.entry.key,
        "threadTitle": found.thread_title,
    }


SEARCH_METHODS: dict[str, Method] = {"social.search": answer(search, reads="always")}








def run_search(
    store: Records,
    viewer: FeedId,
    text: str,
    now_s: float,
    *,
    after: str = "",
    limit: int = LIMIT_DEFAULT,
    private: PrivateMessages | None = None,
    shows_hidden: bool = False,
) -> SearchResult | InvalidQuery:
    """Answer a question as it was typed. Days are those of this machine's zone.

    ``after``: where a page goes on, as the answer before said; another text begins anew.
    ``private``: where ``is:private`` looks; without it that finds nothing. The first page of
    another question says whether something fits there, too.
    """
    now = dt.datetime.fromtimestamp(now_s)  # noqa: DTZ006 (the reader's day, summer time and all)
    query = parse_query(text, now)
    if isinstance(query, InvalidQuery):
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
        return SearchResult(query, people, answer, tuple(notes))
    has_private = _fits_private(store, query, people, private_circle, private) if private else None
    if has_private:
        notes.append(N_("There are results in your private messages. Add is:private to see them."))
    elif has_private is None and private and not answer.found:
        notes.append(N_("Private messages were not searched. Add is:private to search them."))
    return SearchResult(query, people, answer, tuple(notes), has_private)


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
