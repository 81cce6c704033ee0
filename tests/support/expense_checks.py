"""What must hold in every story of expenses. Each check takes a seed, which a failure prints."""

from collections.abc import Iterable
from decimal import Decimal
from random import Random

from expense_circles import History
from expense_count import Debts, balances_of, count_debts
from expense_stories import UNITS, People, Story, Written, random_people

from lichen.apps.market.expenses.bills import divide
from lichen.apps.market.expenses.content import Envelope, Message, parse_message, tag_of
from lichen.apps.market.expenses.ledger import Ledger
from lichen.apps.market.expenses.roster import Roster, read_roster, roster_of
from lichen.feed.circles import read_circle
from lichen.feed.message import FeedId
from lichen.feed.shared_expenses import sharing_circles


def parsed(messages: Iterable[Written]) -> list[Message]:
    """Return the messages that a peer takes for valid."""
    valid = []
    for written in messages:
        envelope = Envelope(
            key=written.key,
            author=written.author,
            sequence=written.sequence,
            claimed_ms=0,
            received_ms=0,
        )
        message = parse_message(written.content, envelope)
        assert (message is not None) == written.is_valid, written.content
        valid += [message] if message else []
    return valid


def check_balances(seed: int) -> None:
    """Any order and batching gives the balances of the second count, and the same plan."""
    rng, people, story, ledger = _begin(seed)
    _assert_counted(ledger, people, story.messages, seed)
    rest = rng.sample(story.messages, len(story.messages))
    arrived: list[Written] = []
    other = Ledger(ledger.roster)
    halfway = other, arrived
    while rest:
        size = rng.choice([1, 1, 2, 9])
        other = other.with_messages(parsed(rest[:size]))
        arrived, rest = arrived + rest[:size], rest[size:]
        if len(rest) > len(arrived):
            halfway = other, arrived
    _assert_counted(other, people, story.messages, seed)
    _assert_counted(halfway[0], people, halfway[1], seed)  # later batches have not changed it
    assert other.awaited == ledger.awaited, seed
    assert all(other.plan(unit) == ledger.plan(unit) for unit in UNITS), seed


def check_shares(seed: int) -> None:
    """The parts of a total add up to it, and none is a whole coin from its exact value."""
    for bill in _begin(seed)[3].bills.values():
        terms = bill.terms
        parts = divide(terms)
        total = int(terms.value * 1000)
        coin = 10 ** (3 - len(terms.total.partition(".")[2]))
        all_weights = sum(terms.weights.values())
        assert sum(parts.values()) == total, seed
        for tag, weight in terms.weights.items():
            assert parts[tag] % coin == 0, seed
            assert abs(parts[tag] * all_weights - total * weight) < coin * all_weights, seed


def check_objections(seed: int) -> None:
    """Everybody can bring their own balance to zero."""
    _rng, people, story, ledger = _begin(seed)
    for person in sorted({*people.person_by_key.values()}):
        objection = {"type": "market/bill-objection", "objects": True}
        objections = [
            story.write(person, objection | name._asdict())
            for name, bill in ledger.bills.items()
            if person == bill.payer or person in bill.shares
        ]
        after = ledger.with_messages(parsed(objections))
        assert not any(person in after.balances(unit) for unit in UNITS), seed


def check_plan(seed: int) -> None:
    """The plan is short, spares others a leaver's debt, holds while people pay, and ends at 0."""
    rng, people, story, ledger = _begin(seed)
    debts = count_debts(people, story.messages)
    for unit in UNITS:
        plan = dict(ledger.plan(unit))
        uneven = ledger.balances(unit).keys()
        if uneven and uneven <= people.present:
            assert len(plan) < len(uneven), seed
        leavers = {*people.person_by_key.values()} - people.present
        if not any(_owed(debts, unit, leaver, other) for leaver in leavers for other in leavers):
            for (debtor, creditor), amount in plan.items():
                if leavers & {debtor, creditor}:
                    assert amount <= _owed(debts, unit, debtor, creditor), seed

        while plan:
            (debtor, creditor), due = rng.choice(sorted(plan.items()))
            amount = rng.choice([due, due, rng.randint(1, due)])
            payment = {
                "type": "market/bill",
                "payer": tag_of(debtor),
                "id": f"p{len(story.messages)}",
                "version": 1,
                "unit": unit,
                "total": str(Decimal(amount).scaleb(-3)),
                "date": f"2027-01-0{rng.randint(1, 9)}",
                "shares": {tag_of(creditor): 1},
                "kind": rng.choice(["payment", "waiver"]),
            }
            author = rng.choice([debtor, creditor])
            ledger = ledger.with_messages(parsed([story.write(author, payment)]))
            plan[debtor, creditor] -= amount
            plan = {pair: rest for pair, rest in plan.items() if rest}
            assert ledger.plan(unit) == plan, seed
        assert ledger.balances(unit) == {}, seed


def check_continuations(seed: int) -> None:
    """The minutes give each circle the expected people, and so the expected balances."""
    rng = Random(seed)
    history = History(rng)
    statements = rng.sample(history.log.statements, len(history.log.statements))
    circles = {street.id: read_circle(street.id, statements) for street in history.streets}
    undone = {street.id for street in history.streets if history.is_undone(street)}
    story = Story(rng, sorted({key for street in history.streets for key in street.ever_members}))
    for street in history.streets:
        in_group = [c for c in circles.values() if c and c.group == street.group]
        rng.shuffle(in_group)
        sharing = sharing_circles(next(c for c in in_group if c.id == street.id), in_group)
        expected = [other.id for other in history.sharing(street)]
        assert sharing[0].id == expected[0], seed
        assert sorted(circle.id for circle in sharing) == sorted(expected), seed

        roster = read_roster(sharing, undone)
        people = history.people(street)
        assert _people_of(roster) == people, seed
        if street.id == expected[0]:
            ledger = Ledger(roster).with_messages(parsed(story.messages))
            _assert_counted(ledger, people, story.messages, seed)


CHECKS = (check_balances, check_shares, check_objections, check_plan, check_continuations)


def _begin(seed: int) -> tuple[Random, People, Story, Ledger]:
    rng = Random(seed)
    people, replacements = random_people(rng)
    roster = roster_of(
        people.person_by_key,
        replacements=replacements,
        present=people.present,
        updated=people.updated,
    )
    story = Story(rng, [*people.person_by_key])
    return rng, people, story, Ledger(roster).with_messages(parsed(story.messages))


def _assert_counted(ledger: Ledger, people: People, messages: list[Written], seed: int) -> None:
    debts = count_debts(people, messages)
    for unit in UNITS:
        assert ledger.balances(unit) == balances_of(debts, unit), seed


def _people_of(roster: Roster) -> People:
    return People(dict(roster.person_by_key), set(roster.present), set(roster.updated))


def _owed(debts: Debts, unit: str, debtor: FeedId, creditor: FeedId) -> int:
    return debts.get((unit, debtor, creditor), 0) - debts.get((unit, creditor, debtor), 0)
