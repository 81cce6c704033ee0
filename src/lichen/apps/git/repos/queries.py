"""Queries for public and private repositories. Synchronous functions are thread-safe.

A message belongs to a public repository only if it is public, and to a private one only if one of
its readers wrote it privately.
"""

import asyncio
from collections.abc import Iterable, Sequence
from contextlib import suppress
from functools import cache, partial

import msgspec

from lichen.apps.git.content import (
    Content,
    MaintainerList,
    Message,
    Repo,
    is_echo,
    is_star,
    parse_maintainers,
    text_in,
)
from lichen.apps.git.limits import UPSTREAMS_MAX
from lichen.apps.git.repos.view import (
    InvolvedView,
    PrivateInvolvedView,
    PrivateReposView,
    ReposView,
    Rows,
    read,
    read_both,
)
from lichen.apps.git.team.fetch_command import fetch_command
from lichen.apps.git.team.rules import Team, Trust, read_team, trust_in
from lichen.feed.message import FeedId, MsgId
from lichen.feed.pasted import clean_pasted
from lichen.feed.refs import RefError, extract_ref, is_feed_id, is_msg_id
from lichen.feed.uris import from_uri
from lichen.people.abouts import parse_about
from lichen.people.rules import NAME_CHARACTERS_MAX, Claim, rank_names
from lichen.sdk import (
    EVERYTHING,
    ApiError,
    FoldRow,
    LogPage,
    Opened,
    Peer,
    believable_ms,
    decode_row,
    feed_mark,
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
GROUP_REPOS_MAX = 200
"""The number of newest private repositories among which those of circles are listed."""
TEAMS_MAX = 1_000
"""The number of repositories whose teams stay in memory."""
SHOWN_MAX = 5
"""The number of people or repositories named in one sentence."""


async def folded(peer: Peer) -> None:
    """Wait briefly for the views to catch up with the log."""
    await peer.folded(ReposView.name, InvolvedView.name, "abouts", "index")
    with suppress(ApiError):
        # A key that has just arrived opens old messages, which are in no view until they are read.
        await peer.groups.folded()
        await peer.private.folded(PrivateReposView.name, PrivateInvolvedView.name)


def is_blocked(peer: Peer, feed: FeedId) -> bool:
    """Return whether the viewer blocks a feed."""
    return peer.relation(feed) == -1


def check_ids(*feeds: FeedId) -> None:
    """Raise ApiError unless a request gives people by their ids."""
    if not all(map(is_feed_id, feeds)):
        raise ApiError("usage", N_("Give people by their full ids."))


def get_message(peer: Peer, key: object) -> Message | None:
    """Return a message; None if it is not stored or cannot be decrypted."""
    stored = peer.log.get(key) if is_msg_id(key) else None
    if stored is None:
        return None
    row = decode_row(stored)
    if isinstance(row.content, str):
        return _decrypted(peer.private.get(row.key))
    return _message_of(row, row.content, ())


def get_silenced(peer: Peer, key: MsgId) -> Message | None:
    """Return a private message even if its circle hides it. Never show its text."""
    return _decrypted(peer.private.get_silenced(key))


def _decrypted(opened: Opened | None) -> Message | None:
    if opened is None:
        return None
    recps = (opened.group,) if opened.group else opened.recps
    return _message_of(decode_row(opened.stored), opened.content, recps)


def _message_of(row: FoldRow, content: Content, recps: tuple[str, ...]) -> Message:
    times = row.timestamp, believable_ms(row.timestamp, row.received_ms)
    return Message(row.key, row.author, row.sequence, row.received_no, *times, content, recps)


def belongs(repo: Repo, message: Message) -> bool:
    """Return whether a message that names a repository may be part of it."""
    return message.recps == repo.recps or (bool(message.recps) and message.author in repo.recps)


def messages_in(
    peer: Peer, repo: Repo, keys: Iterable[object], trust: Trust | None = None
) -> list[Message]:
    """Return those messages that belong to a repository, except those of blocked people.

    With ``trust``, the messages that count are returned even if their author is blocked.
    """
    found = (get_message(peer, key) for key in keys)
    return [
        each
        for each in found
        if each and belongs(repo, each)
        if not is_blocked(peer, each.author) or (trust and trust.counts(each))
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
    team = team_of(peer, repo)
    if team.owner != repo.owner:
        repo = msgspec.structs.replace(repo, owner=team.owner, founder=repo.owner)
    return msgspec.structs.replace(repo, name=_name_of(peer, repo, [*team.owners]) or repo.id[:9])


def _name_of(peer: Peer, repo: Repo, earlier: Sequence[FeedId]) -> str:
    """Return the name to display. The owner's defaults to an ``earlier`` one's, or the original."""
    given: dict[object, object] = {}
    if repo.is_private:
        for message in messages_in(peer, repo, keys_of(peer, repo, "about", NAMES_MAX)[::-1]):
            if (about := parse_about(message.content)) and "name" in dict(about.fields):
                given[message.author] = dict(about.fields)["name"]
    else:
        sql = (
            "SELECT author, value FROM abouts WHERE subject = ? AND field = 'name'"
            " ORDER BY author NOT IN (?, ?, ?) LIMIT ?"
        )
        rows = peer.views.read(sql, (repo.id, peer.id, repo.owner, repo.author, NAMES_MAX))
        given = {row[0]: row[1] for row in rows}
    named = (given.get(feed) for feed in (repo.owner, *reversed(earlier)))
    given[repo.owner] = next(filter(None, named), repo.name)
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
    end = before
    while len(found) < limit and (rows := read_both(peer, sql, owner, before, limit)):
        rows = sorted(rows, reverse=True)[:limit]
        found += [each for each in _repos(peer, rows) if owner in {None, each.owner}]
        before = int(str(rows[-1][0]))
    handed = [each for each in handed_to(peer, owner) if each.received_no < end] if owner else []
    return sorted([*found, *handed], key=lambda repo: -repo.received_no)[:limit]


def repos_in(peer: Peer, group: str | None = None) -> list[Repo]:
    """Return the repositories of one circle's group, or of all; newest first, without forks."""
    sql = """SELECT received_no, key FROM git_repos WHERE upstream IS NULL
        ORDER BY received_no DESC LIMIT ?"""
    found = _repos(peer, read(peer, True, sql, GROUP_REPOS_MAX))
    return [repo for repo in found if repo.group and group in {None, repo.group}]


def naming(peer: Peer, feed: FeedId) -> list[Repo]:
    """Return the repositories in whose lists somebody has appeared, whoever wrote the list."""
    sql = "SELECT DISTINCT 0, subject FROM git_involved WHERE feed = ? AND is_list = 1 LIMIT ?"
    return _repos(peer, read_both(peer, sql, feed_mark(feed), SEARCHED_MAX))


def handed_to(peer: Peer, owner: FeedId) -> list[Repo]:
    """Return the repositories that somebody owns, but has not created."""
    return [repo for repo in naming(peer, owner) if repo.owner == owner and repo.founder]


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
                    each
                    for each in messages_in(peer, its, [key])
                    if each.content.get("refs") and not is_echo(each.content)
                ]
    return found[:limit]


class _Teams:
    """The teams that were read, each with the keys of the lists that it was read from."""

    def __init__(self, _peer: Peer) -> None:
        self.known: dict[MsgId, tuple[dict[FeedId, list[MsgId]], Team]] = {}


def _list_keys(peer: Peer, repo: Repo, author: FeedId) -> list[MsgId]:
    sql = "SELECT key FROM git_messages WHERE author = ? AND type = 'git-maintainers' AND repo = ?"
    rows = read(peer, repo.is_private, f"{sql} ORDER BY received_no", author, repo.id)
    return [MsgId(str(key)) for (key,) in rows]


def _lists(peer: Peer, repo: Repo, keys: Iterable[MsgId]) -> dict[MsgId, MaintainerList]:
    found = filter(None, (get_message(peer, key) for key in keys))
    return {each.key: parse_maintainers(each.content) for each in found if belongs(repo, each)}


def team_of(peer: Peer, repo: Repo) -> Team:
    """Return a repository's team. Blocks play no part in it. Do not change the result."""
    known = peer.shared(_Teams).known
    sources, team = known.get(repo.id, ({}, None))
    if team and all(_list_keys(peer, repo, feed) == keys for feed, keys in sources.items()):
        return team
    sources = {}

    @cache
    def lists_of(author: FeedId) -> dict[MsgId, MaintainerList]:
        sources[author] = _list_keys(peer, repo, author)
        return _lists(peer, repo, sources[author])

    team = read_team(repo.id, repo.author, lists_of)
    if len(known) >= TEAMS_MAX:
        known.clear()
    known[repo.id] = sources, team
    return team


def own_list(peer: Peer, repo: Repo, team: Team) -> MaintainerList:
    """Return the list that applies only to the viewer. One written as an owner does not."""
    if peer.id in (team.owner, repo.author):
        return MaintainerList()
    last = _lists(peer, repo, _list_keys(peer, repo, peer.id)[-1:]).values()
    return next((each for each in last if each.follows is None), MaintainerList())


def trust_of(peer: Peer, repo: Repo) -> Trust:
    """Return whose pushes count for the viewer."""
    team = team_of(peer, repo)
    return trust_in(team, own_list(peer, repo, team), partial(is_blocked, peer))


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


def is_made_or_starred(peer: Peer, repo: Repo) -> bool:
    """Return whether the viewer created or starred a repository."""
    return repo.author == peer.id or peer.id in stars_of(peer, repo)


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
    if not is_id:
        # A fork has the name of its upstream, which is meant unless only the fork is one's own.
        named = {repo.id: repo for repo in found}
        found = [
            repo
            for repo in found
            if repo.upstream not in named or repo.owner == peer.id != named[repo.upstream].owner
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
    words = N_(
        "The repository {id} is not here: the messages of its creator are missing. That need not "
        "be its present owner.",
        id=key,
    )
    found = (get_message(peer, each.key) for each in peer.views.by_link(key, LogPage(20)))
    follows = network_of(peer, peer.id).follows
    linking = sorted(filter(None, found), key=lambda message: message.author not in follows)
    for message in linking:
        if is_feed_id(creator := message.content.get("repoOwner")):
            hint = N_(
                "According to {who}, this fetches them, without following anybody: {command}",
                who=name_people(peer, message.author),
                command=fetch_command([creator]),
            )
            return ApiError("not-found", words, hint)
    if linking:
        hint = N_(
            "Ask {who}, whose messages link to it, to run lichen git who. It prints the command "
            "that fetches the messages.",
            who=name_people(peer, *(message.author for message in linking)),
        )
    else:
        hint = N_(
            "Ask whoever gave you the URL to run lichen git who. It prints the command that "
            "fetches the messages. If the repository belongs to a circle, join that instead. If "
            "you have a mirror's address, connect to it, and run lichen mirror add --list with the "
            "id of whoever chose its feeds, and then lichen sync --replicas 0."
        )
    return ApiError("not-found", words, hint)
