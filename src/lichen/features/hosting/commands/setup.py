"""``host setup``: every step from a running peer to a poster.

A step that is done already is skipped, unless a flag asks for something else. So the command can be
repeated after a mistake or an interruption.
"""

import os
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
from lichen.features.hosting.commands.poster_text import print_poster
from lichen.features.hosting.phone_refusal import refuse_on_phone
from lichen.features.https.api import SiteAddress
from lichen.features.https.commands import site_options
from lichen.features.invites.api import MakePoster, PosterRow, ShowPoster
from lichen.features.recovery.api.backups import BackUpNow, GetBackups, SetBackups
from lichen.features.recovery.api.words import NoteWordsChecked
from lichen.features.recovery.commands import words
from lichen.node.errors import ApiError
from lichen.people.rules import named_as
from lichen.system import shell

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
@click.option("--my-name", default="", metavar="NAME", help=_("Your name, as neighbours see it."))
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
    refuse_on_phone()
    choices = _Choices(**flags)
    await _require_peer(session)
    name = await _choose_name(session, choices)
    await _check_words(session, choices)
    has_backups = await _choose_backups(session, choices)
    if name:  # only now, since a folder with a signed message takes no restore
        await session.call("social.introduce", name)
    await _set_address(session, choices, address)
    circle = await _find_circle(session, choices)
    poster = await _open_poster(session, circle.id, choices.days)
    backups = await session.ask(GetBackups())
    # Hosting begins one by itself, and the journal adds the poster to it.
    if has_backups and (backups.progress is not None or backups.last_at is None):
        await _back_up(session)
    session.out.info(circle.name)
    await print_poster(session, poster, qr=True)
    if poster.host_link and await _is_steward(session, poster):
        requests = shell.join(["lichen", "poster", "requests", circle.name])
        session.out.info(_("To see who asks to join: {command}").format(command=requests))


async def _is_steward(session: Session, poster: PosterRow) -> bool:
    return poster.doors[0] == (await session.ask(Whoami())).id


async def _require_peer(session: Session) -> None:
    from lichen.api.socket_client import is_running  # noqa: PLC0415 (slow, and not for --help)
    from lichen.node.runtime.home import refuse_retired  # noqa: PLC0415

    refuse_retired(session.home)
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


async def _choose_name(session: Session, choices: _Choices) -> str:
    """Return the new name, or "" if it stays as it is."""
    own = (await session.ask(Whoami())).id
    known = msgspec.convert(await session.call("social.names", {"ids": [own]}), dict[str, str])
    if not known.get(own):
        session.out.info(_("This sets up a new host. To bring one here: lichen restore FOLDER"))
    question = _("Your name")
    name = choices.my_name.strip() or known.get(own) or _answer(session, question, "--my-name")
    return "" if name == known.get(own) else name


async def _check_words(session: Session, choices: _Choices) -> None:
    file = choices.save_words
    is_checked = (await session.ask(GetBackups())).has_checked_words
    if is_checked and (file is None or os.path.lexists(file)):  # noqa: ASYNC240 (a command)
        return
    identity = await words.own_identity(session)
    if file is not None:
        words.save_words(identity, file)
        session.out.warning(_("Copy the words from that file onto paper, and then delete it."))
    elif session.out.can_ask() and sys.stdout.isatty():
        title = _("These recovery words open your identity and your backups:")
        words.write_down(session, identity, title)
    else:
        raise _needs("--save-words")
    await session.ask(NoteWordsChecked(identity.id))


async def _choose_backups(session: Session, choices: _Choices) -> bool:
    """Return whether to make a backup."""
    folder = (await session.ask(GetBackups())).folder
    if choices.backups is not None:
        return await _use_folder(session, choices.backups)
    if folder is not None:
        return not choices.no_backups
    while not choices.no_backups and (typed := _ask_for_folder(session)):
        try:
            return await _use_folder(session, typed)
        except ApiError as error:
            session.out.warning(" ".join(error.translate(WORDS)))
    session.out.warning(WORDS.translate(wording.NO_BACKUP))
    return False


async def _use_folder(session: Session, folder: Path) -> bool:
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
    await terms.tell_of_change(session, before, after)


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
    found = [each for each in private if each.id == name]
    found = found or named_as(name, [(each.name, each) for each in private], takes_prefix=True)
    if len(found) > 1:
        raise usage_error(_("Several circles have this name."))
    if found:
        return found[0]
    news = _("“{name}” will be a new circle.").format(name=name)
    if private and not choices.yes:  # it may be a slip
        terms.require_consent(session, news)
    else:
        session.out.warning(news)
    made = await session.call("circles.create", name, {"private": True})
    return _Circle(msgspec.convert(made, dict[str, Any])["id"], name)


async def _open_poster(session: Session, circle: str, days: int) -> PosterRow:
    """Return a poster that leads here, if the owner can have one. A printed one stays valid."""
    poster = await session.ask(ShowPoster(circle))
    if poster.state != "open" and await _is_steward(session, poster):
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
