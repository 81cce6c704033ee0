"""A stand-in source for private.db that treats posts as decrypted group messages.

So each message of the log gives the same row however often it is read, and no keys are needed.
"""

from collections.abc import Sequence
from concurrent.futures import Future

import msgspec

from lichen.feed.boxes.groups import (
    Group,
    GroupId,
    Tips,
    encode_add_member,
    encode_exclude_member,
    encode_for_group,
)
from lichen.feed.boxes.texts import read_content
from lichen.feed.intervals import Interval
from lichen.feed.refs import msg_id_from_bytes
from lichen.store.log import Log
from lichen.store.views.private import PRIVATE_FILE, private_base_views
from lichen.store.views.rows import FoldRow, ViewsFile, decode_row

ROOT = msg_id_from_bytes(b"r" * 32)
GROUP = Group(GroupId(f"%{ROOT[1:45]}.cloaked"), b"g" * 32, ROOT)


def opened(row: FoldRow) -> FoldRow:
    """Return the group message that stands in for a row."""
    tips = Tips([ROOT])
    match row.sequence % 5:
        case 0:
            text = encode_add_member(GROUP, [row.author], tips)
        case 1:
            text = encode_exclude_member(GROUP, [row.author], tips)
        case _:
            text = encode_for_group({"type": "post"}, GROUP, tips)
    content = read_content(text)
    assert content is not None
    kind = str(content.value["type"])
    return msgspec.structs.replace(row, content=content.value, type=kind, group=GROUP.id)


def opened_rows(
    log: Log, interval: Interval, types: Sequence[str] | None, _skipped: object = ()
) -> Future[list[FoldRow]]:
    """Give the rows of an interval at once."""
    rows: Future[list[FoldRow]] = Future()
    rows.set_result([opened(decode_row(row)) for row in log.between(*interval, ["post"])])
    return rows


PRIVATE = ViewsFile(PRIVATE_FILE, private_base_views(), opened_rows)
