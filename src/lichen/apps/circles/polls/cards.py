"""The card of a poll: its options with their totals, and the owner's answer.

All but ``with_unheard`` is thread-safe.
"""

import asyncio
import time
from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import assert_never

from msgspec.structs import replace

from lichen.appkit.member_names import member_names
from lichen.apps.circles import api, board, queries, rota, rules
from lichen.apps.circles.codes import Refusal
from lichen.apps.circles.content import Vote
from lichen.apps.circles.corrections import is_worth_extending
from lichen.apps.circles.kinds import Kind
from lichen.apps.circles.polls import absences, closes, moves, seats
from lichen.apps.circles.polls.change_results import change_notes
from lichen.apps.circles.polls.results import poll_summary
from lichen.apps.circles.rules import DISAGREE, VETO, Tally
from lichen.apps.circles.wording import NAMES_MAX, Wording
from lichen.feed.boxes.hidden import Hidden
from lichen.feed.circles import CONSENT, MAJORITY
from lichen.feed.message import FeedId, MsgId
from lichen.sdk import Cause, Peer, network_of
from lichen.sdk.web import digest_of
from lichen.text.chat import chat_words
from lichen.words import Words

ROWS_MAX = 6
"""A card with more options is cut."""
CUT_ROWS = 4
"""The options that a cut card shows, besides one of the owner's."""
ROW_BUTTONS_MAX = 3
"""The options that can be tapped in a poll's row on Home."""
ROW_LABEL_CHARACTERS_MAX = 24
"""The longest option of a choice that such a row offers."""


class Row(Hidden, frozen=True, kw_only=True):
    """An option on a card."""

    index: int
    total: int
    most: int
    """The total that fills its bar."""
    is_mine: bool
    is_maybe: bool
    is_new: bool
    """The date was added after the owner's answer."""
    is_winner: bool
    is_locked: bool
    field: str
    """What its button asks for: choice, add or drop. Sending that twice changes nothing."""
    people: Sequence[str]
    """The names of the others who have a slot."""
    earlier: Sequence[str]
    """The names of those who had it in a continued circle or with an earlier key."""


class Card(Hidden, frozen=True, kw_only=True):
    """What ``card.html`` shows of a poll."""

    poll: api.PollSummary
    first_key: MsgId
    """The id of the first version, which names the card on a page."""
    rows: Sequence[Row]
    over: Collection[int]
    """The shifts that have ended."""
    own: Vote | None
    replaces: str
    """The id of the owner's latest answer, if any, which a tap replaces."""
    refusal: Refusal | None
    note: api.Note | None
    """Why the owner should look at their answer again."""
    electorate: int
    none_count: int
    """How many have answered that no date suits them."""
    body: str
    """The first words of the description."""
    correction: str
    """What a correction says, if the original wording is what is decided."""
    saw: str
    is_hidden: bool
    has_hosts: bool
    """Somebody who can answer is hosted. Only JSON twins show this."""
    missing: Sequence[FeedId]
    """For the closer of an overdue poll: who could not answer, and could change the result."""
    is_extendable: bool
    names: Mapping[FeedId, str]
    unheard: Sequence[FeedId] = ()
    """For the same closer: whose answer may be on its way. ``with_unheard`` fills this in."""

    @property
    def stamp(self) -> str:
        """Return a text that changes with anything that the card shows."""
        poll = self.poll
        task = poll.task and (poll.task.status, poll.task.last_ms, poll.task.by)
        result = poll.state, poll.verdict, poll.settled, poll.need, poll.deadline_ms, task
        counts = self.rows, poll.options, poll.answer_count, self.electorate
        notes = self.refusal, self.note, poll.is_cancelled, poll.has_fallen_short
        outlook = poll.is_reached, poll.has_result_so_far and poll.so_far
        return digest_of([self.shape, result, counts, self.own, self.replaces, notes, outlook])

    @property
    def shape(self) -> str:
        """Return a text that changes with the wording and the options."""
        shape = [self.poll.id, self.saw, len(self.rows), self.is_hidden]
        # A late answer to the original wording changes the title without a new correction.
        return digest_of([*shape, "corrected"] if self.poll.seen_correction else shape)

    @property
    def shown_body(self) -> str:
        """Return the first words of the description that is shown with the title."""
        correction = self.poll.seen_correction
        return chat_words(correction.body) if correction else self.body

    @property
    def shown_correction(self) -> str:
        """Return what a correction says, unless it has taken the place of the original."""
        return "" if self.poll.seen_correction else self.correction

    @property
    def has_new_dates(self) -> bool:
        """Return whether the owner has accepted some dates, and not yet answered added ones."""
        has_dates = self.own is not None and bool(self.own.choices or self.own.maybe)
        return has_dates and self.note is not None and self.note.code == "new-dates"

    @property
    def takes_further_taps(self) -> bool:
        """Return whether one answer can take several taps in the poll's row on Home."""
        return self.poll.kind.traits.takes_several and bool(self.row_buttons())

    def row_buttons(self, kept: Collection[int] = ()) -> Sequence[Row]:
        """Return the options to tap in the poll's row on Home, or those on the screen already.

        A row shows only a title. So it has none if an answer needs more reading or typing, or if it
        would say no to options that are out of sight.
        """
        if kept:
            return self.shown(kept)
        traits = self.poll.kind.traits
        if self.is_hidden or self.refusal or self.note:
            return []
        if self.poll.duty not in (None, queries.ANSWER):
            return []
        if traits.has_slots:
            return [row for row in self.rows if not row.is_locked][:ROW_BUTTONS_MAX]
        if traits.is_on_board or self.poll.unit or len(self.rows) > ROW_BUTTONS_MAX:
            return []
        if traits.has_dates:
            return self.rows
        longest = max(len(option.label) for option in self.poll.options)
        has_more_to_read = self.shown_body or self.shown_correction
        return [] if has_more_to_read or longest > ROW_LABEL_CHARACTERS_MAX else self.rows

    def shown(self, kept: Collection[int] = ()) -> Sequence[Row]:
        """Return the rows that fit, or those that are on the screen already."""
        if not kept:
            rows = [row for row in self.rows if row.index not in self.over] or self.rows
            if len(rows) <= ROWS_MAX:
                return rows
            ranked = sorted(rows, key=self._rank)
            begun = {index for index, each in enumerate(self.poll.options) if each.has_begun}
            mine = [row for row in ranked[CUT_ROWS:] if row.is_mine and row.index not in begun]
            kept = [row.index for row in ranked[:CUT_ROWS] + mine[:1]]
        return [row for row in self.rows if row.index in kept]

    def _rank(self, row: Row) -> tuple[int, int]:
        """Return a sort key that an answer on the card does not change."""
        option = self.poll.options[row.index]
        match self.poll.kind:
            case Kind.SIGN_UP:
                return option.has_begun, row.is_locked
            case Kind.DATE:
                return not row.is_winner, -option.total - option.maybe
            case Kind.PROPOSAL | Kind.CHOICE | Kind.PLEDGE | Kind.TASK:
                return not row.is_winner, 0
            case _:
                assert_never(self.poll.kind)

    def is_idle_veto(self, choices: Collection[int]) -> bool:
        """Return whether an answer is a veto that the card counts as disagreeing."""
        return self.poll.kind.traits.has_pass_rule and VETO in choices and len(self.rows) <= VETO

    def wording(self, words: Words, now_s: float) -> Wording:
        """Return a wording that knows the people on the card."""
        return Wording(words, self.names.__getitem__, now_s)


def read_card(peer: Peer, key: MsgId) -> Card | None:
    """Return the card of a poll or of its replacement; None if it cannot be counted."""
    tally = None if peer.circles.is_catching_up() else queries.tally_of(peer, key)
    return None if tally is None else card_of(peer, tally, time.time() * 1000)


def read_title(peer: Peer, key: MsgId) -> str:
    """Return the title on the card of a corrected poll, and nothing for any other."""
    tally = None if peer.circles.is_catching_up() else queries.tally_of(peer, key)
    return tally.shown_text.title if tally and tally.correction else ""


async def with_unheard(peer: Peer, card: Card, now_ms: float) -> Card:
    """Add what only the event loop knows to the card of a poll that the owner has to close."""
    if card.poll.duty != queries.CLOSE:
        return card
    if (tally := await asyncio.to_thread(queries.tally_of, peer, card.poll.id)) is None:
        return card
    people = closes.awaited_people(peer, tally, now_ms)
    unheard = [feed for feed in people if feed not in card.missing]
    names = await asyncio.to_thread(member_names, peer, {*card.names, *unheard}, tally.circle)
    return replace(card, unheard=unheard, names=names)


def card_of(peer: Peer, tally: Tally, now_ms: float) -> Card:
    """Return the card of a poll."""
    poll = poll_summary(peer, tally, now_ms)
    electorate = tally.electorate
    refusal = seats.refusal_of(peer, tally, now_ms)
    absent = absences.missing(peer, tally, now_ms) if poll.duty == queries.CLOSE else []
    missing = [feed for each in absent for feed in each.people]
    names = _names(peer, tally, poll, missing)
    notes = (e for e in change_notes(tally, peer.id) if e.code in ("new-dates", "corrected"))
    voters = rules.voters_of(tally.poll, electorate) if electorate else queries.electors(tally)
    last = queries.own_answer(tally, peer.id)
    return Card(
        poll=poll,
        first_key=poll.id if tally.replaced_by else tally.first_key,
        rows=[*_rows(peer, tally, poll, refusal, names, queries.late_slots(tally, now_ms))],
        over=sorted(rota.ended(tally.poll, now_ms)),
        own=_own_vote(tally, poll, peer.id),
        replaces=last.statement.key if last else "",
        refusal=refusal,
        note=api.Note("asked-again") if queries.asked_again(peer, tally) else next(notes, None),
        electorate=len(voters),
        none_count=sum(each.vote == Vote() and not each.unseen for each in tally.count.answers),
        body=chat_words(tally.text.body),
        correction=_correction(tally),
        saw=tally.correction_key or "",
        is_hidden=hiding_cause(peer, tally) is not None,
        has_hosts=bool(poll.hosts or peer.hosts().keys() & queries.electors(tally)),
        missing=missing,
        is_extendable=is_worth_extending(tally.poll, now_ms),
        names=names,
    )


def hiding_cause(peer: Peer, tally: Tally) -> Cause | None:
    """Return why a poll's wording takes a tap to see. In a circle, only a block is a reason."""
    network = network_of(peer, peer.id)
    asker = tally.poll.asker
    return network.cause_of(asker) if tally.circle is None or asker in network.blocks else None


def has_veto(peer: Peer, tally: Tally) -> bool:
    """Return whether a veto can do more than disagreeing. For a copy, the top poll decides."""
    top = queries.tally_of(peer, tally.poll.origin) if tally.poll.origin else tally
    if top is None:  # a rule that the asker has chosen conceals that of the wider circle
        return tally.poll.rule != MAJORITY
    return CONSENT in rules.rules_of(top.poll, top.electorate)[0]


def _correction(tally: Tally) -> str:
    title = tally.title if tally.title != tally.text.title else ""
    body = chat_words(tally.body) if tally.body != tally.text.body else ""
    return " · ".join(filter(None, (title, body)))


def _own_vote(tally: Tally, poll: api.PollSummary, own: FeedId) -> Vote | None:
    """Return the owner's vote, unless it is left out or is a claim that has lapsed."""
    last = queries.own_answer(tally, own)
    if last is None or not last.is_personal or tally.is_omitted(last):
        return None
    is_claim = last.vote == Vote((board.STATUSES.index(board.TAKEN),))
    return None if poll.task and is_claim and own not in poll.task.lapses_ms else last.vote


def _rows(
    peer: Peer,
    tally: Tally,
    poll: api.PollSummary,
    refusal: Refusal | None,
    names: Mapping[FeedId, str],
    late: Collection[int],
) -> Iterator[Row]:
    vote = _own_vote(tally, poll, peer.id) or Vote()
    mine = {*vote.choices}
    winners = _winners(tally)
    earlier = moves.earlier_names(peer, tally)
    holders = _holders(peer, tally, names)
    totals = [each.total for each in poll.options]
    if poll.kind.traits.has_pass_rule and not has_veto(peer, tally):
        totals[DISAGREE] += totals.pop(VETO)
        mine = {DISAGREE} if VETO in mine else mine
    most = sum(totals)
    last = queries.own_answer(tally, peer.id)
    if poll.kind.traits.has_dates:
        most = max(poll.answer_count, *(each.total + each.maybe for each in poll.options))
    for index, (total, option) in enumerate(zip(totals, poll.options, strict=False)):
        yield Row(
            index=index,
            total=total,
            most=(option.number if poll.kind.traits.has_targets else most) or 1,
            is_mine=index in mine,
            is_maybe=index in vote.maybe,
            is_new=last is not None and index in last.unseen,
            is_winner=index in winners,
            is_locked=_is_locked(poll, option, refusal, is_mine=index in mine)
            or (index in late and index not in mine),
            field=_field(poll, is_mine=index in mine),
            people=holders.get(index, [])[:NAMES_MAX],
            earlier=earlier.get(index, [])[:NAMES_MAX],
        )


def _is_locked(
    poll: api.PollSummary, option: api.Option, refusal: Refusal | None, *, is_mine: bool
) -> bool:
    if not poll.kind.traits.has_slots:
        return refusal is not None
    if is_mine:  # a slot can be given up after the deadline too
        return option.has_begun or refusal in ("withdrawn", "excluded")
    return option.has_begun or refusal is not None or option.total >= (option.number or 0)


def _field(poll: api.PollSummary, *, is_mine: bool) -> str:
    if poll.kind.traits.takes_several:
        return "drop" if is_mine else "add"
    # Once a pledge is reached or met, others rely on it, and a stray tap must not withdraw it.
    is_relied_on = poll.is_reached or poll.verdict is not None
    is_revocable = poll.kind.traits.has_steps and not poll.unit and not is_relied_on
    return "drop" if is_mine and is_revocable else "choice"


def _winners(tally: Tally) -> Collection[int]:
    if tally.settled is not None:
        return (tally.settled,)
    return tally.verdict.choices if tally.verdict else ()


def _holders(peer: Peer, tally: Tally, names: Mapping[FeedId, str]) -> dict[int, list[str]]:
    """Return the names in each slot. A blocked person's name stands for that of their guest."""
    own = peer.id
    blocks = network_of(peer, own).blocks
    found: dict[int, list[str]] = {}
    for each in tally.count.answers if tally.poll.kind.traits.has_slots else ():
        for index in each.vote.choices if each.vote and (each.guest or each.author != own) else ():
            guest = "" if each.author in blocks else each.guest
            found.setdefault(index, []).append(guest or names[each.author])
    return found


def _names(
    peer: Peer, tally: Tally, poll: api.PollSummary, missing: Sequence[FeedId]
) -> dict[FeedId, str]:
    people = {*(poll.need.people if poll.need else ()), *(poll.task.by if poll.task else ())}
    if poll.kind.traits.has_slots:
        people |= {each.author for each in tally.count.answers}
    people |= {each.host for each in poll.hosts}
    return member_names(peer, people.union(missing), tally.circle)
