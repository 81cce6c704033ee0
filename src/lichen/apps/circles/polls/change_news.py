"""The changes of a poll that Activity lists."""

from collections.abc import Iterator

from lichen.apps.circles import corrections, dates, queries, rota, shifts
from lichen.apps.circles.content import POSITION
from lichen.apps.circles.events import NAME, News, since
from lichen.apps.circles.polls.change_results import has_lost_slot
from lichen.apps.circles.rules import Tally
from lichen.feed.message import FeedId
from lichen.sdk import Statement
from lichen.words import N_, Phrase


def change_news(tally: Tally, own: FeedId) -> Iterator[News]:
    """Yield what others have changed about a poll, as far as it concerns the owner."""
    for what, cause, sentence in _changes(tally, own):
        if cause.author != own or tally.poll.origin:  # a steward's peer changes copies unasked
            yield since(what, cause, sentence)


def _changes(tally: Tally, own: FeedId) -> Iterator[tuple[str, Statement, Phrase]]:
    poll = tally.poll
    if not (tally.withdrawal or tally.correction or tally.extension or poll.replaces):
        return
    answers = [each for each in tally.latest.answers if each.author == own]
    if tally.withdrawal is not None:
        if answers:
            yield "withdrawn", tally.withdrawal, N_("A question that you answered was withdrawn")
        return
    is_outdated = any(
        corrections.earlier_text(tally, each) or corrections.is_renamed(tally, each)
        for each in answers
    )
    if tally.correction and is_outdated and not _has_version(tally.correction.statement, tally):
        words = N_("A question that you answered was corrected")
        yield "corrected", tally.correction.statement, words
    if tally.extension is not None:
        yield "extended", tally.extension, N_("{name} extended a deadline", name=NAME)
    if tally.predecessor is None:
        return
    if has_lost_slot(tally, own):
        words = N_("{name} changed or removed a slot that you had taken", name=NAME)
        yield "replaced", poll.statement, words
    elif tally.predecessor.asker != poll.asker:
        yield "replaced", poll.statement, N_("{name} took over a question", name=NAME)
    elif poll.kind.traits.has_slots:
        yield "replaced", poll.statement, N_("{name} changed the slots of a sign-up", name=NAME)
    else:
        yield "replaced", poll.statement, N_("{name} changed the dates of a question", name=NAME)


def _has_version(correction: Statement, tally: Tally) -> bool:
    """Return whether a correction came right before a new version, so that they are one change."""
    places = ((each.asker, each.statement.sequence) for each in tally.versions.values())
    return (correction.author, correction.sequence + 1) in places


def free_shifts(tally: Tally, own: FeedId, now_ms: float) -> Iterator[tuple[News, str]]:
    """Offer the shifts that were given up, with their labels, until they are taken or begin."""
    if not tally.poll.starts or queries.why_not_answer(tally, own, now_ms) is not None:
        return
    free = queries.open_slots(tally, now_ms)
    offered = shifts.shifts_of(tally.poll)
    releases = sorted(rota.releases(tally), key=lambda each: each[0].received_no)
    last = {slot: cause for cause, slots in releases for slot in slots & free}
    for cause in {each.key: each for each in last.values()}.values():
        if cause.author != own or cause.type != POSITION:
            words = N_("A shift is free again")
            labels = (
                _local_label(offered[slot], tally) for slot in sorted(last) if last[slot] is cause
            )
            yield since(f"freed {tally.first_key}", cause, words), "; ".join(labels)


def taken_slot(tally: Tally, slot: int, cause: Statement) -> tuple[News, str]:
    """Return the event that the owner's slot of an earlier circle is taken, with its label."""
    poll = tally.poll
    words = N_("{name} took a slot that was yours before the circle was continued", name=NAME)
    label = _local_label(shifts.shifts_of(poll)[slot], tally) if poll.starts else poll.options[slot]
    return since(f"taken {slot}", cause, words), f"{tally.title}: {label}"


def _local_label(shift: shifts.Shift, tally: Tally) -> str:
    """Return a label with the reader's time of day. A whole day is the same everywhere."""
    return shifts.label_of(shift, dates.zone_of(tally.poll.zone if shift.span.is_day else ""))
