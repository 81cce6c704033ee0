"""Restores what the features have added to a backup. It needs no running peer.

The store restores the log, the settings and the blobs, and knows no feature. So a ``Restore`` is
given ``restore_parts`` as its ``restore_members``. Hosting uses this to bring back the members
whose peers a host runs.
"""

from collections.abc import Generator
from pathlib import Path

from lichen.features import load_features
from lichen.feed.identity import Identity
from lichen.store.maintenance.report import Progress, RestoredMembers


def restore_parts(
    backup: Path, to: Path, identity: Identity | None = None
) -> Generator[Progress, None, RestoredMembers | None]:
    """Add each feature's part of a backup to the restored files in ``to``, yielding progress.

    ``identity`` is the owner's key, or None to use the secret file among those files. Return what
    became of hosted members, or None if the backup is no host's.
    """
    members = None
    for feature in load_features():
        # ``backup`` is None for a feature that adds nothing to backups.
        if feature.backup is not None:
            # A part that returns None must not erase the result of an earlier one.
            members = (yield from feature.backup.restore(backup, to, identity)) or members
    return members
