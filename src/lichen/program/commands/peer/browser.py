"""``open``: sign a browser in to the web app of the running peer."""

import asyncio
from pathlib import Path

import click

from lichen.cli.command import DATA_EXITS, command
from lichen.cli.exits import Exit
from lichen.cli.session import Session
from lichen.cli.web_client import web_client
from lichen.cli.words import _
from lichen.node.errors import ApiError
from lichen.system.desktop.session import open_file


@command(
    "open",
    examples=("lichen open", "lichen open --print       # show the link instead"),
    exits=(*DATA_EXITS, Exit.UNREACHABLE),
)
@click.option(
    "--print", "is_printed", is_flag=True, help=_("Print the link instead of opening it.")
)
async def open_command(session: Session, is_printed: bool) -> None:
    """Open the web app in the browser.

    The link works once, within a minute; the browser then stays signed in. Do not share the link:
    whoever uses it first is signed in as you.
    """
    await open_web_app(session, is_printed=is_printed)


async def open_web_app(session: Session, link: str = "", *, is_printed: bool = False) -> None:
    """Sign the browser in, and lead it to Home or to an ``ssb:`` link. Raises ApiError."""
    from lichen.api.requests.web import OpenWeb  # noqa: PLC0415 (not for a starting peer)

    async with web_client(session) as client:
        login = await OpenWeb(link).call(client)
        if is_printed or session.out.is_json:
            session.out.value(login, login.url)
            return
        if await asyncio.to_thread(open_file, Path(login.file), login.url):
            session.out.info(_("Opened in your browser."))
            return
    raise ApiError(
        Exit.UNREACHABLE.slug,
        _("No browser could be opened here."),
        _("Print the link and open it yourself: lichen open --print"),
    )
