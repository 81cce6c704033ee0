"""The state of automatic backups as a result, for ``lichen.backups`` and ``status``."""

from lichen.api.requests.health import Phrases
from lichen.features.recovery.api import backups as api
from lichen.features.recovery.backups import Backups
from lichen.node.errors import ApiError
from lichen.node.recovery.checked_words import is_checked
from lichen.node.runtime.service import Service


def backup_status(service: Service) -> api.BackupStatus:
    """Return the result of ``lichen.backups``."""
    status = Backups.of(service).status()
    return api.BackupStatus(
        folder=status.folder or None,
        every=status.every or None,
        last_at=status.last_s,
        is_overdue=status.is_overdue,
        is_same_disk=status.is_same_disk,
        progress=status.progress,
        problem=_problem_of(status.problem) if status.problem else None,
        has_checked_words=is_checked(service.store.local, service.keyring.id),
    )


def _problem_of(error: ApiError) -> api.BackupProblem:
    phrases = Phrases.of(error.message, error.hint)
    return api.BackupProblem(str(error.message), str(error.hint), phrases)
