"""The items of expenses in Activity: each change that somebody else made to the owner's balance.

Activity is the list of news for the *owner*, this peer's user. ``market/news.py`` calls
``expense_items`` for it, and keeps the recent ones. A *book* is a circle's bills and members.
``changes.py`` replays each bill as *steps* (a message or a change in the circle arrived), each with
its *gains* to the owner's balance. ``news_wording.py`` makes the sentences.

A bill counts without the owner's consent, so the items follow from the shares and never from posts.
Blocking or muting somebody only leaves their text out. The owner also hears of an edit of theirs
that lost, of an objection to a bill that they paid, and of any bill that charges a *leaver*, who
has left the circle and might not see it.

Two kinds of news are merged into one item:

- a *run* of bills that follow each other directly in a feed, as in an import; and
- somebody's update of Lichen or removal for good, which can change many bills. An update makes the
  shares count that waited for it. A removal *silences* the person's latest messages.

Every page asks for the items. So the news of each bill is kept for as long as the ledger holds the
same tuple of messages about it, and one more message replays only its own bill.
"""

import threading
from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from itertools import chain
from operator import attrgetter

from lichen.apps.market.expenses import books, news_wording
from lichen.apps.market.expenses.bills import Bill, named_payers
from lichen.apps.market.expenses.books import Book
from lichen.apps.market.expenses.changes import Change, Gains, Step, replay, update_changes
from lichen.apps.market.expenses.content import BillName, Message, Objection, Version
from lichen.apps.market.expenses.leavers import charged_leavers
from lichen.apps.market.expenses.timeline import Timeline, read_timeline
from lichen.apps.market.paths import expense_path, expenses_path
from lichen.feed.boxes.hidden import Hidden
from lichen.feed.statements import Statement
from lichen.sdk import ActivityItem, Circle, FeedId, MsgId, Peer, network_of
from lichen.words import Phrase

RUN_MIN = 4
"""From this many bills that concern the owner, a run is one item instead of one for each."""

_Position = tuple[FeedId, int]
"""Where a message is in the feeds: its author and sequence."""


class _Entering(Hidden, frozen=True):
    """The first version of a bill to arrive here. It may be part of a run."""

    version: Version
    item: ActivityItem | None
    """None if the owner wrote the bill, or has no part in it."""
    gains: Gains
    expected_gains: Gains
    """The gains if the shares that wait for an update of Lichen counted too."""

    @property
    def position(self) -> _Position:
        return self.version.author, self.version.sequence


class _BillNews(Hidden, frozen=True):
    """What the owner is told about one bill."""

    entering: _Entering | None
    """None if no replayed step entered the bill, as when its earliest steps are taken as one."""
    items: Sequence[ActivityItem]
    """The items other than that of the entering."""
    shared_steps: Sequence[tuple[Step, Gains]]
    """The updates, downgrades and removals.

    Each gets one item for all the bills that it changed.
    """


class BookNews:
    """Makes the items of one book, and keeps them between calls. Not safe for several threads.

    It serves as long as the timeline (when the circle's members changed) and ``hidden`` stay the
    same. After that, ``_renewed`` replaces it.
    """

    def __init__(self, book: Book, timeline: Timeline, hidden: Collection[FeedId]) -> None:
        self.book = book
        self.timeline = timeline
        self.hidden = hidden
        """The blocked and muted people."""
        self._messages: Mapping[BillName, Sequence[Message]] = {}
        """The messages of the last call. With ``_silenced``, they show what has changed since."""
        self._silenced: dict[BillName, list[Message]] = {}
        self._position_by_bill: dict[BillName, _Position] = {}
        """Where each bill's entering is in ``_enterings``."""
        self._enterings: dict[_Position, _Entering] = {}
        self._items_by_run: dict[_Position, list[ActivityItem]] = {}
        """The items of all enterings, by the position of each run's first bill."""
        self._later_news: dict[BillName, _BillNews] = {}
        """Only of the bills about which there is more to tell than their entering."""

    def items(self, book: Book, silenced: Iterable[Message]) -> list[ActivityItem]:
        """Return all items of the book in its present state, replaying only the changed bills.

        ``silenced`` are the book's messages that a removal for good has taken out.
        """
        self.book = book
        messages = book.ledger.messages
        silenced_by_bill: dict[BillName, list[Message]] = {}
        for message in silenced:
            silenced_by_bill.setdefault(message.name, []).append(message)

        changed = {name for name in messages if self._messages.get(name) is not messages[name]}
        changed |= self._messages.keys() - messages.keys()
        if silenced_by_bill != self._silenced:
            changed |= silenced_by_bill.keys() | self._silenced.keys()
        self._replay(changed, silenced_by_bill)
        self._messages = messages
        self._silenced = silenced_by_bill

        later_news = self._later_news.values()
        bill_items = chain(*self._items_by_run.values(), *(news.items for news in later_news))
        return [
            *bill_items,
            *self._items_of_shared_steps(pair for news in later_news for pair in news.shared_steps),
            *self._takeover_items(),
        ]

    def _replay(
        self, names: Iterable[BillName], silenced: Mapping[BillName, Sequence[Message]]
    ) -> None:
        """Make the news of some bills anew, and of the runs that they are in."""
        ledger = self.book.ledger
        positions = set()
        for name in names:
            self._later_news.pop(name, None)
            if outdated := self._position_by_bill.pop(name, None):
                del self._enterings[outdated]
                positions.add(outdated)
            messages = ledger.messages.get(name, ())
            news = self._news_of(ledger.bills.get(name), messages, silenced.get(name, ()))
            if news.items or news.shared_steps:
                self._later_news[name] = news
            if news.entering:
                position = self._position_by_bill[name] = news.entering.position
                self._enterings[position] = news.entering
                positions.add(position)
        self._regroup_runs(positions)

    def _regroup_runs(self, changed: Iterable[_Position]) -> None:
        """Make the items anew of the runs that changed enterings may have joined or split."""
        # The neighbours are included, since they become the ends of two runs if an entering goes.
        pending = {
            (author, sequence + offset) for author, sequence in changed for offset in (-1, 0, 1)
        }
        while pending:
            position = pending.pop()
            self._items_by_run.pop(position, None)
            run = _run_at(position, self._enterings)
            for entering in run:
                pending.discard(entering.position)
                self._items_by_run.pop(entering.position, None)
            if run:
                self._items_by_run[run[0].position] = self._run_items(run)

    def _news_of(
        self, bill: Bill | None, messages: Sequence[Message], silenced: Sequence[Message]
    ) -> _BillNews:
        """Replay one bill, and sort its steps into kinds of news.

        ``bill`` is None if no version counts, as when a removal for good has silenced them all.
        """
        owner = self.book.owner
        changes = replay(bill, messages, silenced, self.timeline, owner)
        shared_steps = [*update_changes(changes, self.timeline, owner)]
        silenced_keys = {message.key for message in silenced}
        entering = None
        items = []
        for change in changes:
            step = change.step
            if step.kind in ("removed", "voided"):
                if gains := change.gains(owner):
                    shared_steps.append((step, gains))
            # A silenced message gets no item. The item of the removal says what it has undone.
            elif bill and (step.kind == "earlier" or step.cause.key not in silenced_keys):
                item = self._change_item(bill, change)
                is_first_message = step.kind == "message" and change.old is None
                if is_first_message and isinstance(step.cause, Version):
                    entering = _Entering(
                        step.cause, item, change.gains(owner), change.expected_gains(owner)
                    )
                elif item:
                    items.append(item)
        if bill:
            items += [*self._lost_items(bill), *self._leaver_items(bill)]
        return _BillNews(entering, items, shared_steps)

    def _change_item(self, bill: Bill, change: Change) -> ActivityItem | None:
        """Return a step's item; None for the owner's own message, or if it is no news to them.

        ``bill`` is the bill as it counts today, and ``change.new`` as it was after the step.
        """
        step = change.step
        if step.kind == "message" and self._is_own(step.subject):
            return None
        # The merged earliest steps get a sentence even if the balance is as before, so a bill that
        # never concerned the owner must be left out here.
        if step.kind == "earlier" and not self._ever_names_owner(bill):
            return None
        sentence = news_wording.describe_change(change, self.book.owner, self.book.roster)
        if sentence is None or change.new is None:
            return None
        is_repayment = bill.terms.kind != "bill" and not bill.is_deleted
        # Otherwise "… paid you back" would stay in the list for a repayment that does not count.
        if is_repayment and bill.disputed and step.cause.key == bill.current.key:
            sentence = news_wording.with_dispute(sentence)
        texts = [self._note_of(change.new.last_entered)]
        if isinstance(step.cause, Objection):
            texts.append(self._note_of(step.cause))
        text = ": ".join(filter(None, texts))
        return self._item(step.kind, step.cause, step.subject, sentence, bill=bill, text=text)

    def _lost_items(self, bill: Bill) -> Iterator[ActivityItem]:
        """Yield an item for the owner's highest version that lost while people were apart."""
        own_versions = [version for version in bill.versions if self._is_own(version.author)]
        lost_keys = bill.lost_versions() if 0 < len(own_versions) < len(bill.versions) else set()
        lost = next(
            (version for version in reversed(own_versions) if version.key in lost_keys), None
        )
        if lost is None:
            return
        better = bill.versions[bill.versions.index(lost) + 1 :]
        winner = next((version for version in better if not self._is_own(version.author)), None)
        if winner:
            # On this peer, the version was overruled only once both had arrived.
            cause = max(lost, winner, key=attrgetter("received_ms"))
            yield self._item(
                f"lost {lost.key}",
                cause,
                winner.author,
                news_wording.LOST,
                bill=bill,
                text=self._note_of(lost),
            )

    def _leaver_items(self, bill: Bill) -> Iterator[ActivityItem]:
        """Yield an item for each leaver whom the bill has charged since they left."""
        version = bill.current
        payers = named_payers(bill.versions, self.book.roster)
        # ``charged_leavers`` counts the bill again, which most bills do not need.
        may_charge = any(
            version.claimed_ms > departure.claimed_ms or version.received_ms > departure.received_ms
            for leaver, departure in self.timeline.departures.items()
            if leaver in payers or leaver in bill.counted
        )
        if not may_charge:
            return
        for leaver in charged_leavers(self.book, bill):
            # A leaver who still reads the circle gets the item of their changed balance.
            if leaver != self.book.owner:
                text = self._note_of(bill.last_entered)
                is_repaid = bill.terms.kind == "payment" and leaver in bill.counted
                sentence = news_wording.OVERPAID if is_repaid else news_wording.CHARGED
                yield self._item("charged", version, leaver, sentence, bill=bill, text=text)

    def _run_items(self, run: Sequence[_Entering]) -> list[ActivityItem]:
        """Return the items of a run: one for each bill that concerns the owner, or one for all."""
        items = [entering.item for entering in run if entering.item]
        if len(items) < RUN_MIN:
            return items
        effect = news_wording.describe_effect(
            _sum_of_gains(entering.gains for entering in run),
            _sum_of_gains(entering.expected_gains for entering in run),
        )
        # An import can arrive in parts. With the last bill as its cause, each part is news.
        last = next(entering.version for entering in reversed(run) if entering.item)
        return [self._item("run", last, last.author, news_wording.describe_run(len(items), effect))]

    def _items_of_shared_steps(self, steps: Iterable[tuple[Step, Gains]]) -> Iterator[ActivityItem]:
        """Yield one item for each update, downgrade or removal, with its gains in all bills.

        The repayments that a removal voids get their own. A step whose gains cancel out gets none.
        """
        by_cause: dict[tuple[str, MsgId, FeedId], tuple[Step, list[Gains]]] = {}
        for step, gains in steps:
            cause = step.kind, step.cause.key, step.subject
            by_cause.setdefault(cause, (step, []))[1].append(gains)
        for step, all_gains in by_cause.values():
            if effect := news_wording.describe_effect(_sum_of_gains(all_gains), {}):
                owner = self.book.owner
                if step.kind == "voided":
                    sentence = news_wording.describe_voided(step, owner, len(all_gains), effect)
                else:
                    sentence = news_wording.describe_circle_step(step, owner, effect)
                yield self._item(step.kind, step.cause, step.subject, sentence)

    def _takeover_items(self) -> Iterator[ActivityItem]:
        """Yield an item if the owner's key replaced an earlier one when there were bills."""
        entry = self.timeline.takeovers.get(self.book.owner)
        if entry is None:
            return
        enterings = self._enterings.values()
        # The authors' clocks decide, and not the arrival: a new key that was admitted in the old
        # one's place gets the bills only afterwards.
        if any(entering.version.claimed_ms <= entry.claimed_ms for entering in enterings):
            yield self._item("takeover", entry, entry.author, news_wording.TAKEN_OVER)

    def _item(
        self,
        kind: str,
        cause: Message | Statement,
        subject: FeedId,
        sentence: Phrase,
        *,
        bill: Bill | None = None,
        text: str = "",
    ) -> ActivityItem:
        """Return an item that leads to a bill, or without one to the overview.

        ``cause`` is the message whose arrival made the news, and ``subject`` is who ``{name}`` in
        the sentence stands for. Read marks refer to the id, so the same news must get the same id
        each time.

        For a new bill, ``author`` and ``message`` equal the author and the card of its post in the
        chat. Activity then leaves that post out of notifications.
        """
        home = self.book.home
        about = "/".join(bill.name) if bill else self.book.id
        return ActivityItem(
            id=f"expenses {kind} {cause.key} {subject} {about}",
            message=cause.key,
            author=subject,
            sentence=sentence,
            text=" · ".join(filter(None, (text, home.name))),
            path=expense_path(bill.first.key) if bill else expenses_path(home.id),
            at_ms=cause.received_ms,
            is_private=True,
        )

    def _is_own(self, key: FeedId) -> bool:
        """Return whether a key is the owner's present one, or an earlier one."""
        return self.book.roster.person_by_key.get(key) == self.book.owner

    def _ever_names_owner(self, bill: Bill) -> bool:
        people = self.book.roster.person_by_tag
        own_tags = {tag for tag, person in people.items() if person == self.book.owner}
        has_share = any(version.terms.weights.keys() & own_tags for version in bill.versions)
        return has_share or self.book.owner in named_payers(bill.versions, self.book.roster)

    def _note_of(self, message: Message) -> str:
        """Return a message's note; empty if the owner blocks or mutes its author."""
        if message.author in self.hidden:
            return ""
        return message.note if isinstance(message, Objection) else message.terms.note


class _Memory:
    """The news of one peer's books, by the id of each book."""

    def __init__(self, _peer: Peer) -> None:
        self.lock = threading.Lock()
        self.by_book: dict[MsgId, BookNews] = {}


def expense_items(peer: Peer) -> list[ActivityItem]:
    """Return the items of all the owner's books, of any age. Blocking."""
    hidden = network_of(peer, peer.id).hidden
    memory = peer.shared(_Memory)
    items = []
    with memory.lock:
        # A key that was replaced has no balance any more.
        for book in (book for book in books.own_books(peer) if book.owner == peer.id):
            news = memory.by_book.get(book.id)
            # ``books.py`` makes a new tuple of circles whenever any circle may have changed.
            if news is None or news.book.circles is not book.circles or news.hidden != hidden:
                in_group = peer.circles.in_group(book.home.readers)
                news = memory.by_book[book.id] = _renewed(news, book, in_group, hidden)
            items += news.items(book, books.silenced_messages(peer, book))
    return items


def _renewed(
    news: BookNews | None, book: Book, in_group: Sequence[Circle], hidden: Collection[FeedId]
) -> BookNews:
    """Return the ``BookNews`` to use after a change in any circle, or in who is hidden.

    That is ``news`` itself if its items still hold, and otherwise an empty one. The items contain
    the id and name of the book's ``home`` circle, so those must be the same too.
    """
    timeline = read_timeline(book.roster, book.circles, in_group)
    if news is None or (news.timeline, news.hidden) != (timeline, hidden):
        return BookNews(book, timeline, hidden)
    old_home = news.book.home
    is_same_home = (old_home.id, old_home.name) == (book.home.id, book.home.name)
    return news if is_same_home else BookNews(book, timeline, hidden)


def _run_at(position: _Position, enterings: Mapping[_Position, _Entering]) -> list[_Entering]:
    """Return the run that includes a position; empty if no bill was entered there.

    A bill that is entered by itself is followed by its post in the chat, so it ends a run. An
    import posts only once, after its last bill.
    """
    if position not in enterings:
        return []
    author, sequence = position
    while (author, sequence - 1) in enterings:
        sequence -= 1
    run = []
    while entering := enterings.get((author, sequence)):
        run.append(entering)
        sequence += 1
    return run


def _sum_of_gains(all_gains: Iterable[Gains]) -> Gains:
    total: Counter[str] = Counter()
    for gains in all_gains:
        for unit, gain in gains.items():
            total[unit] += gain
    return {unit: gain for unit, gain in total.items() if gain}
