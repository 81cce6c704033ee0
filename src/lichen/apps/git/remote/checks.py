"""What the remote helper asks the user's git: its version, branch and unsupported features.

Git starts the helper (``helper.py``) in the user's repository for a fetch or push over ``ssb://``,
but tells it little. So these functions run git to find out more. The helper prints the warnings
that they yield, and goes on.

``commands`` are the changes of a push: the old object id, the new one and the full name of each
ref, as the remote repository names it.
"""

import os
import re
import subprocess
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path

from lichen.apps.git.content import PROPOSALS
from lichen.sdk import ApiError
from lichen.words import N_

PUSHING_VERSION_MIN = (2, 29)
"""Earlier versions have no ``proc-receive`` hook, through which the helper gets a push."""
ALLOW_SUBMODULES = "git config --global protocol.ssb.allow always"
_REMOTES = "refs/remotes/"
"""Where git keeps its *tracking refs*, its copies of each remote's branches."""


def ask_git(*arguments: str, environment: Mapping[str, str] | None = None) -> str:
    """Run git, by default in the user's repository, and return its output; "" if it fails."""
    command = ("git", *arguments)
    process = subprocess.run(  # noqa: S603 (the user's git)
        command, stdin=subprocess.DEVNULL, capture_output=True, env=environment, check=False
    )
    return "" if process.returncode else os.fsdecode(process.stdout).strip()


def check_version() -> None:
    """Raise ApiError if git is too old to push. A version that cannot be read passes."""
    version = re.search(r"([0-9]+)\.([0-9]+)[0-9.]*", ask_git("--version"))
    if version and (int(version[1]), int(version[2])) < PUSHING_VERSION_MIN:
        needed = ".".join(map(str, PUSHING_VERSION_MIN))
        raise ApiError(
            "not-installed",
            N_("Git {version} is too old to push to ssb:// URLs.", version=version[0].rstrip(".")),
            N_("Install git {version} or newer. Nothing was published.", version=needed),
        )


def current_branch(commands: Sequence[Sequence[str]]) -> str:
    """Return the ref to which the checked-out branch is pushed, or else that branch.

    If a first push includes this ref, the peer makes it the default branch. Without such a ref or a
    branch, the result is "HEAD", or "" if there is no commit. The peer ignores both.
    """
    output = ask_git("rev-parse", "HEAD", "--symbolic-full-name", "HEAD")
    head_sha, _, checked_out = output.partition("\n")
    at_head = [
        ref for _old, new, ref in commands if new == head_sha and ref.startswith("refs/heads/")
    ]
    local_branches = ask_git("for-each-ref", "--format=%(refname)", "refs/heads").splitlines()
    # Commands do not name the local branch. A ref that gets HEAD's commit is taken for the
    # checked-out branch under another name (``master:main``), unless it is a local branch itself.
    renamed = [ref for ref in at_head if ref not in local_branches]
    return checked_out if checked_out in at_head or not renamed else renamed[0]


def copied_refs(commands: Sequence[Sequence[str]], url: str) -> dict[str, str]:
    """Return the pushed refs that a clone only copies from Lichen, with their values.

    ``git push --mirror`` sends them too, and the helper leaves them out. They are the refs below
    ``refs/proposals/``, where Lichen offers pushes that have not moved a ref, and the tracking refs
    of the repository at ``url``. A push of anything else to such a name is no copy, and is left to
    the peer, which refuses it below ``refs/proposals/``.
    """
    pushed = {ref: new for _old, new, ref in commands if ref.startswith((PROPOSALS, _REMOTES))}
    if not pushed:
        return {}
    remotes = (line.split() for line in ask_git("remote", "--verbose").splitlines())
    tracking_prefixes = [f"{_REMOTES}{name}/" for name, *address in remotes if url in address]
    copies = ask_git(
        "for-each-ref", "--format=%(objectname) %(refname)", PROPOSALS, *tracking_prefixes
    )
    lines = set(copies.split("\n"))
    return {ref: new for ref, new in pushed.items() if f"{new} {ref}" in lines}


def is_cloning() -> bool:
    """Return whether git is cloning rather than fetching, which it does not tell the helper."""
    # A guess: a new repository has no index yet, and ``git fetch`` has created FETCH_HEAD.
    git_dir = os.environ.get("GIT_DIR")
    if not git_dir:
        return False
    return not any(Path(git_dir, name).exists() for name in ("index", "FETCH_HEAD"))


def cancelled_warnings(cancelled: Sequence[str]) -> Iterator[str]:
    """Yield a warning if the user's ``HEAD`` contains a cancelled commit.

    A repository's owner can cancel pushes, such as those made with a stolen key. That moves the
    branch back, but a pull does not remove the commits from a working copy.
    """
    # A commit is in HEAD's history if it is its own merge base with HEAD.
    in_history = (sha for sha in cancelled if ask_git("merge-base", sha, "HEAD") == sha)
    if commit := next(in_history, None):
        yield N_(
            "Your branch has the commit {commit}, which the owner has cancelled. Do not run its "
            "code. To drop it, run: {command}",
            commit=commit[:8],
            command="git rebase -i @{upstream}",
        )


def lfs_warnings(*git_options: str, environment: Mapping[str, str] | None = None) -> Iterator[str]:
    """Yield a warning if ``HEAD`` uses Git LFS (large file storage) without a server of its own.

    ``git_options`` and ``environment`` select a repository other than the user's.
    """

    def files_with(pattern: str, pathspec: str) -> str:
        """Return the names of the files in HEAD that contain a pattern; "" if there are none."""
        arguments = (*git_options, "grep", "-lE", pattern, "HEAD", "--", pathspec)
        return ask_git(*arguments, environment=environment)

    # ``top`` searches from the root, even if the user has run git in a subfolder.
    if not files_with("^[^#]*filter=lfs", ":(top,glob)**/.gitattributes"):
        return
    has_server = ask_git("config", "lfs.url") or files_with("url *=", ":(top).lfsconfig")
    if not has_server:
        yield N_(
            "This repository uses Git LFS, which does not work over ssb://: pushing its large "
            "files fails, and a clone gets only pointers to them. See lichen git --help."
        )


def clone_warnings(path: Path, environment: Mapping[str, str]) -> Iterator[str]:
    """Yield warnings about what will fail after a clone of the bare repository at ``path``.

    The clone has no files yet, so they are looked up in that repository, with ``environment``.
    Settings come from the user's own configuration.
    """
    git_dir_option = f"--git-dir={path}"
    yield from lfs_warnings(git_dir_option, environment=environment)
    # The file is other people's text, so it may not include files of this computer.
    find_ssb_urls = (
        "config",
        "--blob=HEAD:.gitmodules",
        "--no-includes",
        "--get-regexp",
        "url$",
        "^ssb:",
    )
    ssb_submodules = ask_git(git_dir_option, *find_ssb_urls, environment=environment)
    if ssb_submodules and ask_git("config", "protocol.ssb.allow") != "always":
        yield N_(
            "This repository has submodules with ssb:// URLs. To let git fetch them: {command}",
            command=ALLOW_SUBMODULES,
        )
