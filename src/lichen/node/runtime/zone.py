"""The time zone of one peer, for a process that runs the peers of several people."""

from collections.abc import Callable
from contextlib import AbstractContextManager

from lichen.node.times.zones import Zone, known_zone, machine_zone, no_such_zone
from lichen.store.local import Local
from lichen.words.dates import zone_from

SETTING = "time-zone"


class PeerZone:
    """The zone that the owner has chosen, or else that of this machine."""

    __slots__ = ("_last", "_local")

    def __init__(self, local: Callable[[], Local | None]) -> None:
        """``local`` returns None until the store is open."""
        self._local = local
        self._last: tuple[object, Zone | None] = None, None

    @property
    def name(self) -> str:
        """The name of the zone."""
        return (self._chosen() or machine_zone()).name

    def choose(self, name: str) -> None:
        """Use and save the zone with an IANA name. Raises ApiError if there is none."""
        local = self._local()
        assert local is not None, "the peer is not open yet"
        if known_zone(name) is None:
            raise no_such_zone(name)
        local.set_setting(SETTING, name)

    def applied(self) -> AbstractContextManager[None]:
        """Make this the local zone of a block, its tasks and its calls of ``to_thread``."""
        return zone_from(self._chosen)

    def _chosen(self) -> Zone | None:
        local = self._local()
        (name, zone) = self._last
        saved = None if local is None else local.setting(SETTING)
        if saved != name:
            zone = known_zone(saved) if isinstance(saved, str) else None
            self._last = saved, zone
        return zone
