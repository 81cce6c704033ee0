"""The database of a room or a pub in a backup. ``rooms/database`` defines its tables.

A backup cannot know what was revoked after it was made. So a restore ends all sessions, and records
in the database how far the backup reaches. By that record the operator can revoke the invites that
came back, and a pub can tell which of its messages are newer than the database.
"""

import time
from contextlib import closing
from pathlib import Path
from typing import Literal

import apsw
import msgspec

from lichen.feed.message import FeedId
from lichen.store.schema import durable, open_file
from lichen.store.server_files import PUB_FILE

SERVER_FORMAT = 1
RESTORED = "restored"
"""The setting of a server's database that holds its ``RestorePoint``."""


class RestorePoint(msgspec.Struct, frozen=True):
    """The last numbers in the backup from which a server was restored. All are 0 if it was not."""

    own_sequence: int = 0
    last_invite: int = 0
    last_unpublished: int = 0


class RestoredStaff(msgspec.Struct, frozen=True):
    """An admin or a moderator, who may have lost that role after the backup."""

    id: FeedId
    role: str
    note: str


class RestoredInvite(msgspec.Struct, frozen=True):
    """An open invite, which may have been used or revoked after the backup."""

    number: int
    maker: str
    note: str
    uses: int
    expires: int


class RestoredServer(msgspec.Struct, frozen=True):
    """What the operator of a restored room or pub should check."""

    kind: Literal["pub", "room"]
    staff: list[RestoredStaff]
    invites: list[RestoredInvite]


def read_server_id(path: Path) -> FeedId | None:
    """Return the id in the copy of a server's database, or None if the server never started."""
    with closing(open_file(path)) as db:
        server_id: FeedId | None = db.execute(
            "SELECT value ->> 'id' FROM settings WHERE name = 'site'"
        ).get
    return server_id


def prepare_restored_server(path: Path, name: str, own_sequence: int) -> RestoredServer:
    """End the sessions in the restored copy of the database ``name``, and record the restore."""
    with closing(open_file(path)) as db, durable(db):
        db.execute("DELETE FROM sessions")
        last_numbers = dict(db.execute("SELECT name, seq FROM sqlite_sequence"))
        point = RestorePoint(
            own_sequence=own_sequence,
            last_invite=last_numbers.get("invites", 0),
            last_unpublished=last_numbers.get("unpublished", 0),
        )
        text = msgspec.json.encode(point).decode()
        db.execute("REPLACE INTO settings VALUES (?, ?)", (RESTORED, text))
        return RestoredServer("pub" if name == PUB_FILE else "room", _staff(db), _open_invites(db))


def _staff(db: apsw.Connection) -> list[RestoredStaff]:
    rows = db.execute("SELECT id, role, note FROM members WHERE role != 'member' ORDER BY role, id")
    return [RestoredStaff(*row) for row in rows]


def _open_invites(db: apsw.Connection) -> list[RestoredInvite]:
    rows = db.execute(
        "SELECT number, maker, note, uses, expires FROM invites"
        " WHERE uses AND NOT is_revoked AND expires > ? ORDER BY number DESC",
        (time.time(),),
    )
    return [RestoredInvite(*row) for row in rows]
