"""The state of automatic backups, for ``lichen.backups``, ``status`` and ``lichen doctor``.

It combines the status of ``Backups`` with that of ``BackupFailure``, which only a host has: a peer
that keeps the keys of hosted members. A host's failure lasts while a new attempt runs, and is
graver than other problems, since those keys may exist nowhere else.
"""

from collections.abc import Iterator

from lichen.api.requests.backups import BackupProblem, BackupStatus
from lichen.api.requests.health import Phrases
from lichen.features.recovery.backup_failure import BackupFailure
from lichen.features.recovery.backups import OVERDUE, Backups
from lichen.node.errors import ApiError
from lichen.node.recovery.checked_words import is_checked
from lichen.node.runtime.feature_hooks import Finding
from lichen.node.runtime.service import Service
from lichen.words import N_, Phrase, moment_at


def backup_status(service: Service) -> BackupStatus:
    """Return the result of the API method ``lichen.backups``."""
    status = Backups.of(service).status()
    problem = BackupFailure.of(service).current() or status.problem
    return BackupStatus(
        folder=status.folder or None,
        every=status.every or None,
        last_at=status.last_s,
        is_overdue=status.is_overdue,
        is_same_disk=status.is_same_disk,
        progress=status.progress,
        problem=_problem_of(problem) if problem else None,
        has_checked_words=is_checked(service.store.local, service.keyring.id),
    )


def status_members(service: Service) -> dict[str, BackupStatus]:
    """Return the members that this feature adds to the result of the API method ``status``."""
    return {"backups": backup_status(service)}


def _problem_of(error: ApiError) -> BackupProblem:
    """Return an error as the API reports it: in English, and as phrases to translate."""
    phrases = Phrases.of(error.message, error.hint)
    return BackupProblem(str(error.message), str(error.hint), phrases)


def findings(service: Service) -> Iterator[Finding]:
    """Yield the one finding for ``lichen doctor``; none if automatic backups are off."""
    status = Backups.of(service).status()
    if not status.folder:
        return
    summary = status.describe(lambda at: moment_at(at).strftime("%Y-%m-%d %H:%M"))
    if failure := BackupFailure.of(service).current():
        yield Finding("backups", "fail", summary, _joined(failure.message, failure.hint))
        return
    if not status.needs_attention:
        # An absent disk is normal, but explains why the last attempt made no backup.
        reason = status.problem.message if status.problem else ""
        yield Finding("backups", "ok", _joined(summary, reason))
        return
    remedy = N_("To make one now: lichen identity backups now")
    if status.problem is not None:
        remedy = _joined(status.problem.message, status.problem.hint)
    if status.is_overdue:
        summary = _joined(OVERDUE, summary)
    yield Finding("backups", "warn", summary, remedy)


def _joined(first: str, second: str) -> Phrase:
    """Join two phrases so that each is still translated. ``second`` may be empty."""
    return Phrase("{first} {second}" if second else "{first}", {"first": first, "second": second})
