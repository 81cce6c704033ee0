"""Value Flows 1.0: its 19 actions, and what an economic event does to resources.

Value Flows is a vocabulary for economies. An *event* has an *action*, such as ``transfer``, and
goes from one *agent* (a person), the provider, to another, the receiver. It changes up to two
*resources*, which have the *roles* ``from`` and ``to``. Owning and holding are counted apart: a
lent ladder is still owned by its ``accountable``, but held by its ``custodian``.

``deals/things.py`` turns the handovers of an offered thing into events, and calls ``reduce`` to
learn who has it. That needs only a few of the actions. The pure functions here cover them all.

``apply`` computes the effects of one event. ``reduce`` computes the books of a set of events,
ordered by their links and ids, never by clocks or arrival, so that peers with the same events have
the same books. An event never changes: a correction is another event with the difference. Stocks
may be negative, as mutual credit requires.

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
    """The signs with which the quantity is added to what is owned, in ``from`` and then in ``to``.

    So ``-+`` moves ownership from the first to the second, and ``00`` leaves it alone.
    """
    onhand: str
    """The same two signs for what is held."""
    location: str
    """Which resource gets the event's location: ``from``, ``to``, or a ``new`` one."""
    accountable: str
    """Likewise, which resource passes into the ownership of the receiver."""
    stage: str
    """Likewise, which resource gets the stage of the process that puts it out."""
    state: str
    """Likewise, which resource gets the event's state."""
    contained: str
    """``update`` packs ``from`` into the container ``to``, and ``remove`` unpacks ``from``."""
    implies: str
    """What is also transferred if provider and receiver differ: ``custody`` or ``all``."""
    pairs_with: str
    """The matching action at the other end of a process. The books do not use this field."""


# The columns are the action's name and then the fields of ``Action``. A dot is an empty string.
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
    """The kind of process, such as washing, which becomes the stage of its outputs."""


class Event(Struct, frozen=True):
    """An economic event: something that happened. Agents and resources are named by ids."""

    id: str
    action: str
    provider: str
    receiver: str
    quantity: Amount | None = None
    """In a correction, the difference, which may be negative."""
    resource: str = ""
    """The resource in the role ``from``; empty if the event has none."""
    to_resource: str = ""
    """The resource in the role ``to``; empty if the event has none.

    It equals ``resource`` if a thing is transferred whole and retains its history.
    """
    author: str = ""
    """Who signed it, if not the provider."""
    after: tuple[str, ...] = ()
    """The ids of events that came before it. They must be known, but need not count."""
    corrects: str = ""
    """The id of the event that it corrects, which may itself be a correction."""
    effort: Amount | None = None
    """How much work or use it took, such as hours. It changes no resource."""
    input_of: Process | None = None
    output_of: Process | None = None
    conforms_to: str = ""
    """What kind of thing a new resource is."""
    to_location: str = ""
    state: str = ""
    """The condition in which it leaves a resource, as free text."""


class Resource(Struct, frozen=True):
    """An economic resource: a thing, a stock or an account."""

    id: str
    unit: str
    accountable: str
    """Who owns it."""
    custodian: str
    """Who holds it."""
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
    """One of these words:

    - ``action``, ``quantity``, ``unit``, ``process``, ``resource``: that part of the event is
      unknown or missing, or does not fit;
    - ``not-theirs``: the wrong person has signed, or somebody else owns or holds the resource;
    - ``part``: a part would change hands without becoming a resource of its own;
    - ``correction``: it does not match its original, or makes the total negative;
    - ``waiting``: an event that must come before it is missing, or they name each other.
    """
    about: tuple[str, ...] = ()
    """The action, units or ids that caused the refusal, if any."""


class Books(Struct, frozen=True):
    """The result of a set of events."""

    resources: dict[str, Resource]
    events: tuple[Event, ...]
    """The events that count, each after those that it names."""
    refused: dict[str, Refused]
    """Why each other event does not count, by its id."""


def apply(event: Event, resources: Mapping[str, Resource]) -> dict[str, Resource] | Refused:
    """Return the resources that an event touches, by id and as they are after it, or a refusal.

    ``resources`` is not changed. Whether a correction fits its original is checked by ``reduce``.
    """
    action = ACTIONS.get(event.action)
    if action is None:
        return Refused("action", (event.action,))
    if refused := _check_form(event, action) or _check_resources(event, action, resources):
        return refused
    touched: dict[str, Resource] = {}
    for index, (role, resource_id) in enumerate(_resources_by_role(event)):
        if not resource_id:
            continue
        # If one resource has both roles, the second round continues from the first.
        existing = touched.get(resource_id) or resources.get(resource_id)
        resource = existing or _created(resource_id, event, action, resources.get(event.resource))
        value = event.quantity.value if event.quantity else 0
        resource = replace(
            resource,
            accounting=resource.accounting + value * _SIGNS[action.accounting[index]],
            onhand=resource.onhand + value * _SIGNS[action.onhand[index]],
        )
        roles = {role} if existing else {role, "new"}
        # A correction changes only quantities, not the owner, holder, location or state.
        if not event.corrects:
            resource = _described(resource, event, action, roles)
        touched[resource_id] = resource
    return touched


def reduce(events: Iterable[Event]) -> Books:
    """Return the books of these events, regardless of their order and of duplicates."""
    events_by_id = {event.id: event for event in events}
    resources: dict[str, Resource] = {}
    counted: dict[str, Event] = {}
    # An event that the loop does not reach keeps this reason.
    refused = dict.fromkeys(sorted(events_by_id), Refused("waiting"))
    # For each counted event, the first event of its chain of corrections, which may be itself.
    original_ids: dict[str, str] = {}
    # For each such original, its quantity and its effort after the corrections so far.
    totals: dict[str, list[Decimal]] = {}
    for event in _in_causal_order(events_by_id):
        original_id = original_ids.get(event.corrects, event.id)
        amounts = zip(totals.get(original_id, [Decimal(0)] * 2), _amounts(event), strict=True)
        total = [before + (amount.value if amount else 0) for before, amount in amounts]
        if event.corrects and (min(total) < 0 or not _fits(event, counted.get(original_id))):
            refused[event.id] = Refused("correction", (event.corrects,))
        elif isinstance(touched := apply(event, resources), Refused):
            refused[event.id] = touched
        else:
            resources |= touched
            counted[event.id] = event
            original_ids[event.id] = original_id
            totals[original_id] = total
            del refused[event.id]
    return Books(resources, tuple(counted.values()), refused)


def history(books: Books, resource: str) -> list[Event]:
    """Return the events of a resource and of what it came from, the oldest first."""
    # Going back in time, this gathers the resources and processes that have led to the resource.
    sources: set[str | Process | None] = {resource}
    newest_first = []
    for event in reversed(books.events):
        if not sources.isdisjoint((event.resource, event.to_resource, event.input_of)):
            newest_first.append(event)
            sources.update(filter(None, (event.resource, event.output_of)))
    return newest_first[::-1]


def _resources_by_role(event: Event) -> tuple[tuple[str, str], tuple[str, str]]:
    return ("from", event.resource), ("to", event.to_resource)


def _amounts(event: Event) -> tuple[Amount | None, Amount | None]:
    return event.quantity, event.effort


def _check_form(event: Event, action: Action) -> Refused | None:
    """Return the refusal of an event that is wrong whatever resources exist; else None."""
    # Work is measured by its effort, use by either amount, and any other action by its quantity.
    needed = {"work": event.effort, "use": event.quantity or event.effort}
    if needed.get(event.action, event.quantity) is None:
        return Refused("quantity")
    if not event.corrects and any(amount.value <= 0 for amount in _amounts(event) if amount):
        return Refused("quantity")
    if event.input_of and action.side not in {"input", "both"}:
        return Refused("process")
    if event.output_of and action.side not in {"output", "both"}:
        return Refused("process")
    # Packing needs another resource as the container. Of the other actions, only those that may
    # create a second resource can name one.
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
    """Return the refusal of an event that the present resources do not allow; else None."""
    for role, resource_id in _resources_by_role(event):
        resource = resources.get(resource_id)
        if resource_id and resource is None and action.creates != role:
            return Refused("resource", (resource_id,))
        # The quantity is that of the contents, so a container may have another unit.
        is_container = role == "to" and action.contained
        if (
            resource
            and event.quantity
            and resource.unit != event.quantity.unit
            and not is_container
        ):
            return Refused("unit", (resource.unit, event.quantity.unit))
    source = resources.get(event.resource)
    target = resources.get(event.to_resource)
    # This is ``produce``. Its only resource is the receiver's stock, so it is checked as a target.
    if action.implies == "all" and action.creates:
        source, target = None, source
    value = event.quantity.value if event.quantity else 0
    # The agent who loses something must sign. A negative correction takes from the receiver.
    loser = event.receiver if value < 0 and target else event.provider
    if (source or target) and (event.author or event.provider) != loser:
        return Refused("not-theirs")
    if source and not _may_change(event.provider, source, action):
        return Refused("not-theirs", (source.id,))
    if target and target is not source:
        # A container must be the provider's, and any other target the receiver's.
        agent = event.provider if action.contained else event.receiver
        if not _may_change(agent, target, action):
            return Refused("not-theirs", (target.id,))
    elif target:
        # The resource itself changes hands. It has one owner and one holder, so all of it must go.
        whole = target.onhand if action.accounting == "00" else target.accounting
        if value != whole:
            return Refused("part", (target.id,))
    return None


def _may_change(agent: str, resource: Resource, action: Action) -> bool:
    """Return whether an agent may apply an action to a resource.

    Changing what is owned takes the owner, so a borrower cannot sell. Changing only what is held
    takes the holder. If neither quantity changes, either of them may.
    """
    if action.accounting != "00":
        return agent == resource.accountable
    return agent == resource.custodian or (action.onhand == "00" and agent == resource.accountable)


def _fits(correction: Event, original: Event | None) -> bool:
    """Return whether a correction matches its original in action, agents, resources and units.

    ``original`` is None if the corrected event does not count.
    """
    if original is None:
        return False
    names = ("action", "provider", "receiver", "resource", "to_resource")
    amounts = zip(_amounts(correction), _amounts(original), strict=True)
    return all(getattr(correction, name) == getattr(original, name) for name in names) and all(
        new is None or (old is not None and new.unit == old.unit) for new, old in amounts
    )


def _created(resource_id: str, event: Event, action: Action, source: Resource | None) -> Resource:
    """Return a new, empty resource. ``source`` is the event's resource ``from``, if that exists.

    It has the owner and the holder of the source, or else the provider as both. The receiver holds
    it instead if the action changes what is held. ``_described`` may then give it another owner.
    """
    assert event.quantity is not None, "every action that creates has a quantity"
    owner, holder = (source.accountable, source.custodian) if source else (event.provider,) * 2
    kind = event.conforms_to or (source.conforms_to if source else "")
    holder = holder if action.onhand == "00" else event.receiver
    return Resource(resource_id, event.quantity.unit, owner, holder, conforms_to=kind)


def _described(resource: Resource, event: Event, action: Action, roles: set[str]) -> Resource:
    """Return a resource with the effects of an event other than those on its quantities.

    ``roles`` has the resource's role in the event, and also ``new`` if the event has created it.
    """
    changes = {}
    if action.location in roles and event.to_location:
        changes["location"] = event.to_location
    if action.contained and "from" in roles:
        # Unpacking has no ``to_resource``, so it clears the field.
        changes["contained_in"] = event.to_resource
    if action.accountable in roles:
        changes["accountable"] = event.receiver
    # The receiver holds the resource after an action such as a pickup, or if held stock moves in.
    if action.implies == "custody" or ("to" in roles and action.onhand == "-+"):
        changes["custodian"] = event.receiver
    if action.stage in roles and event.output_of and event.output_of.based_on:
        changes["stage"] = event.output_of.based_on
    if action.state in roles and event.state:
        changes["state"] = event.state
    return replace(resource, **changes)


def _in_causal_order(events: Mapping[str, Event]) -> Iterator[Event]:
    """Yield each event after those that it names; of several that are ready, the lowest id.

    An event is left out if one that must come before it is missing, or if they name each other.
    """
    lacking = {
        event_id: {*event.after, event.corrects} - {""} for event_id, event in events.items()
    }
    followers = defaultdict(list)
    for event_id, earlier_ids in lacking.items():
        for earlier_id in earlier_ids:
            followers[earlier_id].append(event_id)
    ready = sorted(event_id for event_id, earlier_ids in lacking.items() if not earlier_ids)
    while ready:
        event_id = heapq.heappop(ready)
        yield events[event_id]
        for follower in followers[event_id]:
            lacking[follower].remove(event_id)
            if not lacking[follower]:
                heapq.heappush(ready, follower)
