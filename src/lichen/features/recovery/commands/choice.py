"""Choosing among the backups in a folder, and naming all of them."""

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
    """Like ``add_backup``, and print the choice. With ``--json``, it is the stage ``choose``."""
    if key is not None and len(find_backups(folder)) > 1:
        out.info(_("Comparing the backups…"))
    arrival = add_backup(key, folder)
    _print_choice(out, arrival.candidates)
    return arrival


def choose_plain_backup(out: Output, folder: Path) -> Path:
    """Return the best plain backup in a folder, or else the folder."""
    found = find_plain_backups(folder)
    if folder in found or not found:
        return folder
    ranked = rank(
        [Candidate(path, it.created_ms, it.own_sequence, it.messages) for path, it in found.items()]
    )
    _print_choice(out, [*ranked, *unreadable_backups(folder)])
    return ranked[0].path


def _print_choice(out: Output, candidates: Sequence[Candidate]) -> None:
    chosen, *others = candidates
    if not others:
        time = WORDS.moment(chosen.created_ms / 1000)
        out.info(f"{_('Backup of {time}').format(time=time)}: {chosen.path}")
    elif out.is_json:
        listed: list[JsonValue] = [
            {"path": str(each.path), "createdMs": each.created_ms, "ownSequence": each.own_sequence}
            for each in candidates
        ]
        count = len(listed)
        out.line_of_json({"stage": "choose", "count": count, "total": count, "backups": listed})
    else:
        lines = [_("Chosen backup:"), _line(chosen), _("Other backups:"), *map(_line, others)]
        out.info("\n".join(lines))


def _line(backup: Candidate) -> str:
    state = _("cannot be read")
    if backup.own_sequence is not None:
        state = _("own messages: {count}").format(count=WORDS.number(backup.own_sequence))
    return f"  {backup.path} ({WORDS.moment(backup.created_ms / 1000)}; {state})"
