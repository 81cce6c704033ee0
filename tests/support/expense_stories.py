"""Seeded stories of a circle's expenses: its people, and messages that anybody could write."""

from collections import Counter
from dataclasses import dataclass
from itertools import pairwise
from random import Random
from typing import Any

from statement_log import crowd, message_id

from lichen.feed.message import FeedId, MsgId

UNITS = ("EUR", "JPY")
OUTSIDERS = crowd(2, "outsider")
_BAD_NAMES: dict[str, list[Any]] = {
    "type": [None, "market/entry"],
    "payer": [None, 7, "short", "A" * 13, "A" * 11 + "!"],
    "id": [None, 7, "", "a b", "x" * 33, "a\n"],
}
_BAD_TOTALS = [None, 12, 1.5, "", "1e3", "1,50", "+1", "1.", ".5", "1.2345", "1" * 10, "\u0663"]
_BAD_WEIGHTS = [0, -1, 1.5, True, "1", None, 10**12]
INVALID_FIELDS: dict[str, dict[str, list[Any]]] = {
    "market/bill": {
        **_BAD_NAMES,
        "version": [None, 0, -1, 1.5, True, "9", 10**12],
        "paidBy": [7, "", "short", ["A" * 12]],
        "seen": [0, -1, 1.5, True, "1", 10**12],
        "unit": [None, 7, "eur", "h", "EURO"],
        "total": _BAD_TOTALS,
        "date": [None, 20270101, "2027-02-30", "2027-1-1", "20270101", "2027-01-01T00:00"],
        "shares": [
            None,
            {},
            ["A" * 12],
            {"short": 1},
            {f"{number:012}": 1 for number in range(201)},
            *({"A" * 12: 1, "B" * 12: weight} for weight in _BAD_WEIGHTS),
        ],
    },
    "market/bill-objection": {
        **_BAD_NAMES,
        "objects": [None, 1, "true"],
        "for": [7, "", "short", ["A" * 12]],
    },
}
"""For each type and field, values that make a message invalid."""


@dataclass
class People:
    """Who is who. A person is the newest key of a past or present member."""

    person_by_key: dict[FeedId, FeedId]
    present: set[FeedId]
    updated: set[FeedId]


@dataclass
class Written:
    """A message, and whether it was written to be valid."""

    key: MsgId
    author: FeedId
    sequence: int
    content: dict[str, Any]
    is_valid: bool


def random_people(rng: Random) -> tuple[People, list[tuple[FeedId, FeedId]]]:
    """Return a circle's people, and the replacements (old, new) of their keys."""
    person_by_key: dict[FeedId, FeedId] = {}
    replacements: list[tuple[FeedId, FeedId]] = []
    for _ in range(rng.randint(2, 8)):
        keys = crowd(rng.choice([1, 1, 1, 2, 3]), rng.random())
        person_by_key |= dict.fromkeys(keys, keys[-1])
        replacements += pairwise(keys)
    rng.shuffle(replacements)
    persons = sorted(set(person_by_key.values()))
    leaving = rng.choice([0, 0.2, 0.5])
    outdated = rng.choice([0, 0, 0.2])
    present = {person for person in persons if rng.random() >= leaving}
    updated = {person for person in persons if rng.random() >= outdated}
    return People(person_by_key, present, updated), replacements


class Story:
    """The messages about the bills of some keys. Outsiders write and are named too."""

    def __init__(self, rng: Random, keys: list[FeedId]) -> None:
        self.messages: list[Written] = []
        self._rng = rng
        self._keys = [*keys, *keys, *keys, *OUTSIDERS]
        self._sequences: Counter[FeedId] = Counter()
        self._bills: list[tuple[FeedId, dict[str, Any]]] = []
        """Each version so far, after its payer."""
        steps = [self._enter, self._edit, self._change_payer, self._undo, self._object]
        for _ in range(rng.randint(1, 40)):
            (step,) = rng.choices(steps, [4, 3, 3, 2, 3]) if self._bills else [self._enter]
            author, content = step()
            if rng.random() < 0.12:
                field, values = rng.choice([*INVALID_FIELDS[content["type"]].items()])
                self.write(author, content | {field: rng.choice(values)}, is_valid=False)
            else:
                self.write(author, content)

    def write(self, author: FeedId, content: dict[str, Any], *, is_valid: bool = True) -> Written:
        """Add an author's next message."""
        self._sequences[author] += 1
        key = message_id(self._rng.random())
        self.messages.append(Written(key, author, self._sequences[author], content, is_valid))
        return self.messages[-1]

    def go_on(self, month: str) -> list[Written]:
        """Add and return a few new bills of a month, which is written as YYYY-MM."""
        bills = []
        for _ in range(self._rng.randint(1, 5)):
            payer = self._rng.choice(self._keys)
            name = {"type": "market/bill", "payer": payer[1:13], "id": f"n{len(self.messages)}"}
            date = f"{month}-0{self._rng.randint(1, 5)}"
            bills.append(self.write(payer, name | self._terms() | {"version": 1, "date": date}))
        return bills

    def _enter(self) -> tuple[FeedId, dict[str, Any]]:
        payer = self._rng.choice(self._keys)
        name = {"type": "market/bill", "payer": payer[1:13], "id": f"b{self._rng.randrange(9)}"}
        content = name | {"version": 1} | self._terms()
        if self._rng.random() < 0.2:
            content["kind"] = self._rng.choice(["payment", "waiver"])
            content["shares"] = {self._rng.choice(self._keys)[1:13]: 1}
        self._bills.append((payer, content))
        return self._payer_or_anybody(payer), content

    def _edit(self) -> tuple[FeedId, dict[str, Any]]:
        payer, old = self._rng.choice(self._bills)
        changes = self._rng.sample([*self._terms().items(), ("total", "0")], 2)
        content = old | dict(changes) | {"version": old["version"] + self._rng.choice([0, 1, 1, 9])}
        self._bills.append((payer, content))
        return self._payer_or_anybody(payer), content

    def _change_payer(self) -> tuple[FeedId, dict[str, Any]]:
        rng = self._rng
        old_payer, old = rng.choice([*self._bills[:2], *self._bills[-2:]])  # so that changes meet
        payer = rng.choice(self._keys)
        content = old | {
            "paidBy": payer[1:13],
            "version": old["version"] + rng.choice([0, 1, 1, 2]),
        }
        self._bills.append((payer, content))
        return self._payer_or_anybody(rng.choice([old_payer, payer])), content

    def _undo(self) -> tuple[FeedId, dict[str, Any]]:
        """Let the recipient write versions of a repayment, and return somebody's deletion of it."""
        rng = self._rng
        payer, old = rng.choice(self._bills)
        recipient = rng.choice(self._keys)
        payment = old | {"kind": "payment", "shares": {recipient[1:13]: 1}}
        for number in rng.sample(range(1, 5), rng.randint(0, 2)):
            total = rng.choice(["0", "5", "5"])
            self.write(recipient, payment | {"version": number, "total": total})
        deletion = payment | {"version": old["version"] + 1, "total": "0"}
        if seen := rng.randrange(4):
            deletion["seen"] = seen
        self._bills.append((payer, deletion))
        return self._payer_or_anybody(payer), deletion

    def _object(self) -> tuple[FeedId, dict[str, Any]]:
        rng = self._rng
        payer, bill = rng.choice(self._bills[:4])  # few bills, so that objections meet
        name = {"type": "market/bill-objection", "payer": bill["payer"], "id": bill["id"]}
        content = name | {"objects": rng.random() < 0.7}
        if rng.random() < 0.4:
            content["for"] = rng.choice([payer[1:13], *bill["shares"]])
        return rng.choice([payer, *self._keys]), content

    def _terms(self) -> dict[str, Any]:
        rng = self._rng
        sharers = rng.choices(self._keys, k=rng.randint(1, 8))
        weight_max = rng.choice([1, 1, 3, 10**8])
        sign = "-" if rng.random() < 0.1 else ""
        places = rng.choice(["", ".5", ".00", f".{rng.randrange(100):02}", ".001"])
        return {
            "unit": rng.choices(UNITS, [4, 1])[0],
            "total": f"{sign}{rng.randrange(rng.choice([3, 100, 100_000]))}{places}",
            "date": f"2027-01-0{rng.randint(1, 5)}",
            "shares": {key[1:13]: rng.randint(1, weight_max) for key in sharers},
        }

    def _payer_or_anybody(self, payer: FeedId) -> FeedId:
        return payer if self._rng.random() < 0.5 else self._rng.choice(self._keys)
