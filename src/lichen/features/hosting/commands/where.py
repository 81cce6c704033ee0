"""Asks at a terminal where the neighbours are, and turns hosting on there."""

from collections.abc import Sequence

from lichen.cli.command import usage_error
from lichen.cli.session import Session
from lichen.cli.words import WORDS, _
from lichen.features.hosting import api, funnel, wording
from lichen.features.hosting.commands.terms import host_on_wifi
from lichen.features.https.api import SiteAddress
from lichen.features.https.commands import ask_about_terms
from lichen.features.invites.api import Join

PROXY_PORT = 8443


async def choose_address(session: Session, *, yes: bool) -> api.HostingStatus:
    """Ask for an address, and host there. Raises ApiError."""
    places = (_("On this Wi-Fi: for a first meeting, and needs nothing else"), _("Anywhere"))
    if _choose(session, _("Where are your neighbours?"), places) == 0:
        return await host_on_wifi(session, api.HostOnWifi(), yes=yes)
    ways = ["\n   ".join(map(WORDS.translate, texts)) for texts in wording.WAYS.values()]
    way = [*wording.WAYS][_choose(session, _("How do phones reach this computer?"), ways)]
    return await host_at(session, ask_about_terms(session.out, await _address_for(session, way)))


async def host_at(session: Session, address: SiteAddress) -> api.HostingStatus:
    """Host at a public address. Raises ApiError."""
    if address.uses_authority and address.agrees_to_terms:
        session.out.info(_("Getting the certificate can take a minute."))
    return await session.ask(api.StartHosting(address))


async def join_room(session: Session, invite: str) -> None:
    """Use the invite of a room. Raises ApiError for a link that would follow somebody in public."""
    from lichen.feed import invites  # noqa: PLC0415 (slow, and not for --help)

    kinds = invites.WebLink | invites.RoomInvite | invites.OpenRoom | invites.Flaw
    if not isinstance(invites.parse_invite(invite), kinds):
        raise usage_error(_("This is not the invite of a room."))
    await session.ask(Join(invite))


async def _address_for(session: Session, way: str) -> SiteAddress:
    out = session.out
    if way == "funnel":
        out.warning(WORDS.translate(wording.FUNNEL_UNTRIED))
        for text, command in wording.FUNNEL_STEPS:
            out.warning(f"- {WORDS.translate(text)}\n    {command}".rstrip())
        return funnel.parse_address(out.ask(WORDS.translate(wording.FUNNEL_NAME)))
    if way == "room":
        if invite := out.ask(_("The room's invite, unless you have joined it")):
            await join_room(session, invite)
        return SiteAddress(name=out.ask(_("A name for your street, such as mill-lane")))
    domain = out.ask(_("The domain, such as street.example.org"))
    if way == "domain":
        return SiteAddress(domain, port=_ask_port(session, 443))
    return SiteAddress(domain, port=_ask_port(session, PROXY_PORT), is_proxied=True)


def _ask_port(session: Session, default: int) -> int:
    while True:
        typed = session.out.ask(_("The port on this computer to which it leads"), str(default))
        if typed.isdecimal() and len(typed) <= 5 and 0 < int(typed) < 1 << 16:
            return int(typed)
        session.out.warning(_("A port is a number from 1 to 65535."))


def _choose(session: Session, question: str, answers: Sequence[str]) -> int:
    """Return the index of the answer whose number is typed."""
    numbers = [str(number) for number in range(1, len(answers) + 1)]
    session.out.warning(question)
    for number, answer in zip(numbers, answers, strict=True):
        session.out.warning(f"{number}. {answer}")
    while (typed := session.out.ask(_("Number")).strip(".")) not in numbers:
        pass
    return numbers.index(typed)
