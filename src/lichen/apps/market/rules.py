"""Value Flows 1.0: its 19 actions, and what an economic event does to resources.

``apply`` computes the effects of one event. ``reduce`` computes the books of a set of events,
ordered by their links and ids, never by clocks or arrival. An event never changes: a correction is
another event with the difference. Stocks may be negative, as mutual credit requires.

Lichen adds one rule to the vocabulary: only the person who owns or holds a resource can change it.
"""

import heapq
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from decimal import Decimal

from msgspec import Struct
from msgspec.structs import replace

from lichen.apps.market.amounts import Amount


class Action(Struct, frozen=True):
    """The effects of an action. An empty string means no effect."""

    side: str
    """``input`` or ``output`` of a process, or ``both``."""
    creates: str
    """Which resource may be new: ``from`` is ``Event.resource``, ``to`` is ``to_resource``."""
    accounting: str
    """The signs with which the quantity is added to these two resources."""
    onhand: str
    location: str
    """The affected resource: ``from``, ``to`` or a ``new`` one. Likewise for the next three."""
    accountable: str
    stage: str
    state: str
    contained: str
    implies: str
    """What is also transferred if provider and receiver differ: ``custody`` or ``all``."""
    pairs_with: str


# action          side   creates accounting onhand location accountable stage state, and the rest
_TABLE = """
produce           output from +0 +0 new  new from from .      all     .
consume           input  .    -0 -0 .    .   .    from .      all     .
use               input  .    00 00 .    .   .    from .      .       .
work              input  .    00 00 .    .   .    .    .      .       .
cite              input  .    00 00 .    .   .    from .      .       .
deliverService    both   .    00 00 .    .   .    .    .      all     .
accept            input  .    00 -0 from .   .    from .      custody modify
modify            output .    00 +0 from .   from from .      custody accept
pickup            input  .    00 -0 from .   .    from .      custody dropoff
dropoff           output .    00 +0 from .   from from .      custody pickup
combine           input  .    00 -0 .    .   .    from update .       .
separate          output .    00 +0 .    .   from from remove .       .
transferAllRights .      to   -+ 00 .    to  .    to   .      .       .
transferCustody   .      to   00 -+ to   .   .    to   .      .       .
transfer          .      to   -+ -+ to   to  .    to   .      .       .
move              .      to   -+ -+ to   .   .    to   .      .       .
copy              .      to   0+ 0+ new  new .    to   .      .       .
raise             .      from +0 +0 .    new .    from .      .       .
lower             .      from -0 -0 .    new .    from .      .       .
"""
ACTIONS = {
    name: Action(*(cell.strip(".") for cell in cells))
    for name, *cells in map(str.split, _TABLE.strip().splitlines())
}
_SIGNS = {"+": 1, "-": -1, "0": 0}


class Process(Struct, frozen=True):
    """An activity that turns inputs into outputs."""

    id: str
    based_on: str = ""
    """Its specification, which becomes the stage of its outputs."""


class Event(Struct, frozen=True):
    """An economic event: something that happened. Agents and resources are named by ids."""

    id: str
    action: str
    provider: str
    receiver: str
    quantity: Amount | None = None
    resource: str = ""
    to_resource: str = ""
    """Equal to ``resource`` if a thing is transferred whole and retains its history."""
    author: str = ""
    """Who signed it, if not the provider."""
    after: tuple[str, ...] = ()
    """Events that came before it."""
    corrects: str = ""
    effort: Amount | None = None
    input_of: Process | None = None
    output_of: Process | None = None
    conforms_to: str = ""
    to_location: str = ""
    state: str = ""


class Resource(Struct, frozen=True):
    """An economic resource: a thing, a stock or an account."""

    id: str
    unit: str
    accountable: str
    custodian: str
    accounting: Decimal = Decimal(0)
    """How much is owned."""
    onhand: Decimal = Decimal(0)
    """How much is in custody."""
    conforms_to: str = ""
    location: str = ""
    contained_in: str = ""
    stage: str = ""
    state: str = ""


class Refused(Struct, frozen=True):
    """The reason why an event has no effect."""

    reason: str
    about: tuple[str, ...] = ()


class Books(Struct, frozen=True):
    """The result of a set of events."""

    resources: dict[str, Resource]
    events: tuple[Event, ...]
    """The events that count, each after those that it names."""
    refused: dict[str, Refused]


def apply(event: Event, resources: Mapping[str, Resource]) -> dict[str, Resource] | Refused:
    """Return the resources that an event touches, as they are after it."""
    action = ACTIONS.get(event.action)
    if action is None:
        return Refused("action", (event.action,))
    if refused := _check_form(event, action) or _check_resources(event, action, resources):
        return refused
    touched: dict[str, Resource] = {}
    for index, (role, key) in enumerate((("from", event.resource), ("to", event.to_resource))):
        if not key:
            continue
        old = touched.get(key) or resources.get(key)
        now = old or _created(key, event, action, resources.get(event.resource))
        value = event.quantity.value if event.quantity else 0
        now = replace(
            now,
            accounting=now.accounting + value * _SIGNS[action.accounting[index]],
            onhand=now.onhand + value * _SIGNS[action.onhand[index]],
        )
        roles = {role} if old else {role, "new"}
        touched[key] = now if event.corrects else _described(now, event, action, roles)
    return touched


def reduce(events: Iterable[Event]) -> Books:
    """Return the books of these events, regardless of their order and of duplicates."""
    known = {event.id: event for event in events}
    resources: dict[str, Resource] = {}
    counted: dict[str, Event] = {}
    refused = dict.fromkeys(sorted(known), Refused("waiting"))
    originals: dict[str, str] = {}
    totals: dict[str, list[Decimal]] = {}
    for event in _in_causal_order(known):
        original = originals.get(event.corrects, event.id)
        amounts = zip(totals.get(original, [Decimal(0)] * 2), _amounts(event), strict=True)
        total = [before + (amount.value if amount else 0) for before, amount in amounts]
        if event.corrects and (min(total) < 0 or not _fits(event, counted.get(original))):
            refused[event.id] = Refused("correction", (event.corrects,))
        elif isinstance(touched := apply(event, resources), Refused):
            refused[event.id] = touched
        else:
            resources |= touched
            counted[event.id] = event
            originals[event.id] = original
            totals[original] = total
            del refused[event.id]
    return Books(resources, tuple(counted.values()), refused)


def history(books: Books, resource: str) -> list[Event]:
    """Return the events of a resource and of what it came from, the oldest first."""
    sources: set[str | Process | None] = {resource}
    found = []
    for event in reversed(books.events):
        if not sources.isdisjoint((event.resource, event.to_resource, event.input_of)):
            found.append(event)
            sources.update(filter(None, (event.resource, event.output_of)))
    return found[::-1]


def _amounts(event: Event) -> tuple[Amount | None, Amount | None]:
    return event.quantity, event.effort


def _check_form(event: Event, action: Action) -> Refused | None:
    needed = {"work": event.effort, "use": event.quantity or event.effort}
    if needed.get(event.action, event.quantity) is None:
        return Refused("quantity")
    if not event.corrects and any(each.value <= 0 for each in _amounts(event) if each):
        return Refused("quantity")
    if (event.input_of and action.side not in {"input", "both"}) or (
        event.output_of and action.side not in {"output", "both"}
    ):
        return Refused("process")
    if action.contained == "update":
        if event.to_resource in {"", event.resource}:
            return Refused("resource", (event.to_resource,))
    elif event.to_resource and action.creates != "to":
        return Refused("resource", (event.to_resource,))
    if event.author not in {"", event.provider, event.receiver}:
        return Refused("not-theirs")
    return None


def _check_resources(
    event: Event, action: Action, resources: Mapping[str, Resource]
) -> Refused | None:
    for role, key in (("from", event.resource), ("to", event.to_resource)):
        found = resources.get(key)
        if key and found is None and action.creates != role:
            return Refused("resource", (key,))
        is_package = role == "to" and action.contained
        if found and event.quantity and found.unit != event.quantity.unit and not is_package:
            return Refused("unit", (found.unit, event.quantity.unit))
    source = resources.get(event.resource)
    target = resources.get(event.to_resource)
    if action.implies == "all" and action.creates:  # what is produced goes to the receiver's stock
        source, target = None, source
    value = event.quantity.value if event.quantity else 0
    # The agent who loses something must sign. A negative correction takes from the receiver.
    loser = event.receiver if value < 0 and target else event.provider
    if (source or target) and (event.author or event.provider) != loser:
        return Refused("not-theirs")
    if source and not _may_change(event.provider, source, action):
        return Refused("not-theirs", (source.id,))
    if target and target is not source:
        if not _may_change(event.provider if action.contained else event.receiver, target, action):
            return Refused("not-theirs", (target.id,))
    elif target and value != (target.onhand if action.accounting == "00" else target.accounting):
        return Refused("part", (target.id,))
    return None


def _may_change(agent: str, resource: Resource, action: Action) -> bool:
    """Return whether the agent is the owner or, if ownership is unaffected, the holder."""
    if action.accounting != "00":
        return agent == resource.accountable
    return agent == resource.custodian or (action.onhand == "00" and agent == resource.accountable)


def _fits(correction: Event, original: Event | None) -> bool:
    """Return whether a correction matches its original in action, agents, resources and units."""
    if original is None:
        return False
    names = ("action", "provider", "receiver", "resource", "to_resource")
    amounts = zip(_amounts(correction), _amounts(original), strict=True)
    return all(getattr(correction, name) == getattr(original, name) for name in names) and all(
        new is None or (old is not None and new.unit == old.unit) for new, old in amounts
    )


def _created(key: str, event: Event, action: Action, source: Resource | None) -> Resource:
    assert event.quantity is not None, "every action that creates has a quantity"
    owner, holder = (source.accountable, source.custodian) if source else (event.provider,) * 2
    kind = event.conforms_to or (source.conforms_to if source else "")
    holder = holder if action.onhand == "00" else event.receiver
    return Resource(key, event.quantity.unit, owner, holder, conforms_to=kind)


def _described(resource: Resource, event: Event, action: Action, roles: set[str]) -> Resource:
    """Return a resource with the non-numeric effects of an event applied."""
    changes = {}
    if action.location in roles and event.to_location:
        changes["location"] = event.to_location
    if action.contained and "from" in roles:
        changes["contained_in"] = event.to_resource
    if action.accountable in roles:
        changes["accountable"] = event.receiver
    if action.implies == "custody" or ("to" in roles and action.onhand == "-+"):
        changes["custodian"] = event.receiver
    if action.stage in roles and event.output_of and event.output_of.based_on:
        changes["stage"] = event.output_of.based_on
    if action.state in roles and event.state:
        changes["state"] = event.state
    return replace(resource, **changes)


def _in_causal_order(events: Mapping[str, Event]) -> Iterator[Event]:
    """Yield the events whose predecessors are all present; concurrent ones in the order of ids."""
    lacking = {key: {*event.after, event.corrects} - {""} for key, event in events.items()}
    followers = defaultdict(list)
    for key, earlier in lacking.items():
        for each in earlier:
            followers[each].append(key)
    ready = sorted(key for key, earlier in lacking.items() if not earlier)
    while ready:
        key = heapq.heappop(ready)
        yield events[key]
        for follower in followers[key]:
            lacking[follower].remove(key)
            if not lacking[follower]:
                heapq.heappush(ready, follower)
