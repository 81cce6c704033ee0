"""``identity move``: preview a move to a new identity, and carry it out.

After a fork, a theft or a loss, the owner continues under another key, which publishes the old
identity's profile, follows and other decisions again. Each of those is an *entry* of the preview. A
*task* is something that is not taken over, such as a membership. The *claim* is a public message
that names the old identity, and that friends need to accept the move.

Usually the peer makes a new key and restarts with it. Before that, the old key can hand each circle
of which it is the steward to an *heir*, and its repositories to the new key. (A *circle* is people
who decide together, and its *steward* admits the members.) With ``--from``, the old key is *lost*,
and the present identity is the new one.

A move cannot be undone, so it publishes only what was shown: the request repeats the preview's
``sequence`` and ``digest``, and the peer (``recovery/move.py``) refuses it if the entries have
changed. The texts that the web page uses too are in ``move_texts.py``. See
``docs/guides/moving.md``.
"""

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
from lichen.features.recovery.commands.handover import IdentityChange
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
    # ``claim`` is None without either flag. A move then makes the claim too.
    has_claim = claim is not False
    # ``private`` has the peer also return what it has decrypted, such as private entries.
    choices = api.PreviewMove(
        lost=lost or "",
        as_of_ms=None if as_of is None else parse_since(as_of, time.time()),
        without=without,
        private=True,
    )
    async with session.client() as client:
        # The command is repeated to finish an interrupted move, and must not move a second time
        # then. ``--from`` changes no key, and is repeated when more old messages have arrived.
        if not (again or lost) and (last_move := await api.GetLastMove(private=True).call(client)):
            # An explicit ``--claim`` publishes the claim that the last move left out.
            if claim and not dry_run:
                last_move = await api.ClaimMove(private=True).call(client)
            out.alert(_("You have moved before, so your id stays. To move once more, add --again."))
            _show_result(out, last_move, await move_circles.names_in(client, last_move.circles))
            return Exit.DONE
        preview = await choices.call(client)
        # The preview has begun to fetch the lost feed, but none of it is here yet.
        if lost and not preview.sequence:
            raise ApiError(Exit.NOT_FOUND.slug, texts.NOT_HERE, texts.HOW_TO_FETCH)
        heirs = await move_circles.parse_heirs(client, preview.circles, hand_over)
        names = await move_circles.names_in(client, preview.circles)
        # ``is_offered`` says that the old key could hand a repository over. A hand-over names both
        # identities, so only a move with a claim can make one.
        offered_ids = tuple(
            repository.id
            for repository in preview.repositories
            if repository.is_offered and has_claim
        )
        # An interrupted move may have handed them over already, and repeating it is no mistake.
        if hand_over_repos and not offered_ids and not _has_handed_over(preview):
            raise usage_error(WORDS.translate(texts.NOT_OFFERED), "lichen identity move --dry-run")
        chosen_ids = offered_ids if hand_over_repos else ()
        text = await _format_preview(preview, names, heirs, chosen_ids, has_claim=has_claim)
    # ``hosting`` is set if the owner runs the peers of others, whom the move affects too.
    hosting_warnings = texts.fate_of_hosting(preview.hosting) if preview.hosting else []
    if dry_run:
        out.value(preview, "\n".join([text, *map(WORDS.translate, hosting_warnings)]))
        return Exit.DONE
    # Even ``--quiet`` must not hide what the owner is asked about. ``warning`` ignores it.
    show = out.info if yes else out.warning
    show(text)
    # With ``--json``, ``show`` has printed nothing, so the preview comes before the refusal below.
    if out.is_json and not yes:
        out.line_of_json(preview)
    # Unlike ``warning``, ``alert`` also reaches a script that uses ``--json``.
    for warning in hosting_warnings:
        out.alert(WORDS.translate(warning))
    # Nobody can be asked without a terminal, or with ``--json``.
    if not yes and not out.can_ask():
        raise usage_error(_("Nothing was published."), _("To agree, add --yes."))
    # With ``--yes``, only what the options have named is handed over.
    if not yes:
        undecided = [circle for circle in preview.circles if circle.id not in heirs]
        heirs |= move_circles.ask_heirs(out, undecided, names)
        question = _("Hand your repositories over to your new identity?")
        if offered_ids and not chosen_ids and out.confirm(question):
            chosen_ids = offered_ids
    if not yes and not out.confirm(_("Move now?")):
        out.info(_("Nothing was published."))
        return Exit.REFUSED
    # ``sequence`` is the last old message that the preview has read, so later ones are ignored.
    # ``digest`` is a hash of the preview's entries.
    move = api.Move(
        lost=choices.lost,
        as_of_ms=choices.as_of_ms,
        without=without,
        sequence=preview.sequence,
        digest=preview.digest,
        claim=has_claim,
        heirs=heirs,
        repositories=chosen_ids,
        private=True,
    )
    change = IdentityChange(session)
    result = await session.ask(move)
    # The peer answers before it restarts with the new key. With ``--from``, it has that key
    # already.
    await change.wait_for(result.new)
    _show_result(out, result, names)
    return Exit.DONE


def _has_handed_over(preview: api.MovePreview) -> bool:
    return any(repository.is_handed_over for repository in preview.repositories)


async def _format_preview(
    preview: api.MovePreview,
    names: Names,
    heirs: dict[str, FeedId],
    chosen_ids: Sequence[str],
    *,
    has_claim: bool,
) -> str:
    """Return the preview as text, with the hand-overs that are chosen so far.

    ``heirs`` has the new steward for a circle's id, and ``chosen_ids`` the repositories to hand
    over.
    """
    entries = preview.entries
    await names.learn(filter(is_feed_id, (ref for entry in entries for ref in entry.ids())))
    lines = []
    # The public heading is always printed, and the private one only above entries.
    for heading, is_private in (texts.PUBLIC, False), (texts.PRIVATE, True):
        if not is_private or any(entry.is_private for entry in entries):
            lines.append(WORDS.translate(heading))
        # A move with ``--from`` is repeated when more old messages have arrived, and an earlier run
        # may have published the claim.
        if has_claim and not is_private and not preview.is_claimed:
            lines.append(f"  {WORDS.translate(texts.CLAIM)}: {preview.old}")
        for kind, title in texts.SECTIONS.items():
            rows = [
                f"    {safe_line(_format_entry(entry, names))}"
                for entry in entries
                if (entry.kind, entry.is_private) == (kind, is_private)
            ]
            lines += [f"  {WORDS.translate(title)}", *rows] if rows else []
    await names.learn(feed for task in preview.tasks for feed in task.people)
    # ``other_tasks`` leaves out the repositories, which get their own lines below.
    lines += _format_tasks(api.other_tasks(preview), preview.old, names)
    # What the owner has open in private groups, such as a debt. It stays with the old identity.
    if unsettled := api.unsettled_in(preview):
        lines.append(WORDS.translate(texts.UNSETTLED))
        lines += [f"  {safe_line(WORDS.translate(sentence))}" for sentence in unsettled]
    lines += move_circles.format_circles(preview.circles, names, heirs)
    lines += _format_repositories(preview.repositories, chosen_ids, has_claim=has_claim)
    # These warnings are about giving up the present key, which a move from a lost one keeps.
    if not preview.is_lost:
        # ``ignored`` counts the old messages after those that were read, as with ``--as-of``.
        if preview.ignored:
            lines.append(WORDS.translate(texts.IGNORED))
        # The old key still waits for its own messages, as after a restore, so entries may be
        # missing.
        if preview.is_guarded:
            lines.append(WORDS.translate(texts.GUARDED))
        lines.append(WORDS.translate(texts.FINAL))
    return "\n".join(lines)


def _format_entry(entry: api.MoveEntry, names: Names) -> str:
    """Return an entry as one line, which begins with the id that ``--without`` takes."""
    parts = [f"[{entry.id}] {WORDS.moment(entry.at_ms / 1000)}"]
    # A fact is a private note or setting. Those of Lichen itself have a title.
    if title := texts.title_of_fact(entry):
        parts += WORDS.translate(title), " → ".join(map(names.name, entry.ids()))
        return " · ".join(filter(None, parts))
    if is_feed_id(entry.subject):
        parts.append(names.name(entry.subject))
    # The subject is a channel or a field of the profile, for example. The line begins with the id,
    # so a subject that equals it is not repeated.
    elif entry.subject != entry.id:
        parts.append(entry.subject)
    parts.append(entry.text)
    return " · ".join(filter(None, parts))


def _format_tasks(tasks: list[api.MoveTask], old: FeedId, names: Names) -> list[str]:
    """Return the lines about what is not taken over; none if there is no task."""
    rows = []
    for task in tasks:
        # A task without a name, such as a conversation, is named by its other people.
        name = task.name or ", ".join(names.name(feed) for feed in task.people if feed != old)
        rows.append(f"  {WORDS.gettext(task.label)} {safe_line(name)}".rstrip())
    heading = f"{WORDS.translate(texts.TASKS)}. {WORDS.translate(texts.TASKS_HINT)}"
    return [heading, *rows] if rows else []


def _format_repositories(
    repositories: Sequence[api.MoveRepository], chosen_ids: Sequence[str], *, has_claim: bool
) -> list[str]:
    """Return the lines about what becomes of the repositories; none if there are none."""
    lines = []
    for repository in repositories:
        fate = texts.fate_of_repository(repository, is_chosen=repository.id in chosen_ids)
        lines.append(f"  {safe_line(repository.name)}: {' '.join(map(WORDS.translate, fate))}")
    staying = [
        repository
        for repository in repositories
        if not repository.is_handed_over and repository.id not in chosen_ids
    ]
    if any(repository.is_offered for repository in staying):
        offer = _("To hand over those that can be, add --hand-over-repos.")
        lines.append(f"  {offer if has_claim else WORDS.translate(texts.NEEDS_CLAIM)}")
    if staying:
        lines.append(f"  {WORDS.translate(texts.START_ANEW)}")
    return [WORDS.translate(texts.REPOSITORIES), *lines] if lines else []


def _show_result(out: Output, result: api.MoveResult, names: Names) -> None:
    """Print the new id on standard output, and what is left to do on standard error."""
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
    step_lines = (f"  {step}: {command_line}" for step, command_line in steps.items())
    left_behind = _format_tasks(api.other_tasks(result), result.old, names)
    left_behind += move_circles.format_circles(result.circles, names, {})
    left_behind += _format_repositories(result.repositories, (), has_claim=result.is_claimed)
    out.info("\n".join([moved, *step_lines, WORDS.translate(texts.THIEF), *left_behind]))


COMMANDS: tuple[click.Command, ...] = (move_command,)
