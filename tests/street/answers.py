"""How people answer the product's questions. They tell the truth, and know only their own deeds."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

import httpx
from computers import Computer, Person, call
from phones import form_in, open_phone
from street import Refused, Street

from lichen.features.recovery.words import words_of
from lichen.node.runtime.publishing import publishing_of
from lichen.node.runtime.service import Service


@asynccontextmanager
async def phone_of(
    street: Street, person: Person, host: Computer
) -> AsyncIterator[httpx.AsyncClient]:
    """Yield a hosted member's phone, signed in with their words or else with the host's link."""
    async with open_phone(street.origin, person.cookies) as phone:
        if (await phone.get("/wait/version")).is_error:
            if person.has_words:
                await phone.post("/sign-in", data={"words": " ".join(words_of(person.identity))})
            else:
                made = await call(host.service, "lichen.signInMember", member=person.feed)
                await phone.post(made["link"])
        yield phone


async def visit(street: Street, person: Person) -> None:
    """Read Home with a phone whose clock is right."""
    async with phone_of(street, person, person.computer) as phone:
        await phone.get("/")


async def get_ready(street: Street, person: Person, computer: Computer) -> Service:
    """Answer what a computer asks before it signs, and return the peer. Raises ``Refused``."""
    peer = computer.peer_of(person.feed)
    if peer is None:
        raise Refused("their peer does not run")
    if peer.refusal is None and publishing_of(peer.context).state == "allowed":
        return peer
    if computer is not person.computer:
        raise Refused("they use their words elsewhere")
    if not _sees_last_deed(street, person, peer):
        raise Refused("they wait for their newest message")
    if person.is_hosted:
        await _confirm_on_phone(street, person, computer)
    else:
        await call(peer, "lichen.liftGuard")
    return peer


def _sees_last_deed(street: Street, person: Person, peer: Service) -> bool:
    """People do not wait for automatic messages, nor for one that no other computer has."""
    surviving = street.surviving()
    own = [each for each in street.model.deeds if each.actor == person.name]
    return all(peer.store.log.get(each.key) for each in own if each.key in surviving and each.key[0] == "%")


async def _confirm_on_phone(street: Street, person: Person, host: Computer) -> None:
    async with phone_of(street, person, host) as phone:
        if (form := form_in(await phone.get("/publishing"), "/publishing")) is not None:
            await phone.post(form.action, data=form | dict.fromkeys(form.boxes, "on"))
