"""``restore``: fill an empty or unused data folder from a backup, and report what came back.

``restore.py`` does the work. It is slow to import, so ``--help`` loads only this module. A folder
is *unused* if its identity has no message there.

A backup may lack the owner's last messages, and publishing without them would split (fork) the feed
for good. So a restored peer waits until two others confirm its newest message: the *guard*.

``Restored.server`` is set for a room or a pub, the two kinds of server. ``Restored.members`` is set
for a *host*, whose computer also runs the peers of members who have only a phone. A host's
*journal* on the backup disk has the messages that came after the backup, and is replayed too.
*Blobs* are stored files, which the output calls pictures.

With ``--json``, the result was already printed as the last record, so only the exit code is added.
"""

from pathlib import Path

import click

from lichen.cli.command import DATA_EXITS, absolute_path, command
from lichen.cli.exits import Exit
from lichen.cli.notices import GUARD_WAITS
from lichen.cli.output import Output
from lichen.cli.session import Session
from lichen.cli.words import WORDS, _, ngettext
from lichen.features.maintenance.api import Restored
from lichen.features.recovery.commands.restored_server import describe_restored_server
from lichen.features.recovery.commands.words import words_option
from lichen.store.maintenance.report import describe_reach, describe_unread

MEMBERS_WAIT = _("Your members cannot write while a question is open. See: lichen host answer")
"""A restored host must first say whether any member was removed after the backup."""


@command(
    "restore",
    examples=(
        "lichen restore /media/stick/lichen-2026-11-26",
        "lichen restore ~/safe/lichen --home ~/lichen-restored",
        "lichen restore /media/stick          # an encrypted backup; asks for your words",
        "lichen restore /media/stick --words words.txt",
        "lichen restore /var/backups/room-2026-11-26 --home /var/lib/lichen-room",
    ),
    exits=(*DATA_EXITS, Exit.PARTLY_DONE, Exit.NOT_FOUND),
)
@click.argument("src", type=click.Path(path_type=Path, readable=False))
@words_option
async def restore_command(session: Session, src: Path, words_file: Path | None) -> int:
    """Restore a backup into an empty or unused data folder.

    The backup is refused if anything in it is damaged or newer than this version. Publishing waits
    until two peers confirm that your newest message is here. One identity on one device:
    never start the peer that the backup came from again, or your feed splits for good.

    An encrypted backup needs your recovery words, which also restore your secret key. Of a folder
    with several backups, the one with most of your messages is taken. If you were hosted, your
    words find your backup in your host's folder.

    The restore of a room or a pub signs all browsers out, and lists the roles and invites to check.

    Exit code 3: restored, except for pictures, messages or hosted members that were damaged or
    missing. A host's damaged address counts too.
    """
    from lichen.features.recovery.commands.restore import restore_backup  # noqa: PLC0415 (slow)

    restored = await restore_backup(session, Path(absolute_path(src)), words_file)
    if not session.out.is_json:
        _show_restored(session, restored, src)
    is_incomplete = (
        restored.blobs_damaged
        or restored.blobs_missing
        or restored.messages_unread
        or (restored.members and restored.members.is_incomplete)
    )
    return Exit.PARTLY_DONE if is_incomplete else Exit.DONE


def _show_restored(session: Session, restored: Restored, src: Path) -> None:
    """Print what came back from the backup in ``src``, what did not, and what to do next."""
    out = session.out
    damaged = restored.blobs_damaged
    missing = restored.blobs_missing
    messages, feeds = _restored_counts(restored)
    summary = _("Restored to {path}: messages {messages}, feeds {feeds}").format(
        path=restored.directory,
        messages=WORDS.number(messages),
        feeds=WORDS.number(feeds),
    )
    # A room only relays connections, and has no messages to count or to miss.
    is_room = bool(restored.server and restored.server.kind == "room")
    if is_room:
        summary = _("The room is restored to {path}").format(path=restored.directory)
    out.text(summary)
    if damaged:
        template = ngettext(
            "{n} damaged picture was left out; it will be fetched again.",
            "{n} damaged pictures were left out; they will be fetched again.",
            damaged,
        )
        out.warning(template.format(n=WORDS.number(damaged)))
    if missing:
        template = ngettext(
            "{n} picture is missing from the backup; it will be fetched again.",
            "{n} pictures are missing from the backup; they will be fetched again.",
            missing,
        )
        out.warning(template.format(n=WORDS.number(missing)))
        out.warning(_missing_blobs_hint(restored, src))
    if not is_room:
        warn_after_restore(out, restored)
    # The key is missing after a plain backup without ``--with-secret``, unless the owner has typed
    # the words or the folder had that key already.
    if not session.home.secret.exists():
        template = _("Your secret key was not in it. Put your copy here: {path}")
        out.warning(template.format(path=restored.secret))
    members = restored.members
    # A server's operator gets other advice in place of that about the guard.
    if restored.server:
        describe_restored_server(out, restored, restored.server)
    # A host that has moved here with its last backup may be spared the guard, since no later
    # message can exist.
    elif not (members and members.can_publish):
        out.warning(GUARD_WAITS)
        out.warning(_("Never start the old peer again: one identity on one device."))
    # A host's restore leaves a mark on the backup disk, and the old host stops sending when it sees
    # that. A planned move is no trial. No mark is left if the members' folder was not found
    # (``are_missing``, or no ``reaches_s``), or if the disk could not be written (``is_unmarked``).
    if (
        members
        and members.reaches_s
        and not (members.move or members.are_missing or members.is_unmarked)
    ):
        out.warning(
            _(
                "If this was only a trial, do not start this copy. Your real host may stop "
                "sending until you answer there: lichen host answer"
            )
        )


def _restored_counts(restored: Restored) -> tuple[int, int]:
    """Return how many messages and feeds are back, with those of a host's journal."""
    # The manifest counts what was backed up, including messages that could not be read back.
    messages = restored.manifest.messages - restored.messages_unread
    feeds = restored.manifest.feeds
    if journal := restored.members and restored.members.journal:
        return messages + journal.messages, feeds + journal.feeds
    return messages, feeds


def _missing_blobs_hint(restored: Restored, src: Path) -> str:
    """Return where the missing pictures may be, which depends on the kind of backup."""
    # Only a plain (unencrypted) backup has hashes of its databases in the manifest.
    if any(file.sha256 for name, file in restored.manifest.files.items() if name != "secret"):
        template = _(
            "If you have its folder blobs elsewhere, put it back, and restore again: {path}"
        )
        return template.format(path=src / "blobs")
    # A host's encrypted backups keep their pictures once, in a folder that they share.
    return _("A host's backup needs the folder beside it whose name begins with lichen-files.")


def warn_after_restore(out: Output, restored: Restored) -> None:
    """Say how far a restore reaches, what it has closed or missed, and what became of members.

    ``identity import`` prints this too.
    """
    if restored.members:
        for phrase in restored.members.describe(WORDS.moment):
            out.warning(WORDS.translate(phrase))
    # With ``reaches_s``, ``describe`` has named the time up to which backup and journal reach.
    if not (restored.members and restored.members.reaches_s):
        out.info(WORDS.translate(describe_reach(WORDS.moment(restored.manifest.created_ms / 1000))))
    if restored.messages_unread:
        out.warning(WORDS.translate(describe_unread(restored.messages_unread)))
    if restored.members and restored.members.has_question:
        out.warning(MEMBERS_WAIT)
    # A friend link is an invitation: whoever uses it and the owner follow each other.
    if restored.links_closed:
        out.warning(
            _(
                "Your friend links are closed, since they may have been used or revoked after the "
                "backup. Make new ones if you need them."
            )
        )
