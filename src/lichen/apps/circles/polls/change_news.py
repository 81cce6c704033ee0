"""The changes of a poll that Activity lists for the owner, the person whose peer this is.

A poll can be withdrawn, corrected in its wording, extended, or replaced by a new *version*, which
has other dates or slots or a new asker and takes the answers over. A *rota* is a sign-up whose
slots are shifts. ``polls/news.py`` and the app's ``news.py`` collect these events. The short key of
each, such as "replaced", is part of its id in Activity.

A *copy* is a poll that a wider circle has passed down; it has an ``origin``. The *steward* admits
and removes a circle's members. ``tally.latest`` has everybody's latest answer, without withdrawals.

``tally.withdrawal``, ``correction`` and ``extension`` are None unless the poll has had that change.
``since(key, cause, sentence)`` makes an event that is dated by the arrival of the message
``cause``. The key and the id of that message together identify the item, and Activity puts the name
of the message's author in the place of ``NAME``.
"""

from collections.abc import Iterator

from lichen.apps.circles import corrections, dates, queries, rota, shifts
from lichen.apps.circles.content import POSITION
from lichen.apps.circles.events import NAME, News, since
from lichen.apps.circles.polls.change_results import has_lost_slot
from lichen.apps.circles.rules import Tally
from lichen.feed.message import FeedId
from lichen.sdk import Statement
from lichen.words import N_, Phrase


def change_news(tally: Tally, own_id: FeedId) -> Iterator[News]:
    """Yield what others have changed about a poll, as far as it concerns the owner."""
    for what, cause, sentence in _changes(tally, own_id):
        # A steward's peer repeats a wider circle's changes on the passed-down copy by itself. So
        # these are news even to their author.
        if cause.author != own_id or tally.poll.origin:
            yield since(what, cause, sentence)


def _changes(tally: Tally, own_id: FeedId) -> Iterator[tuple[str, Statement, Phrase]]:
    """Yield the key, the message and the sentence of each change. A withdrawal hides the others."""
    poll = tally.poll
    if not (tally.withdrawal or tally.correction or tally.extension or poll.replaces):
        return
    own_answers = [answer for answer in tally.latest.answers if answer.author == own_id]
    # A withdrawn poll takes no more answers, so its earlier changes are of no use to anybody.
    if tally.withdrawal is not None:
        if own_answers:
            yield "withdrawn", tally.withdrawal, N_("A question that you answered was withdrawn")
        return
    # A correction is news only to somebody who answered an earlier wording. ``earlier_text``
    # compares only the title and the description. A correction can leave both alone and rename a
    # slot that the answer took, which ``is_renamed`` finds.
    is_outdated = any(
        corrections.earlier_text(tally, answer) or corrections.is_renamed(tally, answer)
        for answer in own_answers
    )
    if (
        tally.correction
        and is_outdated
        and not _is_part_of_replacement(tally.correction.statement, tally)
    ):
        sentence = N_("A question that you answered was corrected")
        yield "corrected", tally.correction.statement, sentence
    if tally.extension is not None:
        yield "extended", tally.extension, N_("{name} extended a deadline", name=NAME)
    # The rest is for a new version. A poll whose claim in ``replaces`` is not valid, or names a
    # poll that is missing here, has no predecessor.
    if tally.predecessor is None:
        return
    # A version makes one event, with the first sentence that applies. It has another asker if the
    # steward has taken over the poll of somebody who left.
    if has_lost_slot(tally, own_id):
        sentence = N_("{name} changed or removed a slot that you had taken", name=NAME)
        yield "replaced", poll.statement, sentence
    elif tally.predecessor.asker != poll.asker:
        yield "replaced", poll.statement, N_("{name} took over a question", name=NAME)
    elif poll.kind.traits.has_slots:
        yield "replaced", poll.statement, N_("{name} changed the slots of a sign-up", name=NAME)
    else:
        yield "replaced", poll.statement, N_("{name} changed the dates of a question", name=NAME)


def _is_part_of_replacement(correction: Statement, tally: Tally) -> bool:
    """Return whether a new version is the very next message of a correction's author.

    One request publishes both, and should make one item in Activity.
    """
    version_positions = (
        (version.asker, version.statement.sequence) for version in tally.versions.values()
    )
    return (correction.author, correction.sequence + 1) in version_positions


def free_shifts(tally: Tally, own_id: FeedId, now_ms: float) -> Iterator[tuple[News, str]]:
    """Yield the news that shifts were given up, each with the labels of these shifts.

    There is one event for each message that has freed shifts. A shift is offered until it is taken
    or begins, and only if the owner can answer.
    """
    # ``starts`` is empty unless the poll is a rota.
    if not tally.poll.starts or queries.why_not_answer(tally, own_id, now_ms) is not None:
        return
    open_slots = queries.open_slots(tally, now_ms)
    all_shifts = shifts.shifts_of(tally.poll)
    # A release is a message with the slots that it has freed: an answer, a leave or a removal. A
    # slot that was freed several times is told once, by the release that arrived last.
    releases = sorted(rota.releases(tally), key=lambda release: release[0].received_no)
    cause_by_slot = {slot: cause for cause, slots in releases for slot in slots & open_slots}
    for cause in {cause.key: cause for cause in cause_by_slot.values()}.values():
        # The owner's own answer is no news. A removal that the owner wrote as the steward is.
        # ``POSITION`` is the message type of an answer.
        if cause.author == own_id and cause.type == POSITION:
            continue
        sentence = N_("A shift is free again")
        freed = (slot for slot in sorted(cause_by_slot) if cause_by_slot[slot] is cause)
        labels = "; ".join(_local_label(all_shifts[slot], tally) for slot in freed)
        # One leave can free shifts in several rotas, so the key names the poll.
        yield since(f"freed {tally.first_key}", cause, sentence), labels


def taken_slot(tally: Tally, slot: int, cause: Statement) -> tuple[News, str]:
    """Return the news that the owner has lost a slot, with the poll's title and the slot's label.

    The owner had the slot before the circle was continued as a new one, where the sign-up was asked
    again. ``cause`` is the answer that filled it there.
    """
    poll = tally.poll
    sentence = N_("{name} took a slot that was yours before the circle was continued", name=NAME)
    label = _local_label(shifts.shifts_of(poll)[slot], tally) if poll.starts else poll.options[slot]
    # One answer can fill several of the owner's slots. These events have the same cause, so the key
    # names the slot, to give each an id of its own.
    return since(f"taken {slot}", cause, sentence), f"{tally.title}: {label}"


def _local_label(shift: shifts.Shift, tally: Tally) -> str:
    """Return the label of a shift, with its time of day in the reader's zone ("").

    A whole day stays in the poll's zone, since in another its start could fall on another date.
    """
    return shifts.label_of(shift, dates.zone_of(tally.poll.zone if shift.span.is_day else ""))
