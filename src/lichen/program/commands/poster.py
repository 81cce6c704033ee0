"""``poster``: make the poster of a circle, answer its requests, and see one's own.

The commands use two features: ``invites`` for the poster, and ``hosting`` for where it leads.
"""

from pathlib import Path
from typing import Any

import click

from lichen.api.requests.messages import Whoami
from lichen.apps.circles.commands import replacement
from lichen.cli.command import DATA_EXITS, command, command_group, usage_error
from lichen.cli.exits import Exit
from lichen.cli.ids import PERSON, Names, resolve_id
from lichen.cli.rows import print_rows
from lichen.cli.session import Session
from lichen.cli.words import WORDS, _
from lichen.features.hosting.api import HostOnWifi
from lichen.features.hosting.commands.poster_text import print_poster
from lichen.features.hosting.commands.terms import (
    host_on_wifi,
    wifi_option,
    yes_option,
)
from lichen.features.hosting.commands.where import choose_address
from lichen.features.invites import api
from lichen.features.invites.commands.invites import (
    NETWORK_EXITS,
    qr_option,
    svg_option,
)
from lichen.features.invites.posters import wording
from lichen.node.errors import ApiError

_EXITS = (*DATA_EXITS, Exit.NOT_FOUND)
_circle = click.argument("circle")
_numbers = click.argument("people", metavar="NUMBER...", nargs=-1, required=True)


@command(
    "create",
    examples=("lichen poster create mill --wifi --qr", "lichen poster create mill --days 14"),
    exits=NETWORK_EXITS,
)
@_circle
@click.option("--days", type=int, default=30, show_default=True, help=_("Days until it expires."))
@click.option("--room", default="", metavar="ROOM", help=_("Meet in this room."))
@wifi_option
@yes_option
@qr_option
@svg_option
async def create_command(
    session: Session,
    circle: str,
    *,
    wifi: bool,
    yes: bool,
    qr: bool,
    svg: Path | None,
    **terms: Any,
) -> None:
    """Make the poster of your circle, in place of any earlier one.

    You must be the steward. Without a room or a host, it asks where your neighbours are. The
    circle's page has a sheet to print.
    """
    request = api.MakePoster(circle, **terms)
    if wifi:
        await _check_for_wifi(session, circle)
        await host_on_wifi(session, HostOnWifi(), yes=yes)
    try:
        poster = await session.ask(request)
    except ApiError as error:
        if error.words != wording.NOWHERE or not session.out.can_ask():
            raise
        await choose_address(session, yes=yes)
        poster = await session.ask(request)
        qr = True
    await print_poster(session, poster, qr=qr, svg=svg)


async def _check_for_wifi(session: Session, circle: str) -> None:
    """Raise ApiError if the owner could make no poster that leads to a host."""
    poster = await session.ask(api.ShowPoster(circle))
    if not poster.is_private:
        message = _("Only a private circle can have a host: here, all names would be public.")
        raise ApiError(Exit.REFUSED.slug, message)
    if poster.doors[0] != (await session.ask(Whoami())).id:
        raise ApiError(Exit.REFUSED.slug, _("Only the steward of the circle can do this."))


@command("show", examples=("lichen poster show mill --svg code.svg",), exits=_EXITS)
@_circle
@qr_option
@svg_option
async def show_command(session: Session, circle: str, *, qr: bool, svg: Path | None) -> None:
    """Show the link of a poster, its last day, and who takes requests."""
    await print_poster(session, await session.ask(api.ShowPoster(circle)), qr=qr, svg=svg)


@command("remove", examples=("lichen poster remove mill",), exits=_EXITS)
@_circle
async def remove_command(session: Session, circle: str) -> None:
    """Revoke a poster. Earlier requests can still be answered."""
    await print_poster(session, await session.ask(api.RevokePoster(circle)))


@command("become-helper", examples=("lichen poster become-helper mill",), exits=NETWORK_EXITS)
@_circle
@click.option("--stop", is_flag=True, help=_("Stop taking requests."))
async def become_helper_command(session: Session, circle: str, *, stop: bool) -> None:
    """Take requests while the steward is offline, and pass them on."""
    poster = await session.ask(api.OfferHelp(circle, agrees=not stop))
    await print_poster(session, poster)
    is_helper = (await session.ask(Whoami())).id in poster.doors
    if stop and is_helper:
        session.out.warning(_("The steward always takes requests."))
    elif not (stop or is_helper):
        session.out.warning(_("You have offered to help. The steward chooses who does."))


@command("choose-helpers", examples=("lichen poster choose-helpers mill ben cy",), exits=_EXITS)
@_circle
@click.argument("people", metavar="[PERSON]...", nargs=-1)
@click.option("--first", is_flag=True, help=_("Take the first two who offer."))
@click.option("--none", is_flag=True, help=_("Take all requests yourself."))
async def choose_helpers_command(
    session: Session, circle: str, people: tuple[str, ...], *, first: bool, none: bool
) -> None:
    """Choose up to two of the members who offer to take requests."""
    if sum((bool(people), first, none)) != 1:
        raise usage_error(_("Give either people, --first or --none."))
    async with session.client() as client:
        feeds = [await resolve_id(client, person, PERSON) for person in people]
        poster = await api.ChooseHelpers(circle, None if first else feeds).call(client)
    await print_poster(session, poster)


@command("requests", examples=("lichen poster requests mill",), exits=_EXITS)
@_circle
@click.option("--declined", is_flag=True, help=_("List the declined ones instead."))
async def requests_command(session: Session, circle: str, *, declined: bool) -> None:
    """List who asks to join your circle. With --json, one per line.

    Anybody can claim a name, so ask for the number on their screen.
    """
    await print_rows(
        session,
        api.ListPosterRequests(circle, with_declined=declined),
        header=(_("NUMBER"), _("NAME"), _("RECEIVED"), _("CAUTION"), _("NOTE")),
        cells=_request_cells,
        person=lambda row: row.host,
        empty=_("No requests are waiting here. Only a steward gets them."),
        is_shown=lambda row: row.is_declined == declined,
    )


def _request_cells(row: api.PosterRequestRow, names: Names) -> tuple[str, ...]:
    cautions = [*map(WORDS.translate, wording.cautions(row))]
    if row.host:
        cautions.append(
            _("hosted by {name}, who can then read it too").format(name=names.name(row.host))
        )
    return row.code, row.name, WORDS.moment(row.asked_s), "; ".join(cautions), row.note


@command(
    "admit",
    examples=(
        "lichen poster admit mill 123-456 654-321 --share-history",
        "lichen poster admit mill 123-456 --in-place-of ben",
    ),
    exits=_EXITS,
)
@_circle
@_numbers
@click.option(
    "--share-history",
    is_flag=True,
    help=_("Let them read everything that was ever written in a private circle."),
)
@replacement.new_option
@replacement.replacement_options
async def admit_command(
    session: Session,
    circle: str,
    people: tuple[str, ...],
    *,
    share_history: bool,
    new: bool,
    **replacing: Any,
) -> None:
    """Admit people by the numbers of their requests.

    Admit somebody who was here before --in-place-of their old identity, so that they count once.
    """
    replacement.check_options(len(people), **replacing)
    if replacing["old"] is not None:
        async with session.client() as client:
            await replacement.admit_in_place(session.out, client, circle, people[0], **replacing)
        return
    answered = await session.ask(api.AdmitRequests(circle, [*people], share_history, new))
    _print_people(session, answered)


@command("decline", examples=("lichen poster decline mill 123-456",), exits=_EXITS)
@_circle
@_numbers
async def decline_command(session: Session, circle: str, people: tuple[str, ...]) -> None:
    """Decline requests by their numbers. Only a host is sent a message."""
    _print_people(session, await session.ask(api.DeclineRequests(circle, [*people])))


def _print_people(session: Session, answered: api.AnsweredRequests) -> None:
    session.out.value(answered, "\n".join(answered.people))


@command("waiting", examples=("lichen poster waiting",))
async def waiting_command(session: Session) -> None:
    """List the circles that you have asked to join by poster. With --json, one per line."""
    from lichen.node.invites import pending_circles  # noqa: PLC0415 (not for --help)

    def cells(row: api.ApplicationRow, _names: Names) -> tuple[str, ...]:
        if row.unreached:
            texts = pending_circles.unreached_texts(row.unreached)
            return row.code, row.title, " ".join(map(WORDS.translate, texts))
        state = "removed" if row.is_removed else row.state
        text = pending_circles.state_text(state, is_nearby=row.is_nearby)
        return row.code, row.title, WORDS.translate(text)

    await print_rows(
        session,
        api.ListApplications(),
        header=(_("NUMBER"), _("CIRCLE"), _("STATE")),
        cells=cells,
        empty=_("You wait for no circle."),
    )


@command("cancel", examples=("lichen poster cancel 'Mill Lane'",), exits=_EXITS)
@_circle
async def cancel_command(session: Session, circle: str) -> None:
    """Stop waiting for a circle. Its steward keeps a request that was delivered.

    A request by open invitation is withdrawn, if the steward can be reached.
    """
    cancelled = await session.ask(api.CancelApplication(circle))
    session.out.value(cancelled, cancelled.circle)


poster_command = command_group(
    "poster",
    _("One link with which many ask to join a circle."),
    create_command,
    show_command,
    remove_command,
    become_helper_command,
    choose_helpers_command,
    requests_command,
    admit_command,
    decline_command,
    waiting_command,
    cancel_command,
    synonyms={"make": "create", "delete": "remove", "revoke": "remove"},
)
