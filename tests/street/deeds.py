"""What people do in the circle. Each function tells the model, unless it raises a refusal."""

import asyncio
import os
import re
import time
from contextlib import suppress

import httpx
from answers import get_ready, phone_of
from computers import Computer, Person, call
from model import Deed
from phones import open_phone
from state import HOST, Refused, Street

from lichen.api.client import OfflineClient
from lichen.features.hosting.host import Host
from lichen.features.recovery.words import words_of
from lichen.node.errors import ApiError
from lichen.node.runtime.service import Service

DAY_S = 24 * 3600
PROPOSAL_DAYS = 21
"""Longer than the absences, and over for a clock that is a month ahead."""
POSTER_DAYS = 90
MINUTE_S = 61
"""What a host may need to save a new member's key, or a photo."""
PHOTO_BYTES = 20_000


async def ready(street: Street, person: Person) -> Service:
    if person.computer is None:
        raise Refused("their key is lost")
    return await get_ready(street, person, person.computer)


async def write(street: Street, person: Person, link: str = "") -> None:
    peer = await ready(street, person)
    line = street.unique(person.name)
    hidden_from = _known_removals(street, person.computer)
    await call(peer, "groups.write", group=street.group, text=f"{line} {link}".strip())
    street.note("line", peer, line, hidden_from)


def _known_removals(street: Street, computer: Computer) -> frozenset[str]:
    """Return whom a computer must shut out. A host must not forget its own people's removals."""
    known = computer.holdings() | (computer.disk.promised if computer.disk else set())
    is_stewards = computer.is_host and street.steward.computer is computer
    removals = street.model.of_kind("remove_for_good")
    return frozenset(each.about for each in removals if is_stewards or each.key in known)


async def write_all(street: Street, computer: Computer) -> None:
    """Have every member with a peer on a computer try to write, even one who has moved away."""
    for person in street.members():
        with suppress(Refused, ApiError):
            if person.computer is computer:
                await write(street, person)
            else:
                peer = await get_ready(street, person, computer)
                await call(peer, "groups.write", group=street.group, text="At my old address")


async def send_photo(street: Street, person: Person) -> None:
    """Send a file that is no picture, since scaling one would start a process."""
    peer = await ready(street, person)
    file = street.folder / street.unique("photo")
    file.write_bytes(os.urandom(PHOTO_BYTES))
    attached = await call(peer, "blobs.attach", path=str(file), private=True)
    await write(street, person, attached["markdown"])
    blob = attached["link"].partition("?")[0]
    street.model.deeds.append(Deed("photo", person.name, street.model.deeds[-1].key, blob))
    await asyncio.sleep(MINUTE_S)


async def ask(street: Street) -> None:
    peer = await ready(street, street.steward)
    asked = {"kind": "proposal", "title": street.unique("Bench"), "until": f"{PROPOSAL_DAYS}d"}
    await call(peer, "polls.ask", circle=street.circle, **asked)
    street.note("ask", peer)
    poll = await call(peer, "polls.get", id=street.model.proposal())
    street.model.deadline_s = poll["deadlineMs"] / 1000
    street.model.is_closed = False


async def vote(street: Street, person: Person) -> None:
    """Vote, or change the vote. Every third person begins by disagreeing."""
    peer = await ready(street, person)
    first = "disagree" if [*street.people].index(person.name) % 3 == 2 else "agree"
    other = {"agree": "disagree", "disagree": "agree"}
    choice = other.get(street.model.votes().get(person.name, ""), first)
    await call(peer, "polls.answer", id=street.model.proposal(), choices=[choice])
    street.note("vote", peer, choice)


async def close(street: Street) -> None:
    peer = await ready(street, street.steward)
    await call(peer, "polls.close", id=street.model.proposal(), anyway=True)
    street.model.is_closed = True


async def remove(street: Street, kind: str, name: str) -> None:
    key = await street.remove(await ready(street, street.steward), kind, name)
    street.model.deeds.append(Deed(kind, street.model.steward, name, key))


async def hang_poster(street: Street) -> None:
    steward = await ready(street, street.steward)
    host = await ready(street, street.people[HOST])
    await call(steward, "poster.make", circle=street.circle, days=POSTER_DAYS)
    street.note("poster", steward)
    await street.settle()
    street.poster = (await call(host, "lichen.hostPoster", circle=street.circle))["link"]
    street.note("poster", host)
    street.poster_until_s = time.time() + (POSTER_DAYS - 1) * DAY_S
    await street.settle()


async def join(street: Street, name: str) -> None:
    """Have a newcomer ask with a phone, and the steward admit them."""
    steward = await ready(street, street.steward)
    roster = Host.of(await ready(street, street.people[HOST])).roster
    if time.time() > street.poster_until_s:
        await hang_poster(street)
    cookies = httpx.Cookies()
    async with open_phone(street.origin, cookies) as phone:
        await phone.post(street.poster, data={"name": name.title()})
    member = next((each for each in roster.all() if each.record.name == name.title()), None)
    if member is None:
        raise Refused("the poster is dead")
    person = Person(name, member.identity(), street.host, has_words=False, cookies=cookies)
    street.people[name] = person
    await street.settle()
    admitted = {"circle": street.circle, "people": [person.feed], "shareHistory": True}
    await call(steward, "poster.admit", **admitted)
    street.note("admit", steward, name)
    await street.settle()
    if person.peer and person.peer.store.log.received(person.feed):
        street.note("arrive", person.peer)


async def write_down_words(street: Street, person: Person) -> None:
    if not person.has_words:
        async with phone_of(street, person, street.host) as phone:
            page = await phone.post("/account/words")
        if re.findall(r"</span> (\w+)</li>", page.text) != words_of(person.identity):
            raise Refused("the site does not show their words")
        person.has_words = True


async def back_up(street: Street, computer: Computer) -> None:
    await ready(street, street.people[computer.owner])
    holdings = computer.holdings()
    async for _ in OfflineClient(computer.service).source("lichen.backUpNow"):
        pass
    computer.disk.promised |= holdings
