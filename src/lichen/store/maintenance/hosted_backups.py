"""Finds a hosted member's backups on their host's disk, without the host's key."""

from pathlib import Path

from lichen.feed.identity import Identity
from lichen.store.maintenance.encrypted import FoundBackup, find_backups

MEMBERS_PATTERN = "lichen-members-*"
"""The folder in which a host keeps one folder of backups for each member."""


def find_hosted_backups(folder: Path, identity: Identity) -> list[FoundBackup]:
    """Return the backups that a host has made of the member ``identity``.

    ``folder`` is the host's backup folder, or the folder in it that matches ``MEMBERS_PATTERN``.
    """
    roots = [folder] if folder.match(MEMBERS_PATTERN) else folder.glob(MEMBERS_PATTERN)
    member_folders = [path for root in roots for path in root.glob("*")]
    backups = (backup for path in member_folders for backup in find_backups(path))
    return [backup for backup in backups if backup.belongs_to(identity)]


def has_hosted_backups(folder: Path) -> bool:
    """Return whether a folder holds the backups of a host's members, or has such a subfolder."""
    return folder.match(MEMBERS_PATTERN) or any(folder.glob(MEMBERS_PATTERN))
