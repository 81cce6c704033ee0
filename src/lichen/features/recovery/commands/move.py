"""``identity move``: preview a move to a new identity, and carry it out."""

import time
from typing import TYPE_CHECKING

import click

from lichen.cli.command import DATA_EXITS, command, usage_error
from lichen.cli.exits import Exit
from lichen.cli.ids import Names
from lichen.cli.members import list_member, member, number_member, text_member
from lichen.cli.output import Output
from lichen.cli.session import Session
from lichen.cli.since import parse_since
from lichen.cli.terminal import safe_line
from lichen.cli.words import WORDS, _
from lichen.features.recovery import move_texts as texts
from lichen.features.recovery.commands.handover import wait_for_identity
from lichen.feed.canonical import JsonValue
from lichen.feed.refs import is_feed_id
from lichen.node.errors import ApiError

if TYPE_CHECKING:
    from lichen.api.client import Client


@command(
    "move",
    examples=(
        "lichen identity move --dry-run",
        "lichen identity move --as-of 2031-05-17 --without description",
        "lichen identity move --from @FCX/tsDLpubCPKKfIrw4gc+SQkHcaD17s7GI6i/ziWY=.ed25519",
    ),
    exits=(*DATA_EXITS, Exit.NOT_FOUND, Exit.INVALID),
)
@click.option("--from", "lost", metavar="ID", help=_("Your old id, if you have lost its key."))
@click.option("--as-of", metavar="TIME", help=_("Ignore what was written after this time."))
@click.option(
    "--without", metavar="ENTRY", multiple=True, help=_("Leave out an entry of the preview.")
)
@click.option("--claim/--no-claim", default=None, help=_("Name the old identity in public."))
@click.option("--again", is_flag=True, help=_("Move although you have moved before."))
@click.option("--dry-run", is_flag=True, help=_("Only show the preview."))
@click.option("--yes", is_flag=True, help=_("Do not ask."))
async def move_command(
    session: Session,
    *,
    lost: str | None,
    as_of: str | None,
    without: tuple[str, ...],
    claim: bool | None,
    again: bool,
    dry_run: bool,
    yes: bool,
) -> Exit:
    """Move to a new identity after a fork, a theft or a loss.

    Shows what is taken over, and asks. After a move it shows what is left to do.
    """
    out = session.out
    choices: dict[str, JsonValue] = {
        "lost": lost or "",
        "asOfMs": None if as_of is None else parse_since(as_of, time.time()),
        "without": [*without],
        "claim": claim is not False,
        "private": True,
    }
    async with session.client() as client:
        if not (again or lost) and (last := await client.call("lichen.lastMove", choices)):
            _show_result(
                out,
                await client.call("lichen.claimMove", choices) if claim and not dry_run else last,
            )
            out.info(_("To move once more, add --again."))
            return Exit.DONE
        preview = await client.call("lichen.previewMove", choices)
        if lost and not member(preview, "sequence"):
            raise ApiError(Exit.NOT_FOUND.slug, texts.NOT_HERE, texts.HOW_TO_FETCH)
        text = await _format_preview(client, preview, has_claim=claim is not False)
    if dry_run:
        out.value(preview, text)
        return Exit.DONE
    (out.info if yes else out.warning)(text)
    if not yes and not out.can_ask():
        raise usage_error(_("Nothing was published."), _("To agree, add --yes."))
    if not yes and not out.confirm(_("Move now?")):
        out.info(_("Nothing was published."))
        return Exit.REFUSED
    seen = {name: member(preview, name) for name in ("sequence", "digest")}
    result = await session.call("lichen.move", choices | seen)
    await wait_for_identity(session, text_member(result, "new"))
    _show_result(out, result)
    return Exit.DONE


async def _format_preview(client: "Client", preview: JsonValue, *, has_claim: bool) -> str:
    entries, names = list_member(preview, "entries"), Names(client)
    await names.learn(filter(is_feed_id, (text_member(each, "subject") for each in entries)))
    lines = []
    for heading, is_private in (texts.PUBLIC, False), (texts.PRIVATE, True):
        if not is_private or any(member(each, "isPrivate") for each in entries):
            lines.append(WORDS.translate(heading))
        if has_claim and not is_private and not member(preview, "isClaimed"):
            lines.append(f"  {WORDS.translate(texts.CLAIM)}: {text_member(preview, 'old')}")
        for kind, title in texts.SECTIONS.items():
            rows = [
                f"    {safe_line(_format_entry(each, names))}"
                for each in entries
                if (member(each, "kind"), member(each, "isPrivate")) == (kind, is_private)
            ]
            lines += [f"  {WORDS.translate(title)}", *rows] if rows else []
    notes = {
        texts.IGNORED: member(preview, "ignored") and not member(preview, "isLost"),
        texts.GUARDED: member(preview, "isGuarded") and not member(preview, "isLost"),
        texts.FINAL: not member(preview, "isLost"),
    }
    lines += _format_tasks(preview)
    return "\n".join([*lines, *(WORDS.translate(note) for note, holds in notes.items() if holds)])


def _format_entry(entry: JsonValue, names: Names) -> str:
    id_, subject, text = (text_member(entry, name) for name in ("id", "subject", "text"))
    subject = names.name(subject) if is_feed_id(subject) else "" if subject == id_ else subject
    moment = WORDS.moment(number_member(entry, "atMs") / 1000)
    return " · ".join(filter(None, (f"[{id_}] {moment}", subject, text)))


def _format_tasks(record: JsonValue) -> list[str]:
    rows = [
        f"  {WORDS.gettext(text_member(each, 'label'))} {safe_line(text_member(each, 'name'))}"
        for each in list_member(record, "tasks")
    ]
    heading = f"{WORDS.translate(texts.TASKS)}. {WORDS.translate(texts.TASKS_HINT)}"
    return [heading, *rows] if rows else []


def _show_result(out: Output, result: JsonValue) -> None:
    out.value(result, text_member(result, "new"))
    out.flush()
    steps = {
        _("New recovery words"): "lichen identity words",
        _("Backups"): "lichen identity backups",
        _("New shares for friends"): "lichen shares give",
        _("Tell your friends"): "lichen invite friend",
    }
    if not member(result, "isClaimed"):
        steps[WORDS.translate(texts.CLAIM)] = "lichen identity move --claim"
    moved = _("You have moved from {id}.").format(id=text_member(result, "old"))
    lines = (f"  {step}: {typed}" for step, typed in steps.items())
    out.info("\n".join([moved, *lines, WORDS.translate(texts.THIEF), *_format_tasks(result)]))


COMMANDS: tuple[click.Command, ...] = (move_command,)
