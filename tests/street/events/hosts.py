"""Leaving a host, and hosts that return."""

import io
import zipfile

import answers
import deeds
from computers import call
from excuses import ABSENCES, is_refused_by_host, would_lose_touch
from state import Refused, Street

from events.machines import let_days_pass, move_in, new_computer, restore_folder, type_words
from events.registry import event, hosted


def _able_to_move_out(street: Street) -> list[str]:
    return [name for name in hosted(street) if not would_lose_touch(street, name)]


def _able_to_take_words(street: Street) -> list[str]:
    names = [person.name for person in street.hosted() if person.has_words or person.peer]
    return [name for name in names if not would_lose_touch(street, name)]


@event(_able_to_move_out, 2)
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
    new = new_computer(street, name, next(street.ports))
    if not is_refused_by_host(street, name):
        new.to_dial = []  # the backup names the sites
    await restore_folder(person, unpacked, new.folder)
    await move_in(street, new, [person])


@event(_able_to_take_words, 2)
async def take_words(street: Street, name: str) -> None:
    """The host falls silent, and after two days a member goes on with their words."""
    person = street.people[name]
    await deeds.write_down_words(street, person)
    await street.settle()
    await street.host.stop()
    await let_days_pass(street, 2)
    new = new_computer(street, name, next(street.ports))
    type_words(person, new.folder)
    await move_in(street, new, [person])


@event(lambda street: () if street.host.is_dead else ABSENCES, 3, "host")
async def host_returns(street: Street, days: str) -> None:
    """The host is silent for some days more, and then all try to write there."""
    await street.host.stop()
    await let_days_pass(street, int(days))
    await street.host.start()
    await street.settle()
    await deeds.write_all(street, street.host)


@event(lambda street: [] if street.steward.computer is street.host else [""], 0, "host", "steward")
async def host_moves_away(street: Street) -> None:
    """The host leaves circle and chat, and goes on hosting. Newcomers come to the steward."""
    name = street.host_name
    peer = await deeds.ready(street, street.people[name])
    await call(peer, "circles.leave", circle=street.circle)
    street.note("leave", peer, name)
    await call(peer, "groups.leave", group=street.group, anyway=True)
    await street.settle()
    heir = street.steward.computer
    heir.origin = await deeds.open_site(street, heir)
    street.host_name = heir.owner


@event(lambda street: ABSENCES if street.old_host else (), 6, "host")
async def old_host_starts(street: Street, days: str) -> None:
    """A host that was replaced starts once more, at the address of the new one, which is off."""
    old, street.old_host = street.old_host, None
    was_on = street.host.service is not None
    await street.host.stop()
    await let_days_pass(street, int(days))
    street.discarded.append(old)
    await old.start()
    await street.settle()
    await deeds.write_all(street, old)
    await street.settle()
    await old.stop()
    if was_on:
        await street.host.start()
