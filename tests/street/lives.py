"""A life is a street and its events, written as one line:

    usual: back_up dan, remove_for_good cy, restore dan without ana eve

The computers after ``without`` are off during that event.
"""

import asyncio
import itertools
import random
from collections.abc import Awaitable, Callable, Iterator
from contextlib import suppress
from dataclasses import dataclass, field
from functools import partial

import answers
import deeds
import excuses
import promises
from computers import call
from events import EVENTS, keys, machines
from events.examples import VILLAGER
from state import PATIENCE_S, Refused, Street

from lichen.node.errors import ApiError


@dataclass
class Outcome:
    steps: list[str] = field(default_factory=list)
    """The steps that were begun."""
    faults: list[str] = field(default_factory=list)
    refusals: list[str] = field(default_factory=list)
    """An actor who lacks the news may be refused."""


def parse_line(line: str) -> tuple[str, list[str]]:
    plan, _, steps = line.partition(":")
    return plan, [step.strip() for step in steps.split(",") if step.strip()]


def line_of(plan: str, steps: list[str]) -> str:
    return f"{plan}: {', '.join(steps)}"


def draw_steps(street: Street, seed: int, count: int) -> Iterator[str]:
    """Yield steps that are possible when their turn comes."""
    rng = random.Random(seed)
    for _ in range(count):
        possible = {
            name: [*event.choices(street)] for name, event in EVENTS.items() if event.weight
        }
        names = [name for name, choices in possible.items() if choices]
        (name,) = rng.choices(names, [EVENTS[candidate].weight for candidate in names])
        arguments = rng.choice(possible[name])
        others = _bystanders(street, name, arguments)
        absent = rng.choice([[], [], others, rng.sample(others, min(1, len(others)))])
        yield " ".join([name, *arguments.split(), *(["without", *absent] if absent else [])])


def _bystanders(street: Street, name: str, arguments: str) -> list[str]:
    actor = arguments.partition(" ")[0]
    roles = {"actor": actor, "host": street.host_name, "steward": street.model.steward()}
    actors = [roles[role] for role in EVENTS[name].needs]
    needed = [
        street.people[needed_name].computer
        for needed_name in actors
        if needed_name in street.people
    ]
    return [computer.owner for computer in street.running() if computer not in needed]


async def live(street: Street, steps: Iterator[str], outcome: Outcome) -> None:
    """Play the steps and the ending, up to the first judgement that finds a fault."""
    for computer in street.computers.values():
        await computer.start()
    await street.settle()
    for step in steps:
        outcome.steps.append(step)
        try:
            await _take(street, step)
        except (Refused, ApiError) as error:
            outcome.refusals.append(f"{step}: {error}")
        if any(promises.forks(street)):
            break
    for stage in (_come_home, _meet):
        outcome.faults = outcome.faults or [*promises.forks(street)]
        if not outcome.faults:
            await stage(street)
            outcome.faults = await promises.judge(street)


async def _take(street: Street, step: str) -> None:
    what, _, without = step.partition(" without ")
    name, _, arguments = what.partition(" ")
    absent = [computer for computer in street.running() if computer.owner in without.split()]
    for computer in absent:
        await computer.stop()
    if arguments not in EVENTS[name].choices(street):
        raise ValueError(f"this step is not possible: {step}")
    try:
        await EVENTS[name].run(street, *arguments.split())
    finally:
        await street.settle()
        for computer in absent:
            if not computer.is_dead:
                await computer.start()
        if absent:
            await street.settle()


async def _come_home(street: Street) -> None:
    """Switch every computer on, bring the keyless back, and have all write. It connects nobody."""
    for computer in street.computers.values():
        if not computer.is_dead:
            await computer.start()
    for computer in [computer for computer in street.computers.values() if computer.is_dead]:
        await machines.restore(street, computer.owner)
    for computer in street.computers.values():
        if excuses.has_lost_only_caller(street, computer) and computer is not street.host:
            computer.to_dial.append(street.host_name)
    for person in street.people.values():
        # A host turns away the computer of somebody whose peer it still runs.
        if person.computer not in (None, street.host) and street.host.peer_of(person.feed):
            await answers.move_out(street, person)
            await street.settle()
            with suppress(ApiError):  # the host may block them in public
                await street.dial(person.computer, street.host)  # its next attempt can take hours
    await street.settle()
    for person in street.keyless():
        fault = f"4: {person.name} cannot come back"
        await _insist(street, fault, partial(keys.come_back, street, person.name))
    await _have_all(street, 2, deeds.write)
    if excuses.must_answer_again(street.model):
        await _have_all(street, 7, deeds.sign_up, street.model.on_rota())


async def _meet(street: Street) -> None:
    """Connect everybody. A newcomer joins and writes, all vote, and the steward closes."""
    for caller, callee in itertools.combinations(street.running(), 2):
        with suppress(ApiError):  # a peer may turn away somebody who has left
            await street.dial(caller, callee)
    await street.settle()
    if street.model.is_overdue():
        await _insist(street, "6: the steward cannot close", lambda: deeds.close(street))
        street.faults += await promises.judge(street)
        await _insist(street, "6: the steward cannot ask", lambda: deeds.ask(street))
    try:
        await deeds.join(street, promises.NEWCOMER)
    except (Refused, ApiError) as error:
        street.faults.append(f"4: a newcomer cannot join: {error}")
    await _have_all(street, 6, deeds.vote)
    if newcomer := street.people.get(promises.NEWCOMER):
        await _insist(street, "4: a newcomer cannot write", lambda: deeds.write(street, newcomer))
        await _insist(
            street, "4: a newcomer gets no shift", lambda: deeds.sign_up(street, newcomer)
        )
    await street.settle()
    await _insist(street, "6: the steward cannot close", lambda: deeds.close(street))
    if street.village:
        await _vote_in_village(street)


async def _vote_in_village(street: Street) -> None:
    """Everybody who was ever a delegate tries to vote there, and its steward closes."""
    steward = street.people[VILLAGER].peer
    proposal = {"kind": "proposal", "title": "Bridge", "circle": street.village}
    poll = (await call(steward, "polls.ask", **proposal))["id"]
    await street.settle()
    for name in dict.fromkeys(seat.about for seat in street.model.of_kind("seat")):
        with suppress(Refused, ApiError):
            peer = await deeds.ready(street, street.people[name])
            await call(peer, "polls.answer", id=poll, choices=["agree"])
    await street.settle()
    await call(steward, "polls.close", id=poll, anyway=True)
    street.faults += [fault async for fault in promises.village(street, poll)]


async def _have_all(
    street: Street, promise: int, deed: Callable[..., Awaitable[None]], only: set[str] | None = None
) -> None:
    names = street.model.members() if only is None else only
    for person in street.members():
        if person.name in names and not excuses.is_cut_off(street.model, person.name):
            fault = f"{promise}: {person.name} cannot {deed.__name__.replace('_', ' ')}"
            await _insist(street, fault, partial(deed, street, person))


async def _insist(street: Street, fault: str, attempt: Callable[[], Awaitable[None]]) -> None:
    for wait_s in PATIENCE_S[: 1 if street.faults else None]:
        await asyncio.sleep(wait_s)
        try:
            return await attempt()
        except (Refused, ApiError) as error:
            reason = str(error)
    street.faults.append(f"{fault}: {reason}")
    return None


async def list_steps(street: Street, outcome: Outcome) -> None:
    """Note every step with which a life can begin."""
    for computer in street.computers.values():
        await computer.start()
    for name, event in EVENTS.items():
        if event.weight:
            outcome.steps += [f"{name} {choice}".strip() for choice in event.choices(street)]
