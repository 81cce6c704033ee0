"""Restores what the features have added to a backup. It needs no running peer."""

from collections.abc import Generator
from pathlib import Path

from lichen.features import load_features
from lichen.feed.identity import Identity
from lichen.store.maintenance.report import Progress, RestoredMembers


def restore_parts(
    backup: Path, to: Path, identity: Identity | None = None
) -> Generator[Progress, None, RestoredMembers | None]:
    """Add each feature's part to the restored files, and return what became of hosted members."""
    members = None
    for feature in load_features():
        if feature.backup is not None:
            members = (yield from feature.backup.restore(backup, to, identity)) or members
    return members
