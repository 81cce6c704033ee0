"""Print the list that a method returns, as a table or as JSON lines."""

from collections.abc import Callable, Sequence

from lichen.cli.ids import Names
from lichen.cli.members import list_member, text_member
from lichen.cli.session import Session
from lichen.cli.words import _
from lichen.feed.canonical import JsonValue


async def list_rows(
    session: Session,
    method: str,
    *args: JsonValue,
    header: Sequence[str],
    row: Callable[[JsonValue, Names], Sequence[str]],
    empty: str,
    who: str = "peer",
    needs_peer: bool = False,
    is_shown: Callable[[JsonValue], bool] = lambda _row: True,
) -> bool:
    """Print the result of a method, and return whether it has rows.

    ``who`` is the member with the feed to be named. ``needs_peer`` means that only a running peer
    has rows.
    """
    async with session.client() as client:
        found = list(filter(is_shown, list_member(await client.call(method, *args))))
        if session.out.is_json:
            for each in found:
                session.out.line_of_json(each)
        elif found:
            names = Names(client)
            await names.learn(filter(None, (text_member(each, who) for each in found)))
            session.out.table(header, [row(each, names) for each in found])
        elif needs_peer and not client.is_live:
            next_step = _("Next: {command}").format(command="lichen start")
            session.out.info(_("No peer is running here.") + " " + next_step)
        else:
            session.out.info(empty)
    return bool(found)
