"""Queries for public and private repositories. Synchronous functions are thread-safe.

A message belongs to a public repository only if it is public, and to a private one only if one of
its readers wrote it privately.
"""

import asyncio
from collections.abc import Iterable
from contextlib import suppress

import msgspec

from lichen.apps.git.content import (
    MaintainerList,
    Message,
    Repo,
    is_star,
    parse_maintainers,
    text_in,
)
from lichen.apps.git.limits import UPSTREAMS_MAX
from lichen.apps.git.repos.view import PrivateReposView, ReposView, Rows, read, read_both
from lichen.apps.git.rules import Trust
from lichen.feed.message import FeedId, MsgId
from lichen.feed.pasted import clean_pasted
from lichen.feed.refs import RefError, extract_ref, is_feed_id, is_msg_id
from lichen.feed.uris import from_uri
from lichen.people.abouts import parse_about
from lichen.people.rules import NAME_CHARACTERS_MAX, Claim, rank_names
from lichen.sdk import (
    EVERYTHING,
    ApiError,
    LogPage,
    Peer,
    believable_ms,
    decode_row,
    names_of,
    network_of,
)
from lichen.text.lines import clean_line
from lichen.words import N_

DESCRIPTION_CHARACTERS_MAX = 300
"""A description is one line in a list."""
VOTES_MAX = 5_000
"""The number of a repository's newest votes that are read."""
NAMES_MAX = 500
SEARCHED_MAX = 10_000
"""The number of newest repositories searched for a name. The main network has about 1,000."""
SHOWN_MAX = 5
"""The number of people or repositories named in one sentence."""


async def folded(peer: Peer) -> None:
    """Wait briefly for the views to catch up with the log."""
    await peer.folded(ReposView.name, "abouts", "index")
    with suppress(ApiError):
        await peer.private.folded(PrivateReposView.name)


def is_blocked(peer: Peer, feed: FeedId) -> bool:
    """Return whether the viewer blocks a feed."""
    return peer.relation(feed) == -1


def get_message(peer: Peer, key: object) -> Message | None:
    """Return a message; None if it is not stored or cannot be decrypted."""
    stored = peer.log.get(key) if is_msg_id(key) else None
    if stored is None:
        return None
    row = decode_row(stored)
    content = row.content
    recps: tuple[str, ...] = ()
    if isinstance(content, str):
        opened = peer.private.get(row.key)
        if opened is None:
            return None
        content = opened.content
        recps = (opened.group,) if opened.group else opened.recps
    times = row.timestamp, believable_ms(row.timestamp, row.received_ms)
    return Message(row.key, row.author, row.sequence, row.received_no, *times, content, recps)


def belongs(repo: Repo, message: Message) -> bool:
    """Return whether a message that names a repository may be part of it."""
    return message.recps == repo.recps or (bool(message.recps) and message.author in repo.recps)


def messages_in(peer: Peer, repo: Repo, keys: Iterable[object]) -> list[Message]:
    """Return those messages that belong to a repository, except those of blocked people."""
    found = (get_message(peer, key) for key in keys)
    return [
        each for each in found if each and belongs(repo, each) and not is_blocked(peer, each.author)
    ]


def get_repo(peer: Peer, key: object) -> Repo | None:
    """Return the repository with an id, even if its owner is blocked; None if there is none."""
    message = get_message(peer, key)
    if message is None or message.content.get("type") != "git-repo":
        return None
    upstream = message.content.get("upstream")
    repo = Repo(
        message.key,
        f"ssb://{message.key}",
        message.author,
        clean_line(text_in(message.content, "name"), NAME_CHARACTERS_MAX),
        clean_line(text_in(message.content, "description"), DESCRIPTION_CHARACTERS_MAX),
        upstream if is_msg_id(upstream) else None,
        message.recps,
        message.shown_ms,
        message.received_no,
    )
    return msgspec.structs.replace(repo, name=_name_of(peer, repo) or repo.id[:9])


def _name_of(peer: Peer, repo: Repo) -> str:
    """Return the name to display. The owner's name for it defaults to the original one."""
    given: dict[object, object] = {}
    if repo.is_private:
        for message in messages_in(peer, repo, keys_of(peer, repo, "about", NAMES_MAX)[::-1]):
            if (about := parse_about(message.content)) and "name" in dict(about.fields):
                given[message.author] = dict(about.fields)["name"]
    else:
        sql = (
            "SELECT author, value FROM abouts WHERE subject = ? AND field = 'name'"
            " ORDER BY author NOT IN (?, ?) LIMIT ?"
        )
        rows = peer.views.read(sql, (repo.id, peer.id, repo.owner, NAMES_MAX))
        given = {row[0]: row[1] for row in rows}
    given[repo.owner] = given.get(repo.owner) or repo.name
    claims = [
        Claim(FeedId(str(author)), clean_line(str(value or ""), NAME_CHARACTERS_MAX))
        for author, value in given.items()
    ]
    network = network_of(peer, peer.id)
    private = peer.private_names().get(repo.id)
    visible = [
        each for each in claims if each.author == repo.owner or each.author not in network.hidden
    ]
    names = rank_names(visible, peer.id, network.follows, repo.owner, private)
    return names[0].text if names else ""


def list_repos(
    peer: Peer, *, owner: FeedId | None = None, limit: int = 100, before: int = EVERYTHING
) -> list[Repo]:
    """Return repositories, last received first; ``before`` is a ``received_no``."""
    sql = (
        "SELECT received_no, key FROM git_repos WHERE owner = ?1 AND received_no < ?2"
        " ORDER BY received_no DESC LIMIT ?3"
        if owner
        else "SELECT received_no, key FROM git_repos WHERE received_no < ?2"
        " ORDER BY received_no DESC LIMIT ?3"
    )
    found: list[Repo] = []
    while len(found) < limit and (rows := read_both(peer, sql, owner, before, limit)):
        rows = sorted(rows, reverse=True)[:limit]
        found += _repos(peer, rows)
        before = int(str(rows[-1][0]))
    return found[:limit]


def forks_of(peer: Peer, repo: Repo, limit: int = 200) -> list[Repo]:
    """Return the direct forks of a repository, first received first."""
    sql = "SELECT received_no, key FROM git_repos WHERE upstream = ? ORDER BY received_no LIMIT ?"
    forks = _repos(peer, sorted(read_both(peer, sql, repo.id, limit)))
    return [fork for fork in forks if fork.may_include(repo)]


def _repos(peer: Peer, rows: Rows) -> list[Repo]:
    found = (get_repo(peer, key) for _number, key in rows)
    return [repo for repo in found if repo and not is_blocked(peer, repo.owner)]


def lineage_of(peer: Peer, repo: Repo) -> list[Repo]:
    """Return the upstreams whose refs a repository inherits, the original first, then itself."""
    lineage = [repo]
    while len(lineage) <= UPSTREAMS_MAX:
        upstream = get_repo(peer, lineage[0].upstream)
        if upstream is None or not lineage[0].may_include(upstream):
            break
        lineage.insert(0, upstream)
    return lineage


def keys_of(
    peer: Peer, repo: Repo, kind: str, limit: int = -1, before: int = EVERYTHING
) -> list[MsgId]:
    """Return the ids of a repository's messages of one type, last received first."""
    sql = (
        "SELECT key FROM git_messages WHERE repo = ? AND type = ? AND received_no < ?"
        " ORDER BY received_no DESC LIMIT ?"
    )
    rows = read(peer, repo.is_private, sql, repo.id, kind, before, limit)
    return [MsgId(str(key)) for (key,) in rows]


def pushes_of(
    peer: Peer, repo: Repo | None, limit: int = 50, before: int = EVERYTHING
) -> list[Message]:
    """Return the updates with refs of one repository or of all, last received first."""
    sql = (
        "SELECT received_no, key, repo FROM git_messages WHERE repo = ?1 AND type = 'git-update'"
        " AND received_no < ?2 ORDER BY received_no DESC LIMIT ?3"
        if repo
        else "SELECT received_no, key, repo FROM git_messages WHERE type = 'git-update'"
        " AND received_no < ?2 ORDER BY received_no DESC LIMIT ?3"
    )
    found: list[Message] = []
    only = repo.id if repo else None
    while len(found) < limit and (rows := read_both(peer, sql, only, before, limit)):
        for number, key, target in sorted(rows, reverse=True)[:limit]:
            before = int(str(number))
            its = repo or get_repo(peer, target)
            if its and not is_blocked(peer, its.owner):
                found += [
                    each for each in messages_in(peer, its, [key]) if each.content.get("refs")
                ]
    return found[:limit]


def maintainer_list(peer: Peer, repo: Repo, author: FeedId) -> MaintainerList:
    """Return an author's latest list of maintainers."""
    sql = (
        "SELECT key FROM git_messages WHERE author = ? AND type = 'git-maintainers' AND repo = ?"
        " ORDER BY received_no DESC LIMIT 1"
    )
    rows = read(peer, repo.is_private, sql, author, repo.id)
    found = messages_in(peer, repo, [key for (key,) in rows])
    return parse_maintainers(found[0].content) if found else MaintainerList()


def trust_of(peer: Peer, repo: Repo) -> Trust:
    """Return whose pushes count for the viewer."""
    owners = maintainer_list(peer, repo, repo.owner)
    own = MaintainerList() if repo.owner == peer.id else maintainer_list(peer, repo, peer.id)
    people = dict.fromkeys((repo.owner, *owners.people, *own.people))
    counted = tuple(each for each in people if not is_blocked(peer, each))
    threshold = min(own.threshold or owners.threshold or 1, len(people))
    return Trust(repo.owner, owners.people, own.people, counted, threshold)


def stars_of(peer: Peer, repo: Repo) -> list[FeedId]:
    """Return who has starred a repository."""
    if repo.is_private:
        keys = keys_of(peer, repo, "vote", VOTES_MAX)
    else:
        found = peer.views.by_link(repo.id, LogPage(VOTES_MAX), rel="vote.link")
        keys = [each.key for each in found]
    votes = (each for each in messages_in(peer, repo, keys[::-1]) if each.content["type"] == "vote")
    latest = {each.author: is_star(each.content) for each in votes}
    return [author for author, is_given in latest.items() if is_given]


def is_owned_or_starred(peer: Peer, repo: Repo) -> bool:
    """Return whether the viewer created or starred a repository."""
    return repo.owner == peer.id or peer.id in stars_of(peer, repo)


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
        return ApiError(
            "refused", words, N_("It is by {who}.", who=name_people(peer, stored.author))
        )
    words = N_("The repository {id} is not here: its owner's messages are missing.", id=key)
    found = (get_message(peer, each.key) for each in peer.views.by_link(key, LogPage(20)))
    linking = [message for message in found if message]
    for message in linking:
        if is_feed_id(owner := message.content.get("repoOwner")):
            hint = N_(
                "According to {who}, the owner is {owner}. Run lichen follow with this id, and "
                "connect to somebody who has their messages.",
                who=name_people(peer, message.author),
                owner=owner,
            )
            return ApiError("not-found", words, hint)
    if linking:
        hint = N_(
            "Ask {who}, whose messages link to it, for the owner's id. Run lichen follow with that "
            "id, and connect to somebody who has their messages.",
            who=name_people(peer, *(message.author for message in linking)),
        )
    else:
        hint = N_(
            "Ask whoever gave you the URL for the owner's id. Run lichen follow with that id, and "
            "connect to somebody who has their messages."
        )
    return ApiError("not-found", words, hint)
