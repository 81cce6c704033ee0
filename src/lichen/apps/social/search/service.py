"""Runs a search from its typed text, for the search page and ``social.search``."""

import asyncio
import datetime as dt
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress

import msgspec
from msgspec.structs import replace

from lichen.appkit.chat_hiding import MINUTES_VIEW, hidden_numbers
from lichen.appkit.private_posts import current_title
from lichen.apps.social.api import Search, SearchHit, SearchPage
from lichen.apps.social.search.people import PEOPLE_MAX, people_meant
from lichen.apps.social.search.query import BEST, Facet, InvalidQuery, Query, parse_query
from lichen.apps.social.search.results import (
    BEST_WINDOW,
    LIMIT_DEFAULT,
    LIMIT_MAX,
    WINDOW,
    Answer,
    answer_query,
    find,
    parse_cursor,
    private_index,
)
from lichen.apps.social.search.view import PrivateSearchView, SearchView
from lichen.feed.message import FeedId
from lichen.people.records import Records
from lichen.people.view import NamesView
from lichen.sdk import (
    ApiError,
    Peer,
    PrivateMessages,
    SocialNetwork,
    check_limit,
    message_json,
    method_table,
    network_of,
    to_json,
)
from lichen.words import N_, N_many, Phrase, moment_at

FOLD_S_MAX = 1.0
"""After this time a search uses the index as it is, and reports how far behind it is."""
PRIVATE_S_MAX = 0.5
"""How long a public query waits for the private index."""
VIEWS = (SearchView.name, NamesView.name, "contacts")
PRIVATE_VIEWS = (PrivateSearchView.name, MINUTES_VIEW)
WORD_CHARACTERS_SHOWN = 60
"""The most characters of user input quoted in a note."""


class SearchResult(msgspec.Struct, frozen=True):
    """The parsed query, the feeds that its names mean, the matches, and notes for the user."""

    query: Query
    people: Mapping[str, tuple[FeedId, ...]]
    answer: Answer
    notes: tuple[Phrase, ...]
    has_private: bool | None = None
    """Whether a private message also matches a public query; None if unknown."""


class Scope(msgspec.Struct, frozen=True):
    """The private messages that have a facet of each group, and no ``hidden`` author."""

    all_of: tuple[tuple[Facet, ...], ...]
    hidden: frozenset[FeedId]

    def narrow(self, query: Query) -> Query:
        """Return a query that matches only within the scope."""
        return replace(query, all_of=(*query.all_of, *self.all_of), is_private=True)


async def search_messages(
    peer: Peer,
    text: str,
    *,
    after: str = "",
    limit: int = LIMIT_DEFAULT,
    shows_hidden: bool = False,
    with_private: bool = False,
    with_public: bool = True,
    widens: bool = False,
    scope: Scope | None = None,
) -> SearchResult | InvalidQuery:
    """Run a search in a thread, after waiting briefly for the index."""
    # Wait for all views: waiting for only some would fold those first, oldest messages first.
    await peer.folded_all(FOLD_S_MAX)
    query = parse_query(text, dt.datetime.now())  # noqa: DTZ005 (dates do not matter here)
    if isinstance(query, Query) and (query.is_private or scope or not with_public):
        await peer.private.folded(*PRIVATE_VIEWS)
    else:
        with suppress(ApiError, TimeoutError):  # the result reports that they were not searched
            await asyncio.wait_for(peer.private.folded(*PRIVATE_VIEWS), PRIVATE_S_MAX)
    result = await asyncio.to_thread(
        run_search,
        peer,
        peer.id,
        text,
        time.time(),
        after=after,
        limit=limit,
        private=peer.private,
        shows_hidden=shows_hidden,
        with_private=with_private,
        with_public=with_public,
        withheld=await asyncio.to_thread(_withheld, peer),
        widens=widens,
        scope=scope,
    )
    if isinstance(result, InvalidQuery):
        return result
    return await asyncio.to_thread(_with_current_titles, peer, result)


def _with_current_titles(peer: Peer, result: SearchResult) -> SearchResult:
    found = []
    for each in result.answer.found:
        thread = each.entry.place.root
        title = current_title(peer, each.thread_type, thread) if thread else ""
        found.append(replace(each, thread_title=title or each.thread_title))
    return replace(result, answer=replace(result.answer, found=tuple(found)))


def _withheld(peer: Peer) -> list[int]:
    try:
        kinds = ((kind, its) for app, its in peer.apps() for kind in app.kinds)
        numbers = [no for kind, its in kinds if kind.withheld for no in kind.withheld(its)]
        return numbers + hidden_numbers(peer, [each.id for each in peer.groups.all()])
    except ApiError:  # no private message can be read then
        return []


async def _search(peer: Peer, request: Search) -> SearchPage:
    text = request.query
    limit = request.limit
    after = request.after
    if not text.strip():
        raise ApiError(
            "usage", N_("Enter something to search for."), N_("For example: bread -white")
        )
    check_limit(limit, LIMIT_MAX)
    if after and parse_cursor(after) is None:
        raise ApiError(
            "usage",
            N_("This is not a valid position in a response."),
            N_("Use “after” from the previous response, or omit it."),
        )
    result = await search_messages(peer, text, after=after, limit=limit)
    if isinstance(result, InvalidQuery):
        raise ApiError("usage", result.message, result.hint)
    page = result.answer
    hits = [
        SearchHit(
            message_json(peer, each.entry.stored),
            each.excerpt,
            each.care,
            each.entry.place.root or each.entry.key,
            each.thread_title,
        )
        for each in page.found
    ]
    return SearchPage(
        hits,
        page.after,
        page.count,
        page.is_count_whole,
        page.folded,
        page.total,
        dict(result.people),
        result.has_private,
        [to_json(note.to_json()) for note in result.notes],
    )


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
    with_private: bool = False,
    with_public: bool = True,
    withheld: Sequence[int] = (),
    widens: bool = False,
    scope: Scope | None = None,
) -> SearchResult | InvalidQuery:
    """Run a search as it was typed. Dates are in this machine's time zone.

    ``after`` is the cursor from the previous page; an invalid one restarts the search.
    ``is:private`` searches ``private``, and finds nothing without it. The first page of a public
    query also reports whether a private message matches; ``with_private`` lists those instead.
    Without ``with_public``, every query is private. ``withheld`` is as in ``Index``, and
    ``widens`` as in ``parse_query``. Within a ``scope``, an empty text matches everything.
    """
    now = moment_at(now_s).replace(tzinfo=None)  # so that each date gets its own summer time
    query = parse_query(text, now, widens=widens)
    if isinstance(query, InvalidQuery):
        return query
    as_typed = query
    if scope and not (text and query.is_empty):
        query = scope.narrow(query)
    elif not (with_public or query.is_empty):
        query = replace(query, is_private=True)
    people = {typed: people_meant(store, viewer, typed) for typed in query.people()}
    network = network_of(store, viewer)
    # Mutes and the blocks of others hide public messages only.
    private_network = SocialNetwork(viewer, network.follows, network.blocks)
    if query.is_private:
        network = private_network
    elif shows_hidden:
        network = network.showing_all()
    hidden = scope.hidden if scope else None
    index = private_index(private, hidden, withheld) if private and query.is_private else None
    also = None
    cursor = parse_cursor(after)
    if private and with_private and not query.is_private:
        with suppress(ApiError):  # a note says that they were not searched
            also = private_index(private, private_network.hidden, withheld)
    answer = answer_query(
        store, query, people, after=cursor, limit=limit, network=network, index=index, also=also
    )
    notes = [*_notes(as_typed, people, answer, network)]
    if query.is_private or query.is_empty or after or also:
        return SearchResult(query, people, answer, tuple(notes))
    has_private = (
        _matches_private(store, query, people, private_network, private, withheld=withheld)
        if private
        else None
    )
    if has_private:
        notes.append(N_("There are results in your private messages. Add is:private to see them."))
    elif has_private is None and private and not answer.found:
        notes.append(N_("Private messages were not searched. Add is:private to search them."))
    return SearchResult(query, people, answer, tuple(notes), has_private)


def _matches_private(
    store: Records,
    query: Query,
    people: Mapping[str, tuple[FeedId, ...]],
    network: SocialNetwork,
    private: PrivateMessages,
    *,
    withheld: Sequence[int],
) -> bool | None:
    """Return whether a private message matches; None if the index is behind or unreadable."""
    try:
        index = private_index(private, withheld=withheld)
    except ApiError:
        return None
    result = msgspec.structs.replace(query, is_private=True)
    matched = find(store, result, people, network, limit=1, index=index)
    if matched.entries:
        return True
    return None if matched.after or index.views.behind(index.view.name) else False


def _notes(
    query: Query, people: Mapping[str, tuple[FeedId, ...]], answer: Answer, network: SocialNetwork
) -> Iterator[Phrase]:
    if query.is_empty:
        yield N_("You can only search for words and numbers, and there are none here.")
    if query.is_private:
        yield N_("Private messages were searched; public messages were not.")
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
        elif feeds[0] in network.blocks:
            yield N_("You block {name}; messages by blocked people are left out.", name=shown)
        elif feeds[0] in network.hidden:
            yield N_("{name} is hidden; their profile shows their messages.", name=shown)
    if query.order == BEST and not answer.is_count_whole:
        yield N_("The best of the {n} newest results.", n=BEST_WINDOW)
    elif answer.count is not None and not answer.is_count_whole:
        yield N_("More than {n} results. Add a word or an operator to narrow them down.", n=WINDOW)


METHODS = method_table(_search)
