"""The card of a poll: its options with their totals, and the answer of the peer's owner.

A card is the form that takes an answer with a tap. ``card.html`` draws it in chats and timelines,
with all options on the poll's own page, and as a compact row on Home. ``taps.py`` performs the tap.
``cards.js`` keeps an open card up to date, by its ``stamp`` and its ``shape``. Buttons must not
move under a finger, so a card that is drawn again keeps the options that it had.

The kinds of poll differ by their ``traits``. A sign-up has *slots* to take, which in a rota are
shifts with dates. A pledge has *steps*, the totals at which people will act. A proposal has four
fixed options, of which the last is the *veto*. The *closer* is who may end the poll. A *copy* is a
poll that a wider circle has passed down, and a *version* replaces a poll to change its options or
its asker.

The *owner* is the person whose peer this is. The base class ``Hidden`` keeps private texts out of a
``repr``. All but ``with_unheard`` is thread-safe.

A pledge (``has_steps``) counts people, or amounts if it has a ``unit`` such as "EUR". A *task*
(``is_on_board``) is a job on the circle's board. Only a proposal ``has_pass_rule``, and only date
polls and sign-ups let an answer have several options (``takes_several``). ``poll.duty`` is what the
poll asks of the owner, such as to answer it, or to close it once it is overdue. An option
``has_begun`` if it is a shift that can be neither taken nor given up any more.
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
from lichen.apps.circles.departures import unrecorded_leaves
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
"""A card with more options is *cut*: it shows a few, and links to the rest."""
CUT_ROWS = 4
"""The options that a cut card shows, besides one of the owner's."""
ROW_BUTTONS_MAX = 3
"""The options that can be tapped in a poll's row on Home."""
ROW_LABEL_CHARACTERS_MAX = 24
"""The longest option of a choice that such a row offers."""


class Row(Hidden, frozen=True, kw_only=True):
    """An option on a card."""

    index: int
    """The option's position in the poll, from 0."""
    total: int
    most: int
    """The total that fills its bar. It is at least 1."""
    is_mine: bool
    is_maybe: bool
    """The owner has accepted this date only "if need be"."""
    is_new: bool
    """The date was added after the owner's answer."""
    is_winner: bool
    is_locked: bool
    """The option's button is disabled."""
    field: str
    """The form field that its button sends: choice, add or drop.

    None of them toggles, so a tap that is sent twice has the effect of one.
    """
    people: Sequence[str]
    """The names of the others who have this slot, and of the owner's guests in it."""
    earlier: Sequence[str]
    """The names of those who had this slot in an earlier circle or with an earlier key, and have
    not answered since.
    """


class Card(Hidden, frozen=True, kw_only=True):
    """What ``card.html`` shows of a poll."""

    poll: api.PollSummary
    first_key: MsgId
    """The id of the first version, which names the card on a page.

    A version that was both closed and replaced keeps its own result, and so has its own id here.
    """
    rows: Sequence[Row]
    """All options, except a veto that has no effect of its own."""
    over: Collection[int]
    """The indexes of the shifts that have ended."""
    own: Vote | None
    """The owner's vote; None if they have none, or it no longer counts."""
    replaces: str
    """The id of the owner's latest answer, or "".

    A tap that has waited in the browser's outbox names it, so that it cannot overwrite a newer
    answer.
    """
    refusal: Refusal | None
    """Why the owner cannot answer; None if they can."""
    note: api.Note | None
    """Why the owner should look at their answer again."""
    electorate: int
    """How many people or seats may answer; 0 if anybody who can read the poll may."""
    none_count: int
    """How many have answered that no date suits them."""
    body: str
    """The first words of the description."""
    correction: str
    """The corrected title and description, if the original wording is what is decided; else ""."""
    saw: str
    """The id of the latest correction, or "".

    The form sends it back, so that a tap on an outdated wording is refused.
    """
    is_hidden: bool
    """The owner hides the asker, so the card is only a link. See ``hiding_cause``."""
    missing: Sequence[FeedId]
    """For the closer of an overdue poll: who could not answer, and could change the result."""
    is_extendable: bool
    """A later deadline is possible, and of use."""
    names: Mapping[FeedId, str]
    """The name of everybody whom the card mentions."""
    unheard: Sequence[FeedId] = ()
    """For the same closer: whose answer may be on its way. ``with_unheard`` fills this in."""

    @property
    def stamp(self) -> str:
        """Return a digest of the card's state. The script fetches a card again when it changes."""
        poll = self.poll
        task = poll.task and (poll.task.status, poll.task.last_ms, poll.task.by)
        result = poll.state, poll.verdict, poll.settled, poll.need, poll.deadline_ms, task
        counts = self.rows, poll.options, poll.answer_count, self.electorate
        notes = self.refusal, self.note, poll.is_cancelled, poll.has_fallen_short
        outlook = poll.is_reached, poll.has_result_so_far and poll.so_far
        return digest_of([self.shape, result, counts, self.own, self.replaces, notes, outlook])

    @property
    def shape(self) -> str:
        """Return a digest of the wording and the options.

        While it stays the same, the script updates the card in place. Otherwise it only says "This
        question has changed", and the reader asks for the new card.
        """
        shape = [self.poll.id, self.saw, len(self.rows), self.is_hidden]
        # A card shows the corrected wording only while all answers were given to it. So an answer
        # to the original that arrives late changes the title back, although ``saw`` is the same.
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
        """Return whether the owner has accepted some dates, and not yet answered added ones.

        The button "None of these" then becomes "None of the new dates", and keeps those accepted.
        """
        has_dates = self.own is not None and bool(self.own.choices or self.own.maybe)
        return has_dates and self.note is not None and self.note.code == "new-dates"

    @property
    def takes_further_taps(self) -> bool:
        """Return whether one answer can take several taps in the poll's row on Home.

        Such a row stays under "Waiting for you" for a while after the first tap.
        """
        return self.poll.kind.traits.takes_several and bool(self.row_buttons())

    def row_buttons(self, kept: Collection[int] = ()) -> Sequence[Row]:
        """Return the options to tap in the poll's row on Home; none if the row is only a link.

        A row shows only a title. So it has no buttons if an answer needs more reading or typing, or
        if it would say no to options that are out of sight. ``kept`` is as in ``shown``.
        """
        # A row that is on the screen keeps its buttons, whatever has changed, so that none moves
        # under a finger.
        if kept:
            return self.shown(kept)
        traits = self.poll.kind.traits
        # These need words for which a row has no room, and so does a duty such as closing the poll.
        if self.is_hidden or self.refusal or self.note:
            return []
        if self.poll.duty not in (None, queries.ANSWER):
            return []
        # Taking a slot says nothing about the others, so a few will do. An answer to a date poll
        # says no to each date that it leaves out, so all its dates must fit.
        if traits.has_slots:
            return [row for row in self.rows if not row.is_locked][:ROW_BUTTONS_MAX]
        # A pledge with a ``unit`` needs a typed amount, and a row has no field for that.
        if traits.is_on_board or self.poll.unit or len(self.rows) > ROW_BUTTONS_MAX:
            return []
        if traits.has_dates:
            return self.rows
        longest = max(len(option.label) for option in self.poll.options)
        has_more_to_read = self.shown_body or self.shown_correction
        return [] if has_more_to_read or longest > ROW_LABEL_CHARACTERS_MAX else self.rows

    def shown(self, kept: Collection[int] = ()) -> Sequence[Row]:
        """Return the rows that fit on a card, in the order of the poll.

        ``kept`` has the indexes of the options that are on the screen already, if the card is drawn
        again. Then just these are returned.
        """
        if kept:
            return [row for row in self.rows if row.index in kept]
        # Shifts that have ended are left out, unless all have.
        rows = [row for row in self.rows if row.index not in self.over] or self.rows
        if len(rows) <= ROWS_MAX:
            return rows
        ranked = sorted(rows, key=self._rank)
        # A card that hides the owner's answer invites a second one, so one own option is added,
        # but not a shift that has begun.
        begun = {index for index, option in enumerate(self.poll.options) if option.has_begun}
        own_rows = [row for row in ranked[CUT_ROWS:] if row.is_mine and row.index not in begun]
        indexes = [row.index for row in ranked[:CUT_ROWS] + own_rows[:1]]
        return [row for row in self.rows if row.index in indexes]

    def _rank(self, row: Row) -> tuple[int, int]:
        """Return the key that sorts first the rows that a cut card should show.

        These are the slots that can still be tapped, or the winners and then the best dates.
        """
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
        """Return whether an answer is a veto that counts as disagreeing, and so has no row."""
        # ``VETO`` is the index of a proposal's last option, so with fewer rows the veto has none.
        return self.poll.kind.traits.has_pass_rule and VETO in choices and len(self.rows) <= VETO

    def wording(self, words: Words, now_s: float) -> Wording:
        """Return a wording that knows the people on the card."""
        return Wording(words, self.names.__getitem__, now_s)


def read_card(peer: Peer, key: MsgId) -> Card | None:
    """Return the card of a poll or of its replacement; None if it cannot be counted.

    It is also None while the peer is catching up, since the totals could be too low.

    Chats and timelines get their cards here. A peer is *catching up* while many messages of its
    circles have yet to be stored or indexed.
    """
    tally = None if peer.circles.is_catching_up() else queries.tally_of(peer, key)
    return None if tally is None else card_of(peer, tally, time.time() * 1000)


def read_title(peer: Peer, key: MsgId) -> str:
    """Return the title on the card of a corrected poll, and "" for any other.

    Previews and search use this, as the poll's first message still has the old title.
    """
    tally = None if peer.circles.is_catching_up() else queries.tally_of(peer, key)
    return tally.shown_text.title if tally and tally.correction else ""


async def with_unheard(peer: Peer, card: Card, now_ms: float) -> Card:
    """Fill in ``Card.unheard``, if the owner has to close the poll.

    Only the event loop knows whose feeds are up to date, and ``card_of`` runs in a thread.
    """
    if card.poll.duty != queries.CLOSE:
        return card
    if (tally := await asyncio.to_thread(queries.tally_of, peer, card.poll.id)) is None:
        return card
    people = closes.awaited_people(peer, tally, now_ms)
    # Somebody who could not answer is named only once, under ``missing``.
    unheard = [feed for feed in people if feed not in card.missing]
    names = await asyncio.to_thread(member_names, peer, {*card.names, *unheard}, tally.circle)
    return replace(card, unheard=unheard, names=names)


def card_of(peer: Peer, tally: Tally, now_ms: float) -> Card:
    """Return the card of a poll."""
    poll = poll_summary(peer, tally, now_ms)
    refusal = seats.refusal_of(peer, tally, now_ms)
    absence_notes = absences.missing(peer, tally, now_ms) if poll.duty == queries.CLOSE else []
    missing = [feed for note in absence_notes for feed in note.people]
    names = _names(peer, tally, poll, missing)
    last_answer = queries.own_answer(tally, peer.id)
    late_slots = queries.late_slots(tally, now_ms)
    return Card(
        poll=poll,
        first_key=poll.id if tally.replaced_by else tally.first_key,
        rows=[*_rows(peer, tally, poll, refusal=refusal, names=names, late_slots=late_slots)],
        over=sorted(rota.ended(tally.poll, now_ms)),
        own=_own_vote(tally, poll, peer.id),
        replaces=last_answer.statement.key if last_answer else "",
        refusal=refusal,
        note=_note(peer, tally),
        electorate=_voter_count(tally),
        # An empty vote says that no date suits, unless dates were added since (``unseen``).
        none_count=sum(
            answer.vote == Vote() and not answer.unseen for answer in tally.count.answers
        ),
        body=chat_words(tally.text.body),
        correction=_correction(tally),
        saw=tally.correction_key or "",
        is_hidden=hiding_cause(peer, tally) is not None,
        missing=missing,
        is_extendable=is_worth_extending(tally.poll, now_ms),
        names=names,
    )


def _voter_count(tally: Tally) -> int:
    """Return ``Card.electorate``."""
    electorate = tally.electorate
    if electorate is None:
        return len(queries.electors(tally))  # the people of a conversation, or nobody
    # The minutes list a leaver until the steward has recorded the leave. Unless an answer of theirs
    # counts, an open poll expects none.
    if tally.state == rules.OPEN:
        answered = {answer.author for answer in tally.count.answers}
        gone = unrecorded_leaves(tally.circle).keys() - answered
        members = tuple(feed for feed in electorate.members if feed not in gone)
        electorate = replace(electorate, members=members)
    # The delegates of one seat can be a single voter.
    return len(rules.voters_of(tally.poll, electorate))


def _note(peer: Peer, tally: Tally) -> api.Note | None:
    """Return ``Card.note``: the poll is asked again in a new circle, or has changed."""
    if queries.asked_again(peer, tally):
        return api.Note("asked-again")
    notes = change_notes(tally, peer.id)
    return next((note for note in notes if note.code in ("new-dates", "corrected")), None)


def hiding_cause(peer: Peer, tally: Tally) -> Cause | None:
    """Return why the owner hides a poll's asker, whose wording then takes a tap to see.

    None if it is shown. In a circle only a block is a reason, since a mute must not hide what the
    circle needs from its members.
    """
    network = network_of(peer, peer.id)
    asker = tally.poll.asker
    return network.cause_of(asker) if tally.circle is None or asker in network.blocks else None


def has_veto(peer: Peer, tally: Tally) -> bool:
    """Return whether a veto defeats a proposal, instead of counting as disagreeing.

    For a copy, the top poll of the widest circle decides.
    """
    top = queries.tally_of(peer, tally.poll.origin) if tally.poll.origin else tally
    if top is None:
        # The top poll cannot be read here, so its circle's rule is unknown. The copy repeats the
        # one rule that the top poll names: the asker's choice, or else the circle's. So
        # ``MAJORITY`` is taken to mean that the circle requires no more. Two thirds may be the
        # asker's choice in a circle that requires consent too, so the veto is offered.
        return tally.poll.rule != MAJORITY
    # A proposal must meet its own rule and its circle's. Under ``CONSENT``, a veto defeats it.
    return CONSENT in rules.rules_of(top.poll, top.electorate)[0]


def _correction(tally: Tally) -> str:
    """Return ``Card.correction``: the corrected parts that differ from the card's wording."""
    title = tally.title if tally.title != tally.text.title else ""
    body = chat_words(tally.body) if tally.body != tally.text.body else ""
    return " · ".join(filter(None, (title, body)))


def _own_vote(tally: Tally, poll: api.PollSummary, own_id: FeedId) -> Vote | None:
    """Return the owner's personal vote; None if they have none that can count.

    That is so in these cases:

    - The owner has not answered, or has withdrawn the answer.
    - The answer is the totals of their circle, which they report to a wider one as its delegate.
    - The answer is *omitted*: the closer has promised not to count it, as after the owner has left
      the circle. A person may count in only one copy of a poll, so that promise lets them answer in
      another circle (see ``copies.py``).
    - It is a claim to a task ("I'll do it") that has lapsed.
    """
    last_answer = queries.own_answer(tally, own_id)
    if last_answer is None or not last_answer.is_personal or tally.is_omitted(last_answer):
        return None
    # ``lapses_ms`` has the people whose claims to the task still hold.
    is_claim = last_answer.vote == Vote((board.STATUSES.index(board.TAKEN),))
    if poll.task and is_claim and own_id not in poll.task.lapses_ms:
        return None
    return last_answer.vote


def _rows(
    peer: Peer,
    tally: Tally,
    poll: api.PollSummary,
    *,
    refusal: Refusal | None,
    names: Mapping[FeedId, str],
    late_slots: Collection[int],
) -> Iterator[Row]:
    """Yield the rows of a card.

    After its deadline, a rota takes answers only for shifts that were given up and are still free.
    ``late_slots`` are then all its other shifts. If there is no such free shift, ``late_slots`` is
    empty, and ``refusal`` applies to the whole poll.
    """
    vote = _own_vote(tally, poll, peer.id) or Vote()
    own_choices = {*vote.choices}
    winners = _winners(tally)
    earlier_holders = moves.earlier_names(peer, tally)
    holders = _holders(peer, tally, names)
    totals = [option.total for option in poll.options]
    if poll.kind.traits.has_pass_rule and not has_veto(peer, tally):
        # The veto only counts as disagreeing, so it gets no row: the ``zip`` below ends before it.
        totals[DISAGREE] += totals.pop(VETO)
        if VETO in own_choices:
            own_choices = {DISAGREE}
    full_bar = sum(totals)
    last_answer = queries.own_answer(tally, peer.id)
    if poll.kind.traits.has_dates:
        # An answer can accept several dates, so a full bar means that everybody can come.
        attendances = (option.total + option.maybe for option in poll.options)
        full_bar = max(poll.answer_count, *attendances)
    for index, (total, option) in enumerate(zip(totals, poll.options, strict=False)):
        is_mine = index in own_choices
        # The button of the owner's own shift gives it up, which stays possible after the deadline.
        is_late = index in late_slots and not is_mine
        yield Row(
            index=index,
            total=total,
            # The bar of a slot or a step is full at its own target, ``option.number``.
            most=(option.number if poll.kind.traits.has_targets else full_bar) or 1,
            is_mine=is_mine,
            is_maybe=index in vote.maybe,
            is_new=last_answer is not None and index in last_answer.unseen,
            is_winner=index in winners,
            is_locked=_is_locked(poll, option, refusal, is_mine=is_mine) or is_late,
            field=_field(poll, is_mine=is_mine),
            people=holders.get(index, [])[:NAMES_MAX],
            earlier=earlier_holders.get(index, [])[:NAMES_MAX],
        )


def _is_locked(
    poll: api.PollSummary, option: api.Option, refusal: Refusal | None, *, is_mine: bool
) -> bool:
    """Return whether the button of an option is disabled.

    The button of the owner's own slot gives it up. So a refusal to answer disables it only if the
    poll is withdrawn, or the owner is "excluded", that is, removed from the circle for good.
    """
    if not poll.kind.traits.has_slots:
        return refusal is not None
    if is_mine:  # a slot can be given up after the deadline too
        return option.has_begun or refusal in ("withdrawn", "excluded")
    # ``option.number`` is how many people the slot needs.
    is_full = option.total >= (option.number or 0)
    return option.has_begun or refusal is not None or is_full


def _field(poll: api.PollSummary, *, is_mine: bool) -> str:
    """Return ``Row.field``.

    "add" and "drop" change one option, and "choice" replaces the answer.
    """
    if poll.kind.traits.takes_several:
        return "drop" if is_mine else "add"
    # Once a pledge is reached or met, others rely on it, and a stray tap must not withdraw it. It
    # is *reached* while it has no verdict yet, but enough for its highest step.
    is_relied_on = poll.is_reached or poll.verdict is not None
    # With a ``unit``, a tap on the own step sends the typed amount, which is how that is changed.
    is_revocable = poll.kind.traits.has_steps and not poll.unit and not is_relied_on
    return "drop" if is_mine and is_revocable else "choice"


def _winners(tally: Tally) -> Collection[int]:
    """Return the winning options, or the one with which the asker has settled their tie.

    A *verdict* is the poll's decision. Until there is one, no option wins.
    """
    if tally.settled is not None:
        return (tally.settled,)
    return tally.verdict.choices if tally.verdict else ()


def _holders(peer: Peer, tally: Tally, names: Mapping[FeedId, str]) -> dict[int, list[str]]:
    """Return ``Row.people`` for each slot.

    A guest's name is a text that the answer's author has typed. So if the owner blocks the author,
    the author's name is shown instead.
    """
    blocks = network_of(peer, peer.id).blocks
    if not tally.poll.kind.traits.has_slots:
        return {}
    names_by_slot: dict[int, list[str]] = {}
    for answer in tally.count.answers:
        if answer.author == peer.id and not answer.guest:
            continue  # the template says "You"
        guest = "" if answer.author in blocks else answer.guest
        for slot in answer.vote.choices if answer.vote else ():
            names_by_slot.setdefault(slot, []).append(guest or names[answer.author])
    return names_by_slot


def _names(
    peer: Peer, tally: Tally, poll: api.PollSummary, missing: Sequence[FeedId]
) -> dict[FeedId, str]:
    """Return the names of everybody whom a card mentions, as the poll's circle knows them."""
    # ``need.people`` must join a pledge because others have pledged only with them, and ``task.by``
    # have taken a task or done it.
    people = {*(poll.need.people if poll.need else ()), *(poll.task.by if poll.task else ())}
    if poll.kind.traits.has_slots:
        people |= {answer.author for answer in tally.count.answers}
    people |= {share.host for share in poll.hosts}
    return member_names(peer, people.union(missing), tally.circle)
