"""The airtime that each modem has used lately, in a file that no backup contains.

*Airtime* is how long a radio modem transmits. The law limits it on many frequencies, so each modem
has a *budget* for any hour, which must hold across restarts and kills. So a modem's use is saved
here before each transmission, through ``Radios``. A backup would bring back an outdated record, and
allow too much.

In doubt, the ledger counts too much. The times in the file are seconds since the computer started,
because nobody can set that clock; in memory they are on the event loop's clock. The time for which
the computer was off is unknown, and counts as none. Where the use is unknown, as after a restore or
with a damaged file, all of the budget counts as used, so the modem waits for an hour.

One port can have many names. So a new modem inherits the use of the removed ones, or else adding it
under another name would reset its budget.
"""

import threading
from collections.abc import Collection
from pathlib import Path

import msgspec

from lichen.gossip.radio.budget import HOUR_S
from lichen.node.net.monitor import read_clocks
from lichen.system.files import write_file

FILE = "airtime.json"
KEPT_S = 2 * HOUR_S
"""Older entries are dropped; a budget looks back for an hour and a frame."""

Spent = list[tuple[float, float]]
"""Times on the event loop's clock, each with the seconds of airtime used then."""


class _File(msgspec.Struct, frozen=True):
    """The content of the file. Its times are seconds since the computer started."""

    saved_at: float
    spent: dict[str, Spent]
    """By device."""
    unknown_at: float | None = None
    """The use before this time is unknown; None if all is known."""


class Ledger:
    """The file of all modems. ``save`` blocks, and may be called from any thread."""

    def __init__(self, directory: Path) -> None:
        self._path = directory / FILE
        self._lock = threading.Lock()
        clocks = read_clocks()
        try:
            saved = msgspec.json.decode(self._path.read_bytes(), type=_File)
        except OSError, ValueError:
            # A missing or damaged file: the use until now is unknown.
            saved = _File(clocks.boot, {}, clocks.boot)
        # After a reboot, count as if the file was saved at the moment when the computer started. A
        # reboot that goes unnoticed here only makes the entries seem more recent than they are.
        has_rebooted = saved.saved_at > clocks.boot
        shift = clocks.loop - clocks.boot - (saved.saved_at if has_rebooted else 0)
        self._spent = {
            device: [(min(at + shift, clocks.loop), max(used, 0)) for at, used in spent]
            for device, spent in saved.spent.items()
        }
        self.unknown_at = None if saved.unknown_at is None else saved.unknown_at + shift
        """The use before this time on the loop's clock is unknown; None if all is known."""

    def begin(self) -> None:
        """Take a missing file to mean that no airtime was used. Call it for a first modem."""
        if not self._path.exists():
            self.unknown_at = None

    def spent(self, device: str, devices: Collection[str], budget_s: float) -> Spent:
        """Return a modem's use; for a new modem, that of the removed ones.

        ``devices`` are all that are set up. An unknown use appears as an entry with the whole of
        ``budget_s``, the seconds allowed in an hour.
        """
        # A copy instead of the lock, so that a slow ``save`` does not hold up the event loop.
        known = self._spent.copy()
        counted_devices = [device] if device in known else known.keys() - devices
        spent = [entry for counted in counted_devices for entry in known[counted]]
        if self.unknown_at is not None:
            spent.append((self.unknown_at, budget_s))
        return spent

    def save(self, device: str, devices: Collection[str], spent: Spent) -> None:
        """Replace a modem's use; ``devices`` are all that are set up. Raises ``OSError``."""
        with self._lock:
            clocks = read_clocks()
            shift = clocks.boot - clocks.loop
            if device not in self._spent:  # it has taken over the use of the removed ones
                self._spent = {
                    name: entries for name, entries in self._spent.items() if name in devices
                }
            # Leave out the entry that ``spent`` adds for an unknown use, or it would be added
            # twice.
            self._spent[device] = [entry for entry in spent if entry[0] != self.unknown_at]
            recent = {
                name: [(at + shift, used) for at, used in entries if at > clocks.loop - KEPT_S]
                for name, entries in self._spent.items()
            }
            unknown_at = None if self.unknown_at is None else self.unknown_at + shift
            write_file(self._path, msgspec.json.encode(_File(clocks.boot, recent, unknown_at)))
