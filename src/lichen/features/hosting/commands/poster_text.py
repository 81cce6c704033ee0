"""Prints a poster for ``lichen poster``, ``host setup`` and ``host take-over``.

A poster is a reusable link for asking to join a circle. It can have these links:

    host_link      the site of a host, who runs the peers of people with only a phone
    link           for people who run Lichen themselves; the poster needs a room (a relay) for it
    standby_link   the site of a member who could take over if the host's computer were lost

Helpers (``doors``) are the members whose computers take the requests to join.
"""

from pathlib import Path

from lichen.cli.ids import Names
from lichen.cli.session import Session
from lichen.cli.words import WORDS, _
from lichen.features.hosting.commands.terms import warn_if_dead
from lichen.features.invites.api import PosterRow
from lichen.features.invites.commands.invites import print_link
from lichen.features.invites.posters import wording
from lichen.feed.hosts import local_host


async def print_poster(
    session: Session, poster: PosterRow, *, qr: bool = False, svg: Path | None = None
) -> None:
    """Print a poster's link, its state, and what its maker should know.

    The QR code has the host's link if there is one. ``svg`` is a file to save that code in.
    """
    out = session.out
    if link := poster.host_link or poster.link:
        print_link(session, poster, link, qr=qr, svg=svg)
    # With a link, ``print_link`` has printed the JSON.
    elif out.is_json:
        out.line_of_json(poster)
    out.info(wording.poster_status(poster, WORDS))
    if poster.state == "open":
        await _print_hosts_and_helpers(session, poster)
    if poster.host_link:
        await warn_if_dead(session, poster.host_link)
    if poster.obstacle:
        out.warning(WORDS.translate(wording.OBSTACLES[poster.obstacle]))
    if poster.warning:
        out.warning(WORDS.translate(wording.WARNINGS[poster.warning]))


async def _print_hosts_and_helpers(session: Session, poster: PosterRow) -> None:
    """Say who hosts, who has yet to agree to the poster as a host, and who takes requests."""
    out = session.out
    async with session.client() as client:
        names = Names(client)
        await names.learn(filter(None, (*poster.doors, *poster.awaited_hosts, poster.host)))
    if poster.awaited_hosts:
        name = names.name(poster.awaited_hosts[0])
        out.warning(WORDS.translate(wording.awaits_host(name)))
    elif poster.needs_host:
        out.warning(WORDS.translate(wording.NEEDS_HOST))
    if poster.host and not poster.link:
        out.info(_("The same link works in Lichen on your own computer."))
    if poster.host:
        template = _("The code leads to the computer of {name}, who hosts people with a phone.")
        out.info(template.format(name=names.name(poster.host)))
    # The link has a private IP address, for which browsers cannot check the certificate.
    if local_host(poster.host_link):
        out.info(_("Phones must be on the same Wi-Fi as that computer."))
        out.info(WORDS.translate(wording.BROWSER_WARNING))
    if poster.standby_link:
        out.info(_("Only if that computer is gone for good:") + " " + poster.standby_link)
    if poster.host and poster.link:
        out.info(_("With Lichen on your own computer:") + " " + poster.link)
    # If only a host's site leads to the poster, requests arrive there and not at the helpers.
    if poster.link or not (poster.host or poster.needs_host):
        out.info(_("Who takes requests") + ": " + ", ".join(map(names.name, poster.doors)))
