"""The ``lichen poll`` commands."""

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
        found = [each async for each in api.ListPolls(which, circle, limit, offset).stream(client)]
        wordings = {
            key: await wording_for(client, [e for e in found if e.circle == key], key)
            for key in {each.circle for each in found}
        }
        await warn_if_incomplete(out, client)
    for poll in found:
        say = wordings[poll.circle]
        duty = WORDS.translate(DUTIES.get(poll.duty or "", ""))
        head = f"{out.style(short_id(poll.id), 'dim')}  {safe_line(say.title(poll))}"
        state = joined(say.status(poll, now_ms()), _("request") if poll.is_request else duty)
        state = joined(state, say.shift(poll), say.hosts(poll))
        out.value(poll, head + "\n" + indented(f"{place_line(poll)}\n{state}"))
    if not found:
        out.info(_("No questions in this list. Ask one: lichen poll create"))
    elif len(found) == limit:
        out.info(_("There may be more. Add: --offset {n}").format(n=offset + limit))


@command("show", examples=("lichen poll show %Kwa6Ey",), exits=FINDS)
@_poll
async def show_command(session: Session, key: str) -> None:
    """Show a question with its options, totals and answers, and who has not answered."""
    out = session.out
    async with session.client() as client:
        poll = await _get(client, key)
        say = await wording_for(client, poll)
        names = Names(client, poll.id)
        body = await quoted_markdown((poll.seen_correction or poll).body, names)
        wordings = [line async for line in text_lines(out, poll, names)]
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
    lines += wordings
    lines += [safe_line(each) for each in state_lines(say, poll) if each]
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
    fitting = {
        "--unit": not unit or kind.traits.has_steps,
        "--pass": not rule or kind.traits.has_pass_rule,
        "--quorum": not quorum or kind.traits.has_pass_rule,
        "--weeks": weeks == 1 or kind.traits.has_slots,
        "--until": not until or kind.traits.has_deadline,
    }
    if unfit := [flag for flag, fits in fitting.items() if not fits]:
        raise usage_error(_("This kind of question takes no {option}.").format(option=unfit[0]))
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
            place = await api.GetCircle(circle).call(client)
            request.circle = place.id
            is_private = is_private or bool(place.group)
        if kind.traits.has_dates:
            warn_of_offsets(session.out, request)
        warn_of_doubts(session.out, kind, options, request.zone, weeks)
        asks = not (yes or is_private)  # scripts rely on a private poll needing no --yes
        if asks and wants_preview(session.out, options) and has_dates(request):
            request = confirm_new(session.out, request, _PUBLIC)
        elif not is_private:
            _warn_of_public(session.out, asks=not yes)
        await _ask(session, client, request)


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
    ways = [bool(choices or maybe), none, withdraw, done, contest]
    if ways.count(True) != 1:
        words = _("Give either options, or one of --none, --withdraw, --done and --contest.")
        raise usage_error(words, _("The options: lichen poll show ID"))
    async with session.client() as client:
        poll = await _get(client, key)
        request = api.AnswerPoll(
            id=await resolve_id(client, key, MESSAGE),  # numbers refer to this version
            choices=_chosen(poll, choices),
            maybe=_chosen(poll, maybe),
            amount=amount,
            companions=await resolve_people(client, companions),
            guest=guest,
            reason=reason,
            withdraw=withdraw,
            done=done,
            contest=contest,
            ask_back=bool(amount) and not yes and is_attended(out),
        )
        if done and poll.kind.traits.is_on_board:
            request.choices = ["done"]
            request.done = False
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
        poll = await _get(client, key)
        for note in () if anyway else poll.notes:
            if note.code in ("answers-missing", "unreached"):
                out.warning((await wording_for(client, poll)).note(note))
        request = api.ClosePoll(poll.id, anyway, strict=out.can_ask(), await_absent=out.can_ask())
        try:
            await _publish(session, client, request)
        except ApiError as error:
            if "--anyway" not in error.hint or not out.can_ask():
                raise
            out.warning(error.translate(WORDS)[0])
            confirm(out, _("Close anyway?"))
            await _publish(session, client, api.ClosePoll(poll.id, anyway=True))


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
        poll = await _get(client, key)
        await _publish(session, client, api.WriteOutcome(poll.id, body, _chosen(poll, option)))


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
        poll = await _get(client, key)
        place = None if circle is None else await api.GetCircle(circle).call(client)
        if not (poll.is_private or (place and place.group)):
            _warn_of_public(session.out, asks=not yes)
        await _ask(session, client, api.AskAgain(poll.id, until, circle, local_zone().name))


@command("pass-down", examples=("lichen poll pass-down %Kwa6Ey",), exits=PUBLISHES)
@_poll
async def pass_down_command(session: Session, key: str) -> None:
    """Ask a wider circle's question in your own, as its steward and delegate.

    It prints the id of the copy, which ends three days earlier. Your peer reports its totals.
    """
    async with session.client() as client:
        await _ask(session, client, api.PassDown(await resolve_id(client, key, MESSAGE)))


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
        poll = await _get(client, key)
        if poll.kind.traits.has_dates:
            warn_of_ranges(session.out, add_date, poll.zone)
        if any(each.start_ms for each in poll.options):
            warn_of_doubts(session.out, poll.kind, [*add_date, *add_slot], poll.zone)
        if not poll.kind.traits.has_slots and not yes and wants_preview(session.out, add_date):
            add_date = confirm_added(session.out, add_date, poll.zone)
        request = api.ChangePoll(
            id=await resolve_id(client, key, MESSAGE),
            title=title,
            body=text,
            until=until,
            add_dates=[*add_date, *add_slot],
            drop_dates=_chosen(poll, [*drop_date, *drop_slot]),
            zone=local_zone(is_needed=bool(until)).name,
            rename_slots=dict(rename_slot),
        )
        await _ask(session, client, request)


@command("withdraw", examples=("lichen poll withdraw %Kwa6Ey",), exits=PUBLISHES)
@_poll
async def withdraw_command(session: Session, key: str) -> None:
    """Withdraw your question for good or, as the steward, that of a former member.

    To withdraw only your answer: lichen poll answer ID --withdraw
    """
    async with session.client() as client:
        await _publish(session, client, api.WithdrawPoll(await resolve_id(client, key, MESSAGE)))


@command("take-over", examples=("lichen poll take-over %Kwa6Ey",), exits=PUBLISHES)
@_poll
async def take_over_command(session: Session, key: str) -> None:
    """As the steward, take over the dates, sign-up or pledge of somebody who has left.

    It prints the new id. The answers are kept, and the question becomes yours.
    """
    async with session.client() as client:
        await _ask(session, client, api.TakeOver(await resolve_id(client, key, MESSAGE)))


@command("give-up", examples=("lichen poll give-up %Kwa6Ey 2",), exits=PUBLISHES)
@_poll
@click.argument("choices", metavar="OPTION...", nargs=-1, required=True)
@click.option("--guest", default="", metavar="TEXT", help=_("Do so for this guest of yours."))
async def give_up_command(session: Session, key: str, choices: Sequence[str], guest: str) -> None:
    """Give up slots of a sign-up, and keep your other ones."""
    async with session.client() as client:
        poll = await _get(client, key)
        seen = await resolve_id(client, key, MESSAGE)  # numbers refer to this version
        await _publish(session, client, api.GiveUp(seen, _chosen(poll, choices), guest))


async def _get(client: "Client", typed: str) -> api.PollDetails:
    return await api.GetPoll(await resolve_id(client, typed, MESSAGE)).call(client)


def _chosen(poll: api.PollDetails, typed: Sequence[int | str]) -> list[int | str]:
    """Replace translated labels of options by their indexes. The peer parses everything else."""
    say = Wording(WORDS, short_id)
    labels = [safe_line(say.option(poll, index)).casefold() for index in range(len(poll.options))]
    words = [safe_line(str(each)).casefold() for each in typed]
    return [labels.index(w) if w in labels else each for w, each in zip(words, typed, strict=True)]


def _warn_of_public(out: Output, *, asks: bool) -> None:
    if asks and out.can_ask():
        out.warning(_PUBLIC)
        confirm(out, _("Publish it?"))
    else:
        out.info(_PUBLIC)


async def _ask(
    session: Session, client: "Client", request: api.Ask | api.ChangePoll | api.PollRequest
) -> None:
    """Open a poll, and print its readers, deadline and options as the peer has parsed them."""
    done = await request.call(client)
    poll = await api.GetPoll(done.id).call(client)
    say = await wording_for(client, poll)
    options = () if poll.kind.traits.fixed_options else option_lines(say, poll)
    lines = [place_line(poll), *state_lines(say, poll), *options, wording_line(poll)]
    report(session.out, done, *lines)
    if isinstance(request, api.Ask | api.ChangePoll) and request.until and poll.deadline_ms:
        warn_of_deadline(session.out, request.until, poll.deadline_ms, request.zone)
    if poll.kind.traits.has_slots and poll.answer_count and poll.id in done.messages:
        words = _(
            "Anybody who still has Lichen 0.3.0 sees the taken slots only as a note, and can "
            "overbook them."
        )
        session.out.alert(words)
    suggest(session.out, poll.id, *next_commands(poll))


def _kept_shifts(say: Wording, poll: api.PollDetails, done: api.Done) -> list[str]:
    """Return a line for each locked shift that a withdrawal has left as it was."""
    words = _("You keep “{text}”, which can no longer be given up.")
    rows = (row for row in poll.answers if row.message in done.messages)
    return [words.format(text=say.option(poll, slot)) for row in rows for slot in row.choices]


async def _publish_answer(
    session: Session, client: "Client", poll: api.PollDetails, request: api.AnswerPoll
) -> None:
    """Send an answer. If its amount would complete a pledge, ask back, and take a correction."""
    out = session.out
    while True:
        try:
            return await _publish(session, client, request)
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


async def _publish(session: Session, client: "Client", request: api.PollRequest) -> None:
    """Send a request about a poll, and print the new answer and the state."""
    done = await request.call(client)
    poll = await api.GetPoll(done.id).call(client)
    say = await wording_for(client, poll)
    own = [answer_line(say, poll, row) for row in poll.answers if row.message in done.messages]
    is_withdrawal = isinstance(request, api.AnswerPoll) and request.withdraw
    if done.messages and (is_withdrawal or (isinstance(request, api.GiveUp) and not own)):
        own = [_("Withdrawn"), *_kept_shifts(say, poll, done)]
    if poll.outcome and poll.outcome.message in done.messages:
        own = [f"{_('Outcome')}: {outcome_line(say, poll, poll.outcome)}"]
    report(session.out, done, *own, *state_lines(say, poll), wording_line(poll))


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
