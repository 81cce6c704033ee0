"""The members' part of a host's automatic backups."""

from lichen.features.recovery.backups import OVERDUE, Backups
from lichen.node.errors import ApiError
from lichen.node.runtime.service import Service
from lichen.words import N_


def backup_warning(service: Service) -> ApiError | None:
    """Return why members could be lost with this computer. It does not touch the other disk."""
    status = Backups.of(service).status()
    if status.problem and status.needs_attention:
        return status.problem
    if status.last_s is None or status.is_same_disk:
        return ApiError(
            "not-found",
            N_("No backup is on another disk. If this one fails, your members' keys are lost."),
            N_("Run: {command}", command="lichen identity backups set FOLDER"),
        )
    if status.is_overdue:
        hint = N_("Run: {command}", command="lichen identity backups now")
        return ApiError("failed", OVERDUE, hint)
    return None
