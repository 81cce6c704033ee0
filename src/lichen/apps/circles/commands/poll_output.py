"""The lines that the ``poll`` commands print."""

from collections.abc import AsyncIterator, Iterator, Sequence

from lichen.apps.circles import api, rules
from lichen.apps.circles.commands.dialogue import (
    now_ms,
    readers,
)
from lichen.apps.circles.input import is_numbered
from lichen.apps.circles.kind_texts import texts_of
from lichen.apps.circles.wording import Wording
from lichen.sdk.cli import (
    WORDS,
    Names,
    Output,
    _,
    indented,
    render_text,
    safe_block,
    safe_line,
)


def joined(*parts: str) -> str:
    """Return the parts that are not empty as one line."""
    return safe_line(" · ".join(filter(None, parts)))


def quoted(text: str) -> str:
    """Mark every line of a text, so that none can pass for a result."""
    return indented("\n".join(f"> {line}" for line in safe_block(text).strip().splitlines()))


async def quoted_markdown(text: str, names: Names) -> str:
    """Do as ``quoted`` for a text that may have mentions."""
    return await render_text(text.strip(), names, indented("> ")) if text.strip() else ""


async def text_lines(out: Output, poll: api.PollDetails, names: Names) -> AsyncIterator[str]:
    """Yield the correction and the wordings that were answered before it, unless they are shown."""
    correction = joined(_("Correction"), _("The original wording is what is decided."))
    earlier = ((_("Before the correction"), each) for each in poll.earlier_texts)
    for heading, text in (correction, poll.correction), *earlier:
        if text is not None and not poll.shows(text):
            yield out.style(heading, "bold")
            yield await quoted_markdown(f"{text.title}\n{text.body}", names)


def wording_line(poll: api.PollDetails) -> str:
    """Return a reminder that a correction is not what is decided; empty if there is none."""
    is_beneath = poll.correction is not None and not poll.shows(poll.correction)
    return _("The original wording is what is decided.") if is_beneath else ""


def place_line(poll: api.PollSummary) -> str:
    """Return the kind of a poll, its readers and its circle."""
    kind = WORDS.translate(texts_of(poll.kind).name)
    age = f" ({_('old circle')})" if poll.is_in_old_circle else ""
    return joined(kind, readers(is_private=poll.is_private), poll.circle_name + age)


def state_lines(say: Wording, poll: api.PollDetails) -> list[str]:
    """Return the state of a poll, with its advice and notes."""
    is_gathering = poll.kind.traits.has_steps and poll.state == rules.OPEN and poll.origin is None
    progress = say.progress(poll) if is_gathering and not poll.is_withdrawn else ""
    notes = [*map(say.note, poll.notes), *_awaited_lines(say, poll)]
    is_open_and_reached = poll.is_reached and poll.state == rules.OPEN
    deadline = say.open_until(poll, now_ms()) if is_open_and_reached else ""
    return [say.status(poll, now_ms()), deadline, progress, say.hosts(poll), *notes]


def _awaited_lines(say: Wording, poll: api.PollDetails) -> Iterator[str]:
    """Yield whose answers keep a poll from closing by itself, unless a note names them."""
    if poll.missing and not missing_answers(poll):
        words = _("Answers that could change the result are missing from: %(names)s.")
        yield words % {"names": say.people(poll.missing)}
    if poll.unheard:
        words = _("Answers may still be on their way from: %(names)s.")
        yield words % {"names": say.people(poll.unheard)}


def option_lines(say: Wording, poll: api.PollDetails) -> Iterator[str]:
    """Yield each option with its total."""
    has_numbers = is_numbered(poll.kind, [each.label for each in poll.options])
    for index, option in enumerate(poll.options):
        number = f"{index + 1}. " if has_numbers else ""
        parts = [f"{number}{say.option(poll, index)}: {say.total(poll, index)}", say.remark(option)]
        yield joined(*parts, say.total_now(poll, index))


def answer_line(say: Wording, poll: api.PollDetails, row: api.AnswerRow) -> str:
    """Return an answer with its author and marks."""
    who = say.people([row.author])
    if row.guest:
        who = _("{guest}, guest of {person}").format(guest=row.guest, person=who)
    # Somebody who joins a pledge that is met takes part, although the close does not list them.
    takes_part = row.is_acting and poll.verdict is not None
    marks = {
        _("takes part"): takes_part,
        _("done"): row.is_done,
        _("not counted"): not (row.is_counted or row.is_withdrawn or takes_part),
        _("changed since"): not row.is_latest,
        _("before the correction"): row.earlier_text is not None,
    }
    seat = "" if row.seat is None else say.circle(row.seat)
    said = f"{joined(who, seat)}: {say.answer(poll, row)}"
    return joined(said, *(mark for mark, is_so in marks.items() if is_so))


def answer_lines(
    say: Wording, poll: api.PollDetails, rows: Sequence[api.AnswerRow]
) -> Iterator[str]:
    """Yield some answers, each with its reason."""
    for row in rows:
        yield f"{answer_line(say, poll, row)}\n{quoted(row.reason)}".rstrip()


def unanswered_lines(say: Wording, poll: api.PollDetails) -> Iterator[str]:
    """Yield each person whose answer is missing, marked if a block stops it."""
    for feed in poll.unanswered:
        yield joined(say.people([feed]), _("cannot arrive here") if poll.is_stopped(feed) else "")


def outcome_line(say: Wording, poll: api.PollDetails, outcome: api.OutcomeRow) -> str:
    """Return the author, choices and totals of an outcome."""
    said = say.options(poll, outcome.choices), say.totals(poll, outcome.totals)
    return joined(say.people([outcome.author]), *said)


def missing_answers(poll: api.PollDetails) -> api.Note | None:
    """Return the note that names who could not answer, if that could change the result."""
    return next((each for each in poll.notes if each.code == "answers-missing"), None)


def next_commands(poll: api.PollDetails) -> list[str]:
    """Return the commands that the owner is likely to need next."""
    if poll.offers_gathering:
        return ["gathering create --poll ID"]
    if poll.duty == "close" and missing_answers(poll):
        return ["poll change ID --until 3d", "poll close ID"]
    if poll.duty == "close" and poll.unheard:
        return []  # waiting is the next step
    if poll.duty in ("close", "pass-down", "take-over"):
        return [f"poll {poll.duty} ID"]
    if poll.replaced_by:
        return [f"poll show {poll.replaced_by[:9]}"]
    if poll.duty == "act":
        return ["poll answer ID --done"]
    if poll.cannot_answer is None and not (poll.verdict and poll.is_answered):
        amount = " --amount NUMBER" if poll.unit else ""
        return [f"poll answer ID {texts_of(poll.kind).answer_usage}{amount}"]
    if poll.cannot_answer == "not-a-member" and not poll.counts_people:
        return [f"circle join {(poll.circle or '')[:9]}"]
    return ["poll again ID"] if poll.state == rules.INVALID else []
