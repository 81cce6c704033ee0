"""The ``lichen git pr`` commands."""

import re
import subprocess
from copy import copy
from typing import Any

import click

from lichen.apps.git.api import Get
from lichen.apps.git.commands import issue
from lichen.apps.git.commands.issue import id_argument, text_options
from lichen.apps.git.commands.working_copy import EXITS, local_git, print_phrases, resolve_repo
from lichen.apps.git.issues import api
from lichen.apps.git.process import find_git
from lichen.sdk import ApiError
from lichen.sdk.cli import Session, _, command, command_group, safe_block, safe_line, usage_error
from lichen.sdk.web import segment_of

_revision = click.option(
    "--revision",
    metavar="N",
    default="",
    help=_("A revision's number or commit; by default the last."),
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
@click.option(
    "--base", metavar="BRANCH", default="", help=_("Where to merge; by default the default branch.")
)
@click.option("--head", metavar="BRANCH", help=_("What to merge; by default the current branch."))
@click.option("--from", "source", metavar="REPO", help=_("The fork that has this branch."))
@click.option("--draft", is_flag=True, help=_("Mark it as a draft."))
@issue.title_option
@text_options
async def new_command(
    session: Session, repo: str | None, source: str | None, encoding: str | None, **members: Any
) -> None:
    """Open a pull request for a branch that you have pushed, and print its id.

    In a clone of a fork, REPO is by default the upstream.
    """
    members["head"] = members["head"] or local_git("branch", "--show-current")
    if not members["head"]:
        raise usage_error(_("Name the branch with --head."))
    fork = await Get(resolve_repo(source or repo)).call(session)
    target = resolve_repo(repo) if repo else fork.upstream or resolve_repo(None)
    request = api.Create(target, pulls=True, head_repo=fork.id, **members)
    await issue.publish_titled(session, request, encoding)


@command(
    "comment", examples=('lichen git pr comment %Kwa6Ey --line main.c:12 -m "Why?"',), exits=EXITS
)
@id_argument
@click.option("--line", metavar="FILE:N", help=_("Comment on this line; FILE:-N is a removed one."))
@_revision
@text_options
async def comment_command(
    session: Session, key: str, line: str | None, encoding: str | None, **members: Any
) -> None:
    """Publish a comment."""
    request = api.Comment(key, **members)
    if line is not None:
        if not (found := re.fullmatch(r"(.+):(-?)([0-9]{1,9})", line)):
            raise usage_error(_("Give a line as FILE:N, for example main.c:12."))
        request.path, request.line = found[1], int(found[3])
        request.side = "old" if found[2] else "new"
    await issue.publish_comment(session, request, encoding)


@command("review", examples=("lichen git pr review %Kwa6Ey approve",), exits=EXITS)
@id_argument
@click.argument("verdict", type=click.Choice(["approve", "changes"]))
@_revision
@text_options
async def review_command(session: Session, key: str, encoding: str | None, **members: Any) -> None:
    """Approve a revision, or request changes."""
    request = api.Comment(key, **members)
    if request.verdict == "approve":
        request.text = request.text or ""
    await issue.publish_comment(session, request, encoding)


@command("ready", examples=("lichen git pr ready %Kwa6Ey",), exits=EXITS)
@id_argument
@click.option("--undo", "draft", is_flag=True, help=_("Mark it as a draft."))
async def ready_command(session: Session, key: str, draft: bool) -> None:
    """Mark a draft as ready for review."""
    await issue.publish(session, api.Edit(key, draft=draft))


@command("diff", examples=("lichen git pr diff %Kwa6Ey --since 1",), exits=EXITS)
@id_argument
@_revision
@click.option("--since", metavar="N", default="", help=_("Show the range-diff from this revision."))
async def diff_command(session: Session, key: str, revision: str, since: str) -> None:
    """Show the changes of a pull request, or how two revisions differ."""
    async with session.client() as client:
        pieces = api.Diff(key, revision, since).stream(client)
        text = "".join([each.text async for each in pieces])
    session.out.value({"text": text}, escape_patch(text).removesuffix("\n"))


def escape_patch(patch: str) -> str:
    """Escape a patch for a terminal. Removing an escape sequence would hide the code within it."""

    def spell(found: re.Match[str]) -> str:
        sign = found[0]
        return sign if safe_block(sign) == sign else f"<U+{ord(sign):04X}>"

    return re.sub(r"[^\t\r\n -~]|\r(?!\n)", spell, patch)


@command("checkout", examples=("lichen git pr checkout %Kwa6Ey",), exits=EXITS)
@id_argument
@_revision
async def checkout_command(session: Session, key: str, revision: str) -> None:
    """Fetch a revision into the current folder, and switch to a branch for it."""
    found = await api.Locate(key, revision).call(session)
    commit, branch = found.commit, f"review-{segment_of(found.id)[:8]}-{found.commit[:12]}"
    _git("-c", "protocol.version=2", "fetch", "-q", "--no-tags", found.path, commit)
    is_there = local_git("rev-parse", "--verify", f"refs/heads/{branch}")
    _git("switch", *([branch] if is_there else ["-c", branch, commit]))
    session.out.value({"id": found.id, "branch": branch, "commit": commit}, branch)


def _git(*arguments: str) -> None:
    done = subprocess.run([find_git(), *arguments], capture_output=True, check=False)  # noqa: S603 (the user's git)
    if done.returncode:
        words = safe_line(done.stderr.decode("utf-8", "replace"), 300)
        raise ApiError("failed", _("Git failed: {words}").format(words=words))


@command("merge", examples=("lichen git pr merge %Kwa6Ey --revision 2",), exits=EXITS)
@id_argument
@click.option(
    "--revision", metavar="N", default="", help=_("Refuse if this is not the last revision.")
)
async def merge_command(session: Session, key: str, revision: str) -> None:
    """Merge a pull request and push the result, as a maintainer. Get it with git pull."""
    done = await api.Merge(key, revision).call(session)
    print_phrases(session, done.notes)
    lines = (safe_line(f"{name} {commit}") for name, commit in done.refs.items())
    session.out.value(done, "\n".join(lines))


_SHARED = [copy(each) for each in issue.SHARED]
for _each in _SHARED:
    _each.examples = [line.replace("git issue", "git pr") for line in _each.examples]

pr_command = command_group(
    "pr",
    _("Pull requests. ID is an id or its beginning."),
    *(new_command, comment_command, review_command, ready_command),
    *(diff_command, checkout_command, merge_command),
    *_SHARED,
)
