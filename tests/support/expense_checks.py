"""What must hold in every story of expenses. Each check takes a seed, which a failure prints."""

from collections import defaultdict
from collections.abc import Iterable
from decimal import Decimal
from random import Random

from expense_circles import History
from expense_count import Debts, balances_of, count_debts
from expense_stories import UNITS, People, Story, Written, random_people
from msgspec.structs import replace

from lichen.apps.market.expenses.bills import divide
from lichen.apps.market.expenses.content import (
    Envelope,
    Message,
    encode_message,
    parse_message,
    tag_of,
)
from lichen.apps.market.expenses.ledger import Ledger
from lichen.apps.market.expenses.roster import Roster, read_roster, roster_of
from lichen.feed.circles import read_circle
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


def check_credit(seed: int) -> None:
    """Nobody else's version takes a bill from a first payer who has written and kept it."""
    rng, people, story, ledger = _begin(seed)
    for name, bill in ledger.bills.items():
        first_payer = ledger.roster.person_by_tag[name.payer]
        others = [key for key, person in people.person_by_key.items() if person != first_payer]
        author = people.person_by_key[bill.current.author]
        if author == bill.payer == first_payer and not bill.is_deleted:
            thief = rng.choice(others)
            claim = encode_message(bill.current) | {"paidBy": tag_of(thief)}
            claims = [story.write(thief, claim | {"version": number}) for number in (1, 2, 99)]
            assert ledger.with_messages(parsed(claims)).bills[name].current == bill.current, seed


def check_plan(seed: int) -> None:
    """People settle up, enter more bills, and settle up again. Some may leave in between.

    Each plan is short, asks nothing beyond a balance, holds while people pay, and ends at zero.
    """
    rng, people, story, ledger = _begin(seed)
    for unit in UNITS:
        ledger = _settle_up(ledger, unit, story, rng, seed)
    # An objection for somebody holds once they leave, which would open a settled bill again.
    named_tags = {message.content.get("for") for message in story.messages if message.is_valid}
    objected_for = {ledger.roster.person_by_tag.get(tag or "") for tag in named_tags}
    for month in ("2027-02", "2027-03"):
        open_debts = count_debts(people, story.go_on(month))
        people.present -= {rng.choice(sorted(people.person_by_key))} - objected_for
        roster = replace(ledger.roster, present=frozenset(people.present))
        ledger = Ledger(roster).with_messages(parsed(story.messages))
        for unit in UNITS:
            _assert_leavers_settle_with_partners(ledger, unit, open_debts, seed)
            ledger = _settle_up(ledger, unit, story, rng, seed)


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


CHECKS = (
    check_balances,
    check_shares,
    check_objections,
    check_credit,
    check_plan,
    check_continuations,
)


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


def _settle_up(ledger: Ledger, unit: str, story: Story, rng: Random, seed: int) -> Ledger:
    """Make the proposed payments in any order, some in parts, and return the ledger after them."""
    plan = dict(ledger.plan(unit))
    balances = ledger.balances(unit)
    assert len(plan) < len(balances) or not plan, seed
    # So whoever is even has no payment, and nobody passes on the money of somebody else.
    for debtor, creditor in plan:
        assert balances.get(debtor, 0) < 0 < balances.get(creditor, 0), seed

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
            "date": f"2027-0{rng.randint(1, 4)}-0{rng.randint(1, 9)}",
            "shares": {tag_of(creditor): 1},
            "kind": rng.choice(["payment", "waiver"]),
        }
        author = rng.choice([debtor, creditor])
        ledger = ledger.with_messages(parsed([story.write(author, payment)]))
        plan[debtor, creditor] -= amount
        plan = {pair: rest for pair, rest in plan.items() if rest}
        assert ledger.plan(unit) == plan, seed
    assert ledger.balances(unit) == {}, seed
    return ledger


def _assert_leavers_settle_with_partners(
    ledger: Ledger, unit: str, open_debts: Debts, seed: int
) -> None:
    """A leaver turns to others only if leavers use up the balances of their partners in open bills.

    ``open_debts`` are those of the bills since everybody was last even.
    """
    partners: defaultdict[str, set[str]] = defaultdict(set)
    for (debt_unit, person, payer), amount in open_debts.items():
        if debt_unit == unit and amount:
            partners[person].add(payer)
            partners[payer].add(person)
    plan = ledger.plan(unit)
    present = ledger.roster.present
    among_members = [pair for pair in plan if present.issuperset(pair)]
    for debtor, creditor in plan:
        assert partners[debtor], seed
        assert partners[creditor], seed
        if creditor not in partners[debtor]:
            if debtor not in present:
                assert partners[debtor].isdisjoint(payee for _, payee in among_members), seed
            if creditor not in present:
                assert partners[creditor].isdisjoint(payer for payer, _ in among_members), seed
