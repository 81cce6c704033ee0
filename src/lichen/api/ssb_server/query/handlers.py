"""The query methods. They take ``{query, limit, reverse, live, old, sync}`` or a JSON text."""

from collections.abc import AsyncIterator, Iterator
from functools import partial

from msgspec.structs import replace

from lichen.api.call import OwnCall
from lichen.api.ssb_server.query.reader import Reader
from lichen.api.ssb_server.query.rules import compile_steps, has_operator, invalid, run_steps
from lichen.api.ssb_server.query.tables import (
    BACKLINKS,
    LINKS,
    MESSAGES,
    PRIVATE,
    Plan,
    Table,
    make_plan,
)
from lichen.api.ssb_server.query.values import is_truthy, to_json
from lichen.api.ssb_server.streams.engine import SYNC, Options, flow_of, stream
from lichen.feed.canonical import JsonError, JsonValue, parse_json
from lichen.node.errors import ApiError
from lichen.node.interface.app import Encoded, Item
from lichen.store.views.queries import EVERYTHING
from lichen.words import N_


async def explain(call: OwnCall) -> Item:
    """Return the order and range that ``query.read`` would read, or that it would scan the log."""
    options = _options(call)
    plan = _plan(MESSAGES, options)
    flow = flow_of(options)
    flags = {"reverse": bool(options.get("reverse")), "old": flow.old, "live": flow.live}
    if plan.order is None:
        return {"scan": True, **flags, "sync": bool(options.get("sync"))}
    chosen = {"gte": plan.low, "lte": plan.high, "index": plan.order.name, "scores": plan.scores}
    return to_json({**chosen, **flags, **({"sync": options["sync"]} if "sync" in options else {})})


def _read(table: Table, call: OwnCall) -> AsyncIterator[Item]:
    options = _options(call)
    plan = _plan(table, options)
    flow = flow_of(options)
    reverse = bool(options.get("reverse"))
    steps = compile_steps(plan.steps, is_live=flow.live)
    ordering = compile_steps(_ordering(plan, reverse=reverse), is_live=False)
    has_messages = table is not LINKS or bool(options.get("unlinkedValues"))
    reader = Reader(call, plan, reverse=reverse, has_messages=has_messages)

    def old(after: int, last: int) -> Iterator[list[Encoded]]:
        undecoded = reader.undecoded(after, last)
        yield from undecoded or run_steps([*ordering, *steps], reader.old(after, last))
        # In ssb-server only an index sends this, and it counts towards the limit.
        if flow.live and flow.sync and plan.order is not None:
            yield [SYNC]

    def new(after: int, last: int) -> Iterator[list[Encoded]]:
        return run_steps(steps, reader.new(after, last))

    whole = replace(flow, sync=False, limit=flow.limit or EVERYTHING, limits_live=True)
    return stream(call, whole, old, new, reader.ready)


def _ordering(plan: Plan, *, reverse: bool) -> list[JsonValue]:
    """Return the steps that sort old records into ``ATY``, the one order without an index."""
    if plan.order is not PRIVATE.orders["ATY"]:
        return []
    first = [step for step in plan.steps[:1] if isinstance(step, dict) and [*step] == ["$filter"]]
    author: JsonValue = ["value", "author"]
    return [
        *first,
        {"$sort": [{"$reverse": author} if reverse else author, ["value", "content", "type"]]},
    ]


def _options(call: OwnCall) -> Options:
    first = call.arg()
    return first if isinstance(first, dict) else {"query": first}


def _plan(table: Table, options: Options) -> Plan:
    query: JsonValue = options.get("query") or []
    if isinstance(query, str):
        try:
            query = parse_json(query.encode("utf-8", "replace"))
        except JsonError as error:
            raise ApiError("usage", N_("The query is not valid JSON."), str(error)) from None
    if isinstance(query, dict):
        query = [query if has_operator(query) else {"$filter": query}]
    if not isinstance(query, list):
        raise invalid(query)
    steps = [step for step in query if is_truthy(step)]
    order_name = options.get("index") if table is BACKLINKS else None
    return make_plan(table, steps, order_name, reverse=bool(options.get("reverse")))


read_messages = partial(_read, MESSAGES)
"""Query messages: ``{key, value, timestamp, rts}``."""
read_backlinks = partial(_read, BACKLINKS)
"""Query messages, each once for every id and channel in it, which is added as ``dest``."""
read_links = partial(_read, LINKS)
"""Query links: ``{source, rel, dest, ts}``."""
read_private = partial(_read, PRIVATE)
"""Query the private messages that the owner can read."""
