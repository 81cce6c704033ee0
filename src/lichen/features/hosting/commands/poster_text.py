"""Prints a poster, with the state of its helpers and of the host that it leads to."""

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
    """Print the link of a poster, and what its maker should know."""
    out = session.out
    if link := poster.host_link or poster.link:
        print_link(session, poster, link, qr=qr, svg=svg)
    elif out.is_json:
        out.line_of_json(poster)
    out.info(wording.poster_status(poster, WORDS))
    if poster.state == "open":
        await _print_people_of(session, poster)
    if poster.host_link:
        await warn_if_dead(session, poster.host_link)
    if poster.obstacle:
        out.warning(WORDS.translate(wording.OBSTACLES[poster.obstacle]))
    if poster.warning:
        out.warning(WORDS.translate(wording.WARNINGS[poster.warning]))


async def _print_people_of(session: Session, poster: PosterRow) -> None:
    """Say who hosts, who has to agree to that, and who takes requests."""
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
        words = _("The code leads to the computer of {name}, who hosts people with a phone.")
        out.info(words.format(name=names.name(poster.host)))
    if local_host(poster.host_link):
        out.info(_("Phones must be on the same Wi-Fi as that computer."))
        out.info(WORDS.translate(wording.BROWSER_WARNING))
    if poster.standby_link:
        out.info(_("Only if that computer is gone for good:") + " " + poster.standby_link)
    if poster.host and poster.link:
        out.info(_("With Lichen on your own computer:") + " " + poster.link)
    if poster.link or not (poster.host or poster.needs_host):
        out.info(_("Who takes requests") + ": " + ", ".join(map(names.name, poster.doors)))
