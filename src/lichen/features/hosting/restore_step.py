"""The last step of every restore: the journals and members of a host.

The restore of any other peer loads no more of hosting than this module.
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
    """Add the journals and members beside a backup to its restored files.

    Return None if it is no host's.
    """
    settings = _read_settings(to / LOCAL_FILE)
    result = None
    with suppress(ApiError):
        identity = identity or load_identity(Home(to))
    has_traces = any(backup.parent.glob("lichen-members-*")) or any(backup.glob("journal-*"))
    if identity is not None and has_traces:
        keyring = Keyring(identity, b"")
        keyring.add_earlier(parse_setting(settings.get(earlier_keys.SETTING, "null")))
        result = yield from restore.restore_host(backup, to, keyring)
    if result is None and parse_setting(settings.get(WAS_HOST, "null")):
        result = RestoredMembers(0, 0, 0)
    if result or RESTORED in settings:
        text = msgspec.json.encode(result).decode()
        with closing(open_for_writing(to / LOCAL_FILE, LOCAL_SCHEMA)) as db, durable(db):
            db.execute("REPLACE INTO settings VALUES(?,?)", (RESTORED, text))
    return result


def _read_settings(file: Path) -> dict[str, str]:
    if not file.exists():
        return {}
    with closing(open_for_writing(file, LOCAL_SCHEMA)) as db:
        return dict(db.execute("SELECT name, value FROM settings"))
