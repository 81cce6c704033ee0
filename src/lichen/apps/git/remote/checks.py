"""The remote helper's checks of the user's git: version, branch and unsupported features."""

import os
import re
import subprocess
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path

from lichen.apps.git.content import PROPOSALS
from lichen.sdk import ApiError
from lichen.words import N_

PUSHING_VERSION_MIN = (2, 29)
"""Earlier versions have no ``proc-receive`` hook."""
ALLOW_SUBMODULES = "git config --global protocol.ssb.allow always"
_REMOTES = "refs/remotes/"


def ask_git(*arguments: str, environment: Mapping[str, str] | None = None) -> str:
    """Run git, by default in the user's repository, and return its output; "" if it fails."""
    command = ("git", *arguments)
    done = subprocess.run(  # noqa: S603 (the user's git)
        command, stdin=subprocess.DEVNULL, capture_output=True, env=environment, check=False
    )
    return "" if done.returncode else os.fsdecode(done.stdout).strip()


def check_version() -> None:
    """Raise ApiError if git is too old to push."""
    found = re.search(r"([0-9]+)\.([0-9]+)[0-9.]*", ask_git("--version"))
    if found and (int(found[1]), int(found[2])) < PUSHING_VERSION_MIN:
        raise ApiError(
            "not-installed",
            N_("Git {version} is too old to push to ssb:// URLs.", version=found[0].rstrip(".")),
            N_("Install git {version} or newer. Nothing was published.", version="2.32"),
        )


def current_branch(commands: Sequence[Sequence[str]]) -> str:
    """Return the ref to which the checked-out branch is pushed, or else that branch, or ""."""
    sha, _, name = ask_git("rev-parse", "HEAD", "--symbolic-full-name", "HEAD").partition("\n")
    at_head = [ref for _old, new, ref in commands if new == sha and ref.startswith("refs/heads/")]
    local = ask_git("for-each-ref", "--format=%(refname)", "refs/heads").splitlines()
    renamed = [ref for ref in at_head if ref not in local]  # the others are separate branches
    return name if name in at_head or not renamed else renamed[0]


def copied_refs(commands: Sequence[Sequence[str]], url: str) -> dict[str, str]:
    """Return the pushed refs that a clone only copies from Lichen, with their values.

    ``--mirror`` pushes them too: proposals, which Lichen derives from people's pushes, and the
    tracking refs of the repository at ``url``. A push of anything else to such a name is no copy.
    """
    pushed = {ref: new for _old, new, ref in commands if ref.startswith((PROPOSALS, _REMOTES))}
    if not pushed:
        return {}
    remotes = (line.split() for line in ask_git("remote", "--verbose").splitlines())
    tracking = [f"{_REMOTES}{name}/" for name, *address in remotes if url in address]
    copies = ask_git("for-each-ref", "--format=%(objectname) %(refname)", PROPOSALS, *tracking)
    lines = set(copies.split("\n"))
    return {ref: new for ref, new in pushed.items() if f"{new} {ref}" in lines}


def is_cloning() -> bool:
    """Return whether this is a clone rather than a fetch. Git does not pass that to the helper."""
    folder = os.environ.get("GIT_DIR")
    return bool(folder) and not any(Path(str(folder), n).exists() for n in ("index", "FETCH_HEAD"))


def cancelled_warnings(cancelled: Sequence[str]) -> Iterator[str]:
    """Yield a warning if ``HEAD`` has one of these commits. A pull does not remove it."""
    if found := next((sha for sha in cancelled if ask_git("merge-base", sha, "HEAD") == sha), None):
        yield N_(
            "Your branch has the commit {commit}, which the owner has cancelled. Do not run its "
            "code. To drop it, run: {command}",
            commit=found[:8],
            command="git rebase -i @{upstream}",
        )


def lfs_warnings(*place: str, environment: Mapping[str, str] | None = None) -> Iterator[str]:
    """Yield a warning if ``HEAD`` uses Git LFS without a server of its own."""

    def has(pattern: str, file: str) -> str:
        return ask_git(*place, "grep", "-lE", pattern, "HEAD", "--", file, environment=environment)

    if has("^[^#]*filter=lfs", ":(top,glob)**/.gitattributes") and not (
        ask_git("config", "lfs.url") or has("url *=", ":(top).lfsconfig")
    ):
        yield N_(
            "This repository uses Git LFS, which does not work over ssb://: pushing its large "
            "files fails, and a clone gets only pointers to them. See lichen git --help."
        )


def clone_warnings(path: Path, environment: Mapping[str, str]) -> Iterator[str]:
    """Yield warnings about what will fail after a clone of the bare repository at ``path``."""
    place = f"--git-dir={path}"
    yield from lfs_warnings(place, environment=environment)
    modules = (
        "config",
        "--blob=HEAD:.gitmodules",
        "--no-includes",
        "--get-regexp",
        "url$",
        "^ssb:",
    )
    has_modules = ask_git(place, *modules, environment=environment)
    if has_modules and ask_git("config", "protocol.ssb.allow") != "always":
        yield N_(
            "This repository has submodules with ssb:// URLs. To let git fetch them: {command}",
            command=ALLOW_SUBMODULES,
        )
