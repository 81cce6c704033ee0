"""``identity move``: preview a move to a new identity, and carry it out."""

import time
from collections.abc import Sequence

import click

from lichen.cli.command import DATA_EXITS, command, usage_error
from lichen.cli.exits import Exit
from lichen.cli.ids import Names
from lichen.cli.output import Output
from lichen.cli.session import Session
from lichen.cli.since import parse_since
from lichen.cli.terminal import safe_line
from lichen.cli.words import WORDS, _
from lichen.features.recovery import move_texts as texts
from lichen.features.recovery.api import move as api
from lichen.features.recovery.commands import move_circles
from lichen.features.recovery.commands.handover import wait_for_identity
from lichen.feed.message import FeedId
from lichen.feed.refs import is_feed_id
from lichen.node.errors import ApiError


@command(
    "move",
    examples=(
        "lichen identity move --dry-run",
        "lichen identity move --hand-over mill ben",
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
@click.option(
    "--hand-over",
    metavar="CIRCLE PERSON",
    nargs=2,
    multiple=True,
    help=_("First make a member the steward of your circle."),
)
@click.option(
    "--hand-over-repos", is_flag=True, help=_("Hand your git repositories to the new identity.")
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
    hand_over: tuple[tuple[str, str], ...],
    hand_over_repos: bool,
    claim: bool | None,
    again: bool,
    dry_run: bool,
    yes: bool,
) -> Exit:
    """Move to a new identity after a fork, a theft or a loss.

    Shows what is taken over, and asks. After a move it shows what is left to do.
    """
    out = session.out
    has_claim = claim is not False
    choices = api.PreviewMove(
        lost=lost or "",
        as_of_ms=None if as_of is None else parse_since(as_of, time.time()),
        without=without,
        private=True,
    )
    async with session.client() as client:
        if not (again or lost) and (last := await api.GetLastMove(private=True).call(client)):
            if claim and not dry_run:
                last = await api.ClaimMove(private=True).call(client)
            out.alert(_("You have moved before, so your id stays. To move once more, add --again."))
            _show_result(out, last, await move_circles.names_in(client, last.circles))
            return Exit.DONE
        preview = await choices.call(client)
        if lost and not preview.sequence:
            raise ApiError(Exit.NOT_FOUND.slug, texts.NOT_HERE, texts.HOW_TO_FETCH)
        heirs = await move_circles.parse_heirs(client, preview.circles, hand_over)
        names = await move_circles.names_in(client, preview.circles)
        offered = tuple(each.id for each in preview.repositories if each.is_offered and has_claim)
        if hand_over_repos and not offered and not _has_handed_over(preview):
            raise usage_error(WORDS.translate(texts.NOT_OFFERED), "lichen identity move --dry-run")
        repositories = offered if hand_over_repos else ()
        text = await _format_preview(preview, names, heirs, repositories, has_claim=has_claim)
    hosting = texts.fate_of_hosting(preview.hosting) if preview.hosting else []
    if dry_run:
        out.value(preview, "\n".join([text, *map(WORDS.translate, hosting)]))
        return Exit.DONE
    show = out.info if yes else out.warning
    show(text)
    if out.is_json and not yes:
        out.line_of_json(preview)
    for warning in hosting:
        out.alert(WORDS.translate(warning))
    if not yes and not out.can_ask():
        raise usage_error(_("Nothing was published."), _("To agree, add --yes."))
    if not yes:
        undecided = [each for each in preview.circles if each.id not in heirs]
        heirs |= move_circles.ask_heirs(out, undecided, names)
        question = _("Hand your repositories over to your new identity?")
        if offered and not repositories and out.confirm(question):
            repositories = offered
    if not yes and not out.confirm(_("Move now?")):
        out.info(_("Nothing was published."))
        return Exit.REFUSED
    move = api.Move(
        lost=choices.lost,
        as_of_ms=choices.as_of_ms,
        without=without,
        sequence=preview.sequence,
        digest=preview.digest,
        claim=has_claim,
        heirs=heirs,
        repositories=repositories,
        private=True,
    )
    result = await session.ask(move)
    await wait_for_identity(session, result.new)
    _show_result(out, result, names)
    return Exit.DONE


def _has_handed_over(preview: api.MovePreview) -> bool:
    return any(each.is_handed_over for each in preview.repositories)


async def _format_preview(
    preview: api.MovePreview,
    names: Names,
    heirs: dict[str, FeedId],
    repositories: Sequence[str],
    *,
    has_claim: bool,
) -> str:
    entries = preview.entries
    await names.learn(filter(is_feed_id, (ref for each in entries for ref in each.ids())))
    lines = []
    for heading, is_private in (texts.PUBLIC, False), (texts.PRIVATE, True):
        if not is_private or any(each.is_private for each in entries):
            lines.append(WORDS.translate(heading))
        if has_claim and not is_private and not preview.is_claimed:
            lines.append(f"  {WORDS.translate(texts.CLAIM)}: {preview.old}")
        for kind, title in texts.SECTIONS.items():
            rows = [
                f"    {safe_line(_format_entry(each, names))}"
                for each in entries
                if (each.kind, each.is_private) == (kind, is_private)
            ]
            lines += [f"  {WORDS.translate(title)}", *rows] if rows else []
    await names.learn(feed for task in preview.tasks for feed in task.people)
    lines += _format_tasks(api.other_tasks(preview), preview.old, names)
    if unsettled := api.unsettled_in(preview):
        lines.append(WORDS.translate(texts.UNSETTLED))
        lines += [f"  {safe_line(WORDS.translate(each))}" for each in unsettled]
    lines += move_circles.format_circles(preview.circles, names, heirs)
    lines += _format_repositories(preview.repositories, repositories, has_claim=has_claim)
    if not preview.is_lost:
        if preview.ignored:
            lines.append(WORDS.translate(texts.IGNORED))
        if preview.is_guarded:
            lines.append(WORDS.translate(texts.GUARDED))
        lines.append(WORDS.translate(texts.FINAL))
    return "\n".join(lines)


def _format_entry(entry: api.MoveEntry, names: Names) -> str:
    parts = [f"[{entry.id}] {WORDS.moment(entry.at_ms / 1000)}"]
    if title := texts.title_of_fact(entry):
        parts += WORDS.translate(title), " → ".join(map(names.name, entry.ids()))
        return " · ".join(filter(None, parts))
    if is_feed_id(entry.subject):
        parts.append(names.name(entry.subject))
    elif entry.subject != entry.id:
        parts.append(entry.subject)
    parts.append(entry.text)
    return " · ".join(filter(None, parts))


def _format_tasks(tasks: list[api.MoveTask], old: FeedId, names: Names) -> list[str]:
    rows = []
    for task in tasks:
        name = task.name or ", ".join(names.name(feed) for feed in task.people if feed != old)
        rows.append(f"  {WORDS.gettext(task.label)} {safe_line(name)}".rstrip())
    heading = f"{WORDS.translate(texts.TASKS)}. {WORDS.translate(texts.TASKS_HINT)}"
    return [heading, *rows] if rows else []


def _format_repositories(
    repositories: Sequence[api.MoveRepository], chosen: Sequence[str], *, has_claim: bool
) -> list[str]:
    lines = []
    for each in repositories:
        fate = texts.fate_of_repository(each, is_chosen=each.id in chosen)
        lines.append(f"  {safe_line(each.name)}: {' '.join(map(WORDS.translate, fate))}")
    left = [each for each in repositories if not each.is_handed_over and each.id not in chosen]
    if any(each.is_offered for each in left):
        offer = _("To hand over those that can be, add --hand-over-repos.")
        lines.append(f"  {offer if has_claim else WORDS.translate(texts.NEEDS_CLAIM)}")
    if left:
        lines.append(f"  {WORDS.translate(texts.START_ANEW)}")
    return [WORDS.translate(texts.REPOSITORIES), *lines] if lines else []


def _show_result(out: Output, result: api.MoveResult, names: Names) -> None:
    out.value(result, result.new)
    out.flush()
    steps = {
        _("New recovery words"): "lichen identity words",
        _("Backups"): "lichen identity backups",
        _("New shares for friends"): "lichen shares give",
        _("Tell your friends"): "lichen invite create",
    }
    if not result.is_claimed:
        steps[WORDS.translate(texts.CLAIM)] = "lichen identity move --claim"
    moved = _("You have moved from {id}.").format(id=result.old)
    lines = (f"  {step}: {typed}" for step, typed in steps.items())
    left = _format_tasks(api.other_tasks(result), result.old, names)
    left += move_circles.format_circles(result.circles, names, {})
    left += _format_repositories(result.repositories, (), has_claim=result.is_claimed)
    out.info("\n".join([moved, *lines, WORDS.translate(texts.THIEF), *left]))


COMMANDS: tuple[click.Command, ...] = (move_command,)
