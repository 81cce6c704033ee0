"""The eight promises. Each fault begins with the number of the one that is broken.

1. No feed forks.
2. Every member can write, and reads every other member.
3. People removed for good read nothing new.
4. A newcomer gets in and sees the history.
5. All see the same steward and members, each with one key. Whoever has left is in no circle.
6. Each person counts once, and all see one checked verdict, but none before its time.
7. Rota, pledge and balances agree, and no block or mute changes a gathering.
8. The logs stop growing, and no error is logged.

``excuses.py`` has the exceptions.
"""

import asyncio
from collections import defaultdict
from collections.abc import AsyncIterator, Iterator
from contextlib import suppress
from decimal import Decimal
from typing import Any

import deeds
import excuses
from computers import Person, call
from events.examples import VILLAGER
from model import DEPARTURES, verdict_of
from state import PATIENCE_S, Street

from lichen.api.client import OfflineClient
from lichen.node.errors import ApiError
from lichen.node.private.boxes import decrypt

NEWCOMER = "zoe"
"""Joins at the end of every life."""
Count = tuple[str, list[tuple[str, str]], str]
"""The state of the proposal, the votes that count, and its verdict."""


async def judge(street: Street) -> list[str]:
    """Return the promises that stay broken although the street is given time."""
    for wait_s in PATIENCE_S:
        await asyncio.sleep(wait_s)
        await street.settle()
        final = [*forks(street), *_leaks(street), *street.faults]
        faults = final + [fault async for fault in _differences(street)]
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
            for message in computer.messages.values():
                keys[message.author, message.sequence].add(message.key)
    forked = reported | {feed for (feed, _), rival_keys in keys.items() if len(rival_keys) > 1}
    for name in sorted(map(street.name_of, forked)):
        yield f"1: {name}'s feed has forked"


def _leaks(street: Street) -> Iterator[str]:
    """Decrypt with the keys of the removed, whose chat may be empty only for lack of messages."""
    computers = street.computers.values()
    messages = {
        key: message for computer in computers for key, message in computer.messages.items()
    }
    for line in street.model.of_kind("line"):
        for name in sorted(line.hidden_from if line.key in messages else ()):
            feeds = street.people[name].feeds
            keyrings = [
                ring for e in computers for feed, ring in e.keyrings.items() if feed in feeds
            ]
            if any(decrypt(keyring, messages[line.key]) for keyring in keyrings):
                yield f"3: {name} was removed for good, and can decrypt {line.about}"


async def village(street: Street, poll: str) -> AsyncIterator[str]:
    """The street has one vote in its village, which a member casts."""
    details = await call(street.people[VILLAGER].peer, "polls.get", id=poll)
    voters = [
        street.name_of(answer["author"]) for answer in details["answers"] if answer["isCounted"]
    ]
    delegates = street.model.delegates()
    if len(voters) != bool(delegates) or not delegates.issuperset(voters):
        yield f"6: the village counts {voters} for the street, whose delegates are {delegates}"


async def _differences(street: Street) -> AsyncIterator[str]:
    counts = {}
    checks = (
        (5, _circle),
        (2, _chat),
        (6, _proposal),
        (7, _rota),
        (7, _pledge),
        (7, _balances),
        (7, _gathering),
    )
    for person in street.members():
        if person.peer is None:
            yield f"2: {person.name}'s peer does not run"
            continue
        if excuses.is_cut_off(street.model, person.name):
            continue
        for number, check in checks:
            promise = 4 if person.name == NEWCOMER and check is _chat else number
            try:
                async for fault in check(street, person):
                    yield f"{promise}: {person.name} {fault}"
            except ApiError as error:
                yield f"{promise}: {person.name} is told: {error.message}"
                break
        else:
            counts[person.name] = await _count_of(street, person)
    results = {name: count for name, count in counts.items() if _must_agree(street, name, count)}
    if len(set(map(str, results.values()))) > 1:
        yield f"6: the counts differ: {results}"
    for check in (_leavers, _release):
        async for fault in check(street):
            yield fault


def _must_agree(street: Street, name: str, count: Count) -> bool:
    return count[0] == "checked" or not excuses.may_lack_answers(street.model, name)


def _unsure_members(street: Street) -> set[str]:
    model = street.model
    missing = {name for name in model.members() if excuses.may_be_missing(model, name)}
    return missing | {name for name in model.former_members() if excuses.may_be_listed(model, name)}


async def _circle(street: Street, person: Person) -> AsyncIterator[str]:
    model = street.model
    circle = await call(person.peer, "circles.get", circle=street.circle)
    unsure = _unsure_members(street)
    unrecorded = circle["leavers"] if excuses.may_delay_leaves(model) else []
    members = (feed for feed in circle["members"] if feed not in unrecorded)
    member_names = sorted(name for name in map(street.name_of, members) if name not in unsure)
    if member_names != sorted(model.members() - unsure):
        yield f"sees the members {member_names}, not {sorted(model.members() - unsure)}"
    elif old := [e for e in member_names if street.people[e].feed not in circle["members"]]:
        yield f"sees {old} with an old key"
    if (steward := street.name_of(circle["steward"])) != model.steward():
        yield f"sees {steward} as the steward"


async def _leavers(street: Street) -> AsyncIterator[str]:
    changes = street.model.of_kind("admit", "ask_again", *DEPARTURES)
    latest = {change.about: change.kind for change in changes}
    for person in street.people.values():
        has_left = latest.get(person.name) == "leave"
        if has_left and person.peer and not excuses.cannot_read_own_leave(street, person):
            async for circle in OfflineClient(person.peer).source("circles.list", {}):
                if circle["id"] in street.model.circles():
                    yield f"5: {person.name} has left, and is still {circle['role']} of a circle"


async def _chat(street: Street, person: Person) -> AsyncIterator[str]:
    model = street.model
    arguments = {"group": street.group, "limit": 200}
    threads = OfflineClient(person.peer).source("groups.threads", arguments)
    visible_keys = {post["key"] async for thread in threads for post in thread["messages"]}
    lines = [line for line in model.of_kind("line") if line.key not in visible_keys]
    if missing := [line.about for line in lines if not excuses.may_miss(model, person.name, line)]:
        yield f"cannot read {', '.join(missing)}"
    for photo in model.of_kind("photo"):
        is_due = photo.about in visible_keys and not excuses.may_miss(model, person.name, photo)
        if is_due and not await _can_fetch(person, photo.key):
            yield f"cannot get {photo.actor}'s photo"
    for name in sorted(model.unwanted(person.name)):
        is_read = any(
            line.actor == name and line.key in visible_keys for line in model.of_kind("line")
        )
        if is_read and not excuses.has_changed_key(street, person.name, name):
            yield f"reads {name}, whom they block or mute"


async def _can_fetch(person: Person, blob: str) -> bool:
    if not person.peer.blobs.want(blob):
        await asyncio.sleep(1)
    return person.peer.blobs.size(blob) is not None


async def _count_of(street: Street, person: Person) -> Count:
    poll = await call(person.peer, "polls.get", id=street.model.proposal())
    votes = [
        (street.name_of(answer["author"]), poll["options"][answer["choices"][0]]["label"])
        for answer in poll["answers"]
        if answer["isCounted"]
    ]
    return poll["state"], sorted(votes), (poll["verdict"] or {}).get("name", "")


async def _proposal(street: Street, person: Person) -> AsyncIterator[str]:
    model = street.model
    async for fault in _listed_proposals(street, person):
        yield fault
    state, counted, verdict = await _count_of(street, person)
    if state != "open" and not (model.is_closed() or model.is_overdue()):
        yield f"sees the proposal {verdict} before its deadline, with the answers {counted}"
        return
    if state == "reported" and excuses.may_lack_answers(model, person.name):
        return
    if state != "checked" and (model.is_closed() or state != "open"):
        yield f"sees the proposal as {state}, not as checked"
    votes = model.votes()
    unsure = {name for name in votes if excuses.may_be_miscounted(model, name, person.name)}
    required = sorted(vote for vote in votes.items() if vote[0] in model.members() - unsure)
    if len(dict(counted)) < len(counted) or [e for e in counted if e[0] not in unsure] != required:
        yield f"counts {counted}, not {required}"
    elif verdict and counted and verdict != verdict_of(dict(counted)):
        yield f"sees the verdict {verdict} for {counted}"


async def _listed_proposals(street: Street, person: Person) -> AsyncIterator[str]:
    model = street.model
    if model.unwanted(person.name):
        polls = OfflineClient(person.peer).source("polls.list", {"circle": street.circle})
        if model.proposal() not in [listed["id"] async for listed in polls]:
            yield "does not find the proposal"
    for key in model.superseded():
        with suppress(ApiError):  # a newcomer need not have it
            poll = await call(person.peer, "polls.get", id=key)
            if poll["id"] == key and poll["verdict"]:
                yield "sees a verdict for the proposal that the deputy has asked again"


async def _rota(street: Street, person: Person) -> AsyncIterator[str]:
    model = street.model
    if excuses.may_lack_answers(model, person.name):
        return
    rota = await call(person.peer, "polls.get", id=await deeds.rota_at(street, person.peer))
    counted = (answer for answer in rota["answers"] if answer["isCounted"] and answer["choices"])
    names = sorted(street.name_of(answer["author"]) for answer in counted)
    unsure = _unsure_members(street)
    if [name for name in names if name not in unsure] != sorted(model.on_rota() - unsure):
        yield f"sees {names} on the rota, not {sorted(model.on_rota())}"


async def _pledge(street: Street, person: Person) -> AsyncIterator[str]:
    if street.pledge:
        pledge = await call(person.peer, "polls.get", id=street.pledge)
        verdict = (pledge["verdict"] or pledge["soFar"])["name"]
        if (verdict == "met") != (len(street.model.pledgers()) > 1):
            yield f"sees the pledge for two {verdict}, by {sorted(street.model.pledgers())}"


async def _balances(street: Street, person: Person) -> AsyncIterator[str]:
    if excuses.may_lack_answers(street.model, person.name):
        return
    accounts = await call(person.peer, "market.accounts.list")
    balances = sorted(
        (street.name_of(feed), Decimal(amount))
        for account in accounts
        for feed, amount in account["balances"].items()
        if Decimal(amount)
    )
    if not balances and excuses.may_lack_account(street.model, person.name):
        return
    if balances != sorted(deeds.BALANCES.items()):
        yield f"sees the balances {balances}"


async def _gathering(street: Street, person: Person) -> AsyncIterator[str]:
    model = street.model
    if not model.unwanted(person.name) or excuses.may_lack_answers(model, person.name):
        return
    if excuses.may_lack_account(model, person.name):  # which is as old as the gathering
        return
    listed = OfflineClient(person.peer).source("gatherings.list", {})
    places = [gathering["location"] async for gathering in listed]
    if places != [deeds.PLACE]:
        yield f"sees gatherings at {places}"


async def _release(street: Street) -> AsyncIterator[str]:
    """What a released peer has checked is right, and it calls no close invalid."""
    if street.released is None or not street.model.is_closed():
        return
    await street.released.sync(street.host)
    polls = await street.released.run("poll", "list", "all")
    if (street.model.proposal(), "checked") not in [(e["id"], e["state"]) for e in polls]:
        yield "6: the release has not checked the proposal"
    for poll in polls:
        right = await call(street.steward.peer, "polls.get", id=poll["id"])
        is_wrong = poll["state"] == "checked" and _result_of(poll) != _result_of(right)
        if is_wrong or poll["state"] == "invalid":
            yield f"6: the release sees {poll['title']} as {poll['state']}: {_result_of(poll)}"


def _result_of(poll: dict[str, Any]) -> object:
    return poll["verdict"], [option["total"] for option in poll["options"]]
