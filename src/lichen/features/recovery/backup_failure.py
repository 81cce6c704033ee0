"""The failure of a host's backups, which every report shows and of which the owner is notified.

A *host* is a peer whose computer also runs the peers of hosted members. Their keys may exist only
on the host and in its backups, so there an absent disk is never normal.

``BackupFailure.current`` turns the state of ``Backups`` into a failure that lasts until the backups
work again. ``backup_status.py`` reports it. Hosting runs ``BackupFailure.watch``, which shows it as
an *alert*: an item on the page Activity, about which the owner gets a notification.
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
"""The setting with the last ``_Failure``, so that a restart does not notify again."""
ALERT = "backups"
"""The name of the alert, and the start of its item's id."""
CHECK_S = 2.0
"""The pause between two checks. They read no disk but the peer's own."""
SETTLED_S = 60.0
"""How long backups must work before a failure counts as a new one: a plug can be loose."""


class _Failure(msgspec.Struct, frozen=True):
    """The failures of which the owner has been notified since the backups last worked."""

    since_s: float = 0
    """The Unix time at which the newest kind first occurred."""
    kinds: tuple[str, ...] = ()
    """Each is "MARKER SLUG": the random text that identifies a backup folder, and an error's code.

    A kind notifies once, even if several alternate.
    """


class BackupFailure(Part):
    """Whether the backups of a host fail."""

    def __init__(self, service: Service) -> None:
        super().__init__(service)
        self._service = service
        self._last_problem: ApiError | None = None

    def current(self) -> ApiError | None:
        """Return why the backups fail; None if they work or are off, or if the peer is no host.

        An ``obstacle``, such as unchecked recovery words, stops backups on purpose, and is no
        failure.
        """
        backups = Backups.of(self._service)
        status = backups.status()
        is_host_with_backups = status.folder and self._context.home.is_host
        if not is_host_with_backups or backups.obstacle():
            self._last_problem = None
        # While a backup runs, the status omits the previous one's error. A new attempt proves
        # nothing yet, so that error is kept until the attempt ends.
        elif status.problem or status.progress is None:
            self._last_problem = status.problem
        return self._last_problem

    async def watch(self) -> None:
        """Keep an alert up for as long as the backups fail. It runs until cancelled."""
        local = self._context.store.local
        # Starting from now, a failure that an earlier run saved is also kept for ``SETTLED_S``.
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
        """Return the Unix time of the alert.

        An error of a new kind sets it to now, and is saved.
        """
        local = self._context.store.local
        try:
            failure = msgspec.convert(local.setting(SETTING), _Failure)
        except msgspec.ValidationError:  # also if no failure is saved
            failure = _Failure()
        schedule = Backups.of(self._service).schedule
        kind = f"{schedule.marker if schedule else ''} {error.slug}"
        if kind not in failure.kinds:
            failure = _Failure(time.time(), (*failure.kinds, kind))
            local.set_setting(SETTING, to_json(failure))
        return failure.since_s

    def _alert(self, since_s: float) -> ActivityItem:
        """Return the item for Activity. Its id changes with ``since_s``, which notifies anew."""
        own_id = self._context.keyring.id
        # An item names a message, but an alert is about none. The first own one stands in.
        first_message = self._context.store.log.at(own_id, 1)
        return ActivityItem(
            id=f"{ALERT} {since_s}",
            message=first_message.key if first_message else MsgId(""),
            author=own_id,
            sentence=NOT_BACKED_UP,
            text=Backups.of(self._service).status().folder,
            path=BACKUPS_PATH,
            at_ms=since_s * 1000,
            is_alert=True,
        )
