"""The events of a life. Each is one function, registered with the arguments that it can take."""

import asyncio
import io
import time
import zipfile
from collections import deque
from collections.abc import Awaitable, Callable, Iterable
from dataclasses import dataclass
from pathlib import Path

import answers
import deeds
from computers import Computer, Person, call
from deeds import DAY_S
from model import REMOVALS, Deed
from state import HOST, Refused, Street

from lichen.features.recovery import comeback
from lichen.node.runtime.home import Home, make_private_directory, write_secret

NEWCOMERS = ("fay", "gus")
ABSENCES = ("2", "14")
"""In days. The product makes no promise for a host that returns within one."""
Choices = Callable[[Street], Iterable[str]]
Action = Callable[..., Awaitable[None]]


@dataclass(frozen=True)
class Event:
    run: Action
    choices: Choices
    """The arguments that are possible now, each as words with spaces between them."""
    weight: int
    also_needs: tuple[str, ...]
    """``host`` or ``steward``, if that computer must be on besides that of the first argument."""


EVENTS: dict[str, Event] = {}


def event(choices: Choices, weight: int = 1, *also_needs: str) -> Callable[[Action], Action]:
    def register(run: Action) -> Action:
        EVENTS[run.__name__] = Event(run, choices, weight, also_needs)
        return run

    return register


# Who can take part


def _present(street: Street) -> list[str]:
    return [each.name for each in street.members() if each.peer]


def _voters(street: Street) -> list[str]:
    return [] if street.model.is_overdue() else _present(street)


def _leavers(street: Street) -> list[str]:
    """Without the host or the steward, a street needs a deputy."""
    return [each for each in _present(street) if each not in (HOST, street.model.steward)]


def _removable(street: Street) -> list[str]:
    names = street.model.members() - {HOST, street.model.steward}
    return sorted(names) if street.steward.peer else []


def _readers(street: Street) -> list[str]:
    admitted = {each.about for each in street.model.of_kind("admit")}
    names = admitted - street.model.shut_out() - {HOST, street.model.steward}
    return sorted(names) if street.steward.peer else []


def _newcomers(street: Street) -> list[str]:
    names = [each for each in NEWCOMERS if each not in street.people]
    return names[:1] if street.host.service and street.steward.peer else []


def _hosted(street: Street) -> list[str]:
    return [each for each in _present(street) if street.people[each].is_hosted]


def _able_to_take_words(street: Street) -> list[str]:
    hosted = [each for each in street.members() if each.is_hosted]
    return [each.name for each in hosted if each.has_words or each.peer]


def _owners(is_so: Callable[[Computer], object]) -> Choices:
    return lambda street: [name for name, each in street.computers.items() if is_so(each)]


# The circle


@event(_newcomers, 2, "host", "steward")
async def join(street: Street, name: str) -> None:
    await deeds.join(street, name)
    await asyncio.sleep(deeds.MINUTE_S)


@event(_leavers)
async def leave(street: Street, name: str) -> None:
    peer = await deeds.ready(street, street.people[name])
    await call(peer, "circles.leave", circle=street.circle)
    street.note("leave", peer, name)


@event(_removable, 1, "steward")
async def remove(street: Street, name: str) -> None:
    await deeds.remove(street, "remove", name)


@event(_readers, 3, "steward")
async def remove_for_good(street: Street, name: str) -> None:
    await deeds.remove(street, "remove_for_good", name)


@event(_present, 2)
async def write(street: Street, name: str) -> None:
    await deeds.write(street, street.people[name])


@event(_voters, 2)
async def vote(street: Street, name: str) -> None:
    await deeds.vote(street, street.people[name])


@event(_present, 2)
async def photo(street: Street, name: str) -> None:
    await deeds.send_photo(street, street.people[name])


@event(lambda street: [] if street.model.is_overdue() else [""])
async def deadline_passes(street: Street) -> None:
    """The closer's day of grace passes too, and then everybody looks at their phone."""
    await _let_days_pass(street, (street.model.deadline_s - time.time()) / DAY_S + 2)
    if street.steward.peer:
        await deeds.ready(street, street.steward)
    await _visit_all(street)
    await asyncio.sleep(deeds.MINUTE_S)
    if len(street.computers) == 1 and _hosted(street):
        poll = await call(street.host.service, "polls.get", id=street.model.proposal())
        if poll["state"] == "open":
            street.faults.append("6: a phone's visit after the deadline has closed nothing")


# Computers and disks


@event(_owners(lambda each: each.service), 3)
async def away(street: Street, name: str) -> None:
    await street.computers[name].stop()


@event(_owners(lambda each: not (each.service or each.is_dead)), 2)
async def back(street: Street, name: str) -> None:
    await street.computers[name].start()


@event(_owners(lambda each: each.service and each.disk and each.disk.is_plugged), 2)
async def back_up(street: Street, name: str) -> None:
    await deeds.back_up(street, street.computers[name])


@event(_owners(lambda each: each.service and each.disk and each.disk.is_plugged), 2)
async def unplug(street: Street, name: str) -> None:
    street.computers[name].disk.unplug()


@event(_owners(lambda each: each.service and each.disk and not each.disk.is_plugged), 2)
async def plug(street: Street, name: str) -> None:
    street.computers[name].disk.plug()
    await asyncio.sleep(deeds.MINUTE_S)


@event(_owners(lambda each: each.disk and not each.is_dead))
async def dies(street: Street, name: str) -> None:
    """Its disk drops out first, so that nothing is saved while the peer closes."""
    computer = street.computers[name]
    if computer.disk:
        computer.disk.unplug()
    await computer.stop()
    computer.is_dead = True


@event(_owners(lambda each: each.disk), 5)
async def restore(street: Street, name: str) -> None:
    """The computer dies, if it has not yet, and a new one gets its disk and its address."""
    old = street.computers[name]
    await dies(street, name)
    old.disk.plug()
    new = Computer(name, street.folder / street.unique(name), old.port, old.disk, old.is_host)
    # The backup may be older than the addresses that were typed.
    new.to_dial = old.to_dial
    await _restore(street.people[name], old.disk.folder, new.folder)
    await _replace(street, old, new)


@event(_owners(lambda each: not each.is_host), 2)
async def from_words(street: Street, name: str) -> None:
    """The computer dies with its disk, and its owner types their words on a new one."""
    old = street.computers[name]
    await dies(street, name)
    new = _new_computer(street, name, old.port)
    _type_words(street.people[name], new.folder)
    await _replace(street, old, new)


@event(_owners(lambda each: not each.is_dead), 2)
async def clock_ahead(street: Street, name: str) -> None:
    """A computer starts 31 days ahead, and people write. All share a clock, so it is alone."""
    computer = street.computers[name]
    running = street.running()
    for each in running:
        await each.stop()
    street.set_clock_error(31 * DAY_S)
    await computer.start()
    await _visit_all(street)
    await deeds.write_all(street, computer)
    await asyncio.sleep(deeds.MINUTE_S)
    await computer.stop()
    street.set_clock_error(0)
    for each in running:
        await each.start()


# Leaving a host


@event(_hosted, 2)
async def move_out(street: Street, name: str) -> None:
    person = street.people[name]
    await deeds.write_down_words(street, person)
    await answers.move_out(street, person)
    await street.settle()
    async with answers.phone_of(street, person, street.host) as phone:
        download = await phone.get("/account/backup.zip")
    if download.headers["content-type"] != "application/zip":
        raise Refused("the site offers no backup")
    unpacked = street.folder / street.unique("download")
    zipfile.ZipFile(io.BytesIO(download.content)).extractall(unpacked)
    new = _new_computer(street, name, next(street.ports))
    await _restore(person, unpacked, new.folder)
    await _move_in(street, new, [person])


@event(_able_to_take_words, 2)
async def take_words(street: Street, name: str) -> None:
    """The host falls silent, and after two days a member goes on with their words."""
    person = street.people[name]
    await deeds.write_down_words(street, person)
    await street.settle()
    await street.host.stop()
    await _let_days_pass(street, 2)
    new = _new_computer(street, name, next(street.ports))
    _type_words(person, new.folder)
    await _move_in(street, new, [person])


@event(lambda street: () if street.host.is_dead else ABSENCES, 3, "host")
async def host_returns(street: Street, days: str) -> None:
    """The host is silent for some days more, and then all try to write there."""
    await street.host.stop()
    await _let_days_pass(street, int(days))
    await street.host.start()
    await street.settle()
    await deeds.write_all(street, street.host)


@event(lambda street: ABSENCES if street.old_host else (), 6, "host")
async def old_host_starts(street: Street, days: str) -> None:
    """A host that was replaced starts once more, at the address of the new one, which is off."""
    old, street.old_host = street.old_host, None
    was_on = street.host.service is not None
    await street.host.stop()
    await _let_days_pass(street, int(days))
    street.discarded.append(old)
    await old.start()
    await street.settle()
    await deeds.write_all(street, old)
    await street.settle()
    await old.stop()
    if was_on:
        await street.host.start()


async def _visit_all(street: Street) -> None:
    for name in _hosted(street):
        await answers.visit(street, street.people[name])


async def _let_days_pass(street: Street, days: float) -> None:
    """Running computers sleep meanwhile, since days of their timers would cost minutes."""
    street.clock.sleep(days * DAY_S)
    await asyncio.sleep(deeds.MINUTE_S)


def _new_computer(street: Street, name: str, port: int) -> Computer:
    """Return a computer whose owner asks the host and one other member for their addresses."""
    owners = [each.name for each in street.members() if not each.is_hosted and each.name != name]
    return Computer(name, street.folder / street.unique(name), port, to_dial=owners[:2])


def _type_words(person: Person, folder: Path) -> None:
    make_private_directory(folder)
    write_secret(Home(folder), person.identity)


async def _restore(person: Person, backups: Path, folder: Path) -> None:
    """Do as ``lichen restore`` does."""

    def run() -> None:
        arrival = comeback.add_backup(comeback.Arrival(person.identity), backups)
        deque(comeback.restore_of(person.identity, arrival.backup, folder).run(), 0)
        if not Home(folder).has_secret:
            write_secret(Home(folder), person.identity)

    await asyncio.to_thread(run)


async def _replace(street: Street, old: Computer, new: Computer) -> None:
    await _move_in(street, new, [each for each in street.people.values() if each.computer is old])
    # What only the old one has is signed anew, so no product could make its start safe.
    if old.is_host:
        street.old_host = old if old.messages.keys() <= street.surviving() else None


async def _move_in(street: Street, computer: Computer, people: list[Person]) -> None:
    """Start a new computer. Its people write as soon as they are allowed to."""
    street.computers[computer.owner] = computer
    for each in people:
        each.computer = computer
    await computer.start()
    await street.settle()
    _excuse_losses(street, computer, people)
    await deeds.write_all(street, computer)


def _excuse_losses(street: Street, computer: Computer, people: list[Person]) -> None:
    """Have the model forget what no computer has, and no disk was promised to have."""
    disks = [each.disk for each in street.computers.values() if each.disk]
    kept = street.surviving().union(*(each.promised for each in disks))

    def is_kept(deed: Deed) -> bool:
        is_asked_about = deed.kind in REMOVALS and street.steward.computer is street.host
        return deed.key in kept or is_asked_about

    street.model.deeds = list(filter(is_kept, street.model.deeds))
    for person in people:
        arrivals = [each for each in street.model.of_kind("arrive") if each.actor == person.name]
        is_promised = any(each.key in computer.disk.promised for each in arrivals if computer.disk)
        if person.is_hosted and person.peer is None and not is_promised:
            person.computer = None
