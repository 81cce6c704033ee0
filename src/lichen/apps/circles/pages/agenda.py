"""What is next in a circle. Home and the circle's page start with it."""

import asyncio
import datetime as dt
from collections.abc import Sequence

import msgspec

from lichen.apps.circles import api, dates, gatherings, queries, rota
from lichen.apps.circles.board import DAY_MS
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
    is_private: bool
    shift: AgendaItem | None
    """The owner's next one."""
    others: Sequence[AgendaItem]
    """What other apps have next."""
    chosen: Sequence[AgendaItem]
    """The next date that the circle has chosen, if it has no gathering."""
    pin: api.Notice | None
    blocked_pin: str
    """The words of a notice whose author the owner blocks. Its files are not fetched."""
    request_count: int
    """The people who wait for the owner to admit them."""
    needs_new_poster: bool
    awaits_host: bool
    """A poster waits for the owner to agree to it."""
    to_keep: Sequence[str]
    """The earlier answers that the owner can repeat, each after the title of its question."""
    was_stolen: bool
    """Somebody else may have given those answers."""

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
        return sorted(filter(None, items), key=lambda each: each.start_ms)

    @property
    def news(self) -> object:
        """The rows that other people change."""
        tasks = self.request_count, self.needs_new_poster, self.awaits_host
        return self.others, self.chosen, self.pin, self.blocked_pin, *tasks, self.to_keep

    @property
    def pin_summary(self) -> str:
        """The line under which the notice is folded; empty if it is shown whole."""
        if self.pin is None:
            return ""
        text = self.pin.text
        is_long = len(text) > PIN_CHARACTERS_MAX or text.count("\n") >= PIN_LINES_MAX
        summary = chat_words if self.is_private else first_line
        return self.pin.content_warning or (summary(text) if is_long else "")


async def read_agenda(visit: Visit, circle: Circle) -> Agenda:
    """Return what is next for the owner in a circle."""
    if circle.pin:
        await notices.folded(visit.peer, circle)
    return await asyncio.to_thread(_agenda, visit, circle, await agenda_of(visit, circle))


def _agenda(visit: Visit, circle: Circle, others: Sequence[AgendaItem]) -> Agenda:
    repeats = keep.repeats(visit.peer, circle, visit.now * 1000)
    pin = notices.notice_of(visit.peer, circle)
    return Agenda(
        path=circle_path(circle.id),
        is_private=circle.group is not None,
        shift=min(_shifts(visit, circle), key=lambda each: each.start_ms, default=None),
        others=others,
        chosen=_chosen_date(visit, circle, others),
        pin=pin,
        blocked_pin="" if pin else chat_text(notices.blocked_notice(visit.peer, circle)),
        request_count=results.request_count(visit.peer, circle),
        needs_new_poster=results.needs_new_poster(visit.peer, circle),
        awaits_host=results.awaits_host(visit.peer, circle),
        to_keep=[_describe(visit, each) for each in repeats],
        was_stolen=bool(repeats) and _was_stolen(visit.peer, circle),
    )


def _was_stolen(peer: Peer, circle: Circle) -> bool:
    """Return whether a steward has said that somebody else may have an earlier key of the owner."""
    community = peer.circles.community(circle)
    return any(stolen_in(each) & community.own_earlier for each in community.history)


def _rotas(peer: Peer, now_ms: float) -> dict[MsgId | None, list[Tally]]:
    """Return the rotas in which the owner has or had a shift, by circle."""
    found: dict[MsgId | None, list[Tally]] = {}
    for tally in queries.concerning_owner(peer, now_ms):
        if rota.next_shift(tally, peer.id, 0) is not None and not is_answered_again(peer, tally):
            found.setdefault(shown_in(peer, tally), []).append(tally)
    return found


def _shifts(visit: Visit, circle: Circle) -> list[AgendaItem]:
    """Return the owner's next shift in each rota."""
    peer = visit.peer
    # A continued circle still lists the shifts of a key that its continuation has dropped.
    if not peer.circles.community(circle).is_here(peer.id):
        return []
    now_ms = visit.now * 1000
    say = wording_of(visit, {})
    found = []
    for tally in reused(peer, _rotas, now_ms // DAY_MS, now_ms).get(circle.id, ()):
        slot = rota.next_shift(tally, peer.id, now_ms)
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
            found.append(shift)
    return found


def _decided(peer: Peer, now_ms: float) -> dict[MsgId | None, list[tuple[Tally, int]]]:
    """Return the polls whose chosen date has no gathering, with its index, by circle."""
    found: dict[MsgId | None, list[tuple[Tally, int]]] = {}
    for tally in queries.concerning_owner(peer, now_ms):
        if (chosen := gatherings.unannounced_date(peer, tally)) is not None:
            found.setdefault(shown_in(peer, tally), []).append((tally, chosen))
    return found


def _chosen_date(visit: Visit, circle: Circle, others: Sequence[AgendaItem]) -> list[AgendaItem]:
    """Return the next such date, if there is one. It stays until its last day has ended."""
    peer = visit.peer
    now_ms = visit.now * 1000
    say = wording_of(visit, {})
    shown = {(each.title, each.start_ms) for each in others}
    found = []
    for tally, chosen in reused(peer, _decided, now_ms // DAY_MS, now_ms).get(circle.id, ()):
        span = dates.spans_of(tally.poll)[chosen]
        is_over = _day_of(tally, span.end_ms or span.start_ms) < _day_of(tally, now_ms)
        is_blocked = peer.relation(tally.poll.asker) == BLOCKS
        if is_over or (tally.title, span.start_ms) in shown:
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
        found.append(item)
    return sorted(found, key=lambda each: each.start_ms)[:1]


def _day_of(tally: Tally, at_ms: float) -> dt.date:
    return dates.moment_in(int(at_ms), dates.zone_of(tally.poll.zone)).date()


def _describe(visit: Visit, repeat: keep.Repeat) -> str:
    """Return the title of a question with the options that keeping an answer would choose."""
    poll = poll_summary(visit.peer, repeat.tally, visit.now * 1000)
    say = wording_of(visit, {})
    is_blocked = visit.peer.relation(poll.asker) == BLOCKS
    title = visit.words.gettext("Question") if is_blocked else say.title(poll)
    vote = repeat.answer.vote
    chosen = say.options(poll, sorted({*vote.choices, *vote.maybe})) if vote else ""
    if vote and poll.kind.traits.has_steps:
        chosen = " · ".join(
            say.pledge_parts(poll, vote.amount if poll.unit else None, vote.choices)
        )
    return title + visit.words.colon + (chosen or visit.words.gettext("None of these"))
