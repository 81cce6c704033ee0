"""Queries for public and private repositories. Synchronous functions are thread-safe.

The tables in ``view.py`` give the ids of messages, which are then read from the log and decrypted.
A private repository has ``recps``: fixed readers, or the group of a private circle. Anybody can
write a message that names a repository. It *belongs* to a public repository only if it is public,
and to a private one only if one of its readers wrote it privately.

The *viewer* is this peer's user. A repository's ``author`` created it, and its ``owner`` is the
same person until a hand-over. Owners publish *lists* of maintainers (``git-maintainers``), which
make up the ``Team``. ``Trust`` adds the viewer's own list and blocks, and says whose pushes
*count*.

A ``received_no`` is a position in this peer's log. With ``before``, a list continues below one.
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
"""The number of names for one repository that are read."""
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
    # A caller with a public token may not read private data.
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
    """Return a private message even if its circle hides it, without the titles of its commits.

    A circle hides the later messages of somebody whom it has removed for good, but a maintainer's
    push may build on their packs. Never show any other text of the message.
    """
    message = _decrypted(peer.private.get_silenced(key))
    if message is None:
        return None
    content = message.content | {"commits": [], "commits_more": 0}
    return msgspec.structs.replace(message, content=content)


def _decrypted(opened: Opened | None) -> Message | None:
    if opened is None:
        return None
    recps = (opened.group,) if opened.group else opened.recps
    return _message_of(decode_row(opened.stored), opened.content, recps)


def _message_of(row: FoldRow, content: Content, recps: tuple[str, ...]) -> Message:
    return Message(
        key=row.key,
        author=row.author,
        sequence=row.sequence,
        received_no=row.received_no,
        claimed_ms=row.timestamp,
        shown_ms=believable_ms(row.timestamp, row.received_ms),
        content=content,
        recps=recps,
    )


def belongs(repo: Repo, message: Message) -> bool:
    """Return whether a message that names a repository may be part of it.

    It must have the same recipients, or be a private message by one of the fixed readers.
    """
    return message.recps == repo.recps or (bool(message.recps) and message.author in repo.recps)


def messages_in(
    peer: Peer, repo: Repo, keys: Iterable[object], trust: Trust | None = None
) -> list[Message]:
    """Return those messages that belong to a repository, except those of blocked people.

    With ``trust``, the messages that count are returned even if their author is blocked, because a
    block does not undo a former maintainer's work.
    """
    messages = (get_message(peer, key) for key in keys)
    return [
        message
        for message in messages
        if message and belongs(repo, message)
        if not is_blocked(peer, message.author) or (trust and trust.counts(message))
    ]


def get_repo(peer: Peer, key: object) -> Repo | None:
    """Return the repository with an id, even if its owner is blocked; None if there is none."""
    message = get_message(peer, key)
    if message is None or message.content.get("type") != "git-repo":
        return None
    upstream = message.content.get("upstream")
    repo = Repo(
        id=message.key,
        url=f"ssb://{message.key}",
        owner=message.author,
        name=clean_line(text_in(message.content, "name"), NAME_CHARACTERS_MAX),
        description=clean_line(text_in(message.content, "description"), DESCRIPTION_CHARACTERS_MAX),
        upstream=upstream if is_msg_id(upstream) else None,
        recps=message.recps,
        created_ms=message.shown_ms,
        received_no=message.received_no,
    )
    team = team_of(peer, repo)
    if team.owner != repo.owner:
        repo = msgspec.structs.replace(repo, owner=team.owner, founder=repo.owner)
    return msgspec.structs.replace(repo, name=_name_of(peer, repo, [*team.owners]) or repo.id[:9])


def _name_of(peer: Peer, repo: Repo, earlier_owners: Sequence[FeedId]) -> str:
    """Return the name to display, ranked like the names of people; "" if there is none.

    Anybody can name a repository with an ``about``. If its owner has not, the owner's name for it
    is that of the last earlier owner who has, or else the one that it was created with.
    """
    name_by_author: dict[object, object] = {}
    if repo.is_private:
        for message in messages_in(peer, repo, keys_of(peer, repo, "about", NAMES_MAX)[::-1]):
            if (about := parse_about(message.content)) and "name" in dict(about.fields):
                name_by_author[message.author] = dict(about.fields)["name"]
    else:
        # The order puts the viewer, the owner and the creator first, so the limit keeps them.
        sql = (
            "SELECT author, value FROM abouts WHERE subject = ? AND field = 'name'"
            " ORDER BY author NOT IN (?, ?, ?) LIMIT ?"
        )
        rows = peer.views.read(sql, (repo.id, peer.id, repo.owner, repo.author, NAMES_MAX))
        name_by_author = {row[0]: row[1] for row in rows}
    owners_names = (name_by_author.get(feed) for feed in (repo.owner, *reversed(earlier_owners)))
    name_by_author[repo.owner] = next(filter(None, owners_names), repo.name)
    claims = [
        Claim(FeedId(str(author)), clean_line(str(value or ""), NAME_CHARACTERS_MAX))
        for author, value in name_by_author.items()
    ]
    network = network_of(peer, peer.id)
    private_name = peer.private_names().get(repo.id)
    visible = [
        claim
        for claim in claims
        if claim.author == repo.owner or claim.author not in network.hidden
    ]
    names = rank_names(visible, peer.id, network.follows, repo.owner, private_name)
    return names[0].text if names else ""


def list_repos(
    peer: Peer, *, owner: FeedId | None = None, limit: int = 100, before: int = EVERYTHING
) -> list[Repo]:
    """Return repositories, last received first, without those whose owner is blocked.

    With ``owner``, only those that this person owns now.
    """
    sql = (
        "SELECT received_no, key FROM git_repos WHERE owner = ?1 AND received_no < ?2"
        " ORDER BY received_no DESC LIMIT ?3"
        if owner
        else "SELECT received_no, key FROM git_repos WHERE received_no < ?2"
        " ORDER BY received_no DESC LIMIT ?3"
    )
    repos: list[Repo] = []
    requested_before = before
    # Some rows are dropped, so more may be needed. The column ``owner`` has the creator, who may
    # have handed the repository over.
    while len(repos) < limit and (rows := read_both(peer, sql, owner, before, limit)):
        rows = sorted(rows, reverse=True)[:limit]
        repos += [repo for repo in _unblocked_repos(peer, rows) if owner in {None, repo.owner}]
        before = int(str(rows[-1][0]))
    handed: list[Repo] = []
    if owner:
        handed = [repo for repo in handed_to(peer, owner) if repo.received_no < requested_before]
    return sorted([*repos, *handed], key=lambda repo: -repo.received_no)[:limit]


def repos_in(peer: Peer, group: str | None = None) -> list[Repo]:
    """Return the repositories of one circle's group, or of all; newest first, without forks."""
    sql = """SELECT received_no, key FROM git_repos WHERE upstream IS NULL
        ORDER BY received_no DESC LIMIT ?"""
    repos = _unblocked_repos(peer, read(peer, True, sql, GROUP_REPOS_MAX))  # the private tables
    return [repo for repo in repos if repo.group and group in {None, repo.group}]


def repos_naming(peer: Peer, feed: FeedId) -> list[Repo]:
    """Return the repositories in whose lists somebody has appeared, whoever wrote the list."""
    sql = "SELECT DISTINCT 0, subject FROM git_involved WHERE feed = ? AND is_list = 1 LIMIT ?"
    return _unblocked_repos(peer, read_both(peer, sql, feed_mark(feed), SEARCHED_MAX))


def handed_to(peer: Peer, owner: FeedId) -> list[Repo]:
    """Return the repositories that somebody owns, but has not created."""
    return [repo for repo in repos_naming(peer, owner) if repo.owner == owner and repo.founder]


def forks_of(peer: Peer, repo: Repo, limit: int = 200) -> list[Repo]:
    """Return the direct forks of a repository, first received first.

    A fork with readers who may not read the repository is left out.
    """
    sql = "SELECT received_no, key FROM git_repos WHERE upstream = ? ORDER BY received_no LIMIT ?"
    forks = _unblocked_repos(peer, sorted(read_both(peer, sql, repo.id, limit)))
    return [fork for fork in forks if fork.may_include(repo)]


def _unblocked_repos(peer: Peer, rows: Rows) -> list[Repo]:
    """Return the repositories of rows ``(any number, id)``, unless their owner is blocked."""
    repos = (get_repo(peer, key) for _number, key in rows)
    return [repo for repo in repos if repo and not is_blocked(peer, repo.owner)]


def lineage_of(peer: Peer, repo: Repo) -> list[Repo]:
    """Return the upstreams whose refs a repository inherits, the original first, then itself.

    It stops at an upstream that is not here, or that some of the fork's readers may not read.
    """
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
    """Return the ids of a repository's messages of one type, last received first.

    A ``limit`` of -1 is none. The caller must check that each message ``belongs``.
    """
    sql = (
        "SELECT key FROM git_messages WHERE repo = ? AND type = ? AND received_no < ?"
        " ORDER BY received_no DESC LIMIT ?"
    )
    rows = read(peer, repo.is_private, sql, repo.id, kind, before, limit)
    return [MsgId(str(key)) for (key,) in rows]


def pushes_of(
    peer: Peer,
    repo: Repo | None,
    limit: int = 50,
    before: int = EVERYTHING,
    *,
    silenced: Iterable[MsgId] = (),
) -> list[Message]:
    """Return the updates with refs of one repository, or with None of all; last received first.

    Echoes are left out: they only repeat refs for older programs. The updates of
    ``History.silenced`` are in no view. Pass them as ``silenced``, since warnings name them.
    """

    def is_push(message: Message) -> bool:
        return bool(message.content.get("refs")) and not is_echo(message.content)

    silenced_pushes = [
        message
        for key in silenced
        if (message := get_silenced(peer, key)) and is_push(message)
        if message.received_no < before and not is_blocked(peer, message.author)
    ]
    sql = (
        "SELECT received_no, key, repo FROM git_messages WHERE repo = ?1 AND type = 'git-update'"
        " AND received_no < ?2 ORDER BY received_no DESC LIMIT ?3"
        if repo
        else "SELECT received_no, key, repo FROM git_messages WHERE type = 'git-update'"
        " AND received_no < ?2 ORDER BY received_no DESC LIMIT ?3"
    )
    pushes: list[Message] = []
    repo_id = repo.id if repo else None
    while len(pushes) < limit and (rows := read_both(peer, sql, repo_id, before, limit)):
        for received_no, key, target_id in sorted(rows, reverse=True)[:limit]:
            before = int(str(received_no))
            target = repo or get_repo(peer, target_id)
            if target and not is_blocked(peer, target.owner):
                pushes += filter(is_push, messages_in(peer, target, [key]))
    return sorted([*pushes, *silenced_pushes], key=lambda push: -push.received_no)[:limit]


class _Teams:
    """The teams that were read, by repository, each with the ids of each owner's lists.

    A team is read again when these ids change. Without this, every issue would parse all lists.
    """

    def __init__(self, _peer: Peer) -> None:
        self.known: dict[MsgId, tuple[dict[FeedId, list[MsgId]], Team]] = {}


def _list_keys(peer: Peer, repo: Repo, author: FeedId) -> list[MsgId]:
    """Return the ids of one person's lists for a repository, oldest first."""
    sql = "SELECT key FROM git_messages WHERE author = ? AND type = 'git-maintainers' AND repo = ?"
    rows = read(peer, repo.is_private, f"{sql} ORDER BY received_no", author, repo.id)
    return [MsgId(str(key)) for (key,) in rows]


def _read_lists(peer: Peer, repo: Repo, keys: Iterable[MsgId]) -> dict[MsgId, MaintainerList]:
    messages = filter(None, (get_message(peer, key) for key in keys))
    return {
        message.key: parse_maintainers(message.content)
        for message in messages
        if belongs(repo, message)
    }


def team_of(peer: Peer, repo: Repo) -> Team:
    """Return a repository's team. Blocks play no part in it. Do not change the cached result."""
    known = peer.shared(_Teams).known
    sources, team = known.get(repo.id, ({}, None))
    if team and all(_list_keys(peer, repo, feed) == keys for feed, keys in sources.items()):
        return team
    sources = {}

    @cache
    def lists_of(author: FeedId) -> dict[MsgId, MaintainerList]:
        sources[author] = _list_keys(peer, repo, author)
        return _read_lists(peer, repo, sources[author])

    team = read_team(repo.id, repo.author, lists_of)
    if len(known) >= TEAMS_MAX:
        known.clear()
    known[repo.id] = sources, team
    return team


def own_list(peer: Peer, repo: Repo, team: Team) -> MaintainerList:
    """Return the viewer's last list, which applies only to them; an empty one if there is none.

    Lists that the viewer wrote as an owner are part of the team instead. Those are all lists of the
    creator, and a later owner's lists with ``follows``.
    """
    if peer.id in (team.owner, repo.author):
        return MaintainerList()
    lists = _read_lists(peer, repo, _list_keys(peer, repo, peer.id)[-1:]).values()
    return next(
        (maintainers for maintainers in lists if maintainers.follows is None), MaintainerList()
    )


def trust_of(peer: Peer, repo: Repo) -> Trust:
    """Return whose pushes count for the viewer."""
    team = team_of(peer, repo)
    return trust_in(team, own_list(peer, repo, team), partial(is_blocked, peer))


def stars_of(peer: Peer, repo: Repo) -> list[FeedId]:
    """Return who has starred a repository: whose last vote on it is positive."""
    if repo.is_private:
        keys = keys_of(peer, repo, "vote", VOTES_MAX)
    else:
        links = peer.views.by_link(repo.id, LogPage(VOTES_MAX), rel="vote.link")
        keys = [link.key for link in links]
    votes = (
        message
        for message in messages_in(peer, repo, keys[::-1])
        if message.content["type"] == "vote"
    )
    latest = {vote.author: is_star(vote.content) for vote in votes}
    return [author for author, is_starred in latest.items() if is_starred]


def is_made_or_starred(peer: Peer, repo: Repo) -> bool:
    """Return whether the viewer created or starred a repository."""
    return repo.author == peer.id or peer.id in stars_of(peer, repo)


async def open_repo(peer: Peer, text: object, *, allows_blocked: bool = False) -> Repo:
    """Return the repository with this id, URL, id prefix or name. Raises ApiError.

    One whose owner the viewer blocks is refused, unless ``allows_blocked``, as for removing its
    copy.
    """
    await folded(peer)
    repo = await asyncio.to_thread(_find_repo, peer, clean_pasted(str(text or "")))
    if is_blocked(peer, repo.owner) and not allows_blocked:
        raise ApiError(
            "refused",
            N_("You block the owner of this repository, {who}.", who=name_people(peer, repo.owner)),
            N_("Run: {command}", command=f"lichen unblock {repo.owner}"),
        )
    return repo


def name_people(peer: Peer, *feeds: FeedId) -> str:
    """Return the names of up to ``SHOWN_MAX`` people, each with an id prefix."""
    people = list(dict.fromkeys(feeds))[:SHOWN_MAX]
    names = names_of(peer, peer.id, people)
    return ", ".join(f"{names.get(feed, '')} {feed[:9]}".strip() for feed in people)


def _find_repo(peer: Peer, text: str) -> Repo:
    """Return the one repository that ``text`` means. Raises ApiError for none or several."""
    with suppress(RefError):
        text = from_uri(text)
    if is_msg_id(key := extract_ref(text)):
        if repo := get_repo(peer, key):
            return repo
        raise _unknown_repo_error(peer, key)
    # An id prefix, perhaps pasted from a shortened URL. It never matches a name, because anybody
    # can name a repository after the id of another.
    text = text.removeprefix("ssb:").removeprefix("//").removesuffix("…")
    is_id = text.startswith("%")
    searched = list_repos(peer, limit=SEARCHED_MAX) if text else []
    matches = [
        repo
        for repo in searched
        if (repo.id.startswith(text) if is_id else repo.name.casefold() == text.casefold())
    ]
    if not is_id:
        # A fork has the name of its upstream, and the name means the upstream. But the viewer's own
        # fork of somebody else's repository stays a match too, so the viewer is asked to choose.
        by_id = {repo.id: repo for repo in matches}
        matches = [
            repo
            for repo in matches
            if repo.upstream not in by_id or repo.owner == peer.id != by_id[repo.upstream].owner
        ]
    if len(matches) == 1:
        return matches[0]
    text = clean_line(text, 60)
    if not matches:
        raise ApiError(
            "not-found",
            N_("No repository found for {text}.", text=text),
            N_("Use its URL, the beginning of its id, or its name; see lichen git list."),
        )
    choices = ", ".join(
        f"{repo.id} ({name_people(peer, repo.owner)})" for repo in matches[:SHOWN_MAX]
    )
    raise ApiError(
        "usage",
        N_("Several repositories match {text}.", text=text),
        N_("Choose one of: {choices}", choices=choices),
    )


def _unknown_repo_error(peer: Peer, key: MsgId) -> ApiError:
    """Return why an id gives no repository, and if its message is missing, how to get that.

    A URL does not say in whose feed the message is. Pushes and forks name its creator in
    ``repoOwner``, but anybody can write one, so followed people's messages are tried first.
    """
    if get_message(peer, key) is not None:
        return ApiError("not-found", N_("The message {id} is not a repository.", id=key))
    if stored := peer.log.get(key):
        problem = N_("{id} is private, and you are not one of its readers.", id=key)
        return ApiError(
            "refused", problem, N_("It is by {who}.", who=name_people(peer, stored.author))
        )
    problem = N_(
        "The repository {id} is not here: the messages of its creator are missing. That need not "
        "be its present owner.",
        id=key,
    )
    messages = (get_message(peer, link.key) for link in peer.views.by_link(key, LogPage(20)))
    follows = network_of(peer, peer.id).follows
    linking = sorted(filter(None, messages), key=lambda message: message.author not in follows)
    for message in linking:
        if is_feed_id(creator := message.content.get("repoOwner")):
            hint = N_(
                "According to {who}, this fetches them, without following anybody: {command}",
                who=name_people(peer, message.author),
                command=fetch_command([creator]),
            )
            return ApiError("not-found", problem, hint)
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
    return ApiError("not-found", problem, hint)
