"""What is next in a circle for the owner of this peer. Home and the circle's page start with it.

``agenda.html`` shows two groups of rows: dates and the pinned notice, and under "Waiting for you"
the tasks that are not polls. A *rota* is a sign-up whose slots, the *shifts*, have dates. A
``Tally`` is a poll with its answers counted. A *gathering* is an event, which another app lists.

A deputy may *continue* a circle as a new one, which asks the open polls again. The polls of the old
circle then appear under the continuation that the owner has joined (``shown_in``).

The agenda is read for each circle on Home. So the passes over all polls are cached with ``reused``
until a circle, poll or group changes, or the day does. What depends on the exact time is decided
afterwards.
"""

import asyncio
import datetime as dt
from collections.abc import Sequence

import msgspec

from lichen.apps.circles import api, dates, gatherings, queries, rota
from lichen.apps.circles.content import DAY_MS
from lichen.apps.circles.membership import notices, results
from lichen.apps.circles.pages.frame import wording_of
from lichen.apps.circles.paths import circle_path, poll_path
from lichen.apps.circles.polls import keep
from lichen.apps.circles.polls.moves import is_answered_again, is_filled_again, shown_in
from lichen.apps.circles.polls.results import poll_summary
from lichen.apps.circles.rules import Tally
from lichen.apps.circles.view import reused
from lichen.feed.stolen_keys import stolen_in
from lichen.sdk import BLOCKS, AgendaItem, Circle, MsgId, Peer
from lichen.sdk.web import Visit, agenda_of
from lichen.text.chat import chat_text, chat_words
from lichen.text.excerpts import first_line

PIN_CHARACTERS_MAX = 240
PIN_LINES_MAX = 5
"""A longer notice is folded, so that the questions below it stay in view."""


class Agenda(msgspec.Struct, frozen=True):
    """The rows of ``agenda.html``; false if there are none."""

    path: str
    """The path of the circle's page."""
    is_private: bool
    shift: AgendaItem | None
    """The owner's next shift in any of the circle's rotas."""
    others: Sequence[AgendaItem]
    """The next dates that other apps have for the circle, such as gatherings."""
    chosen: Sequence[AgendaItem]
    """The next date that a date poll has chosen, if it has no gathering. At most one item."""
    pin: api.Notice | None
    blocked_pin: str
    """The notice as plain text if the owner blocks its author, in which case ``pin`` is None.

    It is folded away, and its files are not fetched.
    """
    request_count: int
    """The people who wait for the owner to admit them."""
    needs_new_poster: bool
    """The owner, as steward, should replace the printed link with which people ask to join."""
    awaits_host: bool
    """The owner has yet to agree to host the people who join with the circle's poster.

    The poster is the printed link for asking to join. Somebody with only a phone's browser needs a
    *host*, whose computer runs their peer, and cannot use the poster until one has agreed.
    """
    to_keep: Sequence[str]
    """The earlier answers that the owner can repeat, each after the title of its question.

    They were given with a key that was replaced, or in a circle that was continued, and count only
    if they are signed again.
    """
    was_stolen: bool
    """Somebody else may have an earlier key of the owner, and may have given those answers."""

    def __bool__(self) -> bool:
        return bool(self.dates or self.pin or self.blocked_pin or self.has_tasks)

    @property
    def has_tasks(self) -> bool:
        """Whether some rows belong under "Waiting for you"."""
        return bool(self.request_count or self.needs_new_poster or self.awaits_host or self.to_keep)

    @property
    def dates(self) -> list[AgendaItem]:
        """The shift and the other items, the earliest first."""
        items = self.shift, *self.others, *self.chosen
        return sorted(filter(None, items), key=lambda item: item.start_ms)

    @property
    def news(self) -> object:
        """The rows that other people change, from which an open page learns that it is out of date.

        The owner's own ``shift`` is not among them.
        """
        tasks = self.request_count, self.needs_new_poster, self.awaits_host
        return self.others, self.chosen, self.pin, self.blocked_pin, *tasks, self.to_keep

    @property
    def pin_summary(self) -> str:
        """The line under which the notice is folded; empty if it is shown whole."""
        if self.pin is None:
            return ""
        text = self.pin.text
        is_long = len(text) > PIN_CHARACTERS_MAX or text.count("\n") >= PIN_LINES_MAX
        summarise = chat_words if self.is_private else first_line
        return self.pin.content_warning or (summarise(text) if is_long else "")


async def read_agenda(visit: Visit, circle: Circle) -> Agenda:
    """Return what is next for the owner in a circle."""
    # The notice is a post, so wait until the newest posts, edits and deletions are *folded*, that
    # is, indexed in the views.
    if circle.pin:
        await notices.folded(visit.peer, circle)
    return await asyncio.to_thread(_agenda, visit, circle, await agenda_of(visit, circle))


def _agenda(visit: Visit, circle: Circle, others: Sequence[AgendaItem]) -> Agenda:
    repeats = keep.repeats(visit.peer, circle, visit.now * 1000)
    pin = notices.notice_of(visit.peer, circle)
    return Agenda(
        path=circle_path(circle.id),
        is_private=circle.group is not None,
        shift=min(_shifts(visit, circle), key=lambda shift: shift.start_ms, default=None),
        others=others,
        chosen=_chosen_date(visit, circle, others),
        pin=pin,
        blocked_pin="" if pin else chat_text(notices.blocked_notice(visit.peer, circle)),
        request_count=results.request_count(visit.peer, circle),
        needs_new_poster=results.needs_new_poster(visit.peer, circle),
        awaits_host=results.awaits_host(visit.peer, circle),
        to_keep=[_describe_repeat(visit, repeat) for repeat in repeats],
        was_stolen=bool(repeats) and _was_stolen(visit.peer, circle),
    )


def _was_stolen(peer: Peer, circle: Circle) -> bool:
    """Return whether a steward has said that somebody else may have an earlier key of the owner."""
    community = peer.circles.community(circle)
    return any(stolen_in(past_circle) & community.own_earlier for past_circle in community.history)


def _own_rotas(peer: Peer, now_ms: float) -> dict[MsgId | None, list[Tally]]:
    """Return the rotas in which the owner has or had a shift, by the id of their circle.

    A rota is left out once the owner has answered its repetition in a continuation.
    """
    rotas: dict[MsgId | None, list[Tally]] = {}
    for tally in queries.concerning_owner(peer, now_ms):
        # The time 0 accepts past shifts too. ``_shifts`` applies the present time.
        if rota.next_shift(tally, peer.id, 0) is not None and not is_answered_again(peer, tally):
            rotas.setdefault(shown_in(peer, tally), []).append(tally)
    return rotas


def _shifts(visit: Visit, circle: Circle) -> list[AgendaItem]:
    """Return the owner's next shift in each rota."""
    peer = visit.peer
    # A continued circle still lists the shifts of a key that its continuation has dropped.
    if not peer.circles.community(circle).is_here(peer.id):
        return []
    now_ms = visit.now * 1000
    say = wording_of(visit, {})
    shifts = []
    for tally in reused(peer, _own_rotas, now_ms // DAY_MS, now_ms).get(circle.id, ()):
        slot = rota.next_shift(tally, peer.id, now_ms)
        # In the repetition of the rota, other people may have taken all places of that shift.
        if slot is not None and not is_filled_again(peer, tally, slot):
            poll = poll_summary(peer, tally, now_ms)
            shift = AgendaItem(
                title=say.title(poll),
                when=say.option(poll, slot),
                start_ms=tally.poll.starts[slot],
                path=poll_path(poll.id),
                icon="clock",
                note=visit.words.gettext("Your shift"),
                day=_day_of(tally, tally.poll.starts[slot]),
            )
            shifts.append(shift)
    return shifts


def _decided_dates(peer: Peer, now_ms: float) -> dict[MsgId | None, list[tuple[Tally, int]]]:
    """Return the date polls whose chosen date has no gathering, by the id of their circle.

    Each comes with the index of the chosen option.
    """
    polls_by_circle: dict[MsgId | None, list[tuple[Tally, int]]] = {}
    for tally in queries.concerning_owner(peer, now_ms):
        if (chosen := gatherings.unannounced_date(peer, tally)) is not None:
            polls_by_circle.setdefault(shown_in(peer, tally), []).append((tally, chosen))
    return polls_by_circle


def _chosen_date(visit: Visit, circle: Circle, others: Sequence[AgendaItem]) -> list[AgendaItem]:
    """Return the circle's next chosen date that has no gathering, as a list of at most one.

    It stays until its last day has ended, and is left out if ``others`` has its title and start.
    """
    peer = visit.peer
    now_ms = visit.now * 1000
    say = wording_of(visit, {})
    already_listed = {(item.title, item.start_ms) for item in others}
    items = []
    for tally, chosen in reused(peer, _decided_dates, now_ms // DAY_MS, now_ms).get(circle.id, ()):
        span = dates.spans_of(tally.poll)[chosen]
        is_over = _day_of(tally, span.end_ms or span.start_ms) < _day_of(tally, now_ms)
        # A block hides the asker's words, but not a date that the circle has chosen.
        is_blocked = peer.relation(tally.poll.asker) == BLOCKS
        if is_over or (tally.title, span.start_ms) in already_listed:
            continue
        poll = poll_summary(peer, tally, now_ms)
        item = AgendaItem(
            title=visit.words.gettext("Question") if is_blocked else say.title(poll),
            when=say.option(poll, chosen),
            start_ms=span.start_ms,
            path=poll_path(poll.id),
            icon="calendar",
            day=_day_of(tally, span.start_ms),
        )
        items.append(item)
    return sorted(items, key=lambda item: item.start_ms)[:1]


def _day_of(tally: Tally, at_ms: float) -> dt.date:
    """Return the day of a moment in the time zone of a poll."""
    return dates.moment_in(int(at_ms), dates.zone_of(tally.poll.zone)).date()


def _describe_repeat(visit: Visit, repeat: keep.Repeat) -> str:
    """Return the title of a question with the options that keeping an answer would choose."""
    poll = poll_summary(visit.peer, repeat.tally, visit.now * 1000)
    say = wording_of(visit, {})
    is_blocked = visit.peer.relation(poll.asker) == BLOCKS
    title = visit.words.gettext("Question") if is_blocked else say.title(poll)
    vote = repeat.answer.vote
    chosen = say.options(poll, sorted({*vote.choices, *vote.maybe})) if vote else ""
    # The option of a pledge is its condition: the text is "AMOUNT · if it reaches STEP".
    if vote and poll.kind.traits.has_steps:
        chosen = " · ".join(
            say.pledge_parts(poll, vote.amount if poll.unit else None, vote.choices)
        )
    return title + visit.words.colon + (chosen or visit.words.gettext("None of these"))
