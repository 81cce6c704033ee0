"""``host setup``: every step from a running peer to a poster.

A step that is done already is skipped, unless a flag asks for something else. So the command can be
repeated after a mistake or an interruption.
"""

import sys
from pathlib import Path
from typing import Any

import click
import msgspec

from lichen.api.requests.messages import Whoami
from lichen.cli.command import absolute_path, command, usage_error
from lichen.cli.exits import Exit
from lichen.cli.session import Session
from lichen.cli.words import WORDS, _
from lichen.features.hosting import api, wording
from lichen.features.hosting.commands import terms, where
from lichen.features.https.api import SiteAddress
from lichen.features.https.commands import site_options
from lichen.features.invites.api import MakePoster, PosterRow, ShowPoster
from lichen.features.invites.commands.posters import print_poster
from lichen.features.recovery.api.backups import BackUpNow, GetBackups, SetBackups
from lichen.features.recovery.api.words import NoteWordsChecked
from lichen.features.recovery.commands import words
from lichen.node.errors import ApiError

BACKUP_FOLDER = Path("/mnt/backup/lichen")
"""What ``deploy/install-host.sh`` prepares."""


class _Choices(msgspec.Struct, frozen=True):
    """The flags that stand in for questions, apart from those of a site."""

    my_name: str
    save_words: Path | None
    backups: Path | None
    no_backups: bool
    wifi: bool
    invite: str
    circle: str
    days: int
    yes: bool


class _Circle(msgspec.Struct, frozen=True):
    """A result of ``circles.list``."""

    id: str
    name: str
    group: str | None = None
    is_continued: bool = False


@command(
    "setup",
    examples=(
        "lichen host setup",
        "lichen host setup --domain street.example.org --agree-to-terms --circle 'Mill Lane'",
        "lichen host setup --my-name Ana --save-words words.txt --no-backups --wifi --circle Lane",
    ),
    exits=(*terms.EXITS, Exit.NOT_INSTALLED),
)
@click.option("--my-name", default="", metavar="NAME", help=_("Your name, which is public."))
@click.option(
    "--save-words",
    type=click.Path(dir_okay=False, path_type=Path),
    help=_("Write your recovery words to this new file instead of the screen."),
)
@click.option(
    "--backups",
    type=click.Path(path_type=Path, readable=False),
    metavar="FOLDER",
    help=_("Where daily backups go, on another disk."),
)
@click.option("--no-backups", is_flag=True, help=_("Go on without backups."))
@terms.wifi_option
@click.option("--invite", default="", metavar="INVITE", help=_("Join this room first."))
@click.option("--circle", default="", metavar="NAME", help=_("The circle; made if it is new."))
@click.option("--days", type=int, default=30, show_default=True, help=_("Days until it expires."))
@terms.yes_option
@site_options
async def setup_command(session: Session, address: SiteAddress, **flags: Any) -> None:
    """Set up a host step by step, and print the poster's QR code.

    It asks for your name, recovery words, backup disk, address and circle, unless they are set or a
    flag gives them. You can repeat it.
    """
    choices = _Choices(**flags)
    await _require_peer(session)
    await _set_name(session, choices)
    await _check_words(session, choices)
    has_backups = await _choose_backups(session, choices)
    await _set_address(session, choices, address)
    circle = await _find_circle(session, choices)
    poster = await _open_poster(session, circle.id, choices.days)
    if has_backups:  # last, so that it has the circle and the poster
        await _back_up(session)
    await print_poster(session, poster, qr=True)
    session.out.info(_("To see who asks to join: lichen poster requests CIRCLE"))


async def _require_peer(session: Session) -> None:
    from lichen.api.socket_client import is_running  # noqa: PLC0415 (slow, and not for --help)

    if not await is_running(session.home):
        message = _("Hosting needs a running peer.")
        raise ApiError(Exit.UNREACHABLE.slug, message, _("Start one: lichen start"))


def _answer(session: Session, question: str, flag: str, default: str = "") -> str:
    """Ask until there is an answer. Without a terminal or a default, raise ApiError."""
    while not (typed := session.out.ask(question, default)):
        if not session.out.can_ask():
            raise _needs(flag)
    return typed


def _needs(flag: str) -> ApiError:
    return usage_error(_("Without a terminal to ask at, give {flag}.").format(flag=flag))


async def _set_name(session: Session, choices: _Choices) -> None:
    async with session.client() as client:
        own = (await Whoami().call(client)).id
        known = msgspec.convert(await client.call("social.names", {"ids": [own]}), dict[str, str])
    question = _("Your name, which is public")
    name = choices.my_name.strip() or known.get(own) or _answer(session, question, "--my-name")
    if name != known.get(own):
        await session.call("social.setName", own, {"name": name})


async def _check_words(session: Session, choices: _Choices) -> None:
    if (await session.ask(GetBackups())).has_checked_words:
        return
    identity = await words.own_identity(session)
    if choices.save_words is not None:
        words.save_words(identity, choices.save_words)
        session.out.warning(_("Copy the words from that file onto paper, and then delete it."))
    elif session.out.can_ask() and sys.stdout.isatty():
        session.out.warning(_("These recovery words open your identity and your backups:"))
        words.print_words(session, identity, reveal=False)
        words.check_paper(session, identity)
    else:
        raise _needs("--save-words")
    await session.ask(NoteWordsChecked(identity.id))


async def _choose_backups(session: Session, choices: _Choices) -> bool:
    """Return whether automatic backups are on."""
    folder = choices.backups
    if folder is None:
        if (await session.ask(GetBackups())).folder is not None:
            return True
        folder = None if choices.no_backups else _ask_for_folder(session)
    if folder is None:
        session.out.warning(WORDS.translate(wording.NO_BACKUP))
        return False
    if (await session.ask(SetBackups(absolute_path(folder)))).is_same_disk:
        session.out.warning(WORDS.translate(wording.NO_BACKUP))
    return True


def _ask_for_folder(session: Session) -> Path | None:
    if not session.out.can_ask():
        raise _needs("--backups FOLDER | --no-backups")
    default = str(BACKUP_FOLDER) if BACKUP_FOLDER.is_dir() else ""
    typed = session.out.ask(_("A folder on another disk for daily backups, or - for none"), default)
    return None if typed in ("", "-") else Path(typed.strip("'\"")).expanduser()


async def _set_address(session: Session, choices: _Choices, address: SiteAddress) -> None:
    before = await session.ask(api.GetHosting())
    if choices.invite:
        await where.join_room(session, choices.invite)
    if choices.wifi:
        after = await terms.host_on_wifi(session, terms.wifi_request(address), yes=choices.yes)
    elif address != SiteAddress():
        after = await where.host_at(session, address)
    elif before.site.origin:
        return
    elif session.out.can_ask():
        after = await where.choose_address(session, yes=choices.yes)
    else:
        raise _needs("--wifi | --domain | --name")
    terms.tell_of_change(session, before, after)


async def _find_circle(session: Session, choices: _Choices) -> _Circle:
    """Return the private circle with the chosen name, which is founded if the owner has none."""
    async with session.client() as client:
        rows = [each async for each in client.source("circles.list", {"private": True})]
    circles = msgspec.convert(rows, list[_Circle])
    private = [each for each in circles if each.group and not each.is_continued]
    hosted = {each.circle for each in (await session.ask(api.GetHosting())).posters}
    known = [each for each in private if each.id in hosted] or private
    default = known[0].name if len(known) == 1 else ""
    name = choices.circle.strip() or (default if hosted else "")
    name = name or _answer(session, _("The name of your street's circle"), "--circle", default)
    for each in private:
        if name.casefold() == each.name.casefold() or name == each.id:
            return each
    made = await session.call("circles.create", name, {"private": True})
    return _Circle(msgspec.convert(made, dict[str, Any])["id"], name)


async def _open_poster(session: Session, circle: str, days: int) -> PosterRow:
    """Return a poster that leads here, if the owner can have one. A printed one stays valid."""
    poster = await session.ask(ShowPoster(circle))
    if poster.state != "open" and poster.doors[0] == (await session.ask(Whoami())).id:
        return await session.ask(MakePoster(circle, days))
    if not (await session.ask(api.HostPoster(circle))).link:
        session.out.warning(_("The steward can now make a poster. Agree to it afterwards."))
    return await session.ask(ShowPoster(circle))


async def _back_up(session: Session) -> None:
    """Make a backup. If that fails, the poster is printed all the same."""
    try:
        async with session.client() as client:
            async for _record in BackUpNow().stream(client):
                if session.out.is_progress_due():
                    session.out.progress(_("Making the backup…"))
    except ApiError as error:
        session.out.alert(" ".join([_("The automatic backup failed."), *error.translate(WORDS)]))
    session.out.end_progress()
