"""The effects of the 19 actions, and the books of a set of events."""

from decimal import Decimal
from random import Random

import msgspec
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from msgspec.structs import replace

from lichen.apps.market.amounts import Amount
from lichen.apps.market.rules import ACTIONS, Event, Process, Resource, apply, history, reduce


def kg(value: int | str) -> Amount:
    return Amount(Decimal(value), "kg")


TEN = Decimal(10)
STOCKS = {
    "a": Resource("a", "kg", "A", "A", TEN, TEN, contained_in="box"),
    "b": Resource("b", "kg", "B", "B", TEN, TEN),
    "c": Resource("c", "kg", "A", "A", TEN, TEN),
}
RAISED = [Event(key, "raise", key.upper(), key.upper(), kg(10), key) for key in "abc"]
GIVEN = Event("given", "transfer", "A", "B", kg(3), "a", "b", after=("a", "b"))

# Side of a process; owned and on hand after 3 of 10, and what else changes, for both resources.
EFFECTS = {
    "produce": ("output_of", "13 13 stage state", ""),
    "consume": ("input_of", "7 7 state", ""),
    "use": ("input_of", "10 10 state", ""),
    "work": ("input_of", "10 10", ""),
    "cite": ("input_of", "10 10 state", ""),
    "deliverService": ("input_of output_of", "10 10", ""),
    "accept": ("input_of", "10 7 location state", ""),
    "modify": ("output_of", "10 13 location stage state", ""),
    "pickup": ("input_of", "10 7 location state", ""),
    "dropoff": ("output_of", "10 13 location stage state", ""),
    "combine": ("input_of", "10 7 contained_in state", "10 10"),
    "separate": ("output_of", "10 13 contained_in stage state", ""),
    "transferAllRights": ("", "7 10", "13 10 state"),
    "transferCustody": ("", "10 7", "10 13 location state"),
    "transfer": ("", "7 7", "13 13 location state"),
    "move": ("", "7 7", "13 13 location state"),
    "copy": ("", "10 10", "13 13 state"),
    "raise": ("", "13 13 state", ""),
    "lower": ("", "7 7 state", ""),
}


def changes(now: Resource) -> str:
    names = ("location", "contained_in", "stage", "state")
    changed = [name for name in names if getattr(now, name) != getattr(STOCKS[now.id], name)]
    return " ".join([str(now.accounting), str(now.onhand), *changed])


@pytest.mark.parametrize("action", sorted({*EFFECTS, *ACTIONS}))
def test_an_action_has_the_effects_of_the_vocabulary(action: str) -> None:
    sides, source, target = EFFECTS[action]
    process = Process("p", "washed")
    event = Event("e", action, "A", "A", kg(3), "a", target and "c", to_location="shed", state="ok")
    event = replace(event, effort=Amount(TEN, "h"), **dict.fromkeys(sides.split(), process))
    assert list(map(changes, apply(event, STOCKS).values())) == list(filter(None, (source, target)))
    for side in {"input_of", "output_of"} - set(sides.split()):
        assert apply(replace(event, **{side: process}), STOCKS).reason == "process"


def test_who_owns_and_holds_a_new_resource_and_where() -> None:
    new_resources = {}
    for action in ACTIONS:
        for names in (("new", ""), ("a", "new")):
            outcome = apply(Event("e", action, "A", "B", kg(3), *names, to_location="shed"), STOCKS)
            if isinstance(outcome, dict):
                new = outcome["new"]
                new_resources[action] = f"{new.accountable} {new.custodian} {new.location}".strip()
    assert new_resources == {
        **dict.fromkeys(("produce", "transfer", "copy"), "B B shed"),
        **dict.fromkeys(("transferCustody", "move"), "A B shed"),
        **dict.fromkeys(("raise", "lower"), "B B"),
        "transferAllRights": "B A",
    }


def test_transfers_are_implied_between_two_people() -> None:
    taken = apply(Event("e", "accept", "A", "B", kg(10), "a"), STOCKS)
    assert (taken["a"].accountable, taken["a"].custodian) == ("A", "B")
    assert apply(Event("f", "modify", "B", "A", kg(10), "a"), taken) == {"a": STOCKS["a"]}
    assert apply(Event("g", "produce", "A", "B", kg(1), "b"), STOCKS)["b"].accounting == 11


@pytest.mark.parametrize(
    ("change", "reason"),
    [
        ({"action": "pack"}, "action"),
        ({"action": "work"}, "quantity"),
        ({"quantity": kg(-3)}, "quantity"),
        ({"quantity": Amount(TEN, "h")}, "unit"),
        ({"resource": "none"}, "resource"),
        ({"action": "consume"}, "resource"),
        ({"provider": "C"}, "not-theirs"),
        ({"author": "B"}, "not-theirs"),
        ({"author": "C"}, "not-theirs"),
        ({"to_resource": "c"}, "not-theirs"),
        ({"to_resource": "a"}, "part"),
        ({"after": ("missing",)}, "waiting"),
        ({"after": ("given",)}, "waiting"),
        ({"corrects": "a"}, "correction"),
    ],
)
def test_a_bad_event_changes_nothing(change: dict[str, object], reason: str) -> None:
    books = reduce([*RAISED, replace(GIVEN, **change)])
    assert books.refused["given"].reason == reason
    assert books.resources == reduce(RAISED).resources


def test_a_borrower_cannot_sell_and_an_owner_sells_once() -> None:
    steps = ["transferCustody A B", "transfer B C", "transferCustody B A"]
    steps += ["transfer A B", "transfer A C"]
    events = [Event(f"e{n}", *step.split(), kg(10), "a", "a") for n, step in enumerate(steps)]
    books = reduce([*RAISED, *events])
    assert list(books.refused) == ["e1", "e4"]
    assert books.resources["a"] == Resource("a", "kg", "B", "B", TEN, TEN)


def test_nobody_takes_back_alone_or_more_than_was_given() -> None:
    back = replace(GIVEN, id="back", corrects="given", quantity=kg(-2))
    assert reduce([*RAISED, GIVEN, back]).refused["back"].reason == "not-theirs"
    twice = [replace(back, id=key, author="B") for key in "xy"]
    assert list(reduce([*RAISED, GIVEN, *twice]).refused) == ["y"]


def test_a_history_leads_through_processes_and_transfers() -> None:
    events = [
        Event("e1", "consume", "A", "A", kg(2), "a", input_of=Process("baking")),
        Event("e2", "produce", "A", "A", kg(3), "bread", output_of=Process("baking")),
        Event("e3", "transfer", "A", "B", kg(1), "bread", "loaf"),
        Event("e4", "consume", "A", "A", kg(1), "bread"),
    ]
    assert [e.id for e in history(reduce(RAISED + events), "loaf")] == ["a", "e1", "e2", "e3"]


@settings(max_examples=30)
@given(st.lists(st.decimals(0, 1000, places=3), min_size=1, max_size=6))
def test_corrections_of_corrections_give_the_last_amount(values: list[Decimal]) -> None:
    events = [GIVEN]
    before = Decimal(3)
    for n, value in enumerate(values):
        change = {"quantity": Amount(value - before, "kg"), "author": "AB"[value < before]}
        events.append(replace(GIVEN, id=f"{9 - n}", corrects=events[-1].id, **change))
        before = value
    right = replace(GIVEN, quantity=Amount(before, "kg"))
    assert reduce(RAISED + events).resources == reduce([*RAISED, right]).resources


def drawn(rng: Random, actions: list[str]) -> list[Event]:
    events = list(RAISED)
    for _ in range(60):
        action = rng.choice(actions)
        (source, target) = rng.choices("abcd", k=2)
        names = (source, target if ACTIONS[action].creates == "to" else "")
        quantity = kg(f"{rng.uniform(-1, 9):.3f}")
        after = (*"abc", rng.choice(events).id)
        people = (source.upper(), target.upper())
        events.append(Event(str(rng.random()), action, *people, quantity, *names, after=after))
    return events


@settings(max_examples=30)
@given(st.randoms(use_true_random=True))
def test_transfers_conserve_what_is_owned_and_what_is_there(rng: Random) -> None:
    books = reduce(drawn(rng, ["transfer", "transferCustody", "transferAllRights", "move"]))
    assert len(books.events) > len(RAISED)
    assert sum(resource.accounting for resource in books.resources.values()) == 30
    assert sum(resource.onhand for resource in books.resources.values()) == 30


@settings(max_examples=30)
@given(st.randoms(use_true_random=True))
def test_order_and_repetition_do_not_change_a_byte(rng: Random) -> None:
    events = drawn(rng, list(ACTIONS))
    again = rng.sample(events * 2, 2 * len(events))
    assert msgspec.json.encode(reduce(again)) == msgspec.json.encode(reduce(events))
