"""Records when a host's members could write, so that its absence does not decide a poll.

Hosted members cannot answer while no phone reaches the host's site, or during a *hold*, when
nothing is signed until the host's owner answers a question. Whoever closes a poll needs to know
that, so the host tells other computers its ``Uptime``: until when it has served its members, and
its absences. A gap of more than a day is an absence, and an outdated uptime reads as one too.

A restore counts as an absence however quick it is, because it can lose answers and signs phones
out. ``Host`` calls ``extend`` at each check, and ``relocation/arrival.py`` calls
``restore_uptime``.
"""

import time
from contextlib import closing
from pathlib import Path

import msgspec

from lichen.features.hosting import limits
from lichen.features.hosting.hold import Hold
from lichen.gossip.events import UptimeChanged
from lichen.gossip.exchange.uptime import Uptime
from lichen.node.runtime.service import Service
from lichen.node.runtime.uptimes import SETTING, parse_uptime, read_uptime, save_uptime
from lichen.store.local import LOCAL_SCHEMA
from lichen.store.maintenance.files import LOCAL_FILE
from lichen.store.schema import durable, open_for_writing
from lichen.store.setting_text import parse_setting

_ABSENT = Uptime(0)
"""An uptime that ended in 1970. When it is extended, all the time before becomes an absence."""


class OwnUptime:
    """Saves the uptime of a host, and has the core tell it to other computers."""

    def __init__(self, service: Service, hold: Hold) -> None:
        self._service = service
        self._hold = hold
        self._uptime: Uptime | None = None
        """The newest uptime, which the saved one may lag behind. None unless this is a host."""
        self._load()

    def _load(self) -> None:
        """Read a host's saved uptime, once.

        A host of 0.4.0 has none, so it begins at the time when phones could last connect.
        """
        if self._uptime is None and self._service.home.is_host:
            saved = read_uptime(self._service.store.local)
            self._save(saved or Uptime(self._hold.record.seen_s))

    def extend(self, *, is_lazy: bool = True) -> None:
        """Extend the uptime to when phones could last connect, unless there is a hold.

        With ``is_lazy``, a small change of the time alone is neither saved nor told, to spare the
        disk.
        """
        self._load()  # hosting may just have been turned on
        if self._uptime is None:
            return
        if self._hold.question is None:
            self._uptime = self._uptime.extended_to(self._hold.record.seen_s)
        saved = read_uptime(self._service.store.local) or _ABSENT
        is_recent = abs(self._uptime.until_s - saved.until_s) < limits.SEEN_SAVE_S
        if not (is_lazy and is_recent and self._uptime.absences == saved.absences):
            self._save(self._uptime)

    def note_restore(self) -> None:
        """Count the host as absent until its restored members can write."""
        self._save(_ABSENT)

    def forget(self) -> None:
        """Delete the uptime, since hosting has ended."""
        self._save(None)

    def _save(self, uptime: Uptime | None) -> None:
        self._uptime = uptime
        save_uptime(self._service.store.local, uptime)
        self._service.shell.deliver(UptimeChanged(uptime))


def restore_uptime(directory: Path, moved_s: float | None) -> None:
    """Write the uptime of a restored host, whose peer is not open yet. Blocks.

    ``moved_s`` is when the old computer stopped for a planned move. Then the earlier absences are
    kept, and the move adds none. With None, the host counts as absent. Raises ``StoreError``.
    """
    with closing(open_for_writing(directory / LOCAL_FILE, LOCAL_SCHEMA)) as db, durable(db):
        uptime = _ABSENT
        if moved_s is not None:
            row = db.execute("SELECT value FROM settings WHERE name = ?", (SETTING,)).fetchone()
            saved = parse_uptime(parse_setting(row[0])) if row else None
            uptime = Uptime(time.time(), saved.extended_to(moved_s).absences if saved else ())
        text = msgspec.json.encode(uptime).decode()
        db.execute("REPLACE INTO settings VALUES(?,?)", (SETTING, text))
