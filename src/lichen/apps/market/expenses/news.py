"""The items of expenses in Activity: each change that somebody else made to the owner's balance.

A bill counts without the owner's consent, so the items follow from the shares and never from posts.
Blocking or muting somebody only leaves their text out. The owner also hears of an edit of theirs
that lost, of an objection to a bill that they paid, and of any bill that charges a leaver.

Every page asks for the items. So the news of each bill is kept for as long as the ledger holds the
same ``Bill`` object, and one more message replays only its own bill.
"""

import threading
from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from itertools import chain
from operator import attrgetter

from msgspec.structs import replace

from lichen.apps.market.app import expense_path, expenses_path
from lichen.apps.market.expenses import books, news_wording
from lichen.apps.market.expenses.bills import Bill
from lichen.apps.market.expenses.books import Book
from lichen.apps.market.expenses.changes import Change, Gains, Step, replay, update_changes
from lichen.apps.market.expenses.content import BillName, Message, Objection, Version, derived_id
from lichen.apps.market.expenses.leavers import charged_leavers
from lichen.apps.market.expenses.timeline import Timeline, read_timeline
from lichen.feed.boxes.hidden import Hidden
from lichen.feed.statements import Statement
from lichen.sdk import ActivityItem, Circle, FeedId, MsgId, Peer, network_of
from lichen.words import Phrase

RUN_MIN = 4
"""So many new bills with the owner are one item, if their author wrote nothing else in between."""

_Place = tuple[FeedId, int]
"""A message's author and sequence."""


class _Entering(Hidden, frozen=True):
    """The arrival of a bill's first message, which may be part of an import."""

    version: Version
    item: ActivityItem | None
    """None if the owner wrote the bill, or has no part in it."""
    gains: Gains
    expected_gains: Gains

    @property
    def place(self) -> _Place:
        return self.version.author, self.version.sequence


class _Deletion(Hidden, frozen=True):
    """A version that deleted a bill. A change of the payer begins with one."""

    change: Change
    item: ActivityItem
    successor_id: str
    """The id that the bill has with another payer."""


class _BillNews(Hidden, frozen=True):
    """What the owner is told about one bill."""

    entering: _Entering | None
    items: Sequence[ActivityItem]
    shared_steps: Sequence[tuple[Step, Gains]]
    """The updates and removals. Each changes many bills, and gets one item for all of them."""
    deletion: _Deletion | None


class BookNews:
    """Makes the items of one book again and again. Only one thread at a time may use it."""

    def __init__(self, book: Book, timeline: Timeline, hidden: Collection[FeedId]) -> None:
        self.book = book
        self.timeline = timeline
        self.hidden = hidden
        """The blocked and muted people."""
        self._bills: Mapping[BillName, Bill] = {}
        self._silenced: dict[BillName, list[Message]] = {}
        self._places: dict[BillName, _Place] = {}
        self._enterings: dict[_Place, _Entering] = {}
        self._items_by_run: dict[_Place, list[ActivityItem]] = {}
        """By the place of each run's first bill."""
        self._later_news: dict[BillName, _BillNews] = {}
        """Only of the bills about which there is more to tell than their entering."""

    def items(self, book: Book, silenced: Iterable[Message]) -> list[ActivityItem]:
        """Return the items of a later state of the book, which must have the same timeline."""
        self.book = book
        bills = book.ledger.bills
        silenced_by_bill: dict[BillName, list[Message]] = {}
        for message in silenced:
            silenced_by_bill.setdefault(message.name, []).append(message)

        changed = {name for name, bill in bills.items() if self._bills.get(name) is not bill}
        changed |= self._bills.keys() - bills.keys()
        if silenced_by_bill != self._silenced:
            changed |= silenced_by_bill.keys() | self._silenced.keys()
        self._replay(changed, silenced_by_bill)
        self._bills = bills
        self._silenced = silenced_by_bill

        later_news = self._later_news.values()
        bill_items = chain(*self._items_by_run.values(), *(news.items for news in later_news))
        deletions = (news.deletion for news in later_news if news.deletion)
        return [
            *self._with_new_payers(bill_items, deletions),
            *self._shared_items(pair for news in later_news for pair in news.shared_steps),
            *self._takeover_items(),
        ]

    def _with_new_payers(
        self, items: Iterable[ActivityItem], deletions: Iterable[_Deletion]
    ) -> Iterable[ActivityItem]:
        """Return the items, with one instead of two for each change of a bill's payer."""
        by_id = {item.id: item for item in items}
        owner = self.book.owner
        for deletion in deletions:
            change = deletion.change
            cause = change.step.cause
            entering = self._enterings.get((cause.author, cause.sequence + 1))
            if entering is None or entering.version.name.id != deletion.successor_id:
                continue
            if entering.item and entering.item.id in by_id:
                effect = news_wording.describe_effect(
                    _added_up([change.gains(owner), entering.gains]),
                    _added_up([change.expected_gains(owner), entering.expected_gains]),
                )
                sentence = news_wording.describe_new_payer(effect)
                by_id[entering.item.id] = replace(entering.item, sentence=sentence)
                by_id.pop(deletion.item.id, None)
        return by_id.values()

    def _replay(
        self, names: Iterable[BillName], silenced: Mapping[BillName, Sequence[Message]]
    ) -> None:
        """Make the news of some bills anew, and of the runs that they are in."""
        ledger = self.book.ledger
        places = set()
        for name in names:
            self._later_news.pop(name, None)
            if outdated := self._places.pop(name, None):
                del self._enterings[outdated]
                places.add(outdated)
            messages = ledger.messages.get(name, ())
            news = self._news_of(ledger.bills.get(name), messages, silenced.get(name, ()))
            if news.items or news.shared_steps:
                self._later_news[name] = news
            if news.entering:
                place = self._places[name] = news.entering.place
                self._enterings[place] = news.entering
                places.add(place)
        self._regroup(places)

    def _regroup(self, changed: Iterable[_Place]) -> None:
        """Make the items of the runs anew that a change at some places may join or split."""
        pending = {(author, sequence + step) for author, sequence in changed for step in (-1, 0, 1)}
        while pending:
            place = pending.pop()
            self._items_by_run.pop(place, None)
            run = _run_at(place, self._enterings)
            for entering in run:
                pending.discard(entering.place)
                self._items_by_run.pop(entering.place, None)
            if run:
                self._items_by_run[run[0].place] = self._run_items(run)

    def _news_of(
        self, bill: Bill | None, messages: Sequence[Message], silenced: Sequence[Message]
    ) -> _BillNews:
        owner = self.book.owner
        changes = replay(bill, messages, silenced, self.timeline, owner)
        shared_steps = [*update_changes(changes, self.timeline, owner)]
        silenced_keys = {message.key for message in silenced}
        entering = None
        deletion = None
        items = []
        for change in changes:
            step = change.step
            if step.kind == "removed":
                shared_steps.append((step, change.gains(owner)))
            elif bill and (step.kind == "earlier" or step.cause.key not in silenced_keys):
                item = self._change_item(bill, change)
                if (
                    step.kind == "message"
                    and change.old is None
                    and isinstance(step.cause, Version)
                ):
                    gains = change.gains(owner), change.expected_gains(owner)
                    entering = _Entering(step.cause, item, *gains)
                elif item:
                    items.append(item)
                    if change.new and change.new.is_deleted:
                        successor_id = derived_id(*bill.name, change.new.last_entered.number)
                        deletion = _Deletion(change, item, successor_id)
        if bill:
            items += [*self._lost_items(bill), *self._leaver_items(bill)]
        return _BillNews(entering, items, shared_steps, deletion)

    def _change_item(self, bill: Bill, change: Change) -> ActivityItem | None:
        step = change.step
        if step.kind == "message" and self._is_own(step.subject):
            return None
        if step.kind == "earlier" and not self._ever_names_owner(bill):
            return None
        sentence = news_wording.describe_change(change, self.book.owner, self.book.roster)
        if sentence is None or change.new is None:
            return None
        is_repayment = bill.terms.kind != "bill" and not bill.is_deleted
        if is_repayment and bill.disputed and step.cause.key == bill.current.key:
            sentence = news_wording.with_dispute(sentence)
        texts = [self._note_of(change.new.last_entered)]
        if isinstance(step.cause, Objection):
            texts.append(self._note_of(step.cause))
        text = ": ".join(filter(None, texts))
        return self._item(step.kind, step.cause, step.subject, sentence, bill=bill, text=text)

    def _lost_items(self, bill: Bill) -> Iterator[ActivityItem]:
        """Yield an item for the owner's best version that lost while people were apart."""
        own = [version for version in bill.versions if self._is_own(version.author)]
        lost_keys = bill.lost_versions() if 0 < len(own) < len(bill.versions) else set()
        lost = next((version for version in reversed(own) if version.key in lost_keys), None)
        if lost is None:
            return
        better = bill.versions[bill.versions.index(lost) + 1 :]
        winner = next((version for version in better if not self._is_own(version.author)), None)
        if winner:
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
        # ``charged_leavers`` counts the bill again, which most bills do not need.
        may_charge = any(
            version.claimed_ms > departure.claimed_ms or version.received_ms > departure.received_ms
            for leaver, departure in self.timeline.departures.items()
            if leaver == bill.payer or leaver in bill.counted
        )
        for leaver in charged_leavers(self.book, bill) if may_charge else ():
            # A leaver who still reads the circle gets the item of their changed balance.
            if leaver != self.book.owner:
                text = self._note_of(bill.last_entered)
                sentence = news_wording.CHARGED
                yield self._item("charged", version, leaver, sentence, bill=bill, text=text)

    def _run_items(self, run: Sequence[_Entering]) -> list[ActivityItem]:
        items = [entering.item for entering in run if entering.item]
        if len(items) < RUN_MIN:
            return items
        effect = news_wording.describe_effect(
            _added_up(entering.gains for entering in run),
            _added_up(entering.expected_gains for entering in run),
        )
        # An import can arrive in parts. With the last bill as its cause, each part is news.
        last = next(entering.version for entering in reversed(run) if entering.item)
        return [self._item("run", last, last.author, news_wording.describe_run(len(items), effect))]

    def _shared_items(self, steps: Iterable[tuple[Step, Gains]]) -> Iterator[ActivityItem]:
        by_cause: dict[tuple[str, MsgId, FeedId], tuple[Step, list[Gains]]] = {}
        for step, gains in steps:
            cause = step.kind, step.cause.key, step.subject
            by_cause.setdefault(cause, (step, []))[1].append(gains)
        for step, all_gains in by_cause.values():
            if effect := news_wording.describe_effect(_added_up(all_gains), {}):
                sentence = news_wording.describe_circle_step(step, self.book.owner, effect)
                yield self._item(step.kind, step.cause, step.subject, sentence)

    def _takeover_items(self) -> Iterator[ActivityItem]:
        entry = self.timeline.takeovers.get(self.book.owner)
        if entry is None:
            return
        enterings = self._enterings.values()
        # A new key that was admitted in the old one's place gets the bills only afterwards.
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
        return self.book.roster.person_by_key.get(key) == self.book.owner

    def _ever_names_owner(self, bill: Bill) -> bool:
        people = self.book.roster.person_by_tag
        own_tags = {tag for tag, person in people.items() if person == self.book.owner}
        has_share = any(version.terms.weights.keys() & own_tags for version in bill.versions)
        return has_share or bill.payer == self.book.owner

    def _note_of(self, message: Message) -> str:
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
            if news is None or news.book.circles is not book.circles or news.hidden != hidden:
                in_group = peer.circles.in_group(book.home.readers)
                news = memory.by_book[book.id] = _renewed(news, book, in_group, hidden)
            items += news.items(book, books.silenced_messages(peer, book))
    return items


def _renewed(
    news: BookNews | None, book: Book, in_group: Sequence[Circle], hidden: Collection[FeedId]
) -> BookNews:
    """Return the news of a book after a change in any circle: the same, if it is unaffected."""
    timeline = read_timeline(book.roster, book.circles, in_group)
    if news is None or (news.timeline, news.hidden) != (timeline, hidden):
        return BookNews(book, timeline, hidden)
    old_home = news.book.home
    is_same_home = (old_home.id, old_home.name) == (book.home.id, book.home.name)
    return news if is_same_home else BookNews(book, timeline, hidden)


def _run_at(place: _Place, enterings: Mapping[_Place, _Entering]) -> list[_Entering]:
    """Return the *run* that includes a place: the bills that follow each other directly in a feed.

    A bill that is entered by itself is followed by its post, so it ends a run.
    """
    if place not in enterings:
        return []
    author, sequence = place
    while (author, sequence - 1) in enterings:
        sequence -= 1
    run = []
    while entering := enterings.get((author, sequence)):
        run.append(entering)
        sequence += 1
    return run


def _added_up(all_gains: Iterable[Gains]) -> Gains:
    total: Counter[str] = Counter()
    for gains in all_gains:
        for unit, gain in gains.items():
            total[unit] += gain
    return {unit: gain for unit, gain in total.items() if gain}
