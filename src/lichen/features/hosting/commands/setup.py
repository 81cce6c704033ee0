"""``lichen host setup``: every step from a running peer to a poster.

A host runs the peers of neighbours who have only a phone, and they use them at the host's web
address, its site. They join the street's private circle with a poster, which is a reusable link.
The steward, who admits the circle's members, makes the poster, and a host has to agree to it.

The steps are: the owner's name, their recovery words, a backup folder, the site's address, the
circle, and the poster. Each is asked at the terminal unless a flag gives the answer. A step that is
done already is skipped, unless a flag asks for something else. So the command can be repeated after
a mistake or an interruption.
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
"""The folder that ``deploy/install-host.sh`` prepares. It is suggested if it exists."""


class _Choices(msgspec.Struct, frozen=True):
    """The flags that stand in for questions, apart from those of a site."""

    my_name: str
    save_words: Path | None
    backups: Path | None
    no_backups: bool
    wifi: bool
    invite: str
    """The invite of a room to join first, since a room can lend the site a name."""
    circle: str
    days: int
    """How long a new poster lasts."""
    yes: bool


class _Circle(msgspec.Struct, frozen=True):
    """The fields of a result of ``circles.list`` that are needed here."""

    id: str
    name: str
    group: str | None = None
    """The id of the circle's private group; None for a public circle."""
    is_continued: bool = False
    """A deputy has started a new circle that takes the place of this one."""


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
    new_name = await _choose_name(session, choices)
    await _secure_recovery_words(session, choices)
    has_backups = await _choose_backups(session, choices)
    # The name is the first message that is signed, and a data folder with a signed message takes no
    # restore. So it waits until here, in case the owner stops to restore a host instead.
    if new_name:
        await session.call("social.introduce", new_name)
    await _set_address(session, choices, address)
    circle = await _find_or_create_circle(session, choices)
    poster = await _open_poster(session, circle.id, choices.days)
    backups = await session.ask(GetBackups())
    # Turning hosting on begins a backup by itself. Wait for one that is under way, or make the
    # first. A finished backup need not be repeated, since the host's journal adds new messages.
    if has_backups and (backups.progress is not None or backups.last_at is None):
        await _back_up(session)
    session.out.info(circle.name)
    await print_poster(session, poster, qr=True)
    if poster.host_link and await _is_steward(session, poster):
        requests_command = shell.join(["lichen", "poster", "requests", circle.name])
        session.out.info(_("To see who asks to join: {command}").format(command=requests_command))


async def _is_steward(session: Session, poster: PosterRow) -> bool:
    """Return whether the owner is the circle's steward, whom a poster lists as its first helper."""
    return poster.doors[0] == (await session.ask(Whoami())).id


async def _require_peer(session: Session) -> None:
    """Raise ApiError unless a peer runs, or if this host has moved to another computer."""
    from lichen.api.socket_client import is_running  # noqa: PLC0415 (slow, and not for --help)
    from lichen.node.runtime.home import refuse_retired  # noqa: PLC0415

    refuse_retired(session.home)
    if not await is_running(session.home):
        message = _("Hosting needs a running peer.")
        raise ApiError(Exit.UNREACHABLE.slug, message, _("Start one: lichen start"))


def _ask_until_answered(session: Session, question: str, flag: str, default: str = "") -> str:
    """Ask until there is an answer. ``flag`` is the option that could give it instead.

    Without a terminal, return the default, or raise ApiError if there is none.
    """
    while not (typed := session.out.ask(question, default)):
        if not session.out.can_ask():
            raise _missing_flag_error(flag)
    return typed


def _missing_flag_error(flag: str) -> ApiError:
    return usage_error(_("Without a terminal to ask at, give {flag}.").format(flag=flag))


async def _choose_name(session: Session, choices: _Choices) -> str:
    """Return the name to publish for the owner, or "" if it stays as it is."""
    own_id = (await session.ask(Whoami())).id
    names = msgspec.convert(await session.call("social.names", {"ids": [own_id]}), dict[str, str])
    present_name = names.get(own_id)
    if not present_name:
        session.out.info(_("This sets up a new host. To bring one here: lichen restore FOLDER"))
    name = choices.my_name.strip() or present_name
    name = name or _ask_until_answered(session, _("Your name"), "--my-name")
    return "" if name == present_name else name


async def _secure_recovery_words(session: Session, choices: _Choices) -> None:
    """Have the owner write down their recovery words, or save them to ``--save-words``.

    The words open the backups, so no backup is made until they are noted as checked.
    """
    file = choices.save_words
    is_checked = (await session.ask(GetBackups())).has_checked_words
    # A repeated command finds the file of its first run, and must not fail on it.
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
        raise _missing_flag_error("--save-words")
    await session.ask(NoteWordsChecked(identity.id))


async def _choose_backups(session: Session, choices: _Choices) -> bool:
    """Set the folder of the automatic backups, and return whether a backup is wanted now.

    ``--no-backups`` does not turn off a folder that was chosen earlier.
    """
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
    """Send the automatic backups to a folder, and return True. Raises ApiError.

    A folder on the same disk as the data is accepted with a warning.
    """
    if (await session.ask(SetBackups(absolute_path(folder)))).is_same_disk:
        session.out.warning(WORDS.translate(wording.NO_BACKUP))
    return True


def _ask_for_folder(session: Session) -> Path | None:
    """Ask for a backup folder. Return None if the owner wants no backups."""
    if not session.out.can_ask():
        raise _missing_flag_error("--backups FOLDER | --no-backups")
    default = str(BACKUP_FOLDER) if BACKUP_FOLDER.is_dir() else ""
    typed_path = session.out.ask(
        _("A folder on another disk for daily backups, or - for none"), default
    )
    return None if typed_path in ("", "-") else Path(typed_path.strip("'\"")).expanduser()


async def _set_address(session: Session, choices: _Choices, address: SiteAddress) -> None:
    """Turn hosting on at the address that the flags give, or else at one that is asked for.

    An ``address`` with only default values means that no flag of a site was given.
    """
    before = await session.ask(api.GetHosting())
    if choices.invite:
        await where.join_room(session, choices.invite)
    if choices.wifi:
        after = await terms.host_on_wifi(session, terms.wifi_request(address), yes=choices.yes)
    elif address != SiteAddress():
        after = await where.host_at(session, address)
    elif before.site.origin:  # the host has an address already
        return
    elif session.out.can_ask():
        after = await where.choose_address(session, yes=choices.yes)
    else:
        raise _missing_flag_error("--wifi | --domain | --name")
    await terms.tell_of_change(session, before, after)


async def _find_or_create_circle(session: Session, choices: _Choices) -> _Circle:
    """Return the private circle to host, and found it if the owner has none of the chosen name."""
    async with session.client() as client:
        rows = [row async for row in client.source("circles.list", {"private": True})]
    circles = msgspec.convert(rows, list[_Circle])
    private = [circle for circle in circles if circle.group and not circle.is_continued]
    hosted_ids = {poster.circle for poster in (await session.ask(api.GetHosting())).posters}
    candidates = [circle for circle in private if circle.id in hosted_ids] or private
    default = candidates[0].name if len(candidates) == 1 else ""
    # If a poster leads here already, the command is being repeated, and need not ask again.
    name = choices.circle.strip() or (default if hosted_ids else "")
    if not name:
        question = _("The name of your street's circle")
        name = _ask_until_answered(session, question, "--circle", default)
    matches = [circle for circle in private if circle.id == name]
    if not matches:
        matches = named_as(name, [(circle.name, circle) for circle in private], takes_prefix=True)
    if len(matches) > 1:
        raise usage_error(_("Several circles have this name."))
    if matches:
        return matches[0]
    warning = _("“{name}” will be a new circle.").format(name=name)
    if private and not choices.yes:  # the owner may have mistyped the name of one of these
        terms.require_consent(session, warning)
    else:
        session.out.warning(warning)
    created = await session.call("circles.create", name, {"private": True})
    return _Circle(msgspec.convert(created, dict[str, Any])["id"], name)


async def _open_poster(session: Session, circle_id: str, days: int) -> PosterRow:
    """Make a circle's poster lead to this host, and return it.

    An open poster is kept, so that printed copies stay valid. Only the steward can make a new one.
    Without one, anybody else can only offer to host.
    """
    poster = await session.ask(ShowPoster(circle_id))
    if poster.state != "open" and await _is_steward(session, poster):
        return await session.ask(MakePoster(circle_id, days))
    if not (await session.ask(api.HostPoster(circle_id))).link:
        session.out.warning(_("The steward can now make a poster. Agree to it afterwards."))
    return await session.ask(ShowPoster(circle_id))


async def _back_up(session: Session) -> None:
    """Make a backup. A failure is only reported, so that the poster is printed all the same."""
    try:
        async with session.client() as client:
            async for _record in BackUpNow().stream(client):
                if session.out.is_progress_due():
                    session.out.progress(_("Making the backup…"))
    except ApiError as error:
        session.out.alert(" ".join([_("The automatic backup failed."), *error.translate(WORDS)]))
    session.out.end_progress()
