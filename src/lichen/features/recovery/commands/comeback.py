"""``identity import`` and ``identity status``: take in an identity, and see it come back.

An import gives the data folder an existing key, from its recovery words, a secret file or a backup.
The key and its backup together are an ``Arrival``. They replace only an identity that has no
message here. ``shares collect`` and the import of an ssb-server's folder use ``take_identity`` too.

If two computers publish with one key, or one continues from an old copy, the feed splits (*forks*)
for good. So the owner confirms that the key runs nowhere else, and the imported identity is
*guarded*: it cannot publish until two peers have confirmed its newest message, or the owner has.
``identity status`` shows what that waits for.

A peer changes its identity between two runs: ``ImportIdentity`` stages the change, and the next
opening of the data folder carries it out. ``session.ask`` calls the running peer, or else opens the
folder for one request, which creates an identity if the folder has none.
"""

import os
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING

import click

from lichen.cli.command import DATA_EXITS, command, usage_error
from lichen.cli.exits import Exit
from lichen.cli.ids import Names
from lichen.cli.members import text_member
from lichen.cli.notices import GUARD_WAITS, publishing_words
from lichen.cli.session import Session
from lichen.cli.terminal import safe_line
from lichen.cli.words import WORDS, _
from lichen.features.maintenance.folders import refuse_archive
from lichen.features.recovery.api import comeback as api
from lichen.features.recovery.api.words import NoteWordsChecked
from lichen.features.recovery.commands.handover import IdentityChange
from lichen.features.recovery.commands.newest import newest_message_lines, unheard_lines
from lichen.features.recovery.commands.restore_command import warn_after_restore
from lichen.features.recovery.commands.words import ask_identity, reading_words, words_option
from lichen.node.errors import ApiError
from lichen.node.later import later
from lichen.system.files import remove_file
from lichen.system.permissions import is_exposed

if TYPE_CHECKING:
    from lichen.api.requests import status as status_api
    from lichen.features.recovery import comeback
else:
    status_api = later("lichen.api.requests.status")
    comeback = later("lichen.features.recovery.comeback")

YES = click.option(
    "--yes",
    "is_confirmed",
    is_flag=True,
    help=_("Confirm that the identity is yours and runs nowhere else."),
)
"""The option ``--yes``, which answers the question of ``confirm_identity``."""
_WALLET_WARNING = _(
    "The words of a wallet also give an id, but one that has never written anything."
)
"""A crypto wallet's 24 words come from the same list, so they too give a valid key."""


@command(
    "import",
    examples=(
        "lichen identity import",
        "lichen identity import ~/.ssb/secret",
        "lichen identity import /media/stick --words words.txt --yes",
    ),
    exits=(*DATA_EXITS, Exit.WRONG_KEY, Exit.NOT_FOUND),
)
@click.argument("secret_file", metavar="[PATH]", required=False, type=click.Path(path_type=Path))
@words_option
@YES
async def import_command(
    session: Session, secret_file: Path | None, words_file: Path | None, is_confirmed: bool
) -> None:
    """Import an identity from its recovery words, its secret file or a backup.

    PATH is a secret file, a file with the words, or a folder with backups, of which the one with
    most of your messages is restored. It is only read, never changed. Without PATH, the words are
    asked for.

    First, stop the program that used the identity for good, Manyverse included: two programs
    publishing with one secret key destroy its feed. Publishing waits until two peers confirm
    that its newest message is here. An identity that has no message here is replaced;
    the messages of others stay, unless a backup replaces them.
    """
    arrival = _read_arrival(session, secret_file, words_file)
    feed = arrival.identity.id
    # A secret file alone is imported without a question, as scripts for earlier releases expect.
    # Without ``--yes``, it then replaces no guarded identity.
    if arrival.has_words or arrival.backup:
        await confirm_identity(
            session, feed, is_confirmed=is_confirmed, has_words=arrival.has_words
        )
        is_confirmed = True
    await take_identity(session, arrival, replaces_guarded=is_confirmed)
    # With a backup, ``secret_file`` is the folder of the backups.
    key_file = words_file or (None if arrival.backup else secret_file)
    is_key_exposed = key_file is not None and warn_if_exposed(session, key_file)
    await finish_import(session, feed, is_exposed=is_key_exposed)


def _read_arrival(session: Session, path: Path | None, words_file: Path | None) -> comeback.Arrival:
    """Read the key and choose the backup that the arguments name. Raises ApiError.

    ``path`` is a key file or a folder of backups. If it is None, only the words are read.
    """

    def ask() -> comeback.Arrival:
        return comeback.Arrival(ask_identity(session, words_file), has_words=True)

    if path is None:
        return ask()
    if os.path.isdir(path):  # noqa: PTH112 (never raises)
        from lichen.features.recovery.commands.choice import choose_backup  # noqa: PLC0415 (slow)
        from lichen.features.recovery.unused_folder import refuse_server  # noqa: PLC0415

        # The key of a room or pub is in use even without a message, so no backup may replace it.
        refuse_server(session.home)
        # Ask for the words only if they are needed: a plain backup may have the secret file.
        try:
            return choose_backup(session.out, ask() if words_file else None, path.absolute())
        except comeback.KeyNeeded as error:
            # Say why the words are asked for: they decide whose backup is taken.
            if error.message == comeback.SEVERAL_IDENTITIES:
                session.out.info(error.translate(WORDS)[0])
        return choose_backup(session.out, ask(), path.absolute())
    refuse_archive(path)
    # A path that does not exist gets its own error below, for example if it is the words
    # themselves.
    if words_file is not None and os.path.exists(path):  # noqa: PTH110 (never raises)
        raise usage_error(_("With --words, PATH must be the folder of a backup."))
    with reading_words(session, path):
        return comeback.read_key_file(path)


async def confirm_identity(
    session: Session, feed: str, *, is_confirmed: bool, has_words: bool = False
) -> None:
    """Show the id and name of an identity, and ask whether it runs elsewhere.

    Raises ApiError unless the owner confirms that it does not. With ``is_confirmed``, nothing is
    asked. ``has_words`` says that the key came from recovery words.
    """
    out = session.out
    name = ""
    # Looking up the name opens the folder, which would create an identity in an empty one.
    if session.home.secret.exists() and not _is_empty(session):
        name = text_member(await session.call("social.names", {"ids": [feed]}), feed)
    # ``warning``, unlike ``info``, shows even with ``--quiet``.
    out.warning(_("This is the identity {id}").format(id=f"{feed} {safe_line(name, 60)}".rstrip()))
    if is_confirmed:
        return
    # A known name shows that the identity has written, so the words are no wallet's.
    if has_words and not name:
        out.warning(_WALLET_WARNING)
    out.warning(_("If it still runs elsewhere, Manyverse included, stop it there for good first."))
    if not out.confirm(_("Is it yours, and used nowhere else?")):
        message = _("The identity {id} was not imported.").format(id=feed)
        raise ApiError(Exit.REFUSED.slug, message, _("To confirm without being asked, add: --yes"))


async def take_identity(
    session: Session, arrival: comeback.Arrival, *, replaces_guarded: bool = False
) -> None:
    """Give the data folder the arriving identity and its backup, whether or not a peer runs.

    Raises ApiError rather than replace an identity that has a message here. A guarded one may have
    messages that have not come back yet, so it is replaced only with ``replaces_guarded``.
    """
    from lichen.features.maintenance.commands.progress import show_progress, watch_progress  # noqa: PLC0415
    from lichen.features.maintenance.service import restore  # noqa: PLC0415 (slow, and not for --help)
    from lichen.features.recovery.api.handover import ImportIdentity  # noqa: PLC0415
    from lichen.feed.identity import encode_secret_file  # noqa: PLC0415
    from lichen.node.runtime.home import make_private_directory, write_secret  # noqa: PLC0415

    home = session.home
    identity = arrival.identity
    backup = arrival.backup
    # An empty folder has no identity to replace, so the backup is restored straight into it. Only
    # the key is then left to import.
    if backup is not None and _is_empty(session):
        planned_restore = comeback.restore_of(identity, backup, home.directory)
        warn_after_restore(
            session.out, await watch_progress(session.out, restore(planned_restore, home))
        )
        backup = None
    # Write the key before the folder is opened, which would otherwise create another.
    is_first_key = not home.secret.exists()
    if is_first_key:
        make_private_directory(home.directory)
        write_secret(home, identity)
    try:
        status = await session.ask(status_api.GetStatus())
    except ApiError:
        # The folder does not open with this key, for example because its log is another identity's.
        if is_first_key:
            remove_file(home.secret)
        raise
    is_here_and_guarded = status.id == identity.id and status.is_guarded
    # ``own_sequence`` counts the own messages here. A backup never replaces a log that has any.
    needs_backup = backup and not status.own_sequence
    # The folder already is as an import would leave it, so no change of identity is needed. Without
    # ``replaces_guarded``, a guarded key that was here before goes on, and the request refuses it.
    if is_here_and_guarded and (is_first_key or replaces_guarded) and not needs_backup:
        if backup:
            session.out.warning(_("Your messages are here already, so the backup was not used."))
        # Typing all the words counts as the check that ``identity check`` makes.
        if arrival.has_words:
            await session.ask(NoteWordsChecked(identity.id))
        return
    request = ImportIdentity(
        secret=encode_secret_file(identity),
        backup=str(backup or ""),
        has_words=arrival.has_words,
        replaces_guarded=replaces_guarded,
    )
    change = IdentityChange(session)
    async with session.client() as client:
        restored = await show_progress(session.out, request.stream(client))
    # There is no result without a backup.
    if restored is not None:
        warn_after_restore(session.out, restored)
    await change.wait_for(identity.id)


def _is_empty(session: Session) -> bool:
    """Return whether the data folder has no data, or only that of an interrupted restore.

    A restore keeps ``RESTORING_FILE`` there until it ends, and may be repeated over what it left.
    """
    from lichen.store.maintenance.files import RESTORING_FILE  # noqa: PLC0415 (not for --help)

    home = session.home
    has_data = any(map(os.path.exists, (home.secret, home.directory / "log.db")))
    return not has_data or os.path.exists(home.directory / RESTORING_FILE)  # noqa: PTH110 (never raises)


async def finish_import(session: Session, feed: str, *, is_exposed: bool = False) -> None:
    """Print the identity that ``take_identity`` has imported, and the next steps.

    ``is_exposed`` goes into the JSON result: other users can read the file that the key came from.
    """
    status = await session.ask(status_api.GetStatus())
    secret = session.home.secret
    out = session.out
    is_guarded = status.is_guarded
    out.value(
        {"id": feed, "secret": str(secret), "isGuarded": is_guarded, "isExposed": is_exposed}, feed
    )
    out.info(_("Imported into {path}.").format(path=secret))
    if is_guarded:
        out.info(GUARD_WAITS)
    if not status.is_running:
        out.info(_("Next: lichen start, then lichen connect ADDRESS"))
    out.info(_("To see what has come back: lichen identity status"))


def warn_if_exposed(session: Session, secret: Path) -> bool:
    """Warn if other users can read an imported secret file, and return whether they can."""
    with suppress(OSError):
        if is_exposed(secret):
            session.out.warning(_("{path} can be read by other users.").format(path=secret))
            session.out.warning(
                _("Whoever reads it can write in your name. Keep it where only you can reach it.")
            )
            return True
    return False


@command("status", examples=("lichen identity status", "lichen identity status --json"))
async def status_command(session: Session) -> None:
    """Show what has come back after an import, and what publishing still waits for."""
    async with session.client() as client:
        # ``private`` decrypts the newest own message for the owner. Scripts do not get that text.
        returned = await api.GetIdentityStatus(private=not session.out.is_json).call(client)
        names = Names(client)
        # ``asked`` are the peers that have sent what they have of the own feed, and ``unaware`` the
        # connected ones that do not keep it.
        await names.learn([*returned.asked, *returned.unaware])
        status = await status_api.GetStatus().call(client)
    counts = _(
        "Own messages: {sequence}, follows: {follows}, circles: {circles}, encrypted messages "
        "(chats, circles and settings): {private}, own files: {blobs} of {blobsNamed}"
    ).format(
        sequence=WORDS.number(returned.sequence),
        follows=WORDS.number(returned.follows),
        circles=WORDS.number(returned.circles),
        private=WORDS.number(returned.private),
        blobs=WORDS.number(returned.blobs),
        blobsNamed=WORDS.number(returned.blobs_named),
    )
    lines = [returned.id, counts]
    if returned.newest:
        lines += newest_message_lines(returned.newest)
    lines += [f"{names.name(peer)}: {_describe_answer(peer, returned)}" for peer in returned.asked]
    lines += [
        f"{names.name(peer)}: {_('does not keep your messages')}" for peer in returned.unaware
    ]
    session.out.value(returned, "\n".join(lines))
    session.out.flush()
    # ``publishing_words`` says what publishing waits for, and is empty if it is allowed.
    for line in publishing_words(status) or [_("You can publish.")]:
        session.out.info(line)
    warning = unheard_lines(returned.unheard) if returned.unheard else []
    for advice in (*warning, *_next_steps(returned, is_running=status.is_running)):
        session.out.info(advice)


def _describe_answer(peer: str, returned: api.IdentityStatus) -> str:
    """Return what a peer that was asked for the own feed has of it."""
    # ``holders`` have the newest own message and nothing newer.
    if peer in returned.holders:
        return _("has as many of your messages as this computer")
    if returned.is_guarded and returned.newest:
        return _("lacks your newest message, and must get it from another computer")
    return _("has answered")


def _next_steps(returned: api.IdentityStatus, *, is_running: bool) -> list[str]:
    """Return advice on reaching peers that have the own feed, or on trying other words."""
    advice = []
    # At least two peers were asked, and no own message came.
    if returned.is_unknown:
        advice += [
            _("Nobody who was asked knows this identity."),
            _("If you have written with it, do not publish yet: ask somebody who followed you."),
            _WALLET_WARNING,
            _("To try other words: lichen identity import"),
        ]
    if not returned.is_guarded:
        return advice
    if not is_running:
        advice.append(_("Next: lichen start, then lichen connect ADDRESS"))
    advice.append(_("To use a friend's link or a pub's invite: lichen join LINK"))
    advice.append(
        _(
            "If your circle's host has a public address, its poster or the name of its site "
            "works too."
        )
    )
    # Pubs are servers that store their members' feeds. Those that own messages name are not dialled
    # by themselves while publishing waits.
    advice += [f"  lichen connect '{safe_line(address)}'" for address in returned.pubs.values()]
    return advice


COMMANDS: tuple[click.Command, ...] = (import_command, status_command)
