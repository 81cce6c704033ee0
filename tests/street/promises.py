"""The eight promises. Each fault begins with the number of the one that is broken.

1. No feed forks.
2. Every member can write, and reads every other member.
3. People removed for good read nothing new.
4. A newcomer gets in and sees the history.
5. All see the same steward and members.
6. Each person counts once, and all see one checked verdict, but none before its time.
7. Rota and balances agree.
8. The logs stop growing, and no error is logged.
"""

import asyncio
from collections import defaultdict
from collections.abc import AsyncIterator, Iterator
from decimal import Decimal

from computers import Person, call
from model import Deed, verdict_of
from state import HOST, Street

from lichen.api.client import OfflineClient
from lichen.node.errors import ApiError
from lichen.node.private.boxes import decrypt

NEWCOMER = "zoe"
"""Joins at the end of every life."""
PATIENCE_S = (0, 70, 630, 1500, 3600)
"""The waits before each check. The longer an address was off, the later a peer dials it again."""


async def judge(street: Street) -> list[str]:
    """Return the promises that stay broken although the street is given time."""
    for wait_s in PATIENCE_S:
        await asyncio.sleep(wait_s)
        await street.settle()
        final = [*forks(street), *_leaks(street), *street.faults]
        faults = final + [each async for each in _differences(street)]
        if final or not faults:
            break
    return faults


def forks(street: Street) -> Iterator[str]:
    keys = defaultdict(set)
    reported = set()
    for computer in (*street.computers.values(), *street.discarded):
        if not computer.is_dead or computer in street.discarded:
            computer.look()
            reported |= computer.forked
            for each in computer.messages.values():
                keys[each.feed, each.sequence].add(each.key)
    forked = reported | {feed for (feed, _), found in keys.items() if len(found) > 1}
    for name in sorted(map(street.name_of, forked)):
        yield f"1: {name}'s feed has forked"


def _leaks(street: Street) -> Iterator[str]:
    """Decrypt with the keys of the removed, whose chat may be empty only for lack of messages."""
    computers = street.computers.values()
    messages = {key: each for computer in computers for key, each in computer.messages.items()}
    for line in street.model.of_kind("line"):
        for name in sorted(line.hidden_from if line.key in messages else ()):
            feed = street.people[name].feed
            keyrings = [each.keyrings[feed] for each in computers if feed in each.keyrings]
            if any(decrypt(each, messages[line.key]) for each in keyrings):
                yield f"3: {name} was removed for good, and can decrypt {line.about}"


async def _differences(street: Street) -> AsyncIterator[str]:
    counts = {}
    for person in street.members():
        if person.peer is None:
            yield f"2: {person.name}'s peer does not run"
            continue
        for number, check in ((5, _circle), (2, _chat), (6, _proposal), (7, _rota_and_balance)):
            promise = 4 if person.name == NEWCOMER and check is _chat else number
            try:
                async for fault in check(street, person):
                    yield f"{promise}: {person.name} {fault}"
            except ApiError as error:
                yield f"{promise}: {person.name} is told: {error.message}"
                break
        else:
            counts[person.name] = await _count_of(street, person)
    if any(each != counts.get(HOST, each) for each in counts.values()):
        yield f"6: the counts differ: {counts}"


async def _circle(street: Street, person: Person) -> AsyncIterator[str]:
    circle = await call(person.peer, "circles.get", circle=street.circle)
    members = set(map(street.name_of, circle["members"]))
    if members != street.model.members():
        yield f"sees the members {sorted(members)}, not {sorted(street.model.members())}"
    if (steward := street.name_of(circle["steward"])) != street.model.steward:
        yield f"sees {steward} as the steward"


async def _chat(street: Street, person: Person) -> AsyncIterator[str]:
    asked = {"group": street.group, "limit": 200}
    threads = OfflineClient(person.peer).source("groups.threads", asked)
    shown = {post["key"] async for thread in threads for post in thread["messages"]}
    lines = _of_members(street, "line")
    if missing := [each.about for each in lines if each.key not in shown]:
        yield f"cannot read {', '.join(missing)}"
    for photo in _of_members(street, "photo"):
        if photo.about in shown and not await _can_fetch(person, photo.key):
            yield f"cannot get {photo.actor}'s photo"


def _of_members(street: Street, kind: str) -> list[Deed]:
    """A removal may hide a person's late messages."""
    return [each for each in street.model.of_kind(kind) if each.actor in street.model.members()]


async def _can_fetch(person: Person, blob: str) -> bool:
    if not person.peer.blobs.want(blob):
        await asyncio.sleep(1)
    return person.peer.blobs.size(blob) is not None


async def _count_of(street: Street, person: Person) -> tuple[str, list[tuple[str, str]], str]:
    """Return the state of the proposal, the votes that count, and its verdict."""
    poll = await call(person.peer, "polls.get", id=street.model.proposal())
    votes = [
        (street.name_of(each["author"]), poll["options"][each["choices"][0]]["label"])
        for each in poll["answers"]
        if each["isCounted"]
    ]
    return poll["state"], sorted(votes), (poll["verdict"] or {}).get("name", "")


async def _proposal(street: Street, person: Person) -> AsyncIterator[str]:
    model = street.model
    state, counted, verdict = await _count_of(street, person)
    is_due = model.is_closed or model.is_overdue()
    if state != "open" and not is_due:
        yield f"sees the proposal {verdict} before its deadline, with the answers {counted}"
        return
    if state != "checked" and (model.is_closed or state != "open"):
        yield f"sees the proposal as {state}, not as checked"
    votes = set(model.votes().items())
    required = {each for each in votes if each[0] in model.members()}
    # Whoever has gone since the deadline may have been counted before.
    allowed = votes if model.is_overdue() else required
    if len(dict(counted)) < len(counted) or not required <= set(counted) <= allowed:
        yield f"counts {counted}, not {sorted(required)}"
    elif verdict and counted and verdict != verdict_of(dict(counted)):
        yield f"sees the verdict {verdict} for {counted}"


async def _rota_and_balance(street: Street, person: Person) -> AsyncIterator[str]:
    rota = await call(person.peer, "polls.get", id=street.rota)
    if (taken := rota["options"][0]["total"]) != len(_of_members(street, "shift")):
        yield f"sees {taken} people in the rota"
    accounts = await call(person.peer, "market.accounts.list")
    balances = {
        street.name_of(feed): Decimal(amount)
        for account in accounts
        for feed, amount in account["balances"].items()
        if Decimal(amount)
    }
    if balances != {HOST: -2, "bea": 2}:
        yield f"sees the balances {balances}"
