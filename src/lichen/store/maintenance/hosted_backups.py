"""Finds a hosted member's backups on their host's disk, without the host's key."""

from pathlib import Path

from lichen.feed.identity import Identity
from lichen.store.maintenance.encrypted import FoundBackup, find_backups

MEMBERS_PATTERN = "lichen-members-*"
"""The folder in which a host keeps one folder of backups for each member."""


def find_hosted_backups(folder: Path, identity: Identity) -> list[FoundBackup]:
    """Return the backups that a host has made of a member, in its backup folder or their own."""
    roots = [folder] if folder.match(MEMBERS_PATTERN) else folder.glob(MEMBERS_PATTERN)
    places = [place for root in roots for place in root.glob("*")]
    found = (each for place in places for each in find_backups(place))
    return [each for each in found if each.belongs_to(identity)]


def has_hosted_backups(folder: Path) -> bool:
    """Return whether a folder is that of a host's members, or has one in it."""
    return folder.match(MEMBERS_PATTERN) or any(folder.glob(MEMBERS_PATTERN))
