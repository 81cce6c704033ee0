"""The commands ``circle people`` and ``circle profile``.

In a private circle, each member has a profile that only its readers see: a name, a house number
(``place``), a line of text and a photo. A *host* is somebody whose computer runs a member's peer.
"""

from pathlib import Path

import click

from lichen.appkit.commands.pictures import attach_picture
from lichen.apps.circles import api
from lichen.apps.circles.commands.dialogue import FINDS, PUBLISHES, report, suggest, wording_for
from lichen.sdk.cli import Session, _, command, safe_line, short_id, usage_error, warn_if_incomplete


@command("people", examples=("lichen circle people mill",), exits=FINDS)
@click.argument("circle", metavar="CIRCLE")
async def people_command(session: Session, circle: str) -> None:
    """List the members of a circle by house number, with their profiles."""
    out = session.out
    async with session.client() as client:
        people = [person async for person in api.ListPeople(circle).stream(client)]
        # The results have the members' names, but only the ids of their hosts.
        say = await wording_for(client, [person.host for person in people])
        await warn_if_incomplete(out, client)
    if out.is_json:
        for person in people:
            out.line_of_json(person)
        return
    rows = [
        (
            short_id(person.feed),
            safe_line(person.name),
            safe_line(person.place),
            say.people([person.host]) if person.host else "",
            safe_line(person.text),
        )
        for person in people
    ]
    out.table((_("Id"), _("Name"), _("House number"), _("Host"), _("Description")), rows)


@command(
    "profile",
    examples=(
        'lichen circle profile mill --place 14 --text "Blue door" --photo me.jpg',
        'lichen circle profile mill --text "" --no-photo',
    ),
    exits=PUBLISHES,
)
@click.argument("circle", metavar="CIRCLE")
@click.option("--name", help=_("Your name in private circles"))
@click.option("--place", help=_("House number"))
@click.option("--text", help=_("A line about you (optional)"))
@click.option(
    "--photo",
    type=click.Path(path_type=Path, resolve_path=True),
    metavar="FILE",
    help=_("Choose a photo"),
)
@click.option("--no-photo", is_flag=True, help=_("Remove the photo"))
async def profile_command(
    session: Session, circle: str, photo: Path | None, no_photo: bool, **texts: str | None
) -> None:
    """Change your profile in a private circle.

    Members, former members and their hosts can read it.
    """
    if photo and no_photo:
        raise usage_error(_("Give either --photo or --no-photo."))
    async with session.client() as client:
        # For the photo and for each of ``texts``, None keeps the present value and "" removes it.
        image = "" if no_photo else None
        if photo is not None:
            image = await attach_picture(client, photo, is_private=True)
        done = await api.SetProfile(circle, image=image, **texts).call(client)
    report(session.out, done)
    suggest(session.out, done.id, "circle people ID")
