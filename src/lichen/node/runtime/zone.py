"""The time zone of one peer, for a process that runs the peers of several people.

Times are typed and shown in the local zone, but a hosted member need not be in that of their host's
computer. So the host runs each member's requests and background work within ``PeerZone.applied``. A
member's zone is at first the one that their browser reports.
"""

from collections.abc import Callable
from contextlib import AbstractContextManager

from lichen.node.times.zones import UTC, Zone, known_zone, machine_zone, no_such_zone
from lichen.store.local import Local
from lichen.words.dates import zone_from

SETTING = "time-zone"
HIDDEN = frozenset({"UTC", "Etc/UTC", "GMT", "Etc/GMT", "Atlantic/Reykjavik"})
"""What browsers report that hide their zone. Firefox and Tor Browser name Reykjavik.

Adopting one of these could move every typed time by some hours.
"""


class PeerZone:
    """The zone that the owner has chosen, else the usual one, else that of this machine."""

    __slots__ = ("_cached", "_local", "usual")

    def __init__(self, local: Callable[[], Local | None]) -> None:
        """``local`` returns None until the store is open."""
        self._local = local
        self._cached: tuple[object, Zone | None] = None, None
        """The setting as it was last read, and the zone that was looked up for it."""
        self.usual: Zone | None = None
        """The commonest zone among the host's members. It is set if the machine is in UTC."""

    @property
    def name(self) -> str:
        """The name of the zone."""
        return (self._current() or machine_zone()).name

    def choose(self, name: str) -> None:
        """Use and save the zone with an IANA name. Raises ApiError if there is none."""
        local = self._local()
        assert local is not None, "the peer is not open yet"
        if known_zone(name) is None:
            raise no_such_zone(name)
        # A plain UTC would not count as a choice; see ``chosen``.
        local.set_setting(SETTING, "Etc/UTC" if name == UTC.name else name)

    def adopt(self, reported: str) -> None:
        """Use the zone that a browser reports, unless it is hidden or unknown."""
        if reported not in HIDDEN and known_zone(reported):
            self.choose(reported)

    def applied(self) -> AbstractContextManager[None]:
        """Make this the local zone of a block, its tasks and its calls of ``to_thread``."""
        return zone_from(self._current)

    def _current(self) -> Zone | None:
        """Return the chosen or else the usual zone; None means that of the machine."""
        return self.chosen() or self.usual

    def chosen(self) -> Zone | None:
        """Return the saved zone, or None if there is none.

        A plain UTC counts as none, because version 0.3.0 saved it from browsers that hide their
        zone.
        """
        local = self._local()
        (cached_name, zone) = self._cached
        saved = None if local is None else local.setting(SETTING)
        if saved != cached_name:
            zone = known_zone(saved) if isinstance(saved, str) and saved != UTC.name else None
            self._cached = saved, zone
        return zone
