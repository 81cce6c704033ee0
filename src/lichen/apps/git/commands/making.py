"""``git create``, ``fork``, ``clone``, ``name`` and ``default-branch``."""

import asyncio
import re
import shutil
import sysconfig
from pathlib import Path

import click

from lichen.apps.git.commands.shared import EXITS, helper_environment, local_git, repo_meant, tell
from lichen.apps.git.remote.checks import check_version
from lichen.apps.git.running import find_git
from lichen.cli.command import command, usage_error
from lichen.cli.ids import FEED, resolve_id
from lichen.cli.session import Session, member, text_member
from lichen.cli.terminal import clean_line
from lichen.cli.words import _
from lichen.feed.canonical import JsonValue
from lichen.node.errors import ApiError

_REMOTE_HELP = _("Name of the remote that is added to the current folder.")
_no_remote = click.option("--no-remote", is_flag=True, help=_("Add no remote."))


@command(
    "create",
    examples=("lichen git create", "lichen git create notes --private --to @Kwa6Ey"),
    exits=EXITS,
)
@click.argument("name", required=False)
@click.option("--description", metavar="TEXT", default="", help=_("One line about the project."))
@click.option("--private", "is_private", is_flag=True, help=_("Encrypt it."))
@click.option("--to", metavar="WHO", multiple=True, help=_("Another reader; implies --private."))
@click.option("--remote", metavar="NAME", default="ssb", show_default=True, help=_REMOTE_HELP)
@_no_remote
async def create_command(
    session: Session,
    name: str | None,
    description: str,
    is_private: bool,
    to: tuple[str, ...],
    remote: str,
    no_remote: bool,
) -> None:
    """Publish an empty repository, print its URL, and add it as a remote.

    The default name is that of the working copy. What you push cannot be deleted, and the readers
    of a private repository cannot be changed.
    """
    adds_remote = not no_remote and _may_add(remote)
    if adds_remote:
        check_version()
    if adds_remote and local_git("rev-parse", "--show-object-format") == "sha256":
        raise usage_error(_("Only repositories with SHA-1 object ids can be published."))
    if name is None:
        name = Path(local_git("rev-parse", "--show-toplevel") or "").name
    async with session.client() as client:
        readers: list[JsonValue] = [await resolve_id(client, each, FEED) for each in to]
        recps = readers if is_private or to else None
        repo = await client.call(
            "git.create", {"name": name, "description": description, "recps": recps}
        )
    _announce(session, repo, remote if adds_remote else None)


@command("fork", examples=("lichen git fork", "lichen git fork %Kwa6Ey --no-remote"), exits=EXITS)
@click.argument("repo", required=False)
@click.option("--name", metavar="NAME", default="", help=_("Name of the fork."))
@click.option("--remote", metavar="NAME", default="fork", show_default=True, help=_REMOTE_HELP)
@_no_remote
async def fork_command(
    session: Session, repo: str | None, name: str, remote: str, no_remote: bool
) -> None:
    """Publish a fork, print its URL, and add it as a remote.

    A fork has the branches and tags of the original until you push your own, and the same readers.
    """
    adds_remote = not no_remote and _may_add(remote)
    async with session.client() as client:
        fork = await client.call("git.fork", {"repo": repo_meant(repo), "name": name})
    _announce(session, fork, remote if adds_remote else None)


def _may_add(remote: str) -> bool:
    """Tell whether this folder is in a repository. Raises ApiError if the name is of no use."""
    remotes = local_git("remote")
    if remotes is None:
        return False
    if (
        remote in remotes.split()
        or local_git("check-ref-format", f"refs/remotes/{remote}/x") is None
    ):
        raise usage_error(
            _("The remote {name} exists already, or its name is not valid.").format(name=remote),
            _("Choose another name with --remote. Nothing was published."),
        )
    return True


def _announce(session: Session, repo: JsonValue, remote: str | None) -> None:
    url = text_member(repo, "url")
    session.out.value(repo, url)
    if remote is None or local_git("remote", "add", "--", remote, url) is None:
        remote = url
    elif session.named_home:
        local_git("config", "lichen.home", str(session.home.directory))
    session.out.info(_("Published. Push to it: git push {remote} HEAD").format(remote=remote))
    _check_path(session)


def _check_path(session: Session) -> None:
    if shutil.which("git-remote-ssb") is None:
        words = _("Git cannot find git-remote-ssb. Add this folder to PATH: {path}")
        session.out.info(words.format(path=sysconfig.get_path("scripts")))


@command("clone", examples=("lichen git clone notes", "lichen git clone %Kwa6Ey work"), exits=EXITS)
@click.argument("repo")
@click.argument("folder", required=False)
async def clone_command(session: Session, repo: str, folder: str | None) -> None:
    """Clone a repository into a folder, by default one with its name, and keep it from now on."""
    async with session.client() as client:
        found = await client.call("git.get", {"repo": repo_meant(repo)})
        url = text_member(found, "url")
        warned: JsonValue = None
        try:
            async for state in client.source("git.open", {"repo": url}):
                tell(session, state, "progress")
                warned = state if member(state, "warnings") else warned
        except ApiError:  # otherwise the remote helper says them
            tell(session, warned, "warnings")
            raise
    folder = folder or re.sub(r"[^\w.]+", "-", text_member(found, "name")).strip(".-") or "repo"
    home = ["--config", f"lichen.home={session.home.directory}"] if session.named_home else []
    git = await asyncio.create_subprocess_exec(
        *(find_git(), "clone", *home, "--", url, folder),
        env=helper_environment(session) | {"LICHEN_GIT_WAIT": "0"},
        stderr=asyncio.subprocess.PIPE if session.out.is_json else None,
    )
    _output, errors = await git.communicate()
    if git.returncode:
        words = clean_line((errors or b"").decode("utf-8", "replace"))
        raise ApiError("failed", _("Git could not clone the repository."), words)
    session.out.value(
        {"url": url, "folder": folder, "hasWarnings": bool(warned)}, clean_line(folder)
    )
    _check_path(session)


@command("name", examples=("lichen git name notes", "lichen git name %Kwa6Ey notes"), exits=EXITS)
@click.argument("words", metavar="[REPO] NAME", nargs=-1, required=True)
async def name_command(session: Session, words: tuple[str, ...]) -> None:
    """Give a repository a name. All who can read the repository can read the name."""
    *repo, name = words
    if len(repo) > 1:
        raise usage_error(_("Put a name with spaces in quotes."))
    async with session.client() as client:
        named = await client.call("git.name", {"repo": repo_meant("".join(repo)), "name": name})
    session.out.value(named, clean_line(text_member(named, "name")))


@command(
    "default-branch",
    examples=("lichen git default-branch trunk", "lichen git default-branch %Kwa6Ey trunk"),
    exits=EXITS,
)
@click.argument("words", metavar="[[REPO] BRANCH]", nargs=-1)
async def default_branch_command(session: Session, words: tuple[str, ...]) -> None:
    """Change the branch on which clones start. Without arguments, print it."""
    *repo, branch = words or ("",)
    if len(repo) > 1:
        raise usage_error(_("Put a name with spaces in quotes."))
    asked: JsonValue = {"repo": repo_meant("".join(repo)), "branch": branch}
    done = await session.call("git.defaultBranch", asked)
    name = clean_line(text_member(done, "branch"))
    session.out.value(done, name or _("This repository has no branch yet"))


COMMANDS = (create_command, fork_command, clone_command, name_command, default_branch_command)
