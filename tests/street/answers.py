"""How people answer the product's questions. They tell the truth, and heed its warnings."""

import asyncio
import time
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import replace

import httpx
from computers import Computer, Person, call
from model import REMOVALS, Deed
from phones import form_in, open_phone
from state import PATIENCE_S, Refused, Street

from lichen.features.recovery.progress import read_identity_status
from lichen.features.recovery.words import words_of
from lichen.node.runtime.service import Service


@asynccontextmanager
async def phone_of(
    street: Street, person: Person, host: Computer
) -> AsyncIterator[httpx.AsyncClient]:
    """Yield a hosted member's phone, whose clock is right. Words or the host's link sign it in."""
    async with open_phone(host.origin, person.cookies) as phone:
        phone.headers["browser-time"] = str(int(1000 * (time.time() - street.clock_error_s)))
        if not (await phone.get("/wait/version")).is_success:
            if person.has_words:
                await phone.post("/sign-in", data={"words": " ".join(words_of(person.identity))})
            else:
                sign_in = await call(host.service, "lichen.signInMember", member=person.feed)
                await phone.post(sign_in["link"])
        yield phone


async def visit(street: Street, person: Person) -> None:
    """Read Home with the phone."""
    async with phone_of(street, person, person.computer) as phone:
        await phone.get("/")


async def move_out(street: Street, person: Person) -> None:
    """Choose “Change host” at the host's site."""
    async with phone_of(street, person, street.host) as phone:
        await phone.post("/account/move-out", data={"sure": person.feed})


async def get_ready(street: Street, person: Person, computer: Computer) -> Service:
    """Answer what a computer asks before it signs, and return the peer. Raises ``Refused``."""
    if computer.is_host and computer.service:
        await _answer_as_host(street, computer)
    return await _answer_as_author(street, person, computer)


async def _answer_as_host(street: Street, host: Computer) -> None:
    """Answer whether it has been set up elsewhere, and whether a restore lacks a removal."""
    peer = host.service
    is_replaced = host is not street.host and host is not street.lost_host

    async def answer(question: str, reply: str) -> str | None:
        after = await call(peer, "lichen.answerHostQuestion", question=question, answer=reply)
        return after["question"]

    question = (await call(peer, "lichen.hostQuestion"))["question"]
    if question == "elsewhere":
        question = await answer(question, "yes" if is_replaced else "no")
    if question == "removals" and host is street.lost_host:
        await answer(question, "no")
    elif question == "removals" and host is street.host:
        await _answer_as_author(street, street.people[host.owner], host)
        missing = [removal for removal in street.model.of_kind(*REMOVALS) if _lacks(peer, removal)]
        await answer(question, "yes" if missing else "no")
        for removal in missing:
            await _repeat(street, removal)
        if missing:
            await answer(question, "done")


async def _repeat(street: Street, removal: Deed) -> None:
    if removal.key in street.surviving() or street.steward.computer is not street.host:
        raise Refused("they wait for a removal that another computer has")
    peer = await _answer_as_author(street, street.steward, street.host)
    key = await street.remove(peer, removal.kind, removal.about)
    street.model.deeds[street.model.deeds.index(removal)] = replace(removal, key=key)


async def _answer_as_author(street: Street, person: Person, computer: Computer) -> Service:
    """Answer whether the words were used elsewhere, and confirm the newest message."""
    peer = computer.peer_of(person.feed)
    if peer is None:
        raise Refused("their peer does not run")
    if peer.gate.reason_for_duties() is None:
        return peer
    is_home = computer is person.computer
    if is_home:
        await _check_newest(street, person, peer)
    if peer is not computer.service:
        await _answer_on_phone(street, person, computer, is_home=is_home)
    elif is_home:
        await call(peer, "lichen.liftGuard")
    return peer


async def _check_newest(street: Street, person: Person, peer: Service) -> None:
    """People know only their own deeds, and do not wait for one that no computer has."""
    own = street.surviving_of(person.feed)
    if any(deed.key in own and _lacks(peer, deed) for deed in street.model.deeds):
        raise Refused("they wait for their newest message")
    for wait_s in PATIENCE_S:
        await asyncio.sleep(wait_s)
        if not await _awaits_first_call(street, peer):
            break


async def _awaits_first_call(street: Street, peer: Service) -> bool:
    """Return whether computers are on that the page asks to wait for, and none was heard from."""
    unheard = (await read_identity_status(peer, decrypts=True)).unheard
    if not (unheard and unheard.has_duties):
        return False
    awaited = [e.computer for e in street.people.values() if e.feed in unheard.computers]
    if any(computer and not computer.service for computer in awaited):
        raise Refused("they wait for the computers that the page names")
    # A page that names nobody asks to wait for any neighbour who has a computer.
    others = [computer for computer in street.running() if peer not in computer.peers()]
    return unheard.is_alone and any(awaited if unheard.computers else others)


async def _answer_on_phone(
    street: Street, person: Person, host: Computer, *, is_home: bool
) -> None:
    async with phone_of(street, person, host) as phone:
        page = await phone.get("/publishing")
        if (form := form_in(page, "/publishing/words")) is not None:
            await phone.post(form.action, data=form | {"answer": "no" if is_home else "yes"})
            page = await phone.get("/publishing")
        if is_home and (form := form_in(page, "/publishing")) is not None:
            await phone.post(form.action, data=form | dict.fromkeys(form.boxes, "on"))


def _lacks(peer: Service, deed: Deed) -> bool:
    return peer.store.log.get(deed.key) is None
