"""``git issue``, and the commands that ``git pr`` shares with it."""

from collections.abc import Callable
from copy import copy
from typing import Any

import click

from lichen.apps.git.commands.issue_text import issue_lines, message_text, state_of
from lichen.apps.git.commands.working_copy import EXITS, resolve_repo
from lichen.cli.command import LichenCommand, command, limit_option, section
from lichen.cli.ids import FEED, Names, resolve
from lichen.cli.session import Session, text_member
from lichen.cli.since import Since, since_option
from lichen.cli.words import _
from lichen.text.lines import split_commas

Function = Callable[..., object]
id_argument = click.argument("id")
title_option = click.option("-t", "--title", help=_("The title; by default the first line."))
_remove = click.option("--remove", is_flag=True, help=_("Remove instead of adding."))


def text_options(function: Function) -> Function:
    """Add the options that supply a text."""
    encoding = click.option("--encoding", metavar="NAME", help=_("The encoding of standard input."))
    words = _("The text, in place of the editor; - reads standard input.")
    return click.option("-m", "--message", "text", help=words)(encoding(function))


async def publish(session: Session, method: str, asked: dict[str, Any]) -> None:
    """Send a request that publishes, and print the id of the message."""
    async with session.client() as client:
        done = await client.call(f"git.issues.{method}", asked)
    session.out.value(done, text_member(done, "id") or _("Nothing to change."))


async def publish_titled(
    session: Session, method: str, asked: dict[str, Any], start: str = ""
) -> None:
    """Publish a title and a description; without either the editor asks for both."""
    if asked["title"] is not None and asked["text"] is None:
        await publish(session, method, asked)
        return
    hint = _("Write the title in the first line, and the description below it.")
    with message_text(session, asked, hint, start) as text:
        said = {"text": text}
        if asked["title"] is None and (method == "create" or asked["text"] is None):
            said["title"], said["text"] = text.strip().partition("\n")[::2]
        await publish(session, method, asked | said)


async def publish_comment(session: Session, asked: dict[str, Any]) -> None:
    """Publish a comment."""
    if asked["text"] is None:
        await _read(session, asked["id"])  # a wrong id fails before the editor opens
    with message_text(session, asked, _("Write your comment above this line.")) as text:
        await publish(session, "comment", {**asked, "text": text})


async def _read(session: Session, key: object) -> tuple[dict[str, Any], Names]:
    async with session.client() as client:
        items: list[Any] = [
            each async for each in client.source("git.issues.read", {"id": str(key)})
        ]
        issue, names = {**items[0], "events": items[1:]}, Names(client)
        await names.learn(each["author"] for each in (*items, *issue["revisions"]))
        await names.learn(
            feed for each in items[1:] for feed in each["change"].get("assignees", ())
        )
    return issue, names


@command("new", examples=('lichen git issue new -t "Crash at start" -m "Since 1.2."',), exits=EXITS)
@click.argument("repo", required=False)
@title_option
@text_options
async def new_command(session: Session, repo: str | None, **asked: object) -> None:
    """Open an issue, and print its id."""
    await publish_titled(session, "create", {**asked, "repo": resolve_repo(repo)})


@command("list", examples=("lichen git issue list --state all --label bug",), exits=EXITS)
@click.argument("repo", required=False)
@click.option(
    "--state",
    type=click.Choice(["open", "closed", "merged", "all"]),
    help=_("By default the open ones."),
)
@click.option("--label", help=_("Only those with this label."))
@click.option("--assignee", metavar="WHO", help=_("Only those assigned to this person."))
@click.option("--search", help=_("Only those with these words in title or description."))
@limit_option(50)
@click.option("--before", type=click.IntRange(min=1), metavar="N", help=_("Show the next page."))
@since_option
async def list_command(
    session: Session, since: Since, repo: str | None, **asked: str | int | None
) -> None:
    """List issues or pull requests, last received first."""
    above, out = click.get_current_context().parent, session.out
    asked |= {"repo": resolve_repo(repo), "pulls": above is not None and above.info_name == "pr"}
    async with session.client() as client:
        if asked["assignee"]:
            asked["assignee"] = await resolve(client, str(asked["assignee"]), FEED)
        found: list[Any] = await since.page(client, "git.issues.list", asked, "createdMs")
        names = Names(client)
        await names.learn(each["author"] for each in found)
    if out.is_json:
        for each in found:
            out.line_of_json(each)
    elif found:
        rows = [
            (
                each["id"][:9],
                state_of(each),
                names.name(each["author"]),
                ", ".join(each["labels"]),
                each["title"],
            )
            for each in found
        ]
        out.table(("ID", _("State"), _("Author"), _("Labels"), _("Title")), rows)
    else:
        out.words(_("Nothing found."))
    if len(found) == asked["limit"]:
        out.words(_("For more, add: --before {number}").format(number=found[-1]["receivedNo"]))


@command("show", examples=("lichen git issue show %Kwa6Ey",), exits=EXITS)
@id_argument
async def show_command(session: Session, **asked: object) -> None:
    """Show an issue or pull request with its discussion."""
    issue, names = await _read(session, asked["id"])
    session.out.value(issue, "\n".join(issue_lines(issue, names)))


@command("comment", examples=('lichen git issue comment %Kwa6Ey -m "Here too."',), exits=EXITS)
@id_argument
@text_options
async def comment_command(session: Session, **asked: object) -> None:
    """Publish a comment."""
    await publish_comment(session, asked)


@command("edit", examples=('lichen git issue edit %Kwa6Ey -t "Crash on exit"',), exits=EXITS)
@id_argument
@title_option
@text_options
async def edit_command(session: Session, **asked: object) -> None:
    """Change the title or the description."""
    issue, _names = await _read(session, asked["id"])
    await publish_titled(session, "edit", asked, f"{issue['title']}\n\n{issue['text']}")


@command("close", examples=("lichen git issue close %Kwa6Ey",), exits=EXITS)
@id_argument
async def close_command(session: Session, **asked: object) -> None:
    """Close an issue or pull request, as its author or a maintainer."""
    await publish(session, "edit", {**asked, "open": False})


@command("reopen", examples=("lichen git issue reopen %Kwa6Ey",), exits=EXITS)
@id_argument
async def reopen_command(session: Session, **asked: object) -> None:
    """Reopen an issue or pull request, as its author or a maintainer."""
    await publish(session, "edit", {**asked, "open": True})


@command("label", examples=("lichen git issue label %Kwa6Ey bug urgent",), exits=EXITS)
@id_argument
@click.argument("labels", nargs=-1, required=True)
@_remove
async def label_command(
    session: Session, labels: tuple[str, ...], remove: bool, **asked: object
) -> None:
    """Add or remove labels, as a maintainer."""
    names = filter(None, split_commas(",".join(labels)))
    await publish(session, "edit", {**asked, "labels": dict.fromkeys(names, not remove)})


@command("assign", examples=("lichen git issue assign %Kwa6Ey @Hd7xQp",), exits=EXITS)
@id_argument
@click.argument("who", nargs=-1, required=True)
@_remove
async def assign_command(
    session: Session, who: tuple[str, ...], remove: bool, **asked: object
) -> None:
    """Add or remove assignees, as a maintainer."""
    async with session.client() as client:
        people = {await resolve(client, each, FEED): not remove for each in who}
    await publish(session, "edit", {**asked, "assignees": people})


@command("react", examples=("lichen git issue react %Kwa6Ey",), exits=EXITS)
@id_argument
@click.argument("emoji", required=False)
@click.option("--comment", metavar="ID", help=_("React to this comment."))
@_remove
async def react_command(session: Session, remove: bool, **asked: object) -> None:
    """React with an emoji, by default thumbs up."""
    await publish(session, "react", {**asked, "emoji": ""} if remove else asked)


SHARED = (
    list_command,
    show_command,
    edit_command,
    close_command,
    reopen_command,
    label_command,
    assign_command,
    react_command,
)


def for_pulls(shared: LichenCommand) -> LichenCommand:
    """Return a shared command with the examples of ``git pr``."""
    made = copy(shared)
    made.examples = [each.replace("git issue", "git pr") for each in shared.examples]
    return made


issue_command = section(
    "issue", _("Issues. ID is an id or its beginning."), new_command, comment_command, *SHARED
)
