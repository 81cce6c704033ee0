"""The ``lichen git pr`` commands."""

import re
import subprocess
from typing import Any

import click

from lichen.apps.git.commands import issue
from lichen.apps.git.commands.issue import id_argument, text_options
from lichen.apps.git.commands.working_copy import EXITS, local_git, print_phrases, resolve_repo
from lichen.apps.git.process import find_git
from lichen.cli.command import command, section, usage_error
from lichen.cli.session import Session, text_member
from lichen.cli.terminal import clean_block, clean_line
from lichen.cli.words import _
from lichen.node.errors import ApiError
from lichen.node.paths import segment_of

_revision = click.option(
    "--revision", metavar="N", help=_("A revision's number or commit; by default the last.")
)


@command(
    "new",
    examples=(
        'lichen git pr new --head fix -t "Fix the crash"',
        'git push -o title="Fix the crash" ssb HEAD:refs/for/main',
    ),
    exits=EXITS,
)
@click.argument("repo", required=False)
@click.option("--base", metavar="BRANCH", help=_("Where to merge; by default the default branch."))
@click.option("--head", metavar="BRANCH", help=_("What to merge; by default the current branch."))
@click.option("--from", "source", metavar="REPO", help=_("The fork that has this branch."))
@click.option("--draft", is_flag=True, help=_("Mark it as a draft."))
@issue.title_option
@text_options
async def new_command(
    session: Session, repo: str | None, source: str | None, **asked: object
) -> None:
    """Open a pull request for a branch that you have pushed, and print its id.

    In a clone of a fork, REPO is by default the upstream.
    """
    asked["head"] = asked["head"] or local_git("branch", "--show-current")
    if not asked["head"]:
        raise usage_error(_("Name the branch with --head."))
    async with session.client() as client:
        head: Any = await client.call("git.get", {"repo": resolve_repo(source or repo)})
    base = resolve_repo(repo) if repo else head["upstream"] or resolve_repo(None)
    asked |= {"pulls": True, "repo": base, "headRepo": head["id"]}
    await issue.publish_titled(session, "create", asked)


@command(
    "comment", examples=('lichen git pr comment %Kwa6Ey --line main.c:12 -m "Why?"',), exits=EXITS
)
@id_argument
@click.option("--line", metavar="FILE:N", help=_("Comment on this line; FILE:-N is a removed one."))
@_revision
@text_options
async def comment_command(session: Session, line: str | None, **asked: object) -> None:
    """Publish a comment."""
    if line is not None:
        if not (found := re.fullmatch(r"(.+):(-?)([0-9]{1,9})", line)):
            raise usage_error(_("Give a line as FILE:N, for example main.c:12."))
        asked |= {"path": found[1], "side": "old" if found[2] else "new", "line": int(found[3])}
    await issue.publish_comment(session, asked)


@command("review", examples=("lichen git pr review %Kwa6Ey approve",), exits=EXITS)
@id_argument
@click.argument("verdict", type=click.Choice(["approve", "changes"]))
@_revision
@text_options
async def review_command(session: Session, **asked: object) -> None:
    """Approve a revision, or request changes."""
    if asked["verdict"] == "approve":
        asked["text"] = asked["text"] or ""
    await issue.publish_comment(session, asked)


@command("ready", examples=("lichen git pr ready %Kwa6Ey",), exits=EXITS)
@id_argument
@click.option("--undo", "draft", is_flag=True, help=_("Mark it as a draft."))
async def ready_command(session: Session, **asked: object) -> None:
    """Mark a draft as ready for review."""
    await issue.publish(session, "edit", asked)


@command("diff", examples=("lichen git pr diff %Kwa6Ey --since 1",), exits=EXITS)
@id_argument
@_revision
@click.option("--since", metavar="N", help=_("Show the range-diff from this revision."))
async def diff_command(session: Session, **asked: str | None) -> None:
    """Show the changes of a pull request, or how two revisions differ."""
    async with session.client() as client:
        pieces = client.source("git.pulls.diff", {**asked})
        text = "".join([text_member(each, "text") async for each in pieces])
    session.out.value({"text": text}, escape_patch(text).removesuffix("\n"))


def escape_patch(patch: str) -> str:
    """Escape a patch for a terminal. Removing an escape sequence would hide the code within it."""

    def spell(found: re.Match[str]) -> str:
        sign = found[0]
        return sign if clean_block(sign) == sign else f"<U+{ord(sign):04X}>"

    return re.sub(r"[^\t\r\n -~]|\r(?!\n)", spell, patch)


@command("checkout", examples=("lichen git pr checkout %Kwa6Ey",), exits=EXITS)
@id_argument
@_revision
async def checkout_command(session: Session, **asked: str | None) -> None:
    """Fetch a revision into the current folder, and switch to a branch for it."""
    async with session.client() as client:
        found: Any = await client.call("git.pulls.locate", {**asked})
    commit, branch = found["commit"], f"review-{segment_of(found['id'])[:8]}-{found['commit'][:12]}"
    _git("-c", "protocol.version=2", "fetch", "-q", "--no-tags", found["path"], commit)
    is_there = local_git("rev-parse", "--verify", f"refs/heads/{branch}")
    _git("switch", *([branch] if is_there else ["-c", branch, commit]))
    session.out.value({"id": found["id"], "branch": branch, "commit": commit}, branch)


def _git(*arguments: str) -> None:
    done = subprocess.run([find_git(), *arguments], capture_output=True, check=False)  # noqa: S603 (the user's git)
    if done.returncode:
        words = clean_line(done.stderr.decode("utf-8", "replace"), 300)
        raise ApiError("failed", _("Git failed: {words}").format(words=words))


@command("merge", examples=("lichen git pr merge %Kwa6Ey --revision 2",), exits=EXITS)
@id_argument
@click.option("--revision", metavar="N", help=_("Refuse if this is not the last revision."))
async def merge_command(session: Session, **asked: str | None) -> None:
    """Merge a pull request and push the result, as a maintainer. Get it with git pull."""
    async with session.client() as client:
        done: Any = await client.call("git.pulls.merge", {**asked})
    print_phrases(session, done, "notes")
    lines = (clean_line(f"{name} {commit}") for name, commit in done["refs"].items())
    session.out.value(done, "\n".join(lines))


pr_command = section(
    "pr",
    _("Pull requests. ID is an id or its beginning."),
    *(new_command, comment_command, review_command, ready_command),
    *(diff_command, checkout_command, merge_command),
    *map(issue.for_pulls, issue.SHARED),
)
