"""The ``lichen git`` command group, and its commands for repositories.

Each command sends requests of ``api.py`` to the peer. Pushing and fetching are left to git, which
reaches the peer through the *remote helper*, the program ``git-remote-ssb``. The docstrings of
commands are their translated help. ``out.value`` prints its first argument with ``--json``, and
otherwise its second. Other people's text goes through ``safe_line``, so that it cannot control the
terminal.

A push is published as messages and *packs*: files of git objects, which may arrive later. The peer
*keeps* a repository that the user created, cloned or starred: it fetches the packs, and stores them
for others. The *home* is the data folder, which selects the peer; ``session.named_home`` is empty
unless the user or the working copy has named one.
"""

import asyncio
import os
import re
import shutil
import sysconfig
from collections.abc import Sequence
from pathlib import Path

import click

from lichen.appkit.commands.readers import anyway_option
from lichen.apps.git import api
from lichen.apps.git.commands import issue, release, team
from lichen.apps.git.commands.working_copy import (
    EXITS,
    before_option,
    command,
    local_git,
    print_phrases,
    resolve_feeds,
    resolve_repo,
    split_repo,
)
from lichen.apps.git.content import Repo
from lichen.apps.git.limits import SYNC_WAIT_S
from lichen.apps.git.process import find_git
from lichen.apps.git.remote.checks import check_version
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId
from lichen.sdk import ApiError, StreamRequest
from lichen.sdk.cli import (
    PERSON,
    WORDS,
    Exit,
    Names,
    Session,
    Since,
    _,
    command_group,
    limit_option,
    safe_line,
    short_id,
    since_option,
    usage_error,
)
from lichen.words import parse_phrase

_REMOTE_HELP = _("Name of the remote that is added to the current folder.")
_no_remote = click.option("--no-remote", is_flag=True, help=_("Add no remote."))


@command(
    "create",
    examples=(
        "lichen git create",
        "lichen git create notes --circle mill",
        "lichen git create notes --private --to @Kwa6Ey",
    ),
    exits=EXITS,
)
@click.argument("name", required=False)
@click.option("--description", metavar="TEXT", default="", help=_("One line about the project."))
@click.option("--private", "is_private", is_flag=True, help=_("Encrypt it."))
@click.option("--to", metavar="WHO", multiple=True, help=_("Another reader; implies --private."))
@click.option(
    "--circle", metavar="CIRCLE", default="", help=_("Encrypt it for this private circle.")
)
@click.option("--remote", metavar="NAME", default="ssb", show_default=True, help=_REMOTE_HELP)
@_no_remote
@anyway_option
async def create_command(
    session: Session,
    *,
    name: str | None,
    description: str,
    is_private: bool,
    to: tuple[str, ...],
    circle: str,
    remote: str,
    no_remote: bool,
) -> None:
    """Publish an empty repository, print its URL, and add it as a remote.

    The default name is that of the working copy. What you push cannot be deleted. The readers of
    a circle's repository change with the circle; those of --to cannot be changed.
    """
    # A message cannot be taken back, so check first that this working copy will be able to push.
    adds_remote = not no_remote and _can_add_remote(remote)
    if adds_remote:
        check_version()
        if local_git("rev-parse", "--show-object-format") == "sha256":
            raise usage_error(_("Only repositories with SHA-1 object ids can be published."))
    if name is None:
        name = Path(local_git("rev-parse", "--show-toplevel") or "").name
    async with session.client() as client:
        # None makes it public, unless there is a circle. An empty list is private for the user
        # alone.
        readers = await resolve_feeds(client, to, PERSON) if is_private or to else None
        repo = await api.CreateRepo(name, description, readers, circle).call(client)
        names = Names(client)
        await names.learn(reader.id for reader in repo.readers)
    if repo.readers:
        session.out.warning("\n".join(team.reader_lines(repo.readers, names)))
    if repo.group:  # the private group of a circle reads it
        session.out.info(_("Whoever joins the circle later can read all of it too."))
    _announce(session, repo, remote if adds_remote else None)


@command("fork", examples=("lichen git fork", "lichen git fork %Kwa6Ey --no-remote"), exits=EXITS)
@click.argument("repo", required=False)
@click.option("--name", metavar="NAME", default="", help=_("Name of the fork."))
@click.option("--remote", metavar="NAME", default="fork", show_default=True, help=_REMOTE_HELP)
@_no_remote
@anyway_option
async def fork_command(
    session: Session, repo: str | None, name: str, remote: str, no_remote: bool
) -> None:
    """Publish a fork, print its URL, and add it as a remote.

    A fork has the branches and tags of the original until you push your own, and the same readers.
    """
    adds_remote = not no_remote and _can_add_remote(remote)
    fork = await api.Fork(resolve_repo(repo), name).call(session)
    _announce(session, fork, remote if adds_remote else None)


def _can_add_remote(remote: str) -> bool:
    """Return whether a remote can be added here: False outside a git repository.

    Raises ApiError if the name is taken or invalid.
    """
    remotes = local_git("remote")
    if remotes is None:
        return False
    # Git's own rule: the name must be valid as part of a tracking ref.
    is_valid = local_git("check-ref-format", f"refs/remotes/{remote}/x") is not None
    if remote in remotes.split() or not is_valid:
        raise usage_error(
            _("The remote {name} exists already, or its name is not valid.").format(name=remote),
            _("Choose another name with --remote. Nothing was published."),
        )
    return True


def _announce(session: Session, repo: Repo, remote: str | None) -> None:
    """Print a new repository's URL and how to push to it. Add it as ``remote``, unless None."""
    url = repo.url
    session.out.value(repo, url)
    if remote is None or local_git("remote", "add", "--", remote, url) is None:
        # The repository is published anyway, and git can push to a URL too.
        remote = url
    elif session.named_home:
        # The remote helper, and later commands in this folder, must use the same peer.
        local_git("config", "lichen.home", str(session.home.directory))
    session.out.info(_("Published. Push to it: git push {remote} HEAD").format(remote=remote))
    _warn_if_helper_missing(session)


def _warn_if_helper_missing(session: Session) -> None:
    if shutil.which("git-remote-ssb") is None:
        message = _("Git cannot find git-remote-ssb. Add this folder to PATH: {path}")
        session.out.info(message.format(path=sysconfig.get_path("scripts")))


@command("clone", examples=("lichen git clone notes", "lichen git clone %Kwa6Ey work"), exits=EXITS)
@click.argument("repo")
@click.argument("folder", required=False)
async def clone_command(session: Session, repo: str, folder: str | None) -> None:
    """Clone a repository into a folder, by default one with its name, and keep it from now on."""
    async with session.client() as client:
        repository = await api.Get(resolve_repo(repo)).call(client)
        url = repository.url
        warnings: list[JsonValue] = []
        # Wait for the packs here, with progress. So the remote helper gets
        # LICHEN_GIT_WAIT=0 below.
        try:
            async for step in api.Open(url).stream(client):
                print_phrases(session, step.progress or [])
                warnings += step.warnings or []
        except ApiError:  # on success, the remote helper prints them
            print_phrases(session, warnings)
            raise
    # Somebody else may have chosen the name, so it must not lead to another or a hidden folder.
    folder = folder or re.sub(r"[^\w.]+", "-", repository.name).strip(".-") or "repo"
    home_option = (
        ["--config", f"lichen.home={session.home.directory}"] if session.named_home else []
    )
    # Git must find the remote helper, and the helper this peer. It waits 0 seconds for packs.
    search_path = os.pathsep.join(
        (sysconfig.get_path("scripts"), os.environ.get("PATH", os.defpath))
    )
    variables = {
        "PATH": search_path,
        "LICHEN_HOME": str(session.home.directory),
        "LICHEN_GIT_WAIT": "0",
    }
    git = await asyncio.create_subprocess_exec(
        find_git(),
        "clone",
        *home_option,
        "--",
        url,
        folder,
        env=os.environ | variables,
        stderr=asyncio.subprocess.PIPE if session.out.is_json else None,
    )
    _output, errors = await git.communicate()
    if git.returncode:
        git_errors = safe_line((errors or b"").decode("utf-8", "replace"))
        raise ApiError("failed", _("Git could not clone the repository."), git_errors)
    if session.out.is_json:  # the helper's warnings were captured with git's other output
        for warning in warnings:
            session.out.alert(WORDS.translate(parse_phrase(warning) or str(warning)))
    session.out.value(
        {"url": url, "folder": folder, "hasWarnings": bool(warnings)}, safe_line(folder)
    )
    _warn_if_helper_missing(session)


@command("name", examples=("lichen git name notes", "lichen git name %Kwa6Ey notes"), exits=EXITS)
@click.argument("words", metavar="[REPO] NAME", nargs=-1, required=True)
async def name_command(session: Session, words: tuple[str, ...]) -> None:
    """Give a repository a name. All who can read the repository can read the name."""
    repo = await api.Name(*split_repo(words)).call(session)
    session.out.value(repo, safe_line(repo.name))


@command(
    "default-branch",
    examples=("lichen git default-branch trunk", "lichen git default-branch %Kwa6Ey trunk"),
    exits=EXITS,
)
@click.argument("words", metavar="[[REPO] BRANCH]", nargs=-1)
async def default_branch_command(session: Session, words: tuple[str, ...]) -> None:
    """Change the branch on which clones start. Without arguments, print it."""
    # An empty branch only asks for the present one.
    default = await api.DefaultBranch(*split_repo(words or ("",))).call(session)
    name = safe_line(default.branch or "")
    session.out.value(default, name or _("This repository has no branch yet"))


async def _read_list[Item: Repo | api.LoggedPush](
    session: Session, request: StreamRequest[Item], since: Since
) -> tuple[list[Item], Names]:
    """Return a page of a list with the names of its people.

    With ``--json`` it prints the items instead, and returns none.
    """
    # ``--since`` compares the time in the items' JSON form.
    if isinstance(request, api.Log):
        time_key = "pushedMs"
        person_field = "author"
    else:
        time_key = "createdMs"
        person_field = "owner"
    async with session.client() as client:
        if isinstance(request, api.ListRepos) and request.owner:
            (request.owner,) = await resolve_feeds(client, [request.owner])
        items = await since.page(client, request, field=time_key)
        names = Names(client)
        if session.out.is_json:
            for item in items:
                session.out.line_of_json(item)
            return [], names
        await names.learn(getattr(item, person_field) for item in items)
    return items, names


def _end_page(
    session: Session, items: Sequence[Repo | api.LoggedPush], limit: int, if_empty: str
) -> None:
    """Say that a list is empty, or after a full page how to go on. ``--json`` shows neither."""
    if not items:
        session.out.info(if_empty)
    elif len(items) == limit:
        session.out.info(_("For more, add: --before {number}").format(number=items[-1].received_no))


@command("list", examples=("lichen git list", "lichen git list --kept --json"), exits=EXITS)
@click.option("--by", "owner", metavar="WHO", help=_("Only those of this owner."))
@click.option("--kept", is_flag=True, help=_("Only those that you made, cloned or starred."))
@limit_option(50)
@before_option
@since_option
async def list_command(
    session: Session, since: Since, owner: FeedId | None, kept: bool, limit: int, before: int | None
) -> None:
    """List repositories, last received first."""
    repos, names = await _read_list(session, api.ListRepos(owner, kept, limit, before), since)
    rows = [
        (
            safe_line(repo.name, 40),
            names.name(repo.owner),
            _flags_of(repo),
            repo.url,
        )
        for repo in repos
    ]
    if rows:
        session.out.table((_("Name"), _("Owner"), "", "URL"), rows)
    _end_page(
        session, repos, limit, since.if_empty(_("No repositories. Make one: lichen git create"))
    )


def _flags_of(repo: api.ListedRepo) -> str:
    flags = []
    if repo.recps:  # it has recipients, and so is encrypted
        flags.append(_("private"))
    if repo.is_kept:
        flags.append(_("kept"))
    return ", ".join(flags)


@command("forks", examples=("lichen git forks",), exits=EXITS)
@click.argument("repo", required=False)
async def forks_command(session: Session, repo: str | None) -> None:
    """Show a repository and the tree of its forks."""
    forks, names = await _read_list(session, api.Forks(resolve_repo(repo)), Since())
    for fork in forks:
        cells = (fork.url, safe_line(fork.name, 40), names.name(fork.owner))
        session.out.text("  " * fork.depth + "  ".join(cells))


@command("log", examples=("lichen git log", "lichen git log --all"), exits=EXITS)
@click.argument("repo", required=False)
@click.option("--all", "is_all", is_flag=True, help=_("Pushes to all repositories."))
@limit_option(20)
@before_option
@since_option
async def log_command(
    session: Session, since: Since, repo: str | None, is_all: bool, limit: int, before: int | None
) -> None:
    """List pushes, last received first, as their authors describe them."""
    request = api.Log(None if is_all else resolve_repo(repo), limit, before)
    out = session.out
    if request.repo is not None:  # warn if the peer knows that it lacks newer pushes
        print_phrases(session, (await api.GetStatus(request.repo).call(session)).warnings)
    pushes, names = await _read_list(session, request, since)
    for push in pushes:
        cells = [short_id(push.id), names.name(push.author), WORDS.moment(push.pushed_ms / 1000)]
        if is_all:
            cells.append(safe_line(f"ssb://{push.repo}"))
        out.text(out.style("  ".join(cells), "bold"))
        for name, sha in push.refs.items():
            out.text(f"  {safe_line(name)}: {sha[:8] if sha else _('deleted')}")
        for commit in push.commits:
            out.text(f"    {commit.sha1[:8]} {safe_line(commit.title, 100)}")
        if push.commits_more:
            out.text("    " + _("and {count} more").format(count=WORDS.number(push.commits_more)))
    _end_page(session, pushes, limit, since.if_empty(_("Nothing was pushed yet.")))


@command("sync", examples=("lichen git sync --replicas 2",), exits=(*EXITS, Exit.PARTLY_DONE))
@click.argument("repo", required=False)
@click.option(
    "--replicas",
    type=click.IntRange(min=0),
    default=0,
    metavar="N",
    help=_("Wait until so many other peers have a copy."),
)
@click.option(
    "--from",
    "authors",
    metavar="WHO",
    multiple=True,
    help=_("Also fetch all that this person pushed."),
)
@click.option(
    "--timeout",
    type=click.FloatRange(min=0),
    metavar="SECONDS",
    help=_("How long to wait for the next pack, and for copies."),
)
async def sync_command(
    session: Session,
    repo: str | None,
    replicas: int,
    authors: tuple[str, ...],
    timeout: float | None,  # noqa: ASYNC109 (an option)
) -> Exit:
    """Keep a repository, fetch its missing packs, and ask connected peers who has a copy.

    Without --timeout, it gives up 60 seconds after the last byte of a pack.
    """
    # ``wait`` limits the whole wait for each pack. Without it, ``patience`` counts from the last
    # byte that has arrived.
    request = api.Sync(resolve_repo(repo), replicas=replicas, wait=timeout, patience=SYNC_WAIT_S)
    async with session.client() as client:
        if replicas and not client.is_live:
            raise ApiError("unreachable", _("Copies need a running peer. Run lichen start."))
        request.authors = await resolve_feeds(client, authors)
        if replicas:
            session.out.info(_("Waiting for other peers to confirm their copies…"))
        async for step in request.stream(client):
            if isinstance(step, api.Progress):
                print_phrases(session, step.progress)
        assert isinstance(step, api.Synced), "the stream ends with the result"
        names = Names(client)
        await names.learn(step.holders)
    synced = step
    print_phrases(session, synced.warnings)
    holders = synced.holders  # the connected peers that have confirmed a full copy
    summary = _("Packs here: {here} of {total}. Other peers with a copy: {count}.")
    # If only messages are missing, their packs are unknown, and "5 of 5" would mislead.
    if not (synced.is_complete or synced.missing):
        summary = _("The repository is incomplete. Other peers with a copy: {count}.")
    stored_count = synced.packs - synced.missing
    summary = summary.format(here=stored_count, total=synced.packs, count=len(holders))
    session.out.value(synced, "\n  ".join([summary, *map(names.name, holders)]))
    # General advice is given only if no warning has named a cause.
    lacks_copies_without_reason = len(holders) < replicas and not synced.warnings
    if timeout is not None and (synced.missing or lacks_copies_without_reason):
        session.out.info(_("Without --timeout, it waits for as long as packs are transferred."))
    if lacks_copies_without_reason:
        session.out.info(
            _("Too few copies. Connect to more friends, or to a pub that follows you.")
        )
    return Exit.DONE if synced.is_complete and len(holders) >= replicas else Exit.PARTLY_DONE


@command("star", examples=("lichen git star notes",), exits=EXITS)
@click.argument("repo", required=False)
@click.option("--undo", is_flag=True, help=_("Take the star back."))
async def star_command(session: Session, repo: str | None, undo: bool) -> None:
    """Publish a star for a repository, and keep a copy of it."""
    starred = await api.Star(resolve_repo(repo), not undo).call(session)
    session.out.value(starred, _("Not starred.") if undo else _("Starred."))


@command("forget", examples=("lichen git forget notes",), exits=EXITS)
@click.argument("repo")
async def forget_command(session: Session, repo: str) -> None:
    """Remove the peer's copy of a cloned repository. Working copies stay."""
    forgotten = await api.Forget(resolve_repo(repo)).call(session)
    session.out.value(forgotten, _("Removed. It is kept again after the next fetch."))


@command("quota", examples=("lichen git quota", "lichen git quota 5000"), exits=EXITS)
@click.argument("megabytes", type=click.IntRange(0, 10**7), required=False)
async def quota_command(session: Session, megabytes: int | None) -> None:
    """Show or set how much disk space all repositories may take."""
    new_quota = None if megabytes is None else megabytes * 10**6
    usage = await api.Quota(new_quota).call(session)
    sizes = {"used": WORDS.size(usage.used), "quota": WORDS.size(usage.quota)}
    session.out.value(usage, _("Repositories take {used} of {quota}.").format(**sizes))


git_command = command_group(
    "git",
    _(
        "Git repositories without a host. REPO is a URL, an id or its beginning, a name, or a "
        "remote; by default the ssb:// remote of the current folder."
    )
    + "\n\n"
    + _(
        "Git fetches submodules with ssb:// URLs only after you have run: git config --global "
        "protocol.ssb.allow always"
    )
    + "\n\n"
    + _(
        "Git LFS does not work over ssb://. Commit large files directly (git lfs migrate export), "
        "or set lfs.url to a server for them. To clone without them, set GIT_LFS_SKIP_SMUDGE=1."
    ),
    create_command,
    fork_command,
    clone_command,
    name_command,
    default_branch_command,
    list_command,
    forks_command,
    log_command,
    team.who_command,
    team.hand_over_command,
    team.republish_command,
    sync_command,
    star_command,
    forget_command,
    quota_command,
    issue.issue_command,
    issue.pr_command,
    release.release_command,
    synonyms={"remove": "forget"},
)
