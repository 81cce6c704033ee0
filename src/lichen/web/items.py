"""Items: the forms that a browser's outbox repeats until it has a result.

    outbox-item     in a request: the item's random id
    outbox-order    in a request: the outbox's random id, a dot, and the item's number in it
    outbox-epoch    in a response: the peer's epoch; in a repeat: that of the first attempt
    outbox-result   in a response: done, refused, later or doubtful
    outbox-reason   in a response, unless done: a translated text, percent-encoded

A published item has a receipt. The epoch changes whenever receipts may have been lost, so an item
of another epoch that has none is doubtful. A page refuses an item by raising an error, by showing
one as ``fault``, or by its status.
"""

import asyncio
import re
from collections.abc import Awaitable, Callable
from contextlib import suppress
from http import HTTPStatus
from typing import Literal
from urllib.parse import quote

import msgspec
from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import Response

from lichen.appkit.dated_text import with_readable_dates
from lichen.node.errors import ApiError
from lichen.node.interface.page import Answer, OwnVisit, Shown
from lichen.node.items import Item, NotYetError
from lichen.node.runtime.service import Service
from lichen.node.values import finish
from lichen.store.errors import StoreError, StoreReadFailed, StoreWriteFailed
from lichen.store.log.item_receipts import ItemLabel, outdated
from lichen.store.store import Store
from lichen.web import limits
from lichen.words import N_

ITEM = "outbox-item"
EPOCH = "outbox-epoch"
REPLACES_FIELD = "outbox-replaces"
REASON_CHARACTERS_MAX = 200
"""At most 2,400 bytes when encoded. Reverse proxies commonly allow 4 kB for all headers."""

_DOUBTFUL = N_("This may have been sent already. Check before you send it again.")
_UNCONFIRMED = N_("This needs your confirmation. Open its page, and send it from there.")
_INDEXING = N_("Some messages are not indexed yet.")
_match_id = re.compile(r"[A-Za-z0-9_-]{1,64}").fullmatch
_match_order = re.compile(r"([A-Za-z0-9_-]{1,64})\.([0-9]{1,16})").fullmatch

Result = Literal["done", "refused", "later", "doubtful"]
Handle = Callable[[Item], Awaitable[Answer]]


class Outcome(msgspec.Struct, frozen=True):
    """What became of an item. It has no redirect, whose headers a script could not read."""

    result: Result
    reason: str = ""
    shown: Shown | None = None


async def carry_out(request: Request, visit: OwnVisit, handle: Handle) -> Outcome:
    """Handle an item, unless it may have been published. Raises HTTPException for bad headers."""
    label = _label_of(request)
    # A request that is cancelled must hold the lock until its messages are written.
    return await finish(_in_turn(label, request.headers.get(EPOCH), visit, handle))


def report(outcome: Outcome, visit: OwnVisit, response: Response) -> None:
    """Add the headers for an item to its response."""
    response.headers["outbox-result"] = outcome.result
    response.headers[EPOCH] = visit.service.store.local.epoch()
    response.headers["cache-control"] = "no-store"
    if outcome.reason:
        reason = with_readable_dates(visit.words.translate(outcome.reason), visit.words)
        response.headers["outbox-reason"] = quote(reason[:REASON_CHARACTERS_MAX], errors="replace")


def _label_of(request: Request) -> ItemLabel:
    id_ = request.headers[ITEM]
    order = _match_order(request.headers.get("outbox-order", f"{id_}.0"))
    if order is None or not _match_id(id_):
        raise HTTPException(HTTPStatus.BAD_REQUEST)
    return ItemLabel(id_, order[1], int(order[2]))


async def _in_turn(label: ItemLabel, epoch: str | None, visit: OwnVisit, handle: Handle) -> Outcome:
    service = visit.service
    store = service.store
    async with service.lock("web.items"):
        try:
            receipts = await asyncio.to_thread(store.log.item_receipts)
            # A damaged backup can restore a receipt without its message.
            if label.id in receipts and store.log.get(receipts[label.id].key):
                return Outcome("done")
            if epoch is not None and epoch != store.local.epoch():
                return Outcome("doubtful", _DOUBTFUL)
            service.gate.refuse_if_stopped()
        except (ApiError, StoreError) as error:
            return Outcome("later", error.message)
        item = Item(visit.peer.id, label, receipts, visit.form.get(REPLACES_FIELD))
        outcome = await _attempt(item, service, handle)
        if item.is_published and (ids := outdated(receipts, visit.now * 1000)):
            with suppress(StoreError):  # the next item tries again
                await asyncio.to_thread(store.forget_items, ids)
        return outcome


async def _attempt(item: Item, service: Service, handle: Handle) -> Outcome:
    store = service.store
    was_indexing = service.context.catch_up.check() or _is_indexing(store)
    shown = None
    fault: ApiError | StoreError | None
    try:
        answer = await handle(item)
    except (ApiError, StoreError) as error:
        fault = error
    else:
        shown = answer if isinstance(answer, Shown) else None
        fault = _fault_in(shown) if shown else None
    if isinstance(fault, StoreError):
        store.health.note_error(fault)
    if fault is None or item.is_published:
        return Outcome("done", shown=None if fault else shown)
    if item.obstacle or _is_temporary(fault):
        return Outcome("later", (item.obstacle or fault).message)
    if was_indexing:  # what the page did not find may yet appear
        return Outcome("later", _INDEXING)
    return Outcome("refused", fault.message, shown)


def _fault_in(shown: Shown) -> ApiError | None:
    fault = shown.variables.get("fault")
    if isinstance(fault, ApiError):
        return fault
    return ApiError("refused", _UNCONFIRMED) if shown.status >= HTTPStatus.BAD_REQUEST else None


def _is_temporary(fault: ApiError | StoreError) -> bool:
    temporary = (NotYetError, StoreReadFailed, StoreWriteFailed)
    return isinstance(fault, temporary) or isinstance(fault.__cause__, temporary)


def _is_indexing(store: Store) -> bool:
    backlogs = [store.views.behind(*store.main_views())]
    backlogs += [views.behind() for views in store.extra_views.values()]
    return any(
        each and not each.is_search and each.messages >= limits.BEHIND_TOLD_MIN for each in backlogs
    )
