"""The failure of a host's backups, which every report shows and of which the owner is notified.

Members' keys exist only on the host and in its backups, so there an absent disk is never normal.
"""

import asyncio
import time

import msgspec

from lichen.features.recovery.backups import Backups
from lichen.feed.message import MsgId
from lichen.node.errors import ApiError
from lichen.node.interface.hooks import ActivityItem
from lichen.node.runtime.feature import Part
from lichen.node.runtime.service import Service
from lichen.node.values import to_json
from lichen.system.clocks import since_boot_s
from lichen.words import N_

BACKUPS_PATH = "/recovery/backups"
NOT_BACKED_UP = N_("Your members are not being backed up.")
SETTING = "backup-failure"
"""The last ``_Failure``, so that a restart does not notify again."""
ALERT = "backups"
CHECK_S = 2.0
"""The pause between two checks. They read no disk but the peer's own."""
SETTLED_S = 60.0
"""How long backups must work before a failure counts as a new one: a plug can be loose."""


class _Failure(msgspec.Struct, frozen=True):
    """When the owner was last notified, and of which kinds since the backups last worked.

    A kind is a disk with the slug of its error. Each notifies once, even if they alternate.
    """

    since_s: float = 0
    kinds: tuple[str, ...] = ()


class BackupFailure(Part):
    """Whether the backups of a host fail."""

    def __init__(self, service: Service) -> None:
        super().__init__(service)
        self._service = service
        self._last: ApiError | None = None

    def current(self) -> ApiError | None:
        """Return why the disk does not work; None if it does, or if the peer is no host."""
        backups = Backups.of(self._service)
        status = backups.status()
        if not (status.folder and self._context.home.is_host) or backups.obstacle():
            self._last = None
        elif status.problem or status.progress is None:  # a new attempt proves nothing yet
            self._last = status.problem
        return self._last

    async def watch(self) -> None:
        """Keep an alert up for as long as the backups fail. It runs until cancelled."""
        local = self._context.store.local
        failed_s = since_boot_s()
        while True:
            alert = None
            if error := self.current():
                failed_s = since_boot_s()
                alert = self._alert(self._began_s(error))
            elif local.setting(SETTING) and since_boot_s() - failed_s >= SETTLED_S:
                local.set_setting(SETTING, None)
            self._context.hub.set_alert(ALERT, alert)
            await asyncio.sleep(CHECK_S)

    def _began_s(self, error: ApiError) -> float:
        """Return when a failure began, which is now if it is of a new kind."""
        local = self._context.store.local
        try:
            failure = msgspec.convert(local.setting(SETTING), _Failure)
        except msgspec.ValidationError:
            failure = _Failure()
        schedule = Backups.of(self._service).schedule
        kind = f"{schedule.marker if schedule else ''} {error.slug}"
        if kind not in failure.kinds:
            failure = _Failure(time.time(), (*failure.kinds, kind))
            local.set_setting(SETTING, to_json(failure))
        return failure.since_s

    def _alert(self, since_s: float) -> ActivityItem:
        """Return the item for Activity, which is the same throughout one failure."""
        own = self._context.keyring.id
        first = self._context.store.log.at(own, 1)
        return ActivityItem(
            id=f"{ALERT} {since_s}",
            message=first.key if first else MsgId(""),
            author=own,
            sentence=NOT_BACKED_UP,
            text=Backups.of(self._service).status().folder,
            path=BACKUPS_PATH,
            at_ms=since_s * 1000,
            is_alert=True,
        )
