"""The lines that the ``poll`` commands print, and the commands that they suggest.

Titles, reasons and names are written by other people, so they are made safe for the terminal, and
longer texts are quoted. ``say`` is a ``Wording``, which writes the translated sentences.

A *close* is the message that ends a poll and lists the counted answers; its result is the
``verdict``. A pledge has *steps*: totals at which people promise to act. A poll with an ``origin``
is a *copy*, passed down from a wider circle that adds up the totals and decides. A *correction*
changes a poll's wording. For a proposal, choice or pledge, the original is still what is decided,
and is shown first unless every answer has seen the correction.
"""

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
    """Indent a text and put "> " before each line, so that none can pass for a result."""
    return indented("\n".join(f"> {line}" for line in safe_block(text).strip().splitlines()))


async def quoted_markdown(text: str, names: Names) -> str:
    """Return a text quoted as by ``quoted``, with names for its mentions; empty if it is blank."""
    return await render_text(text.strip(), names, indented("> ")) if text.strip() else ""


async def text_lines(out: Output, poll: api.PollDetails, names: Names) -> AsyncIterator[str]:
    """Yield a heading and a quotation for each wording except the one that heads the poll.

    These are the latest correction, and the earlier wordings that somebody has answered.
    """
    correction_heading = joined(_("Correction"), _("The original wording is what is decided."))
    earlier = ((_("Before the correction"), text) for text in poll.earlier_texts)
    for heading, text in (correction_heading, poll.correction), *earlier:
        if text is not None and not poll.shows(text):
            yield out.style(heading, "bold")
            yield await quoted_markdown(f"{text.title}\n{text.body}", names)


def wording_line(poll: api.PollDetails) -> str:
    """Return a reminder that a correction is not what is decided.

    It is empty if there is no correction, or the poll is shown under it.
    """
    is_shown_apart = poll.correction is not None and not poll.shows(poll.correction)
    return _("The original wording is what is decided.") if is_shown_apart else ""


def place_line(poll: api.PollSummary) -> str:
    """Return the kind of a poll, its readers and its circle."""
    kind = WORDS.translate(texts_of(poll.kind).name)
    # A deputy's continuation has the name of the old circle, and asks its open polls again.
    suffix = f" ({_('old circle')})" if poll.is_in_old_circle else ""
    return joined(kind, readers(is_private=poll.is_private), poll.circle_name + suffix)


def state_lines(say: Wording, poll: api.PollDetails) -> list[str]:
    """Return the state of a poll, with its advice and notes. Some of the lines may be empty."""
    is_collecting = poll.kind.traits.has_steps and poll.state == rules.OPEN and poll.origin is None
    progress = say.progress(poll) if is_collecting and not poll.is_withdrawn else ""
    notes = [*map(say.note, poll.notes), *_awaited_lines(say, poll)]
    # The status of such a pledge says that enough have pledged, instead of naming the deadline.
    is_open_and_reached = poll.is_reached and poll.state == rules.OPEN
    deadline = say.open_until(poll, now_ms()) if is_open_and_reached else ""
    return [say.status(poll, now_ms()), deadline, progress, say.hosts(poll), *notes]


def _awaited_lines(say: Wording, poll: api.PollDetails) -> Iterator[str]:
    """Yield whose answers keep a poll from closing by itself, unless a note names them.

    Both lists are filled only for the person who has to close it. ``missing`` has those who could
    not answer, and ``unheard`` those whose answers may not have arrived yet.
    """
    if poll.missing and not missing_answers(poll):
        sentence = _("Answers that could change the result are missing from: %(names)s.")
        yield sentence % {"names": say.people(poll.missing)}
    if poll.unheard:
        sentence = _("Answers may still be on their way from: %(names)s.")
        yield sentence % {"names": say.people(poll.unheard)}


def option_lines(say: Wording, poll: api.PollDetails) -> Iterator[str]:
    """Yield each option with its total."""
    # Options cannot be chosen by position if they are numbers themselves, as steps are.
    has_numbers = is_numbered(poll.kind, [option.label for option in poll.options])
    for index, option in enumerate(poll.options):
        number = f"{index + 1}. " if has_numbers else ""
        parts = [f"{number}{say.option(poll, index)}: {say.total(poll, index)}", say.remark(option)]
        yield joined(*parts, say.total_now(poll, index))


def answer_line(say: Wording, poll: api.PollDetails, row: api.AnswerRow) -> str:
    """Return an answer with its author, and remarks such as "not counted"."""
    author = say.people([row.author])
    if row.guest:
        author = _("{guest}, guest of {person}").format(guest=row.guest, person=author)
    # Somebody who joins a pledge that is met takes part, although the close does not list them.
    takes_part = row.is_acting and poll.verdict is not None
    remarks = {
        _("takes part"): takes_part,
        _("done"): row.is_done,
        _("not counted"): not (row.is_counted or row.is_withdrawn or takes_part),
        _("changed since"): not row.is_latest,
        _("before the correction"): row.earlier_text is not None,
    }
    seat = "" if row.seat is None else say.circle(row.seat)
    answer = f"{joined(author, seat)}: {say.answer(poll, row)}"
    return joined(answer, *(remark for remark, applies in remarks.items() if applies))


def answer_lines(
    say: Wording, poll: api.PollDetails, rows: Sequence[api.AnswerRow]
) -> Iterator[str]:
    """Yield some answers, each with its reason."""
    for row in rows:
        yield f"{answer_line(say, poll, row)}\n{quoted(row.reason)}".rstrip()


def unanswered_lines(say: Wording, poll: api.PollDetails) -> Iterator[str]:
    """Yield each person whose answer is missing, with a remark if a block stops it."""
    for feed in poll.unanswered:
        yield joined(say.people([feed]), _("cannot arrive here") if poll.is_stopped(feed) else "")


def outcome_line(say: Wording, poll: api.PollDetails, outcome: api.OutcomeRow) -> str:
    """Return the author, choices and totals of an outcome: what follows from a result."""
    parts = say.options(poll, outcome.choices), say.totals(poll, outcome.totals)
    return joined(say.people([outcome.author]), *parts)


def missing_answers(poll: api.PollDetails) -> api.Note | None:
    """Return the note that names who could not answer, if that could change the result."""
    return next((note for note in poll.notes if note.code == "answers-missing"), None)


def next_commands(poll: api.PollDetails) -> list[str]:
    """Return the commands that the owner is likely to need next, with ``ID`` for the poll's id.

    ``poll.duty`` is what waits for the owner of this peer; "act" is a promise to keep.
    """
    if poll.offers_gathering:
        return ["gathering create --poll ID"]
    # A later deadline is suggested first, since it lets those answer who could not.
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
    # A pledge takes answers after its verdict too, but an owner who has answered is not prompted.
    if poll.cannot_answer is None and not (poll.verdict and poll.is_answered):
        amount = " --amount NUMBER" if poll.unit else ""
        return [f"poll answer ID {texts_of(poll.kind).answer_usage}{amount}"]
    # A poll that ``counts_people`` is answered in one's own circle, without joining the wider one.
    # The steward of an old circle may never admit anybody again.
    if poll.cannot_answer == "not-a-member" and not (poll.counts_people or poll.is_in_old_circle):
        return [f"circle join {(poll.circle or '')[:9]}"]
    return ["poll again ID"] if poll.state == rules.INVALID else []
