"""The requests and the result of a move to another computer."""

from collections.abc import Mapping

from lichen.api.requests import OwnRequest, OwnStreamRequest, Record
from lichen.feed.canonical import JsonValue
from lichen.store.maintenance.report import Progress


class HostMoved(Record, frozen=True):
    """The last record of a move."""

    folder: str
    """The folder to restore on the new computer."""
    is_spare: bool = False
    """The last backup is in another folder. This is an ordinary one."""
    done: bool = True


class CheckHostMove(OwnRequest[bool], forbid_unknown_fields=True):
    """Fail if ``lichen.moveHost`` cannot begin. Return whether it has begun already."""

    METHOD = "lichen.checkHostMove"

    folder: str | None = None


class MoveHost(OwnStreamRequest[Progress | HostMoved], forbid_unknown_fields=True):
    """Stop signing for good, for host and members, make the last backup, and stop the peer.

    Streams its progress, and last the result. After a failure it can be repeated.
    """

    METHOD = "lichen.moveHost"

    folder: str | None = None
    """It becomes the folder of the automatic backups. Null: their present one."""

    def _type_of(self, record: Mapping[str, JsonValue]) -> type[Progress | HostMoved]:
        return HostMoved if record.get("done") else Progress
