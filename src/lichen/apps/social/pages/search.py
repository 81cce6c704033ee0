"""The search page: one field for words, names, channels and ids; or for the words of one chat.

``show_search`` serves ``/search?q=``, and the search of a group or conversation that the path
names. It lists the matching messages; ``search/`` has the index and the query language. Outside a
chat, it redirects if the text is a complete id or a ``#channel``, and its first page also lists the
people, channels and ids that begin with the text. The page's script gets the same page from
``search_typed`` while somebody types. The URL can have these further arguments:

    after    the cursor of the next page
    hidden   include what the owner hides
    wait     allow ``WAIT_S_MAX`` for a slow search

A program can ask for the page's data as JSON, its *twin*. It gets the query's plain result:
private matches are not mixed in with public ones, a word does not also match longer words, and
titles are not put first.

While the setting "Public network" is off, the owner uses only private circles. The page then finds
private messages and the members of those circles.
"""

import asyncio
import re
from collections.abc import Container
from contextlib import suppress
from urllib.parse import quote

import msgspec

from lichen.appkit.chat_list import chat_items
from lichen.appkit.member_names import private_faces
from lichen.appkit.successors import old_identities
from lichen.apps.social.queries.channels import channels_beginning
from lichen.apps.social.queries.entries import named_by
from lichen.apps.social.search.chats import SearchedChat, chat_at
from lichen.apps.social.search.people import (
    ID_LETTERS_MIN,
    members_matching,
    people_by_circle_name,
    people_called,
)
from lichen.apps.social.search.query import (
    ALIASES,
    BEGINNING_LETTERS_MIN,
    EXAMPLES,
    OPERATORS,
    QUERY_CHARACTERS_MAX,
    InvalidQuery,
)
from lichen.apps.social.search.service import VIEWS, Scope, SearchResult, search_messages
from lichen.apps.social.search.subjects import subjects_of
from lichen.apps.social.search.titles import with_titles_first
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import (
    RefError,
    extract_ref,
    is_blob_id,
    is_feed_id,
    is_msg_id,
    normalize_channel,
)
from lichen.feed.uris import from_uri
from lichen.sdk import ChatItem, Peer, StoreError, feeds_named, network_of
from lichen.sdk.web import Answer, Moved, Shown, Visit, segment_of

FOUND_MAX = 50
"""A bound on the ids of one kind for a prefix. ``Peer.ids_with_prefix`` has a lower one."""
PEOPLE_SHOWN = 8
"""The number of people shown beside the messages; typing more of a name finds the others."""
OTHER_SIGIL = {"feed": "%", "msg": "@"}
"""For each kind of id, the first character of the other kind, which rules a prefix out."""
SLOW_S_MAX = 4.0
"""After this time the page reports a slow search and offers to wait."""
WAIT_S_MAX = 60.0
"""The timeout once the user has chosen to wait."""

_OPERATOR = re.compile(rf"(?:^|\s)-?(?:{'|'.join((*OPERATORS, *ALIASES))}):", re.IGNORECASE)
_UNFINISHED = re.compile(
    rf'(?:^|\s)(?!OR$)\w[^\s:"*]*(?<=[^\s!-/:-@\[-`{{-~]{{{BEGINNING_LETTERS_MIN}}})\Z'
)
"""A last word that is not an operator, an id or an exclusion, and does not end in punctuation.

The lookbehind demands ``BEGINNING_LETTERS_MIN`` characters other than ASCII punctuation.
"""


async def show_search(visit: Visit) -> Answer:
    """Redirect to the page of a complete id, or list the results."""
    query = visit.query.get("q", "").strip()[:QUERY_CHARACTERS_MAX]
    chat = await chat_at(visit) if visit.path else None
    scope = chat.scope if chat else None
    # Channels are public. Where they are not offered, "#bread" is searched for as a word.
    is_tag_as_word = query.startswith("#") and (chat or not visit.has_public_network)
    query = query.lstrip("#") if is_tag_as_word else query
    path = None if chat or _is_query(query) else direct_path(query)
    if path is not None:
        return Moved(path)
    after = visit.query.get("after", "")
    data: dict[str, object] = {
        "query": query,
        "after": after,
        "asked": None,  # the ``SearchResult``
        "complaint": None,  # the ``InvalidQuery``
        "is_slow": False,
        "examples": EXAMPLES,
        "views": VIEWS,
        "people": {},
        "channels": [],
        "messages": [],
        "circles": {},
        "members": [],
    }
    if query:
        result = await _search(visit, query, after, scope)
        is_empty = isinstance(result, SearchResult) and not (
            result.answer.found or result.answer.after
        )
        if is_empty and _may_be_unfinished(visit.query["q"]) and not (after or visit.is_twin):
            # Nothing matches the whole last word, so try it as a prefix, as while it was typed.
            wider = await _search(visit, f"{query}*", "", scope)
            if isinstance(wider, SearchResult) and wider.answer.found:
                result = wider
                data["query"] = f"{query}*"
        if result is None:
            data["is_slow"] = True
        elif isinstance(result, InvalidQuery):
            data["complaint"] = result
        else:
            if not visit.is_twin:
                result = await _ranked(visit, result, str(data["query"]), after, scope)
                data |= await _about_matches(visit, result)
            data["asked"] = result
        if not (after or chat):
            # Id prefixes can be matched only once the contacts are indexed; do not wait long.
            with suppress(TimeoutError):
                data |= await asyncio.wait_for(_prefix_matches(visit, query), SLOW_S_MAX)
    feeds = _named_in(data, chat)
    data |= await _about_people(visit, feeds, data["asked"], chat)
    # Mark the people who have since moved to a new identity.
    old_ids: set[FeedId] = set()
    with suppress(StoreError):  # public pages must work while private.db is rebuilt
        old_ids = await asyncio.to_thread(old_identities, visit.peer, feeds)
    if chat is None:
        asked = data["asked"]
        matches = asked.answer.found if isinstance(asked, SearchResult) else ()
        entries = [match.entry for match in matches]
        # The author of a private match is shown with the name that they have in its circle.
        authors = {entry.key: entry.author for entry in entries if entry.is_private}
        faces = await private_faces(visit.peer, authors)
        template_only: dict[str, object] = {
            "private_faces": faces,
            "old_identities": old_ids,
            "skips_public": not visit.has_public_network and await _has_public_texts(visit),
        }
        return Shown("social/search.html", data, template_only=template_only)
    template_only = {"chat": chat, "old_identities": old_ids}
    return Shown("social/search.html", data, is_private=True, template_only=template_only)


async def _has_public_texts(visit: Visit) -> bool:
    """Return whether the public index has anything that a search could find."""
    sql = "SELECT 1 FROM search_times LIMIT 1"
    return bool(await asyncio.to_thread(visit.peer.views.read, sql))


def direct_path(query: str) -> str | None:
    """Return the path for a complete id, an ``ssb:`` URI, a link or a #channel; else None."""
    if query.startswith("#"):
        channel = normalize_channel(query)
        return None if channel is None else f"/channel/{quote(channel, safe='')}"
    ref: str | None = query
    if query.startswith("ssb:"):
        try:
            ref = from_uri(query)
        except RefError:
            return None
    elif not (is_feed_id(query) or is_msg_id(query) or is_blob_id(query)):
        ref = extract_ref(query)
    if ref is None:
        return None
    kinds = ((is_feed_id, "people"), (is_msg_id, "thread"), (is_blob_id, "blob"))
    for is_kind, section in kinds:
        if is_kind(ref):
            return f"/{section}/{segment_of(ref)}"
    return None


def _is_query(query: str) -> bool:
    """Return whether a text is a search query, even if it contains an id or a channel."""
    return _OPERATOR.search(query) is not None or (query.startswith("#") and len(query.split()) > 1)


def _may_be_unfinished(typed: str) -> bool:
    """Return whether the last word of a query may be the beginning of a longer one.

    False if a space follows the word, a quotation is still open, or the word is a complete id.
    """
    is_word = _UNFINISHED.search(typed) is not None and typed.count('"') % 2 == 0
    return is_word and not direct_path(typed.rsplit(maxsplit=1)[-1])


async def _search(
    visit: Visit, query: str, after: str, scope: Scope | None
) -> SearchResult | InvalidQuery | None:
    """Return the search results, or why the query is invalid; None on a timeout."""
    timeout_s = WAIT_S_MAX if "wait" in visit.query else SLOW_S_MAX
    pending = search_messages(
        visit.peer,
        query,
        after=after,
        shows_hidden="hidden" in visit.query,
        with_private=not visit.is_twin,
        with_public=visit.has_public_network and not scope,
        widens=not visit.is_twin,
        scope=scope,
    )
    try:
        return await asyncio.wait_for(pending, timeout_s)
    except TimeoutError:
        return None


async def _ranked(
    visit: Visit, result: SearchResult, query: str, after: str, scope: Scope | None
) -> SearchResult:
    """Put matching titles first, even if their time would put them on another page."""
    candidates = result.answer.found
    if result.query.terms and (after or result.answer.after):
        # The matches fill several pages. So the candidates come from a search of their own, without
        # plain posts, which gives every page the same ones.
        titled = await _search(visit, f"-type:post {query}", "", scope)
        candidates = titled.answer.found if isinstance(titled, SearchResult) else ()
    return with_titles_first(result, candidates, is_first_page=not after)


async def _about_matches(visit: Visit, result: SearchResult) -> dict[str, object]:
    """Return the template's data about the matches, each by the id of a match.

    ``circles`` says where it was written, and ``subjects`` has the card of what it is about, such
    as a gathering. ``replaced`` lists the matches to leave out, because a newer one shows the same.
    """
    subjects = await asyncio.to_thread(subjects_of, visit.peer, result)
    repeated = [key for key, subject in subjects.items() if subject.is_repeated]
    return {
        "circles": await _chat_names_of_matches(visit, result),
        "subjects": subjects,
        "replaced": [*_replaced_polls(result), *repeated],
    }


def _replaced_polls(result: SearchResult) -> list[MsgId]:
    """Return the questions whose newer version, by the same author, is among the matches too."""
    polls = [match.entry for match in result.answer.found if match.entry.type == "poll"]
    replaced_ids = [(poll.author, poll.content.get("replaces")) for poll in polls]
    return [poll.key for poll in polls if (poll.author, poll.key) in replaced_ids]


async def _chat_names_of_matches(visit: Visit, result: SearchResult) -> dict[MsgId, str]:
    """Return the name of the circle or group of each match that was written in one."""
    has_private = any(match.entry.is_private for match in result.answer.found)
    chats = await chat_items(visit) if has_private else []
    return await asyncio.to_thread(_read_chat_names, visit.peer, result, chats)


def _read_chat_names(peer: Peer, result: SearchResult, chats: list[ChatItem]) -> dict[MsgId, str]:
    """Name each match after its circle, or else after its group's title among ``chats``."""
    titles = {chat.group: chat.title for chat in chats if chat.group}
    names = {}
    present_names: dict[MsgId, str] = {}
    for entry in (match.entry for match in result.answer.found):
        opened = peer.private.get(entry.key) if entry.is_private else None
        group = opened and opened.group
        claimed = entry.content.get("circle")
        circle = peer.circles.get(claimed) if is_msg_id(claimed) else None
        # Anybody can name any circle in a content. It counts only from somebody who is or was a
        # member, and if the message is in that circle's group, or both are public.
        if circle and circle.group == group and entry.author in circle.ever_members:
            if circle.id not in present_names:
                # A circle may have been continued under another name.
                present_names[circle.id] = peer.circles.community(circle).latest.name
            names[entry.key] = present_names[circle.id]
        elif group and group in titles:
            names[entry.key] = titles[group]
    return names


async def _prefix_matches(visit: Visit, query: str) -> dict[str, object]:
    """Return the template's data for the people, channels and ids that start with the query."""
    if _is_query(query):
        return {}
    if not visit.has_public_network:
        return {"members": await _members(visit, query)}
    people = await _people_called(visit, query)
    return {
        "people": people,
        # What people are called in a circle is private, so no script gets it.
        "members": [] if visit.is_twin else await _members(visit, query, listed=people),
        "channels": await asyncio.to_thread(channels_beginning, visit.peer, query),
        "messages": await _ids_with_prefix(visit, query, "msg"),
    }


async def _members(
    visit: Visit, query: str, listed: Container[FeedId] = ()
) -> list[dict[str, object]]:
    """Return the matching members of each circle, with the faces that they have there.

    Those who are already ``listed`` on the page are left out.
    """
    by_circle: list[dict[str, object]] = []
    for circle, feeds in await asyncio.to_thread(members_matching, visit.peer, query):
        first_feeds = [feed for feed in feeds if feed not in listed][:PEOPLE_SHOWN]
        if not first_feeds:
            continue
        faces = await visit.peer.faces(first_feeds, circle=circle)
        by_circle.append({"circle": circle, "feeds": first_feeds, "faces": faces})
    return by_circle


async def _people_called(visit: Visit, query: str) -> dict[FeedId, str]:
    """Return the people with a word in their name that starts with the query, nearest first.

    Exact names follow, and then feeds whose key starts with it.
    """
    store = visit.peer
    viewer = visit.peer.id
    name = query.removeprefix("@")
    people = await asyncio.to_thread(people_called, store, viewer, name, limit=PEOPLE_SHOWN)
    # These names come from requests to join a circle. They are private, so no script gets them.
    if not visit.is_twin:
        people = await asyncio.to_thread(people_by_circle_name, store, viewer, name) | people
    if len(people) < PEOPLE_SHOWN:
        # Some names have no words in them.
        people = {**people, **await asyncio.to_thread(feeds_named, store, viewer, name)}
    for feed in await _ids_with_prefix(visit, query, "feed"):
        people.setdefault(FeedId(feed), "")
    return dict(list(people.items())[:PEOPLE_SHOWN])


async def _ids_with_prefix(visit: Visit, query: str, kind: str) -> list[str]:
    """Return the ids that start with the query. ``kind`` is "feed" or "msg"."""
    # A complete URI has already redirected, and an incomplete one is not a prefix of any id.
    if query.startswith(("ssb:", OTHER_SIGIL[kind])):
        return []
    # Any short word begins some ids by chance, so it counts only after ``@`` or ``%``.
    if len(query) < ID_LETTERS_MIN and query[:1] not in OTHER_SIGIL.values():
        return []
    return (await visit.peer.ids_with_prefix(query, kind))[:FOUND_MAX]


def _named_in(data: dict[str, object], chat: SearchedChat | None) -> set[FeedId]:
    """Return the people who were found, the authors of the matches, and those of the chat."""
    people = data["people"]
    assert isinstance(people, dict), "people are listed by id"
    named = {*people, *(chat.people if chat else ())}
    result = data["asked"]
    if isinstance(result, SearchResult):
        named |= {match.entry.author for match in result.answer.found}
    return named


async def _about_people(
    visit: Visit, named: set[FeedId], result: object, chat: SearchedChat | None
) -> dict[str, object]:
    """Return the faces (names and pictures) of ``named``, and why some of them are hidden.

    ``may_hide`` says that matches may have been left out, so that the page offers ``?hidden``.
    """
    network = network_of(visit.peer, visit.peer.id)
    causes = {feed: cause for feed in named if (cause := network.cause_of(feed))}
    return {
        "causes": causes,
        "shows_hidden": "hidden" in visit.query,
        "may_hide": bool(network.hidden)
        and isinstance(result, SearchResult)
        and not result.query.is_private,
        "faces": await visit.peer.faces(
            named | named_by(causes.values()),
            circle=chat.circle if chat else None,
            is_private=True if chat else None,
        ),
    }


async def search_typed(visit: Visit) -> Answer:
    """Search for the field ``q`` while it is typed. A complete id redirects, as on the page."""
    # One character is left for the "*" below.
    typed = visit.form.get("q", "").lstrip()[: QUERY_CHARACTERS_MAX - 1]
    # A channel that is still being typed must not redirect to its page.
    if len(typed.split()) == 1:
        typed = typed.removeprefix("#")
    is_open = _may_be_unfinished(typed)
    as_query = msgspec.structs.replace(visit, query={"q": f"{typed}*" if is_open else typed})
    answer = await show_search(as_query)
    if visit.path or not (is_open and visit.has_public_network and isinstance(answer, Shown)):
        return answer
    # ``show_search`` looked for channels that begin with the text and its "*".
    channels = await asyncio.to_thread(channels_beginning, visit.peer, typed)
    return msgspec.structs.replace(answer, data={**answer.data, "channels": channels})
