"""The ``lichen poll`` commands. Texts for people call a poll a question.

Each command calls the peer's methods (``api``), which parse options and dates and enforce the
rules. This module adds checks of the flags, warnings, and the output, whose lines come from
``poll_output``. A command prompts only at a terminal, and never with ``--json``.

A poll's ``kind.traits`` say what it has: *dates* to choose from, the *slots* of a sign-up (*shifts*
if they have dates), or the *steps* of a pledge, which are totals at which people promise to act. A
task is "on the board". A *close* is the message that ends a poll and fixes its result.

Changing the dates or slots publishes a new *version* of a poll, with a new id. ``_get_poll``
returns the newest version for any of these ids. ``answer``, ``give-up`` and ``change`` send the id
that was typed instead, so that the peer can refuse numbers of options that have shifted since.

``say`` is a ``Wording``, which turns results into translated sentences.
"""

from collections.abc import Sequence
from typing import TYPE_CHECKING

import click

from lichen.appkit.commands.readers import anyway_option
from lichen.apps.circles import api
from lichen.apps.circles.commands.dialogue import (
    FINDS,
    PUBLISHES,
    confirm,
    facts,
    now_ms,
    quorum_option,
    report,
    resolve_group_id,
    resolve_people,
    rule_option,
    section,
    suggest,
    wording_for,
)
from lichen.apps.circles.commands.keep import keep_command
from lichen.apps.circles.commands.poll_output import (
    answer_line,
    answer_lines,
    joined,
    next_commands,
    option_lines,
    outcome_line,
    place_line,
    quoted_markdown,
    state_lines,
    text_lines,
    unanswered_lines,
    wording_line,
)
from lichen.apps.circles.commands.preview import (
    confirm_added,
    confirm_new,
    has_dates,
    is_attended,
    wants_preview,
    warn_of_deadline,
    warn_of_doubts,
    warn_of_offsets,
    warn_of_ranges,
)
from lichen.apps.circles.input import parse_amount
from lichen.apps.circles.kind_texts import texts_of
from lichen.apps.circles.kinds import NAMES, Kind
from lichen.apps.circles.wording import CANNOT_ANSWER, COMPLETES, DUTIES, Wording
from lichen.feed.circles import MAJORITY
from lichen.sdk import ApiError, local_zone
from lichen.sdk.cli import (
    MESSAGE,
    WORDS,
    Names,
    Output,
    Session,
    _,
    command,
    command_group,
    encoding_option,
    indented,
    limit_option,
    read_stdin,
    resolve_id,
    safe_line,
    short_id,
    usage_error,
    warn_if_incomplete,
)

if TYPE_CHECKING:
    from lichen.sdk.cli import Client

_PUBLIC = _("This is public: everybody can read the question, and who answers what.")
_poll = click.argument("key", metavar="ID")
_until = click.option(
    "--until", default="", metavar="TIME", help=_("The deadline, such as 2031-05-17, friday or 3d.")
)
_yes = click.option("--yes", is_flag=True, help=_("Do not ask before publishing."))


@command(
    "list",
    examples=("lichen poll list waiting", "lichen poll list board --circle mill"),
    exits=FINDS,
)
@click.argument(
    "which",
    type=click.Choice(
        ["all", "waiting", "promises", "open", "closed", "board"], case_sensitive=False
    ),
    default="all",
)
@click.option("--circle", metavar="CIRCLE", help=_("Only the questions of this circle."))
@click.option("--offset", type=click.IntRange(0), default=0, metavar="N", help=_("Skip so many."))
@limit_option(50)
async def list_command(
    session: Session, which: str, circle: str | None, offset: int, limit: int
) -> None:
    """List the questions of your circles, groups and conversations, and those you answered.

    "waiting" has what waits for you, by deadline; "board" has tasks, the most needed first.
    """
    out = session.out
    async with session.client() as client:
        polls = [poll async for poll in api.ListPolls(which, circle, limit, offset).stream(client)]
        # People can have another name in each circle.
        wordings = {
            circle_id: await wording_for(
                client, [poll for poll in polls if poll.circle == circle_id], circle_id
            )
            for circle_id in {poll.circle for poll in polls}
        }
        await warn_if_incomplete(out, client)
    for poll in polls:
        say = wordings[poll.circle]
        duty = WORDS.translate(DUTIES.get(poll.duty or "", ""))
        head = f"{out.style(short_id(poll.id), 'dim')}  {safe_line(say.title(poll))}"
        # A request is a poll that an unknown person asks outside the owner's circles.
        state = joined(say.status(poll, now_ms()), _("request") if poll.is_request else duty)
        state = joined(state, say.shift(poll), say.hosts(poll))
        out.value(poll, head + "\n" + indented(f"{place_line(poll)}\n{state}"))
    if not polls:
        out.info(_("No questions in this list. Ask one: lichen poll create"))
    elif len(polls) == limit:
        out.info(_("There may be more. Add: --offset {n}").format(n=offset + limit))


@command("show", examples=("lichen poll show %Kwa6Ey",), exits=FINDS)
@_poll
async def show_command(session: Session, key: str) -> None:
    """Show a question with its options, totals and answers, and who has not answered."""
    out = session.out
    async with session.client() as client:
        poll = await _get_poll(client, key)
        say = await wording_for(client, poll)
        names = Names(client, poll.id)
        # A correction takes the place of the original only if every answer has seen it.
        body = await quoted_markdown((poll.seen_correction or poll).body, names)
        other_wordings = [line async for line in text_lines(out, poll, names)]
        outcome_body = await quoted_markdown(poll.outcome.body if poll.outcome else "", names)
        await warn_if_incomplete(out, client)
    lines = [out.style(safe_line(say.title(poll)), "bold"), poll.id, place_line(poll)]
    rule = (
        say.rule(poll.rules, poll.quorum, has_seats=poll.has_seats)
        if poll.kind.traits.has_pass_rule
        else ""
    )
    lines += facts({_("Asked by"): say.people([poll.asker]), _("A proposal passes if"): rule})
    if body:
        lines += ["", body, ""]
    lines += other_wordings
    lines += [safe_line(line) for line in state_lines(say, poll) if line]
    lines += facts({_("Newer version"): poll.replaced_by or ""})
    lines += facts({_("Gathering"): " ".join(poll.gatherings)})
    lines += section(out, _("Options"), option_lines(say, poll))
    for heading, rows in say.answer_groups(poll, poll.answers):
        lines += section(out, heading, answer_lines(say, poll, rows))
    lines += section(out, _("No answer has arrived from"), unanswered_lines(say, poll))
    if outcome := poll.outcome:
        head = outcome_line(say, poll, outcome)
        lines += section(out, _("Outcome"), [f"{head}\n{outcome_body}".rstrip()])
    out.value(poll, "\n".join(lines))
    # The lines about the state have said already that a poll is closed or withdrawn.
    if poll.cannot_answer not in (None, "closed", "withdrawn"):
        out.info(WORDS.translate(CANNOT_ANSWER[poll.cannot_answer]))
    elif not poll.cannot_answer and not poll.is_private:
        out.info(_PUBLIC)
    suggest(out, poll.id, *next_commands(poll))


@command(
    "create",
    examples=(
        'lichen poll create pledge "Clear the pond" --circle mill --steps 5,10 --until 2031-05-17',
        'lichen poll create proposal "Buy a ladder" --circle mill --pass consent --quorum 50%',
        'lichen poll create choice "Which colour?" --to ana --option Green --option Blue',
        'lichen poll create date Picnic --circle mill --date "17 May 14:00" --date "18 May"',
        'lichen poll create sign-up Watering --circle mill --slot "Saturday: 3" --slot "Sunday: 2"',
        'lichen poll create sign-up Shop --circle mill --slot "9 Jan 10:00-12:00 = 2" --weeks 8',
        'lichen poll create task "Mend the gate" --circle mill',
    ),
    exits=PUBLISHES,
)
@click.argument("kind", type=click.Choice(NAMES, case_sensitive=False))
@click.argument("title")
@click.option("--circle", metavar="CIRCLE", help=_("Ask in this circle."))
@click.option("--group", metavar="GROUP", help=_("Ask in this private group."))
@click.option(
    "--to", metavar="WHO", multiple=True, help=_("Ask in private; repeat it for several.")
)
@click.option("--body", default="", metavar="TEXT", help=_("Markdown; - reads standard input."))
@click.option("--option", metavar="TEXT", multiple=True, help=_("An option of a choice."))
@click.option("--date", metavar="TIME", multiple=True, help=_("A day, or a day with a time."))
@click.option(
    "--slot", metavar="TEXT", multiple=True, help=_("A slot of a sign-up, and whom it needs.")
)
@click.option(
    "--weeks",
    type=click.IntRange(1),
    default=1,
    metavar="N",
    help=_("Repeat dated slots for so many weeks."),
)
@click.option(
    "--steps", metavar="LIST", multiple=True, help=_("The totals at which a pledge can be met.")
)
@click.option("--unit", default="", metavar="TEXT", help=_("Pledge amounts, such as EUR or hours."))
@_until
@click.option(
    "--zone", metavar="NAME", help=_("Time zone of the dates, such as Europe/Lisbon or UTC+2.")
)
@rule_option
@quorum_option
@click.option(
    "--count-people", is_flag=True, help=_("In a circle of circles: count people, not seats.")
)
@_yes
@encoding_option
@anyway_option
async def create_command(
    session: Session,
    kind: str,
    title: str,
    circle: str | None,
    group: str | None,
    to: Sequence[str],
    body: str,
    option: Sequence[str],
    date: Sequence[str],
    slot: Sequence[str],
    weeks: int,
    steps: Sequence[str],
    unit: str,
    until: str,
    zone: str | None,
    rule: str | None,
    quorum: int | None,
    count_people: bool,
    yes: bool,
    encoding: str | None,
) -> None:
    """Ask a question and print its id. By default it is open for a week.

    It has the readers of its circle, group or conversation. Without --circle, --group or --to, it
    is public. Answers are signed, and not secret. Repeat --option, --date or --slot for each.
    """
    kind = Kind(kind)
    fits_by_flag = {
        "--unit": not unit or kind.traits.has_steps,
        "--pass": not rule or kind.traits.has_pass_rule,
        "--quorum": not quorum or kind.traits.has_pass_rule,
        "--weeks": weeks == 1 or kind.traits.has_slots,
        "--until": not until or kind.traits.has_deadline,
    }
    if unfit := [flag for flag, fits in fits_by_flag.items() if not fits]:
        raise usage_error(_("This kind of question takes no {option}.").format(option=unfit[0]))
    # The four flags are alike: the kind of the poll decides how the peer reads their texts.
    options = [*option, *date, *slot, *steps]
    flag = texts_of(kind).options_flag
    if flag and not options:
        raise usage_error(_("This kind of question needs {option}.").format(option=flag))
    request = api.Ask(
        kind=kind,
        title=title,
        body=read_stdin(encoding) if body == "-" else body,
        options=options,
        until=until,
        # A running peer may have been started with another TZ.
        zone=zone or local_zone(is_needed=True).name,
        unit=unit,
        rule=rule or MAJORITY,
        quorum=quorum or 0,
        count_people=count_people,
        weeks=weeks,
    )
    async with session.client() as client:
        request.to = await resolve_people(client, to)
        request.group = await resolve_group_id(client, group)
        is_private = bool(request.to or request.group)
        if circle is not None:
            details = await api.GetCircle(circle).call(client)
            request.circle = details.id
            is_private = is_private or bool(details.group)
        if kind.traits.has_dates:
            warn_of_offsets(session.out, request)
        warn_of_doubts(session.out, kind, options, request.zone, weeks=weeks)
        # A private poll gets no preview, since scripts rely on it needing no --yes.
        may_preview = not (yes or is_private)
        if may_preview and wants_preview(session.out, options) and has_dates(request):
            request = confirm_new(session.out, request, _PUBLIC)
        elif not is_private:
            _warn_of_public(session.out, asks=not yes)
        await _publish_question(session, client, request)


@command(
    "answer",
    examples=(
        "lichen poll answer %Kwa6Ey 5 --with ana   # a pledge: if at least 5 do, and Ana",
        'lichen poll answer %Kwa6Ey disagree --reason "Too dear"',
        "lichen poll answer %Kwa6Ey 1 3 --maybe 2   # dates, by their numbers",
        "lichen poll answer %Kwa6Ey 500 --amount 12.50",
    ),
    exits=PUBLISHES,
)
@_poll
@click.argument("choices", metavar="[OPTION]...", nargs=-1)
@click.option("--maybe", metavar="OPTION", multiple=True, help=_("A date that works if need be."))
@click.option("--none", is_flag=True, help=_("None of the dates works."))
@click.option("--amount", default="", metavar="NUMBER", help=_("How much you pledge."))
@click.option(
    "--with", "companions", metavar="WHO", multiple=True, help=_("Pledge only if they take part.")
)
@click.option("--guest", default="", metavar="TEXT", help=_("Sign up somebody without a peer."))
@click.option("--reason", default="", metavar="TEXT", help=_("Why you answer so."))
@click.option("--withdraw", is_flag=True, help=_("Withdraw your answer, or that of your guest."))
@click.option("--done", is_flag=True, help=_("Mark your part of a pledge, or a task, as done."))
@click.option("--contest", is_flag=True, help=_("Contest the totals reported for your seat."))
@_yes
async def answer_command(
    session: Session,
    key: str,
    choices: Sequence[str],
    maybe: Sequence[str],
    none: bool,
    amount: str,
    companions: Sequence[str],
    guest: str,
    reason: str,
    withdraw: bool,
    done: bool,
    contest: bool,
    yes: bool,
) -> None:
    """Answer a question. This replaces your earlier answer.

    OPTION is a number from lichen poll show, a text or its beginning, or a date. For a pledge it is
    the lowest step at which you will act. Whoever can read the question can read your answer: if
    the question is public, everybody.
    """
    out = session.out
    actions = [bool(choices or maybe), none, withdraw, done, contest]
    if actions.count(True) != 1:
        message = _("Give either options, or one of --none, --withdraw, --done and --contest.")
        raise usage_error(message, _("The options: lichen poll show ID"))
    async with session.client() as client:
        poll = await _get_poll(client, key)
        request = api.AnswerPoll(
            id=await resolve_id(client, key, MESSAGE),  # numbers refer to this version
            choices=_resolve_labels(poll, choices),
            maybe=_resolve_labels(poll, maybe),
            amount=amount,
            companions=await resolve_people(client, companions),
            guest=guest,
            reason=reason,
            withdraw=withdraw,
            done=done,
            contest=contest,
            # A pledge closes as soon as its highest step is reached, so one mistyped amount could
            # decide it. A script cannot be asked back.
            ask_back=bool(amount) and not yes and is_attended(out),
        )
        # For a task, "done" is one of its fixed options. The request's flag is for pledges.
        if done and poll.kind.traits.is_on_board:
            request.choices = ["done"]
            request.done = False
        # Every public answer is warned of, but only one with free text has to be confirmed.
        if not (poll.is_private or poll.cannot_answer or withdraw):
            if guest and poll.kind.traits.takes_guests:
                out.alert(_("The name of your guest will be public, and cannot be taken back."))
            _warn_of_public(out, asks=bool(guest or reason) and not yes)
        await _publish_answer(session, client, poll, request)


@command(
    "close",
    examples=("lichen poll close %Kwa6Ey", "lichen poll close %Kwa6Ey --anyway"),
    exits=PUBLISHES,
)
@_poll
@click.option(
    "--anyway", is_flag=True, help=_("Even before the deadline, or without news from some members.")
)
async def close_command(session: Session, key: str, anyway: bool) -> None:
    """Close a question for good, and print its result.

    In a circle, the steward closes proposals and choices. Otherwise the asker closes. Their peer
    does so by itself a day after the deadline, once it has news from all members.
    """
    out = session.out
    async with session.client() as client:
        poll = await _get_poll(client, key)
        if not anyway:
            # A script is not refused for these reasons alone, so it is at least warned.
            for note in poll.notes:
                if note.code in ("answers-missing", "unreached"):
                    out.warning((await wording_for(client, poll)).note(note))
        # These flags add refusals: for members who block the owner, have not kept an earlier
        # answer, or could not answer. Only a terminal gets them, so that scripts go on working.
        request = api.ClosePoll(poll.id, anyway, strict=out.can_ask(), await_absent=out.can_ask())
        try:
            await _publish_about(session, client, request)
        except ApiError as error:
            # The peer's hint names --anyway if the refusal can be overridden.
            if "--anyway" not in error.hint or not out.can_ask():
                raise
            out.warning(error.translate(WORDS)[0])
            confirm(out, _("Close anyway?"))
            await _publish_about(session, client, api.ClosePoll(poll.id, anyway=True))


@command(
    "outcome",
    examples=(
        'lichen poll outcome %Kwa6Ey "We meet at the bridge"',
        "lichen poll outcome %Kwa6Ey --option 2   # settles a tie",
    ),
    exits=PUBLISHES,
)
@_poll
@click.argument("text", default="")
@click.option("--option", metavar="OPTION", multiple=True, help=_("The option that you settle on."))
@encoding_option
async def outcome_command(
    session: Session, key: str, text: str, option: Sequence[str], encoding: str | None
) -> None:
    """Say what follows from your question, to its readers. TEXT is Markdown; - reads it.

    If you settle on another date than before, the gathering that was made of it moves too.
    """
    body = read_stdin(encoding) if text == "-" else text
    async with session.client() as client:
        poll = await _get_poll(client, key)
        await _publish_about(
            session, client, api.WriteOutcome(poll.id, body, _resolve_labels(poll, option))
        )


@command("again", examples=("lichen poll again %Kwa6Ey --until 1w",), exits=PUBLISHES)
@_poll
@_until
@click.option("--circle", metavar="CIRCLE", help=_("Ask in this circle."))
@_yes
@anyway_option
async def again_command(
    session: Session, key: str, until: str, circle: str | None, yes: bool
) -> None:
    """Ask a copy of a question with a new deadline, and print its id."""
    async with session.client() as client:
        poll = await _get_poll(client, key)
        target_circle = None if circle is None else await api.GetCircle(circle).call(client)
        if not (poll.is_private or (target_circle and target_circle.group)):
            _warn_of_public(session.out, asks=not yes)
        await _publish_question(
            session, client, api.AskAgain(poll.id, until, circle, local_zone().name)
        )


@command("pass-down", examples=("lichen poll pass-down %Kwa6Ey",), exits=PUBLISHES)
@_poll
async def pass_down_command(session: Session, key: str) -> None:
    """Ask a wider circle's question in your own, as its steward and delegate.

    It prints the id of the copy, which ends three days earlier. Your peer reports its totals.
    """
    async with session.client() as client:
        await _publish_question(
            session, client, api.PassDown(await resolve_id(client, key, MESSAGE))
        )


@command(
    "change",
    examples=(
        'lichen poll change %Kwa6Ey --title "Picnic at the mill" --until friday',
        'lichen poll change %Kwa6Ey --add-date "9 Jan 10:00-12:00" --drop-date 2',
        'lichen poll change %Kwa6Ey --add-slot "Bar 9 Jan 10:00-12:00 = 2" --drop-slot 1',
        "lichen poll change %Kwa6Ey --rename-slot Baar Bar",
    ),
    exits=PUBLISHES,
)
@_poll
@click.option("--title", metavar="TEXT", help=_("The corrected title."))
@click.option("--body", metavar="TEXT", help=_("Markdown; - reads standard input."))
@_until
@click.option("--add-date", metavar="TIME", multiple=True, help=_("A day, or a day with a time."))
@click.option("--drop-date", metavar="OPTION", multiple=True, help=_("A date to remove."))
@click.option(
    "--add-slot", metavar="TEXT", multiple=True, help=_("A slot of a sign-up, and whom it needs.")
)
@click.option("--drop-slot", metavar="OPTION", multiple=True, help=_("A slot to remove."))
@click.option(
    "--rename-slot",
    metavar="OLD NEW",
    nargs=2,
    multiple=True,
    help=_("Correct the name of some slots, which keep their people."),
)
@_yes
@encoding_option
async def change_command(
    session: Session,
    key: str,
    title: str | None,
    body: str | None,
    until: str,
    add_date: Sequence[str],
    drop_date: Sequence[str],
    add_slot: Sequence[str],
    drop_slot: Sequence[str],
    rename_slot: Sequence[tuple[str, str]],
    yes: bool,
    encoding: str | None,
) -> None:
    """Correct your question, extend its deadline, or change its dates or slots.

    Those who have answered are told. Other dates or slots give it a new id, and answers are kept
    for those that stay. In a circle, the steward extends proposals and choices.
    """
    text = read_stdin(encoding) if body == "-" else body
    async with session.client() as client:
        poll = await _get_poll(client, key)
        if poll.kind.traits.has_dates:
            warn_of_ranges(session.out, add_date, poll.zone)
        # Only a date poll, or a sign-up with shifts, reads added options as dates.
        if any(option.start_ms for option in poll.options):
            warn_of_doubts(session.out, poll.kind, [*add_date, *add_slot], poll.zone)
        if not poll.kind.traits.has_slots and not yes and wants_preview(session.out, add_date):
            add_date = confirm_added(session.out, add_date, poll.zone)
        request = api.ChangePoll(
            id=await resolve_id(client, key, MESSAGE),
            title=title,
            body=text,
            until=until,
            # The request's two fields for dates take slots too.
            add_dates=[*add_date, *add_slot],
            drop_dates=_resolve_labels(poll, [*drop_date, *drop_slot]),
            zone=local_zone(is_needed=bool(until)).name,
            rename_slots=dict(rename_slot),
        )
        await _publish_question(session, client, request)


@command("withdraw", examples=("lichen poll withdraw %Kwa6Ey",), exits=PUBLISHES)
@_poll
async def withdraw_command(session: Session, key: str) -> None:
    """Withdraw your question for good or, as the steward, that of a former member.

    To withdraw only your answer: lichen poll answer ID --withdraw
    """
    async with session.client() as client:
        await _publish_about(
            session, client, api.WithdrawPoll(await resolve_id(client, key, MESSAGE))
        )


@command("take-over", examples=("lichen poll take-over %Kwa6Ey",), exits=PUBLISHES)
@_poll
async def take_over_command(session: Session, key: str) -> None:
    """As the steward, take over the dates, sign-up or pledge of somebody who has left.

    It prints the new id. The answers are kept, and the question becomes yours.
    """
    async with session.client() as client:
        await _publish_question(
            session, client, api.TakeOver(await resolve_id(client, key, MESSAGE))
        )


@command("give-up", examples=("lichen poll give-up %Kwa6Ey 2",), exits=PUBLISHES)
@_poll
@click.argument("choices", metavar="OPTION...", nargs=-1, required=True)
@click.option("--guest", default="", metavar="TEXT", help=_("Do so for this guest of yours."))
async def give_up_command(session: Session, key: str, choices: Sequence[str], guest: str) -> None:
    """Give up slots of a sign-up, and keep your other ones."""
    async with session.client() as client:
        poll = await _get_poll(client, key)
        typed_version_id = await resolve_id(client, key, MESSAGE)  # numbers refer to this version
        await _publish_about(
            session, client, api.GiveUp(typed_version_id, _resolve_labels(poll, choices), guest)
        )


async def _get_poll(client: "Client", typed: str) -> api.PollDetails:
    """Return the newest version of the poll whose id, or its beginning, was typed."""
    return await api.GetPoll(await resolve_id(client, typed, MESSAGE)).call(client)


def _resolve_labels(poll: api.PollDetails, typed: Sequence[int | str]) -> list[int | str]:
    """Replace each text that equals an option's printed label by the option's index from 0.

    Labels are printed in the user's language, which the peer does not match. Everything else, such
    as an option's number from 1, is left for the peer to parse.
    """
    say = Wording(WORDS, short_id)
    labels = [safe_line(say.option(poll, index)).casefold() for index in range(len(poll.options))]
    choices: list[int | str] = []
    for choice in typed:
        text = safe_line(str(choice)).casefold()
        choices.append(labels.index(text) if text in labels else choice)
    return choices


def _warn_of_public(out: Output, *, asks: bool) -> None:
    """Say that a poll is public. With ``asks``, a terminal also has to confirm publishing."""
    if asks and out.can_ask():
        out.warning(_PUBLIC)
        confirm(out, _("Publish it?"))
    else:
        out.info(_PUBLIC)


async def _publish_question(
    session: Session, client: "Client", request: api.Ask | api.ChangePoll | api.PollRequest
) -> None:
    """Open or change a poll, and print its readers, deadline and options as the peer read them."""
    done = await request.call(client)
    poll = await api.GetPoll(done.id).call(client)
    say = await wording_for(client, poll)
    options = () if poll.kind.traits.fixed_options else option_lines(say, poll)
    lines = [place_line(poll), *state_lines(say, poll), *options, wording_line(poll)]
    report(session.out, done, *lines)
    if isinstance(request, api.Ask | api.ChangePoll) and request.until and poll.deadline_ms:
        warn_of_deadline(session.out, request.until, poll.deadline_ms, request.zone)
    suggest(session.out, poll.id, *next_commands(poll))


def _kept_shift_lines(say: Wording, poll: api.PollDetails, done: api.Done) -> list[str]:
    """Return a line for each shift that the owner keeps in spite of withdrawing.

    A shift that has begun is locked, so the message that withdraws the others still lists it.
    """
    sentence = _("You keep “{text}”, which can no longer be given up.")
    rows = (row for row in poll.answers if row.message in done.messages)
    return [sentence.format(text=say.option(poll, slot)) for row in rows for slot in row.choices]


async def _publish_answer(
    session: Session, client: "Client", poll: api.PollDetails, request: api.AnswerPoll
) -> None:
    """Send an answer. If its amount would complete a pledge, ask back, and take a correction.

    The peer refuses such an amount with ``COMPLETES`` while ``ask_back`` is set. The flag stays set
    for a corrected amount, which may complete the pledge too.
    """
    out = session.out
    while True:
        try:
            return await _publish_about(session, client, request)
        except ApiError as error:
            if error.message != COMPLETES:
                raise
        amount = parse_amount(request.amount, poll.unit)
        if out.confirm(safe_line(Wording(WORDS, short_id).completing(poll, amount))):
            request.ask_back = False
            continue
        request.amount = out.ask(_("The right amount, or nothing to cancel"))
        if not request.amount:
            raise ApiError("refused", _("Nothing was published."))


async def _publish_about(session: Session, client: "Client", request: api.PollRequest) -> None:
    """Send a request about a poll, and print the new answer or outcome, and the poll's state."""
    done = await request.call(client)
    poll = await api.GetPoll(done.id).call(client)
    say = await wording_for(client, poll)
    lines = [answer_line(say, poll, row) for row in poll.answers if row.message in done.messages]
    is_withdrawal = isinstance(request, api.AnswerPoll) and request.withdraw
    has_given_up_all = isinstance(request, api.GiveUp) and not lines
    if done.messages and (is_withdrawal or has_given_up_all):
        lines = [_("Withdrawn"), *_kept_shift_lines(say, poll, done)]
    if poll.outcome and poll.outcome.message in done.messages:
        lines = [f"{_('Outcome')}: {outcome_line(say, poll, poll.outcome)}"]
    report(session.out, done, *lines, *state_lines(say, poll), wording_line(poll))


poll_command = command_group(
    "poll",
    _("Questions: proposals, choices, dates, pledges, sign-ups and tasks."),
    list_command,
    show_command,
    create_command,
    answer_command,
    give_up_command,
    keep_command,
    change_command,
    withdraw_command,
    take_over_command,
    close_command,
    outcome_command,
    again_command,
    pass_down_command,
    default="list",
    synonyms={"edit": "change", "remove": "withdraw"},
)
