"""Asks at a terminal where the neighbours are, and turns hosting on at an address for them.

A host's site is the web address at which neighbours with only a phone use their peers. It can be on
the host's Wi-Fi, or public in one of the ways of ``wording.WAYS``:

    funnel   a name from Tailscale Funnel, which forwards to this computer
    room     a name that a room (a server that relays connections) lends
    domain   the owner's domain, which leads to this computer
    proxy    the same, behind a reverse proxy that provides HTTPS

``host setup``, ``host take-over`` and ``lichen poster`` ask this way if no flag gives an address.
"""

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
"""The suggested local port to which a reverse proxy forwards."""


async def choose_address(session: Session, *, yes: bool) -> api.HostingStatus:
    """Ask for an address, and host there. Needs a terminal. Raises ApiError.

    ``yes`` skips only the confirmations for hosting on the Wi-Fi.
    """
    answers = (_("On this Wi-Fi: for a first meeting, and needs nothing else"), _("Anywhere"))
    if _choose(session, _("Where are your neighbours?"), answers) == 0:
        return await host_on_wifi(session, api.HostOnWifi(), yes=yes)
    descriptions = ["\n   ".join(map(WORDS.translate, texts)) for texts in wording.WAYS.values()]
    index = _choose(session, _("How do phones reach this computer?"), descriptions)
    address = await _ask_for_address(session, [*wording.WAYS][index])
    return await host_at(session, ask_about_terms(session.out, address))


async def host_at(session: Session, address: SiteAddress) -> api.HostingStatus:
    """Host at a public address. Raises ApiError."""
    # Lichen gets the certificate from an authority, such as Let's Encrypt, during the request.
    if address.uses_authority and address.agrees_to_terms:
        session.out.info(_("Getting the certificate can take a minute."))
    return await session.ask(api.StartHosting(address))


async def join_room(session: Session, invite: str) -> None:
    """Join a room by its invite.

    Raises ApiError for another kind of link, since ``Join`` could then follow somebody in public.
    """
    from lichen.feed import invites  # noqa: PLC0415 (slow, and not for --help)

    # A ``Flaw`` is a damaged link. It is passed on, so that ``Join`` says what is wrong with it.
    accepted_kinds = invites.WebLink | invites.RoomInvite | invites.OpenRoom | invites.Flaw
    if not isinstance(invites.parse_invite(invite), accepted_kinds):
        raise usage_error(_("This is not the invite of a room."))
    await session.ask(Join(invite))


async def _ask_for_address(session: Session, route: str) -> SiteAddress:
    """Ask what a key of ``wording.WAYS`` needs, and return the public address."""
    out = session.out
    if route == "funnel":
        out.warning(WORDS.translate(wording.FUNNEL_UNTRIED))
        for text, command in wording.FUNNEL_STEPS:
            out.warning(f"- {WORDS.translate(text)}\n    {command}".rstrip())
        return funnel.parse_address(out.ask(WORDS.translate(wording.FUNNEL_NAME)))
    if route == "room":
        if invite := out.ask(_("The room's invite, unless you have joined it")):
            await join_room(session, invite)
        return SiteAddress(name=out.ask(_("A name for your street, such as mill-lane")))
    # The ways "domain" and "proxy" are left.
    domain = out.ask(_("The domain, such as street.example.org"))
    if route == "domain":
        return SiteAddress(domain, port=_ask_port(session, 443))
    return SiteAddress(domain, port=_ask_port(session, PROXY_PORT), is_proxied=True)


def _ask_port(session: Session, default: int) -> int:
    while True:
        typed = session.out.ask(_("The port on this computer to which it leads"), str(default))
        if typed.isdecimal() and len(typed) <= 5 and 0 < int(typed) < 1 << 16:
            return int(typed)
        session.out.warning(_("A port is a number from 1 to 65535."))


def _choose(session: Session, question: str, answers: Sequence[str]) -> int:
    """Print numbered answers, ask until one of the numbers is typed, and return its index."""
    numbers = [str(number) for number in range(1, len(answers) + 1)]
    # As warnings, the lines go to standard error, also with --quiet.
    session.out.warning(question)
    for number, answer in zip(numbers, answers, strict=True):
        session.out.warning(f"{number}. {answer}")
    while (typed := session.out.ask(_("Number")).strip(".")) not in numbers:
        pass
    return numbers.index(typed)
