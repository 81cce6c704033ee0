"""Runs a search from its typed text, for the search pages and the method ``social.search``.

``search_messages`` waits for the indexes and calls ``run_search`` in a thread. That parses the text
(``query.py``), looks up the people whom it names, gets the matches (``results.py``), and adds
*notes*: remarks for the user, such as that a name is unknown.

Public and private messages have separate indexes. Each is a *view*, a set of tables into which the
log is *folded* in the background, so it can be behind. The search page lists private matches among
the public ones. A program gets them only if its query has ``is:private``; otherwise it learns only
whether there are any.

A *facet* is an indexed property of a message, such as its chat. ``network`` has whom the *viewer*,
the person who searches, follows, blocks and hides.
"""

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
"""How long a search waits for the public views. It then reports how far behind it is."""
PRIVATE_S_MAX = 0.5
"""How long a public query waits for the private index."""
VIEWS = (SearchView.name, NamesView.name, "contacts")
"""The public views on which results depend. The search page reports their progress."""
PRIVATE_VIEWS = (PrivateSearchView.name, MINUTES_VIEW)
"""The private index, and the view that says which messages a circle's steward has hidden."""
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
    """Limits a search to a part of the private messages, such as one chat or its photos."""

    all_of: tuple[tuple[Facet, ...], ...]
    """A message must have one facet of each of these groups."""
    hidden: frozenset[FeedId]
    """The authors to leave out, instead of those whom the viewer blocks."""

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
    """Run a search in a thread, once the indexes are ready. See ``run_search`` for the options.

    The wait for each index is short. But a private query waits until the private index is up to
    date, and raises ApiError if private messages cannot be read.
    """
    # Wait for all views: waiting for only some would fold those first, oldest messages first.
    await peer.folded_all(FOLD_S_MAX)
    # This only learns whether the query is private. ``run_search`` parses it again.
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
        withheld=await asyncio.to_thread(_withheld_numbers, peer),
        widens=widens,
        scope=scope,
    )
    if isinstance(result, InvalidQuery):
        return result
    return await asyncio.to_thread(_with_current_titles, peer, result)


def _with_current_titles(peer: Peer, result: SearchResult) -> SearchResult:
    """Give each reply its thread's present title, such as a question's corrected one."""
    matches = []
    for match in result.answer.found:
        thread = match.entry.place.root
        title = current_title(peer, match.thread_type, thread) if thread else ""
        matches.append(replace(match, thread_title=title or match.thread_title))
    return replace(result, answer=replace(result.answer, found=tuple(matches)))


def _withheld_numbers(peer: Peer) -> list[int]:
    """Return the positions in the log of the private messages that no search may show.

    An app can withhold messages of its own types, and a circle's steward can hide those in its
    chat.
    """
    try:
        numbers = [
            number
            for app, app_peer in peer.apps()
            for kind in app.kinds
            if kind.withheld
            for number in kind.withheld(app_peer)
        ]
        return numbers + hidden_numbers(peer, [group.id for group in peer.groups.all()])
    except ApiError:  # no private message can be read then
        return []


async def _search(peer: Peer, request: Search) -> SearchPage:
    """Answer ``social.search``. Unlike the page, it refuses an invalid cursor."""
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
            message=message_json(peer, match.entry.stored),
            excerpt=match.excerpt,
            care=match.care,
            thread=match.entry.place.root or match.entry.key,
            thread_title=match.thread_title,
        )
        for match in page.found
    ]
    return SearchPage(
        found=hits,
        after=page.after,
        count=page.count,
        is_count_whole=page.is_count_whole,
        folded=page.folded,
        total=page.total,
        people=dict(result.people),
        has_private=result.has_private,
        notes=[to_json(note.to_json()) for note in result.notes],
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

    after          the cursor from the previous page; an invalid one restarts the search
    private        the private messages; without them, ``is:private`` finds nothing
    shows_hidden   a public query also finds the messages of blocked and muted people
    with_private   a public query also lists private matches; otherwise its first page only
                   reports whether there are any
    with_public    if false, every query is private, as when the public network is turned off
    withheld       the positions in the log of private messages to leave out
    widens         a word also matches longer ones; see ``parse_query``
    scope          the private messages to search; an empty text then matches them all
    """
    now = moment_at(now_s).replace(tzinfo=None)  # so that each date gets its own summer time
    query = parse_query(text, now, widens=widens)
    if isinstance(query, InvalidQuery):
        return query
    # The notes are about what the user typed, and not about what is added here.
    as_typed = query
    # A text with nothing to search for, such as "???", stays an empty query, and finds nothing.
    has_nothing_searchable = bool(text) and query.is_empty
    if scope and not has_nothing_searchable:
        query = scope.narrow(query)
    elif not with_public and not query.is_empty:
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
    # Only the first page of a search of nothing but public messages looks for private matches.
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
    """Return whether a private message matches; None if that is not known.

    It is not known if private messages cannot be read, or if none was found while the index is
    behind or the search stopped at its limit.
    """
    try:
        index = private_index(private, withheld=withheld)
    except ApiError:
        return None
    private_query = replace(query, is_private=True)
    matched = find(store, private_query, people, network, limit=1, index=index)
    if matched.entries:
        return True
    return None if matched.after or index.views.behind(index.view.name) else False


def _notes(
    query: Query, people: Mapping[str, tuple[FeedId, ...]], answer: Answer, network: SocialNetwork
) -> Iterator[Phrase]:
    """Yield the remarks on a search: what was searched, whom names meant, and what was cut off."""
    if query.is_empty:
        yield N_("You can only search for words and numbers, and there are none here.")
    if query.is_private:
        yield N_("Private messages were searched; public messages were not.")
    for typed, feeds in people.items():
        quoted_name = typed[:WORD_CHARACTERS_SHOWN]
        if not feeds:
            yield N_("Nobody here is called {name}.", name=quoted_name)
        elif len(feeds) >= PEOPLE_MAX:
            yield N_(
                "{name} matches {n} people or more; those closest to you are used.",
                n=PEOPLE_MAX,
                name=quoted_name,
            )
        elif len(feeds) > 1:
            yield N_many(
                "{name} matches {n} person; all are included.",
                "{name} matches {n} people; all are included.",
                len(feeds),
                name=quoted_name,
            )
        elif feeds[0] in network.blocks:
            yield N_("You block {name}; messages by blocked people are left out.", name=quoted_name)
        elif feeds[0] in network.hidden:
            yield N_("{name} is hidden; their profile shows their messages.", name=quoted_name)
    if query.order == BEST and not answer.is_count_whole:
        yield N_("The best of the {n} newest results.", n=BEST_WINDOW)
    elif answer.count is not None and not answer.is_count_whole:
        yield N_("More than {n} results. Add a word or an operator to narrow them down.", n=WINDOW)


METHODS = method_table(_search)
