"""Random stories on the rules alone: a changed balance means a new item, at a bounded cost."""

import random
import subprocess
import sys
from types import SimpleNamespace
from typing import Any

import pytest
from msgspec.structs import replace

from lichen.apps.market.expenses import changes
from lichen.apps.market.expenses.books import Book
from lichen.apps.market.expenses.content import (
    BillName,
    Message,
    Objection,
    Terms,
    Version,
    tag_of,
)
from lichen.apps.market.expenses.ledger import Ledger
from lichen.apps.market.expenses.news import BookNews
from lichen.apps.market.expenses.roster import roster_of
from lichen.apps.market.expenses.timeline import Timeline
from lichen.feed.statements import Statement
from lichen.sdk import ActivityItem, FeedId, MsgId

pytestmark = pytest.mark.slow


PEOPLE = [FeedId(f"@{letter * 43}=.ed25519") for letter in "ABCDE"]
OWNER, BEA = PEOPLE[:2]
CIRCLE: Any = SimpleNamespace(
    id=MsgId(f"%{'c' * 43}=.sha256"),
    name="Trip",
    notice_of=lambda _leaver: None,
    minutes=(),
)


class Story:
    """What has arrived at the owner's peer, and the Activity that is made from it."""

    def __init__(self, updated: list[FeedId] = PEOPLE) -> None:
        self.now = 0
        self.sequences = dict.fromkeys(PEOPLE, 0)
        self.messages: list[Message] = []
        self.silenced: list[Message] = []
        self.updates = {person: self.statement(person) for person in updated}
        self.departures: dict[FeedId, Statement] = {}
        self.returns: dict[FeedId, Statement] = {}
        self.removals: dict[FeedId, Statement] = {}
        self.recount()

    def envelope(self, author: FeedId) -> dict[str, Any]:
        self.now += 1
        self.sequences[author] += 1
        times = {"claimed_ms": self.now, "received_ms": self.now}
        key = f"%{self.now:042}A=.sha256"
        return {"key": key, "author": author, "sequence": self.sequences[author], **times}

    def statement(self, author: FeedId) -> Statement:
        return Statement(**self.envelope(author), content={})

    def recount(self) -> None:
        present = [person for person in PEOPLE if person not in self.departures]
        roster = roster_of(PEOPLE, replacements=[], present=present, updated=self.updates)
        self.book = Book((CIRCLE,), CIRCLE, Ledger(roster).with_messages(self.messages), OWNER)
        timeline = Timeline(
            roster=roster,
            updates=dict(self.updates),
            downgrades={},
            departures=dict(self.departures),
            returns=dict(self.returns),
            takeovers={},
            removals=dict(self.removals),
        )
        self.news = BookNews(self.book, timeline, hidden=())

    def receive(self, *messages: Message) -> None:
        self.messages += messages
        self.book = Book((CIRCLE,), CIRCLE, self.book.ledger.with_messages(messages), OWNER)

    def version(self, author: FeedId, name: BillName, number: int, **fields: Any) -> Version:
        usual = {"unit": "EUR", "total": "6.00", "weights": {tag_of(OWNER): 1}}
        terms = Terms(date="2027-01-01", **usual | fields)
        return Version(**self.envelope(author), name=name, number=number, terms=terms)

    def items(self) -> dict[str, ActivityItem]:
        items = self.news.items(self.book, self.silenced)
        assert len({item.id for item in items}) == len(items)
        return {item.id: item for item in items}

    def balance(self) -> list[int]:
        return [self.book.ledger.balances(unit).get(OWNER, 0) for unit in ("EUR", "JPY")]

    def random_step(self, dice: random.Random) -> bool:
        """Let something happen, and return whether the owner wrote it."""
        person = dice.choice([person for person in PEOPLE if person not in self.removals])
        name = BillName(tag_of(dice.choice(PEOPLE[:3])), dice.choice("ab"))
        roll = dice.random()
        if roll < 0.5:
            sharers = dice.sample(PEOPLE, dice.randint(1, 4))
            fields = {
                "unit": dice.choice(["EUR", "EUR", "JPY"]),
                "total": dice.choice(["0", "-4.00", "9.00", "30.00", "7.77"]),
                "weights": {tag_of(sharer): dice.randint(1, 2) for sharer in sharers},
                "kind": dice.choice(["bill", "bill", "payment", "waiver"]),
                "paid_by": dice.choice([None, None, tag_of(dice.choice(PEOPLE))]),
            }
            self.receive(self.version(person, name, dice.randint(1, 5), **fields))
        elif roll < 0.8:
            leaver = dice.choice([None, tag_of(dice.choice(PEOPLE))])
            stance = {"objects": dice.random() < 0.7, "for_leaver": leaver}
            self.receive(Objection(**self.envelope(person), name=name, **stance))
        else:
            self._change_circle(dice, person)
            return False
        return person == OWNER

    def _change_circle(self, dice: random.Random, person: FeedId) -> None:
        if person not in self.updates:
            self.updates[person] = self.statement(person)
        elif person != OWNER and dice.random() < 0.2:
            self.removals[person] = self.statement(OWNER)
            self.departures.setdefault(person, self.removals[person])
            self.returns.pop(person, None)
            self.silenced += [message for message in self.messages if message.author == person][-3:]
            self.messages = [message for message in self.messages if message not in self.silenced]
        elif self.departures.pop(person, None):
            self.returns[person] = self.statement(person)
        else:
            self.returns.pop(person, None)
            self.departures[person] = self.statement(person)
        self.recount()


@pytest.mark.parametrize("steps_max", [3, changes.STEPS_MAX])
def test_a_changed_balance_means_a_new_item(
    steps_max: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(changes, "STEPS_MAX", steps_max)
    changed = 0
    for seed in range(30):
        dice = random.Random(seed)
        story = Story(dice.sample(PEOPLE, 3))
        seen: set[str] = set()
        for _ in range(50):
            before = story.balance()
            is_own = story.random_step(dice)
            items = story.items()
            afresh = BookNews(story.book, story.news.timeline, hidden=())
            assert items == {item.id: item for item in afresh.items(story.book, story.silenced)}
            if story.balance() != before and not is_own:
                changed += 1
                assert items.keys() - seen, f"seed {seed}, time {story.now}"
            seen |= items.keys()
    assert changed > 100


def test_an_update_is_one_item_for_all_shares_that_waited() -> None:
    story = Story(updated=[OWNER])
    for bill_id in "ab":
        name = BillName(tag_of(OWNER), bill_id)
        story.receive(story.version(OWNER, name, 1, weights={tag_of(BEA): 1}))
    assert story.items() == {}
    story.updates[BEA] = story.statement(BEA)
    story.recount()
    assert [item.sentence for item in story.items().values()] == [
        "{name} has updated Lichen, so waiting shares count: your balance goes up by 12.00 EUR"
    ]


@pytest.mark.parametrize("late", [OWNER, BEA])
def test_an_update_does_not_tell_an_amount_twice(late: FeedId) -> None:
    story = Story(updated=[person for person in PEOPLE if person != late])
    name = BillName(tag_of(OWNER), "a")
    story.receive(story.version(PEOPLE[2], name, 1, weights={tag_of(BEA): 1}))
    story.updates[late] = story.statement(late)
    story.recount()
    sentences = [item.sentence for item in story.items().values()]
    assert len(sentences) == 2
    assert sum(": your balance goes up by 6.00" in sentence for sentence in sentences) == 1


def test_feeds_that_arrive_in_another_order() -> None:
    story = Story(updated=[BEA])
    request = replace(story.statement(OWNER), content={"joined": True})
    story.receive(story.version(BEA, BillName(tag_of(BEA), "a"), 3))
    story.updates[OWNER] = replace(request, received_ms=story.now + 1)
    story.recount()
    (item,) = story.items().values()
    assert item.sentence == "{name} changed a bill: your share is now 6.00 EUR"


@pytest.fixture
def counts(monkeypatch: pytest.MonkeyPatch) -> list[object]:
    """Record each time that Activity counts a bill."""
    calls: list[object] = []
    count_bill = changes.count_bill
    monkeypatch.setattr(changes, "count_bill", lambda *args: calls.append(0) or count_bill(*args))
    return calls


def test_a_flood_of_messages_hides_no_change_and_is_not_replayed(counts: list[object]) -> None:
    story = Story()
    name = BillName(tag_of(BEA), "a")
    story.receive(*(story.version(BEA, name, number) for number in range(1, 1000)))
    assert [item.sentence for item in story.items().values()] == [
        "A bill was changed many times: your balance goes down by 6.00 EUR"
    ]
    assert len(counts) == changes.STEPS_MAX


def test_one_more_message_replays_only_its_bill(counts: list[object]) -> None:
    story = Story()
    names = [BillName(tag_of(BEA), str(number)) for number in range(50)]
    story.receive(*(story.version(BEA, name, number) for name in names for number in (1, 2)))
    story.items()
    counts.clear()
    story.receive(story.version(BEA, names[0], 3, total="9.00"))
    assert len(story.items()) == 51
    assert len(counts) == 3


def test_the_hook_does_not_import_the_rules() -> None:
    code = "import sys, lichen.apps.market.news; print(*sys.modules)"
    loaded = subprocess.run(
        [sys.executable, "-c", code], capture_output=True, text=True, check=True
    )
    assert "lichen.apps.market.expenses.view" in loaded.stdout.split()
    assert "lichen.apps.market.expenses.bills" not in loaded.stdout.split()


def test_shares_wait_again_for_a_new_key_with_an_old_program() -> None:
    story = Story(updated=[OWNER])
    story.receive(story.version(BEA, BillName(tag_of(BEA), "a"), 1))
    timeline = replace(story.news.timeline, downgrades={BEA: story.statement(OWNER)})
    *_, item = BookNews(story.book, timeline, hidden=()).items(story.book, [])
    assert (
        item.sentence == "Shares wait until {name} updates Lichen: your balance goes up by 6.00 EUR"
    )
