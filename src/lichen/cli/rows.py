"""Prints a list of results as a table, or as one line of JSON each."""

from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING

from msgspec import Struct

from lichen.cli.ids import Names
from lichen.cli.session import Session, not_running_words

if TYPE_CHECKING:
    from lichen.node.interface.requests import Request


async def print_rows[Row: Struct](
    session: Session,
    request: "Request[list[Row]]",
    *,
    header: Sequence[str],
    cells: Callable[[Row, Names], Sequence[str]],
    empty: str,
    person: Callable[[Row], str | None] = lambda _row: None,
    is_shown: Callable[[Row], bool] = lambda _row: True,
    needs_peer: bool = False,
) -> list[Row]:
    """Ask the peer for rows, print them, and return them. Raises ApiError.

    ``person`` returns the feed of a row whose name ``cells`` needs. ``needs_peer`` means that only
    a running peer has rows. The connection is closed first, so a pager never holds the data folder.
    """
    out = session.out
    async with session.client() as client:
        rows = [row for row in await request.call(client) if is_shown(row)]
        names = Names(client)
        if not out.is_json:
            await names.learn(feed for row in rows if (feed := person(row)))
    if out.is_json:
        for row in rows:
            out.line_of_json(row)
    elif rows:
        out.table(header, [cells(row, names) for row in rows])
    elif needs_peer and not client.is_live:
        out.info(not_running_words(session))
    else:
        out.info(empty)
    return rows
