"""Computers and disks that are switched off, die and are replaced."""

import asyncio
from collections import deque
from pathlib import Path

import answers
import deeds
import excuses
from computers import Computer, Person
from deeds import DAY_S
from state import Street

from events.registry import event, hosted, owners
from lichen.features.recovery import comeback
from lichen.node.runtime.home import Home, make_private_directory, write_secret


@event(owners(lambda computer: computer.service), 3)
async def away(street: Street, name: str) -> None:
    await street.computers[name].stop()


@event(owners(lambda computer: not (computer.service or computer.is_dead)), 2)
async def back(street: Street, name: str) -> None:
    await street.computers[name].start()


@event(owners(lambda computer: computer.service and computer.disk and computer.disk.is_plugged), 2)
async def back_up(street: Street, name: str) -> None:
    await deeds.back_up(street, street.computers[name])


@event(owners(lambda computer: computer.service and computer.disk and computer.disk.is_plugged), 2)
async def unplug(street: Street, name: str) -> None:
    street.computers[name].disk.unplug()


@event(
    owners(lambda computer: computer.service and computer.disk and not computer.disk.is_plugged), 2
)
async def plug(street: Street, name: str) -> None:
    street.computers[name].disk.plug()
    await asyncio.sleep(deeds.MINUTE_S)


@event(owners(lambda computer: computer.disk and not computer.is_dead))
async def dies(street: Street, name: str) -> None:
    """The computer dies. Its disk drops out first, so nothing is saved while the peer closes."""
    computer = street.computers[name]
    if computer.disk:
        computer.disk.unplug()
    await computer.stop()
    computer.is_dead = True


@event(owners(lambda computer: computer.disk), 5)
async def restore(street: Street, name: str) -> None:
    """The computer dies, if it has not yet, and a new one gets its disk and its address."""
    old = street.computers[name]
    await dies(street, name)
    old.disk.plug()
    new = Computer(name, street.folder / street.unique(name), old.port, old.disk, old.origin)
    # The backup may be older than the addresses that were typed.
    new.to_dial = old.to_dial
    new.offer = old.offer
    if street.lost_host is not None and name != street.host_name and not street.host.offer:
        new.to_dial.append(street.host_name)
    await restore_folder(street.people[name], old.disk.folder, new.folder)
    await _replace(street, old, new)


@event(owners(lambda computer: not computer.is_host), 2)
async def from_words(street: Street, name: str) -> None:
    """The computer dies with its disk, and its owner types their words on a new one."""
    old = street.computers[name]
    await dies(street, name)
    new = new_computer(street, name, old.port)
    type_words(street.people[name], new.folder)
    await _replace(street, old, new)


@event(owners(lambda computer: not computer.is_host))
async def from_words_dialled(street: Street, name: str) -> None:
    """The same at a new address, which one neighbour types: not the host, if there is another."""
    old = street.computers[name]
    await dies(street, name)
    new = new_computer(street, name, next(street.ports))
    for owner in new.to_dial[-1:]:
        street.computers[owner].to_dial.append(name)
        new.dialled_by = street.computers[owner]
    new.to_dial = []
    type_words(street.people[name], new.folder)
    await _replace(street, old, new)


@event(owners(lambda computer: not computer.is_dead), 2)
async def clock_ahead(street: Street, name: str) -> None:
    """A computer starts 31 days ahead, and people write. All share a clock, so it is alone."""
    computer = street.computers[name]
    running = street.running()
    for stopping in running:
        await stopping.stop()
    street.set_clock_error(31 * DAY_S)
    await computer.start()
    await visit_all(street)
    await deeds.write_all(street, computer)
    await asyncio.sleep(deeds.MINUTE_S)
    await computer.stop()
    street.set_clock_error(0)
    for starting in running:
        await starting.start()


async def visit_all(street: Street) -> None:
    for name in hosted(street):
        await answers.visit(street, street.people[name])


async def let_days_pass(street: Street, days: float) -> None:
    """Running computers sleep meanwhile, since days of their timers would cost minutes."""
    street.clock.sleep(days * DAY_S)
    await asyncio.sleep(deeds.MINUTE_S)


def new_computer(street: Street, name: str, port: int) -> Computer:
    """Return a computer whose owner asks the host and one other member for their addresses."""
    others = [
        member.name for member in street.members() if not member.is_hosted and member.name != name
    ]
    others.sort(key=lambda other: other != street.host_name)
    return Computer(name, street.folder / street.unique(name), port, to_dial=others[:2])


def type_words(person: Person, folder: Path) -> None:
    make_private_directory(folder)
    write_secret(Home(folder), person.identity)


async def restore_folder(person: Person, backups: Path, folder: Path) -> None:
    """Do as ``lichen restore`` does."""

    def run() -> None:
        arrival = comeback.add_backup(comeback.Arrival(person.identity), backups)
        deque(comeback.restore_of(person.identity, arrival.backup, folder).run(), 0)
        if not Home(folder).has_secret:
            write_secret(Home(folder), person.identity)

    await asyncio.to_thread(run)


async def _replace(street: Street, old: Computer, new: Computer) -> None:
    await move_in(
        street, new, [person for person in street.people.values() if person.computer is old]
    )
    if old.is_host:
        street.old_host = None if excuses.may_fork(street, old) else old


async def move_in(street: Street, computer: Computer, people: list[Person]) -> None:
    """Start a new computer. Its people write as soon as they are allowed to."""
    street.computers[computer.owner] = computer
    for person in people:
        person.computer = computer
    await computer.start()
    await street.settle()
    excuses.forget_losses(street)
    for person in people:
        if person.peer is None and excuses.may_have_lost_key(person):
            person.computer = None
    await deeds.write_all(street, computer)
