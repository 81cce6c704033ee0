"""A list that a method returns, as a table or as lines of JSON."""

from collections.abc import Callable, Sequence

from lichen.cli.ids import Names
from lichen.cli.session import Session, text_member
from lichen.feed.canonical import JsonValue


async def list_rows(
    session: Session,
    method: str,
    *args: JsonValue,
    header: Sequence[str],
    row: Callable[[JsonValue, Names], Sequence[str]],
    empty: str,
    who: str = "peer",
) -> None:
    """Print the answer of a method; ``who`` is the member whose name the rows need."""
    async with session.client() as client:
        answer = await client.call(method, *args)
        found = answer if isinstance(answer, list) else []
        if session.out.is_json:
            for each in found:
                session.out.line_of_json(each)
        elif found:
            names = Names(client)
            await names.learn(filter(None, (text_member(each, who) for each in found)))
            session.out.table(header, [row(each, names) for each in found])
        else:
            session.out.words(empty)
