"""The methods ``market.expenses.*``, whose requests and results ``api.py`` describes.

Commands and programs call them, while the pages call ``actions.py`` and ``payments.py`` directly.
A method that changes something adds the current time, and replaces an unknown language by English.
The others read a *book*: a circle's bills and members. Counting can be slow, so it runs in a
thread.
"""

import asyncio
import time

from msgspec.structs import replace

from lichen.appkit.catch_up import after_catch_up
from lichen.apps.market.checks import language_or_english
from lichen.apps.market.expenses import actions, api, books, importer, payments, people, queries
from lichen.sdk import Peer, check_limit, method_table


async def _list(peer: Peer, request: api.ListBills) -> list[api.BillSummary]:
    limit = check_limit(request.limit, api.LISTED_MAX)
    offset = max(request.offset, 0)
    book = await books.open_book(peer, request.circle)

    def read() -> list[api.BillSummary]:
        page = book.ledger.in_display_order[offset : offset + limit]
        return [queries.summary_of(book, bill) for bill in page]

    return await asyncio.to_thread(read)


async def _get(peer: Peer, request: api.GetBill) -> api.BillDetails:
    book, bill = await books.open_bill(peer, request.bill)
    return await asyncio.to_thread(queries.details_of, book, bill)


async def _settle(peer: Peer, request: api.GetSettlement) -> api.Settlement:
    book = await books.open_book(peer, request.circle)
    await peer.folded("contacts")  # the warnings about blocks need that view
    return await asyncio.to_thread(queries.settlement_of, peer, book)


async def _create(peer: Peer, request: api.CreateBill) -> api.BillDetails:
    language = language_or_english(request.language)
    return await actions.create(peer, replace(request, language=language), time.time() * 1000)


async def _edit(peer: Peer, request: api.EditBill) -> api.BillDetails:
    language = language_or_english(request.language)
    return await actions.edit(peer, replace(request, language=language), time.time() * 1000)


async def _remove(peer: Peer, request: api.RemoveBill) -> api.BillDetails:
    return await actions.remove(peer, request, time.time() * 1000)


async def _dispute(peer: Peer, request: api.DisputeBill) -> api.BillDetails:
    return await actions.dispute(peer, request, time.time() * 1000)


async def _pay(peer: Peer, request: api.PayBack) -> api.BillDetails:
    language = language_or_english(request.language)
    return await payments.pay(peer, replace(request, language=language), time.time() * 1000)


async def _people(peer: Peer, request: api.ListPeople) -> api.CirclePeople:
    circle = request.circle or await people.only_circle(peer, prefer_bills=request.prefer_bills)
    book = await books.open_book(peer, circle)
    return await people.people_of(peer, book)


async def _import(peer: Peer, request: api.ImportBills) -> api.ImportReport:
    language = language_or_english(request.language)
    return await importer.enter(peer, replace(request, language=language), time.time() * 1000)


METHODS = after_catch_up(
    method_table(_list, _get, _settle, _create, _edit, _remove, _dispute, _pay, _people, _import)
)
"""The handlers by method name, which ``method_table`` takes from the type of each request.

They wait while the peer is catching up on its circles, since balances depend on who is a member.
"""
