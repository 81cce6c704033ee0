"""The last step of every restore, which adds a host's journals and members.

A host's backup can have *journals*, with the messages that arrived after it, and beside it a folder
with the backups of the members whose peers it runs. ``restore.py`` brings those back. This module
only looks for traces of them, so that the restore of any other peer loads no more of hosting.
"""

from collections.abc import Generator
from contextlib import closing, suppress
from pathlib import Path
from typing import TYPE_CHECKING

import msgspec

from lichen.features.hosting import WAS_HOST
from lichen.feed.identity import Identity
from lichen.node.errors import ApiError
from lichen.node.later import later
from lichen.node.recovery import earlier_keys
from lichen.node.runtime.home import Home, load_identity
from lichen.node.runtime.keyring import Keyring
from lichen.store.local import LOCAL_SCHEMA
from lichen.store.maintenance.files import LOCAL_FILE
from lichen.store.maintenance.report import RESTORED, Progress, RestoredMembers
from lichen.store.schema import durable, open_for_writing
from lichen.store.setting_text import parse_setting

if TYPE_CHECKING:
    from lichen.features.hosting import restore
else:
    restore = later("lichen.features.hosting.restore")


def restore_members(
    backup: Path, to: Path, identity: Identity | None
) -> Generator[Progress, None, RestoredMembers | None]:
    """Add the journals and members beside a backup to its restored files in ``to``.

    ``identity`` is the owner's key, or None if that is among those files. Return the report, or
    None if the backup is no host's. The report is also saved in the setting ``RESTORED``.
    """
    settings = _read_settings(to / LOCAL_FILE)
    report = None
    with suppress(ApiError):
        identity = identity or load_identity(Home(to))
    has_traces = any(backup.parent.glob("lichen-members-*")) or any(backup.glob("journal-*"))
    if identity is not None and has_traces:
        # The members' backups may be under the key of an earlier identity of the host.
        keyring = Keyring(identity, b"")
        keyring.add_earlier(parse_setting(settings.get(earlier_keys.SETTING, "null")))
        report = yield from restore.restore_host(backup, to, keyring)
    # A host's backup without traces: the empty report lets ``missing_site.py`` warn of that.
    if report is None and parse_setting(settings.get(WAS_HOST, "null")):
        report = RestoredMembers(count=0, empty=0, lost=0)
    # The backup may have the report of an earlier restore, which has to be replaced.
    if report or RESTORED in settings:
        text = msgspec.json.encode(report).decode()
        with closing(open_for_writing(to / LOCAL_FILE, LOCAL_SCHEMA)) as db, durable(db):
            db.execute("REPLACE INTO settings VALUES(?,?)", (RESTORED, text))
    return report


def _read_settings(file: Path) -> dict[str, str]:
    """Return the settings in a restored ``local.db`` as JSON texts. No peer has it open yet."""
    if not file.exists():
        return {}
    with closing(open_for_writing(file, LOCAL_SCHEMA)) as db:
        return dict(db.execute("SELECT name, value FROM settings"))
