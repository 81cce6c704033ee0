"""Deadlines that pass while hosted members cannot answer, or the steward cannot hear them.

They occur only in written lines, in which the missing answers could change the result.
"""

import asyncio
import itertools
import time

import deeds
from computers import call
from deeds import DAY_S
from state import Street

from events import deputies, machines
from events.registry import EVENTS, event, owners


@event(lambda _: ["starts", "is_restored"], 0, "host")
async def host_misses_deadline(street: Street, how: str) -> None:
    """The host is off until after the deadline, while the other computers sync with each other."""
    await street.host.stop()
    await _pass_deadline(street)
    if how == "starts":
        await street.host.start()
    else:
        await machines.restore(street, street.host_name)
    await deeds.ready(street, street.people[street.host_name])
    await _check_open(street)


@event(EVENTS["take_over"].choices, 0)
async def take_over_late(street: Street, name: str) -> None:
    """The deadline passes between the loss of the host and the take-over."""
    await street.host.stop()
    await _pass_deadline(street)
    await deputies.take_over(street, name)
    await _check_open(street)


@event(owners(lambda computer: computer.service), 0, "actor", "steward")
async def stale_copy_comes_first(street: Street, name: str) -> None:
    """The steward agrees and is off, like one other computer. All who have not voted disagree.

    Days after the deadline, the two are the first to be on again.
    """
    absent = [street.steward.computer, street.computers[name]]
    others = [computer for computer in street.running() if computer not in absent]
    await deeds.vote(street, street.steward, "agree")
    await street.settle()
    for computer in absent:
        await computer.stop()
    for person in street.members():
        if person.peer and person.name not in street.model.votes():
            await deeds.vote(street, person, "disagree")
    await street.settle()
    for computer in others:
        await computer.stop()
    await machines.let_days_pass(street, (street.model.deadline_s() - time.time()) / DAY_S + 3)
    for computer in absent:
        await computer.start()
    await _check_open(street)
    for computer in others:
        await computer.start()


@event(lambda street: [""] if street.lost_host else [], 0, "steward")
async def deadline_waits(street: Street) -> None:
    """The deadline passes, if it has not yet, before the lost host's people could answer."""
    await _pass_deadline(street)


@event(lambda street: [""] if street.model.is_overdue() else [], 0, "steward")
async def extend(street: Street) -> None:
    peer = await deeds.ready(street, street.steward)
    await call(peer, "polls.change", id=street.model.proposal(), until="7d")
    await deeds.note_deadline(street, peer)


@event(lambda street: [""] if street.model.is_overdue() else [], 0, "steward")
async def has_closed(street: Street) -> None:
    """The steward's peer has closed the proposal by itself."""
    if await _stays_open(street):
        street.faults.append("6: the proposal waits although everybody could answer")


async def _pass_deadline(street: Street) -> None:
    days = max(0, street.model.deadline_s() - time.time()) / DAY_S
    await machines.let_days_pass(street, days + 2)
    await _check_open(street)


async def _check_open(street: Street) -> None:
    if not await _stays_open(street):
        street.faults.append("6: the proposal has closed without those who could not answer")


async def _stays_open(street: Street) -> bool:
    """Give the steward's peer all else that it needs to close the proposal."""
    for caller, callee in itertools.combinations(street.running(), 2):
        await street.dial(caller, callee)
    await street.settle()
    if street.steward.peer is None:
        return True
    peer = await deeds.ready(street, street.steward)
    await machines.visit_all(street)
    await asyncio.sleep(2 * deeds.MINUTE_S)
    return (await call(peer, "polls.get", id=street.model.proposal()))["state"] == "open"
