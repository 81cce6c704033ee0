"""Chooses the backup that ``restore`` or ``identity import`` takes from a folder, and says so.

The *best* backup is the one with most of the owner's messages (``store/maintenance/choice.py``).
Its date decides only between equals, because clocks can be wrong. An encrypted backup that is
damaged has no such count. If it is newer than all intact ones, it comes first, so that its restore
reports the damage and the owner decides. The other backups are printed too, so that the owner can
see what was passed over.

A *plain* backup is unencrypted, so its manifest can be read without a key. An ``Arrival`` is an
identity that is about to be imported, with its backup once that is chosen.
"""

from collections.abc import Sequence
from pathlib import Path

from lichen.cli.output import Output
from lichen.cli.words import WORDS, _
from lichen.features.recovery.backup_access import unreadable_backups
from lichen.features.recovery.comeback import Arrival, add_backup
from lichen.feed.canonical import JsonValue
from lichen.store.maintenance.choice import Candidate, rank
from lichen.store.maintenance.encrypted import find_backups
from lichen.store.maintenance.manifest import find_plain_backups


def choose_backup(out: Output, key: Arrival | None, folder: Path) -> Arrival:
    """Return an identity with its best backup in a folder, and print the choice.

    If ``key`` is None, the identity comes from the secret file in a plain backup. Raises
    ``KeyNeeded`` if none has one, or if the backups are of several identities, and ApiError if no
    backup fits.
    """
    # Encrypted backups are decrypted to compare them, which can take long.
    if key is not None and len(find_backups(folder)) > 1:
        out.info(_("Comparing the backups…"))
    arrival = add_backup(key, folder)
    _print_choice(out, arrival.candidates)
    return arrival


def choose_plain_backup(out: Output, folder: Path) -> Path:
    """Return the best plain backup in a folder, and print the choice.

    Return the folder if it is a backup itself. Do so too if it holds none: the restore then reports
    what is wrong.
    """
    manifests = find_plain_backups(folder)
    if folder in manifests or not manifests:
        return folder
    candidates = [
        Candidate(path, manifest.created_ms, manifest.own_sequence, manifest.messages)
        for path, manifest in manifests.items()
    ]
    ranked = rank(candidates)
    # Backups that this user may not open can be anybody's. They are listed, but never chosen.
    _print_choice(out, [*ranked, *unreadable_backups(folder)])
    return ranked[0].path


def _print_choice(out: Output, candidates: Sequence[Candidate]) -> None:
    """Print the chosen backup, which is the first candidate, and the others."""
    chosen, *others = candidates
    # A single backup is no choice, so ``--json``, which hides ``out.info``, gets no record.
    if not others:
        time = WORDS.moment(chosen.created_ms / 1000)
        out.info(f"{_('Backup of {time}').format(time=time)}: {chosen.path}")
    elif out.is_json:
        backup_rows: list[JsonValue] = [
            {
                "path": str(backup.path),
                "createdMs": backup.created_ms,
                "ownSequence": backup.own_sequence,
            }
            for backup in candidates
        ]
        # The other lines of a restore are progress records, so this one has their members too.
        count = len(backup_rows)
        out.line_of_json(
            {"stage": "choose", "count": count, "total": count, "backups": backup_rows}
        )
    else:
        lines = [
            _("Chosen backup:"),
            _format_backup(chosen),
            _("Other backups:"),
            *map(_format_backup, others),
        ]
        out.info("\n".join(lines))


def _format_backup(backup: Candidate) -> str:
    state = _("cannot be read")
    # ``own_sequence`` is the number of the owner's messages, or None if that could not be read.
    if backup.own_sequence is not None:
        state = _("own messages: {count}").format(count=WORDS.number(backup.own_sequence))
    return f"  {backup.path} ({WORDS.moment(backup.created_ms / 1000)}; {state})"
