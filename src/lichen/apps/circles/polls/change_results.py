"""The parts of a poll's API results that tell what was changed after it was asked.

A *correction* gives a poll a new wording, which is a title and a description. A new *version*
replaces a poll to change its dates, its slots or its asker, and takes its answers over.
``results.py``, ``notes.py`` and ``cards.py`` use this module.

The *owner* is the person whose peer this is. ``tally.count`` has the answers that count, and
``tally.latest`` everybody's latest, however late. A *close* is the message that ends a poll.

``reads_like`` compares the title and the description, and not the names of slots.
``corrections.earlier_text`` gives the wording to which an answer was given, if somebody else has
corrected it since. A poll is ``OPEN`` until it has a close, even after its deadline.
"""

from collections.abc import Iterator

from lichen.apps.circles import api, corrections
from lichen.apps.circles.api import Note
from lichen.apps.circles.content import Text
from lichen.apps.circles.rules import OPEN, Tally
from lichen.feed.message import FeedId


def text_row(text: Text) -> api.TextRow:
    """Return a wording in the form in which the API returns it."""
    return api.TextRow(text.statement.key, text.title, text.body)


def correction_row(tally: Tally) -> api.TextRow | None:
    """Return the latest correction; None if there is none, or it reads like the original."""
    text = tally.correction
    return None if text is None or text.reads_like(tally.poll.text) else text_row(text)


def seen_correction_row(tally: Tally) -> api.TextRow | None:
    """Return the correction that is shown in place of the original wording, or None.

    In a proposal, a choice or a pledge, the original wording is what is decided, so that an asker
    cannot change what people have agreed to. The correction is shown instead only while every
    answer, except the corrector's own, is known to have been given to it. Other kinds of poll give
    None, since their ``tally.text`` is the corrected wording already.
    """
    # ``shown_text`` is the wording that people see, and ``text`` the API's ``title`` and ``body``.
    if tally.correction is None or tally.shown_text.reads_like(tally.text):
        return None
    return text_row(tally.correction)


def earlier_rows(tally: Tally) -> list[api.TextRow]:
    """Return the wordings to which answers were given before a correction."""
    answers = (*tally.count.answers, *tally.latest.answers)
    earlier_texts = filter(None, (corrections.earlier_text(tally, answer) for answer in answers))
    return [*dict.fromkeys(map(text_row, earlier_texts))]


def has_lost_slot(tally: Tally, own_id: FeedId) -> bool:
    """Return whether a new version has dropped a slot that the owner or their guest had taken.

    Only the latest answers count, so answering again ends this.
    """
    # ``tally.latest`` would lack an answer that has lost all its slots, which is carried over as a
    # withdrawal. A guest is somebody for whom the owner signs up, and the owner's own answer has
    # the guest "".
    last_by_guest = {
        answer.guest.casefold(): answer
        for answer in tally.messages.answers
        if answer.author == own_id
    }
    return any(answer.has_lost_slot for answer in last_by_guest.values())


def change_notes(tally: Tally, own_id: FeedId) -> Iterator[Note]:
    """Yield notes about the other versions of a poll, and about the owner's outdated answer.

    Of the notes about that answer there is at most one, and only while the poll is open.

        slot-lost    a new version has dropped or changed a slot that the owner had taken
        new-dates    dates were added since the owner answered (``unseen``)
        corrected    the owner answered an earlier wording; that answer still counts
    """
    poll = tally.poll
    # A steward can withdraw a former member's poll. The withdrawal of a passed-down copy
    # (``origin``) only repeats that of the wider circle.
    if tally.withdrawal and tally.withdrawal.author != poll.asker and poll.origin is None:
        yield Note("steward-withdrew", [tally.withdrawal.author])
    # The poll claims to replace one that is not stored here, or that it may not replace.
    if poll.replaces and tally.predecessor is None and tally.state == OPEN:
        yield Note("not-carried")
    # A version can be closed by somebody who has not heard of its replacement. Both then stand.
    if askers := [version.asker for version in tally.closed_versions if version.key != poll.key]:
        yield Note("also-closed", [*dict.fromkeys(askers)])
    own_answers = [answer for answer in tally.latest.answers if answer.author == own_id]
    if tally.state == OPEN and tally.withdrawal is None:
        if poll.replaces and has_lost_slot(tally, own_id):
            yield Note("slot-lost")
        elif any(answer.unseen for answer in own_answers):
            yield Note("new-dates")
        elif any(corrections.earlier_text(tally, answer) for answer in own_answers):
            yield Note("corrected")
