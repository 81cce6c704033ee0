"""The parts of a poll's results that tell what was changed."""

from collections.abc import Iterator

from lichen.apps.circles import api, corrections
from lichen.apps.circles.api import Note
from lichen.apps.circles.content import Text
from lichen.apps.circles.rules import OPEN, Tally
from lichen.feed.message import FeedId


def text_row(text: Text) -> api.TextRow:
    """Return a wording as a result."""
    return api.TextRow(text.statement.key, text.title, text.body)


def correction_row(tally: Tally) -> api.TextRow | None:
    """Return the latest wording of a poll, unless it reads like the original."""
    text = tally.correction
    return None if text is None or text.reads_like(tally.poll.text) else text_row(text)


def seen_correction_row(tally: Tally) -> api.TextRow | None:
    """Return the correction that is shown in place of the original wording, if there is one."""
    if tally.correction is None or tally.shown_text.reads_like(tally.text):
        return None
    return text_row(tally.correction)


def earlier_rows(tally: Tally) -> list[api.TextRow]:
    """Return the wordings to which answers were given before a correction."""
    answers = (*tally.count.answers, *tally.latest.answers)
    seen = filter(None, (corrections.earlier_text(tally, each) for each in answers))
    return [*dict.fromkeys(map(text_row, seen))]


def has_lost_slot(tally: Tally, own: FeedId) -> bool:
    """Return whether a sign-up has dropped a slot that the owner or their guest had taken."""
    last = {e.guest.casefold(): e for e in tally.messages.answers if e.author == own}
    return any(each.has_lost_slot for each in last.values())


def change_notes(tally: Tally, own: FeedId) -> Iterator[Note]:
    """Yield notes about the other versions of a poll, and about the owner's outdated answer."""
    poll = tally.poll
    if tally.withdrawal and tally.withdrawal.author != poll.asker and poll.origin is None:
        yield Note("steward-withdrew", [tally.withdrawal.author])
    if poll.replaces and tally.predecessor is None and tally.state == OPEN:
        yield Note("not-carried")
    if others := [each.asker for each in tally.closed_versions if each.key != poll.key]:
        yield Note("also-closed", [*dict.fromkeys(others)])
    answers = [each for each in tally.latest.answers if each.author == own]
    if tally.state == OPEN and tally.withdrawal is None:
        if poll.replaces and has_lost_slot(tally, own):
            yield Note("slot-lost")
        elif any(each.unseen for each in answers):
            yield Note("new-dates")
        elif any(corrections.earlier_text(tally, each) for each in answers):
            yield Note("corrected")
