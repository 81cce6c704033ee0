"""Finds the repository that the user names, or explains why it is missing."""

import asyncio
from contextlib import suppress

from lichen.apps.git.content import Repo
from lichen.apps.git.repos.queries import folded, get_message, get_repo, is_blocked, list_repos
from lichen.feed.message import FeedId, MsgId
from lichen.feed.pasted import clean_pasted
from lichen.feed.refs import RefError, extract_ref, is_feed_id, is_msg_id
from lichen.feed.uris import from_uri
from lichen.node.errors import ApiError
from lichen.node.peer import Peer
from lichen.people.names import names_of
from lichen.store.views.queries import Page
from lichen.text.lines import clean_line
from lichen.words import N_

SEARCHED_MAX = 10_000
"""The number of newest repositories searched for a name. The main network has about 1,000."""
SHOWN_MAX = 5
"""The number of people or repositories named in one sentence."""


async def open_repo(peer: Peer, text: object, *, allows_blocked: bool = False) -> Repo:
    """Return the repository with this id, URL, id prefix or name. Raises ApiError."""
    await folded(peer)
    repo = await asyncio.to_thread(_find, peer, clean_pasted(str(text or "")))
    if is_blocked(peer, repo.owner) and not allows_blocked:
        raise ApiError(
            "refused",
            N_("You block the owner of this repository, {who}.", who=name_people(peer, repo.owner)),
            N_("Run: {command}", command=f"lichen unblock {repo.owner}"),
        )
    return repo


def name_people(peer: Peer, *feeds: FeedId) -> str:
    """Return the names of a few people, each with an id prefix."""
    shown = list(dict.fromkeys(feeds))[:SHOWN_MAX]
    names = names_of(peer, peer.id, shown)
    return ", ".join(f"{names.get(feed, '')} {feed[:9]}".strip() for feed in shown)


def _find(peer: Peer, text: str) -> Repo:
    with suppress(RefError):
        text = from_uri(text)
    if is_msg_id(key := extract_ref(text)):
        if repo := get_repo(peer, key):
            return repo
        raise _unknown(peer, key)
    text = text.removeprefix("ssb:").removeprefix("//").removesuffix("…")
    is_id = text.startswith("%")  # anybody can name a repository after the id of another
    found = [
        repo
        for repo in (list_repos(peer, limit=SEARCHED_MAX) if text else ())
        if (repo.id.startswith(text) if is_id else repo.name.casefold() == text.casefold())
    ]
    if len(found) == 1:
        return found[0]
    text = clean_line(text, 60)
    if not found:
        raise ApiError(
            "not-found",
            N_("No repository found for {text}.", text=text),
            N_("Use its URL, the beginning of its id, or its name; see lichen git list."),
        )
    choices = ", ".join(
        f"{repo.id} ({name_people(peer, repo.owner)})" for repo in found[:SHOWN_MAX]
    )
    raise ApiError(
        "usage",
        N_("Several repositories match {text}.", text=text),
        N_("Choose one of: {choices}", choices=choices),
    )


def _unknown(peer: Peer, key: MsgId) -> ApiError:
    if get_message(peer, key) is not None:
        return ApiError("not-found", N_("The message {id} is not a repository.", id=key))
    if stored := peer.log.get(key):
        words = N_("{id} is private, and you are not one of its readers.", id=key)
        return ApiError("refused", words, N_("It is by {who}.", who=name_people(peer, stored.feed)))
    words = N_("The repository {id} is not here: the feed of its owner is missing.", id=key)
    linking = [
        message
        for each in peer.views.by_link(key, Page(20))
        if (message := get_message(peer, each.key))
    ]
    for message in linking:
        if is_feed_id(owner := message.content.get("repoOwner")):
            hint = N_(
                "According to {who}, the owner is {owner}. Run lichen follow with this id, and "
                "connect to a peer that has the feed.",
                who=name_people(peer, message.author),
                owner=owner,
            )
            return ApiError("not-found", words, hint)
    if linking:
        hint = N_(
            "Ask {who}, whose messages link to it, for the owner's id. Run lichen follow with that "
            "id, and connect to a peer that has the feed.",
            who=name_people(peer, *(message.author for message in linking)),
        )
    else:
        hint = N_(
            "Ask whoever gave you the URL for the owner's id. Run lichen follow with that id, and "
            "connect to a peer that has the feed."
        )
    return ApiError("not-found", words, hint)
