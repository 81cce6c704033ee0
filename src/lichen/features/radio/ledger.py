"""The airtime that each modem has used lately, in a file that no backup contains.

Its times are seconds since the computer started, because nobody can set that clock. The time for
which the computer was off is unknown, and counts as none. Where the use is unknown, as after a
restore or with a damaged file, all of the budget counts as used.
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
    saved_at: float
    spent: dict[str, Spent]
    unknown_at: float | None = None


class Ledger:
    """The file of all modems. ``save`` blocks, and may be called from any thread."""

    def __init__(self, directory: Path) -> None:
        self._path = directory / FILE
        self._lock = threading.Lock()
        clocks = read_clocks()
        try:
            saved = msgspec.json.decode(self._path.read_bytes(), type=_File)
        except OSError, ValueError:
            saved = _File(clocks.boot, {}, clocks.boot)
        has_rebooted = saved.saved_at > clocks.boot
        shift = clocks.loop - clocks.boot - (saved.saved_at if has_rebooted else 0)
        self._spent = {
            device: [(min(at + shift, clocks.loop), max(used, 0)) for at, used in spent]
            for device, spent in saved.spent.items()
        }
        self.unknown_at = None if saved.unknown_at is None else saved.unknown_at + shift
        """The use before this time is unknown."""

    def begin(self) -> None:
        """Note that no modem was used before, unless the file says otherwise."""
        if not self._path.exists():
            self.unknown_at = None

    def spent(self, device: str, devices: Collection[str], budget_s: float) -> Spent:
        """Return a modem's use. A new one has that of removed ones: a port can have many names."""
        known = self._spent.copy()
        its = [device] if device in known else known.keys() - devices
        spent = [entry for each in its for entry in known[each]]
        if self.unknown_at is not None:
            spent.append((self.unknown_at, budget_s))
        return spent

    def save(self, device: str, devices: Collection[str], spent: Spent) -> None:
        """Replace a modem's use; ``devices`` are all that are set up. Raises ``OSError``."""
        with self._lock:
            clocks = read_clocks()
            shift = clocks.boot - clocks.loop
            if device not in self._spent:  # it has taken over the use of the removed ones
                self._spent = {each: its for each, its in self._spent.items() if each in devices}
            self._spent[device] = [entry for entry in spent if entry[0] != self.unknown_at]
            recent = {
                each: [(at + shift, used) for at, used in entries if at > clocks.loop - KEPT_S]
                for each, entries in self._spent.items()
            }
            unknown_at = None if self.unknown_at is None else self.unknown_at + shift
            write_file(self._path, msgspec.json.encode(_File(clocks.boot, recent, unknown_at)))
