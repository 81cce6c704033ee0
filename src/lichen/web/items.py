"""Items: the forms that a browser's outbox repeats until it has a result.

A browser keeps unsent messages and answers in its *outbox*, and sends each *item* again if it gets
no response. An item must still be published only once. So its messages are stored together with a
*receipt*, by which a repeat is recognised here. The peer's *epoch* is a random text that changes
whenever receipts may have been lost, as in a restore. ``application.py`` passes a form here if it
has the first of these headers:

    outbox-item     in a request: the item's random id
    outbox-order    in a request: the outbox's random id, a dot, and the item's number in it
    outbox-epoch    in a response: the peer's epoch; in a repeat: that of the first attempt
    outbox-result   in a response: one of the results below
    outbox-reason   in a response, unless done: a translated text, percent-encoded
    outbox-question in a refusal: "replace" if the item would succeed without ``REPLACES_FIELD``

The results are:

    done       the form has succeeded, at this attempt or an earlier one
    refused    it has failed, and a repeat would not help
    later      it cannot be carried out yet, so the browser tries again
    doubtful   it has no receipt but is from another epoch, so the user has to decide

A page refuses an item by raising an error, by showing one as ``fault``, or by its status.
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
from lichen.node.items import Item, NotYetError, OvertakenError
from lichen.node.runtime.service import Service
from lichen.node.tasks import finish
from lichen.store.errors import StoreError, StoreReadFailed, StoreWriteFailed
from lichen.store.log.item_receipts import ItemLabel, outdated
from lichen.store.store import Store
from lichen.web import limits
from lichen.words import N_

ITEM = "outbox-item"
EPOCH = "outbox-epoch"
REPLACES_FIELD = "outbox-replaces"
"""The field of a vote in a circle's poll that names the sender's earlier vote, which it replaces.

That is the vote which the browser showed when the new one was cast.
"""
REASON_CHARACTERS_MAX = 200
"""The longest reason: at most 2,400 bytes when encoded.

Reverse proxies commonly allow 4 kB for all headers.
"""

_DOUBTFUL = N_("This may have been sent already. Check before you send it again.")
_UNCONFIRMED = N_("This needs your confirmation. Open its page, and send it from there.")
_INDEXING = N_("Some messages are not indexed yet.")
_match_id = re.compile(r"[A-Za-z0-9_-]{1,64}").fullmatch
_match_order = re.compile(r"([A-Za-z0-9_-]{1,64})\.([0-9]{1,16})").fullmatch

Result = Literal["done", "refused", "later", "doubtful"]
Handle = Callable[[Item], Awaitable[Answer]]
"""Runs the form of an item, and returns its page's answer."""


class Outcome(msgspec.Struct, frozen=True):
    """What became of an item. It has no redirect, whose headers a script could not read."""

    result: Result
    reason: str = ""
    """Why the item is not done, as a phrase that ``report`` translates."""
    shown: Shown | None = None
    """The page to send as the body, or None for an empty response."""
    is_overtaken: bool = False
    """The item was refused only because it would replace a newer answer of its sender."""


async def carry_out(request: Request, visit: OwnVisit, handle: Handle) -> Outcome:
    """Handle an item, unless it may have been published. Raises HTTPException for bad headers."""
    label = _label_of(request)
    # ``finish`` goes on even if the request is cancelled. The lock must be held until the messages
    # are written, or a repeat would find no receipt and publish them again.
    return await finish(_carry_out_locked(label, request.headers.get(EPOCH), visit, handle))


def report(outcome: Outcome, visit: OwnVisit, response: Response) -> None:
    """Add the headers for an item to its response."""
    response.headers["outbox-result"] = outcome.result
    response.headers[EPOCH] = visit.service.store.local.epoch()
    response.headers["cache-control"] = "no-store"
    if outcome.is_overtaken:
        response.headers["outbox-question"] = "replace"
    if outcome.reason:
        reason = with_readable_dates(visit.words.translate(outcome.reason), visit.words)
        response.headers["outbox-reason"] = quote(reason[:REASON_CHARACTERS_MAX], errors="replace")


def _label_of(request: Request) -> ItemLabel:
    """Return an item's id, its outbox and its number there. Raises HTTPException.

    An item without ``outbox-order`` counts as the only one of its own outbox.
    """
    item_id = request.headers[ITEM]
    order = _match_order(request.headers.get("outbox-order", f"{item_id}.0"))
    if order is None or not _match_id(item_id):
        raise HTTPException(HTTPStatus.BAD_REQUEST)
    return ItemLabel(item_id, order[1], int(order[2]))


async def _carry_out_locked(
    label: ItemLabel, epoch: str | None, visit: OwnVisit, handle: Handle
) -> Outcome:
    """Handle an item unless it has a receipt or is doubtful. A peer handles one at a time.

    ``epoch`` is the one that the browser has sent, or None if it has sent none.
    """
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
            # While the peer may sign nothing at all, the item waits in the browser.
            service.gate.refuse_if_stopped()
        except (ApiError, StoreError) as error:
            return Outcome("later", error.message)
        item = Item(visit.peer.id, label, receipts, visit.form.get(REPLACES_FIELD))
        outcome = await _attempt(item, service, handle)
        if item.is_published and (outdated_ids := outdated(receipts, visit.now * 1000)):
            with suppress(StoreError):  # the next item tries again
                await asyncio.to_thread(store.forget_items, outdated_ids)
        return outcome


async def _attempt(item: Item, service: Service, handle: Handle) -> Outcome:
    """Run an item's form, and decide from its answer or error which result it gets."""
    store = service.store
    # Checked first, because indexing may end while the form runs.
    was_indexing = service.context.catch_up.check() or _is_indexing(store)
    shown = None
    failure: ApiError | StoreError | None
    try:
        answer = await handle(item)
    except (ApiError, StoreError) as error:
        failure = error
    else:
        shown = answer if isinstance(answer, Shown) else None
        failure = _error_in(shown) if shown else None
    if isinstance(failure, StoreError):
        store.health.note_error(failure)
    # Once its messages are published, an item is done even if its page fails afterwards.
    if failure is None or item.is_published:
        return Outcome("done", shown=None if failure else shown)
    # An obstacle is why the peer could not sign, through no fault of the item.
    if item.obstacle or _is_temporary(failure):
        return Outcome("later", (item.obstacle or failure).message)
    if was_indexing:  # what the page did not find may yet appear
        return Outcome("later", _INDEXING)
    is_overtaken = isinstance(failure, OvertakenError)
    return Outcome("refused", failure.message, shown, is_overtaken=is_overtaken)


def _error_in(shown: Shown) -> ApiError | None:
    """Return the error that a page shows, or None if the page has accepted its form.

    A failing status without a ``fault`` is taken for a question to the sender, which an outbox
    cannot show.
    """
    error = shown.variables.get("fault")
    if isinstance(error, ApiError):
        return error
    return ApiError("refused", _UNCONFIRMED) if shown.status >= HTTPStatus.BAD_REQUEST else None


def _is_temporary(error: ApiError | StoreError) -> bool:
    temporary = (NotYetError, StoreReadFailed, StoreWriteFailed)
    return isinstance(error, temporary) or isinstance(error.__cause__, temporary)


def _is_indexing(store: Store) -> bool:
    """Return whether a view (an index of messages) other than search has a large backlog."""
    backlogs = [store.views.behind(*store.main_views())]
    backlogs += [views.behind() for views in store.extra_views.values()]
    return any(
        backlog and not backlog.is_search and backlog.messages >= limits.BEHIND_TOLD_MIN
        for backlog in backlogs
    )
