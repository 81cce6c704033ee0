"""Joining, leaving, writing and voting."""

import asyncio
import time

import deeds
import excuses
from computers import call
from deeds import DAY_S
from state import Street

from events.machines import let_days_pass, visit_all
from events.registry import event, hosted, present, without_office

NEWCOMERS = ("fay", "gus")
LAST_DAYS = 2.5
"""A host that runs so long before a deadline lets everybody answer."""
NIGHT_DAYS = 0.9
"""A sleep that is no absence."""


def _newcomers(street: Street) -> list[str]:
    names = [name for name in NEWCOMERS if name not in street.people]
    return names[:1] if street.host.service and street.steward.peer else []


def _removable(street: Street) -> list[str]:
    return without_office(street, street.model.members()) if street.steward.peer else []


def _readers(street: Street) -> list[str]:
    model = street.model
    if street.steward.peer is None or excuses.cannot_remove_for_good(model):
        return []
    return without_office(street, (model.members() | model.former_members()) - model.shut_out())


def _returners(street: Street) -> list[str]:
    model = street.model
    names = sorted(model.former_members() - model.shut_out()) if street.steward.peer else []
    return [
        e for e in names if street.people[e].peer and not excuses.is_in_public_quarrel(model, e)
    ]


def _voters(street: Street) -> list[str]:
    return [] if street.model.is_overdue() else present(street)


@event(_newcomers, 2, "host", "steward")
async def join(street: Street, name: str) -> None:
    await deeds.join(street, name)
    await asyncio.sleep(deeds.MINUTE_S)


@event(_newcomers, 0, "host", "steward")
async def join_with_laptop(street: Street, name: str) -> None:
    await deeds.join_with_laptop(street, name)


@event(lambda street: without_office(street, present(street)), 2)
async def leave(street: Street, name: str) -> None:
    peer = await deeds.ready(street, street.people[name])
    await call(peer, "circles.leave", circle=street.circle_at(peer))
    street.note("leave", peer, name)


@event(_returners, 6, "actor", "steward")
async def rejoin(street: Street, name: str) -> None:
    person = street.people[name]
    steward = await deeds.ready(street, street.steward)
    await call(await deeds.ready(street, person), "circles.join", circle=street.circle)
    street.note("ask_again", person.peer, name)
    await street.settle()
    await call(steward, "circles.admit", circle=street.circle, people=[person.feed])
    street.note("admit", steward, name)


@event(_removable, 2, "steward")
async def remove(street: Street, name: str) -> None:
    await deeds.remove(street, "remove", name)


@event(_readers, 3, "steward")
async def remove_for_good(street: Street, name: str) -> None:
    await deeds.remove(street, "remove_for_good", name)


@event(present, 2)
async def write(street: Street, name: str) -> None:
    await deeds.write(street, street.people[name])


@event(_voters, 2)
async def vote(street: Street, name: str) -> None:
    await deeds.vote(street, street.people[name])


@event(present, 2)
async def photo(street: Street, name: str) -> None:
    await deeds.send_photo(street, street.people[name])


@event(lambda street: [] if street.model.is_overdue() else [""])
async def deadline_passes(street: Street) -> None:
    """The closer's day of grace passes too, and then everybody looks at their phone."""
    spare_days = (street.model.deadline_s() - time.time()) / DAY_S - LAST_DAYS
    await let_days_pass(street, max(0, spare_days))
    if street.steward.peer:
        await deeds.ready(street, street.steward)
    while time.time() < street.model.deadline_s() + DAY_S:
        await let_days_pass(street, NIGHT_DAYS)
    await visit_all(street)
    await asyncio.sleep(deeds.MINUTE_S)
    if len(street.computers) == 1 and hosted(street) and spare_days > 0:
        poll = await call(street.host.service, "polls.get", id=street.model.proposal())
        may_wait = excuses.may_await_answer(street.model) or excuses.awaits_lost_hosts_people(
            street
        )
        if poll["state"] == "open" and not may_wait:
            street.faults.append("6: a phone's visit after the deadline has closed nothing")
