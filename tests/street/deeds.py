"""What people do in the circle. Each function tells the model, unless it raises a refusal."""

import asyncio
import os
import re
import time
from contextlib import suppress

import excuses
import httpx
from answers import get_ready, phone_of
from computers import Computer, Person, call
from model import Deed
from phones import open_phone
from public_sites import own_address
from state import Poster, Refused, Street, newest_key

from lichen.api.client import OfflineClient
from lichen.features.hosting.api import StartHosting
from lichen.features.hosting.host import Host
from lichen.features.invites.join import own_name
from lichen.features.recovery.words import words_of
from lichen.node.errors import ApiError
from lichen.node.runtime.service import Service
from released import NAME

DAY_S = 24 * 3600
PROPOSAL_DAYS = 21
"""Longer than the absences, and over for a clock that is a month ahead."""
POSTER_DAYS = 90
MINUTE_S = 61
"""What a host may need to save a new member's key, or a photo."""
PHOTO_BYTES = 20_000
BALANCES = {"ana": -2, "bea": 2}
PLACE = "Shed"
"""Where Bea moves Ana's gathering."""


async def ready(street: Street, person: Person) -> Service:
    if person.computer is None:
        raise Refused("their key is lost")
    return await get_ready(street, person, person.computer)


async def write(street: Street, person: Person, link: str = "") -> None:
    peer = await ready(street, person)
    line = street.unique(person.name)
    hidden_from = excuses.removals_known_to(street, person.computer)
    await call(peer, "groups.write", group=street.group, text=f"{line} {link}".strip())
    street.note("line", peer, line, hidden_from)


async def write_all(street: Street, computer: Computer) -> None:
    """Have every member with a peer on a computer try to write, even one who has moved away."""
    for person in street.members():
        with suppress(Refused, ApiError):
            if person.computer is computer:
                await write(street, person)
            elif computer.peer_of(person.feed):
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
    proposal = {"kind": "proposal", "title": street.unique("Bench"), "until": f"{PROPOSAL_DAYS}d"}
    await call(peer, "polls.ask", circle=street.circle, **proposal)
    street.note("ask", peer)
    await note_deadline(street, peer)


async def note_deadline(street: Street, peer: Service) -> None:
    poll = await call(peer, "polls.get", id=street.model.proposal())
    street.model.deadlines_s[poll["id"]] = poll["deadlineMs"] / 1000


async def vote(street: Street, person: Person, choice: str = "") -> None:
    """Vote, or change the vote. Without a choice, every third person begins by disagreeing."""
    peer = await ready(street, person)
    first = "disagree" if [*street.people].index(person.name) % 3 == 2 else "agree"
    other = {"agree": "disagree", "disagree": "agree"}
    choice = choice or other.get(street.model.votes().get(person.name, ""), first)
    await call(peer, "polls.answer", id=street.model.proposal(), choices=[choice])
    street.note("vote", peer, choice)


async def sign_up(street: Street, person: Person) -> None:
    peer = await ready(street, person)
    if excuses.lacks_circle(street, peer):
        raise Refused("their computer has not heard of the continuation")
    await call(peer, "polls.answer", id=await rota_at(street, peer), choices=[0])
    street.note("shift", peer, person.name)


async def rota_at(street: Street, peer: Service) -> str:
    """Return the rota to which a peer leads from the first one."""
    rota = await call(peer, "polls.get", id=street.rota)
    while rota["replacedBy"]:
        rota = await call(peer, "polls.get", id=rota["replacedBy"])
    return rota["id"]


async def vote_with_release(street: Street) -> None:
    await street.released.sync(street.host)
    await street.settle()
    await street.released.sync(street.host)  # its first may have asked to follow a deputy
    (done,) = await street.released.run("poll", "answer", street.model.proposal(), "agree")
    street.model.deeds.append(Deed("vote", NAME, "agree", done["messages"][0]))
    await street.released.sync(street.host)


async def use_other_key(street: Street, person: Person, *, votes: bool) -> None:
    """Try to write and vote with a key that is not to count. Only a later key may keep that."""
    with suppress(Refused, ApiError):
        peer = await ready(street, person)
        await call(peer, "groups.write", group=street.group, text="With my other key")
        if votes:
            await call(peer, "polls.answer", id=street.model.proposal(), choices=["abstain"])
            street.note("other_vote", peer, "abstain")


async def close(street: Street) -> None:
    peer = await ready(street, street.steward)
    await call(peer, "polls.close", id=street.model.proposal(), anyway=True)
    street.model.closed.add(street.model.proposal())


async def remove(street: Street, kind: str, name: str) -> None:
    key = await street.remove(await ready(street, street.steward), kind, name)
    street.model.deeds.append(Deed(kind, street.model.steward(), name, key))


async def hand_over(street: Street, name: str) -> None:
    peer = await ready(street, street.steward)
    await call(peer, "circles.handOver", circle=street.circle, to=street.people[name].feed)
    street.note("hand_over", peer, name)


async def name_deputy(street: Street, name: str) -> None:
    peer = await ready(street, street.steward)
    await call(peer, "circles.nameDeputy", circle=street.circle, deputy=street.people[name].feed)
    street.note("name_deputy", peer, name)


async def set_up_computer(street: Street, name: str) -> Computer:
    """Start the computer of a new person, who gives their name."""
    computer = Computer(name, street.folder / name, next(street.ports))
    street.computers[name] = computer
    await computer.start()
    peer = computer.service
    street.people[name] = Person(name, peer.keyring.identity, computer)
    await peer.publish([{"type": "about", "about": peer.keyring.id, "name": name.title()}])
    return computer


async def follow(peer: Service, feed: str) -> None:
    await peer.publish([{"type": "contact", "contact": feed, "following": True}])


async def open_site(street: Street, computer: Computer) -> str:
    """Return the origin of a computer's site, which it opens unless it has one."""
    peer = computer.service
    if not await own_name(peer):  # they have moved out from a host
        await call(peer, "social.setName", id=peer.keyring.id, name=computer.owner.title())
    name = f"{computer.owner}.localhost"
    address = None if peer.home.is_host else own_address(street.folder, name, next(street.ports))
    started = await StartHosting(address).call(OfflineClient(computer.service))
    return started.site.origin


async def offer_site(street: Street, computer: Computer) -> None:
    peer = computer.service
    await open_site(street, computer)
    await call(peer, "lichen.hostPoster", circle=street.circle)
    computer.offer = newest_key(peer)


async def hang_poster(street: Street) -> None:
    steward = await ready(street, street.steward)
    host = await ready(street, street.people[street.host_name])
    if steward is not host:
        await call(host, "lichen.hostPoster", circle=street.circle)
        await street.settle()
    await call(steward, "poster.make", circle=street.circle, days=POSTER_DAYS)
    street.note("poster", steward)
    await street.settle()
    await agree_to_poster(street, host)


async def agree_to_poster(street: Street, host: Service) -> None:
    link = (await call(host, "lichen.hostPoster", circle=street.circle))["link"]
    if not link:
        raise Refused("the host lacks the poster")
    street.note("poster", host)
    until_s = time.time() + (POSTER_DAYS - 1) * DAY_S
    street.posters[street.model.deeds[-1].key] = Poster(link, street.circle, until_s)
    await street.settle()


async def ask_by_poster(street: Street, name: str, **fields: str) -> Person:
    """Fill in the poster's form with a new phone, and return the person with the new key."""
    roster = Host.of(await ready(street, street.people[street.host_name])).roster
    if street.poster() is None:
        await hang_poster(street)
    known = roster.all()
    cookies = httpx.Cookies()
    async with open_phone(street.host.origin, cookies) as phone:
        await phone.post(street.poster().link, data={"name": name.title(), **fields})
    member = next((listed for listed in roster.all() if listed not in known), None)
    if member is None:
        raise Refused("the poster is dead")
    await street.settle()
    return Person(name, member.identity(), street.host, has_words=False, cookies=cookies)


async def admit_by_poster(street: Street, steward: Service, person: Person) -> None:
    admitted = {"circle": street.circle, "people": [person.feed], "shareHistory": True}
    await call(steward, "poster.admit", **admitted)


async def await_arrival(street: Street, person: Person) -> None:
    await street.settle()
    if person.peer and person.peer.store.log.received(person.feed):
        street.note("arrive", person.peer)
        person.arrival = street.model.deeds[-1].key


async def join(street: Street, name: str) -> None:
    """Have a newcomer ask with a phone, and the steward admit them."""
    steward = await ready(street, street.steward)
    person = await ask_by_poster(street, name)
    street.people[name] = person
    await admit_by_poster(street, steward, person)
    street.note("admit", steward, name)
    await await_arrival(street, person)


async def join_with_laptop(street: Street, name: str) -> None:
    """Have a newcomer use the poster on their own computer, which then knows only the sites."""
    steward = await ready(street, street.steward)
    if street.poster() is None:
        await hang_poster(street)
    await set_up_computer(street, name)
    person = street.people[name]
    await OfflineClient(person.peer).call("poster.ask", street.poster().link, {"name": name})
    await street.settle()
    await admit_by_poster(street, steward, person)
    street.note("admit", steward, name)
    await asyncio.sleep(MINUTE_S)
    await await_arrival(street, person)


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
