"""The methods ``market.accounts.*``. Each takes one object; see docs/market-accounts.md."""

import asyncio
from decimal import Decimal

import msgspec

from lichen.apps.market import amounts
from lichen.apps.market.accounts import actions, gaps, queries
from lichen.apps.market.accounts.rules import Account
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import is_feed_id
from lichen.node.app import Call, answer, to_json
from lichen.node.errors import ApiError
from lichen.words import LANGUAGES, N_

PAGE_MAX = 200
"""Entries of one call: they fit into a packet of the local socket."""


async def list_accounts(call: Call) -> JsonValue:
    """Return the owner's accounts, each with its ``gaps``."""
    peer, listed = call.peer, []
    await gaps.folded(peer)
    for account in await asyncio.to_thread(queries.accounts_of, peer):
        found = await asyncio.to_thread(gaps.gaps_of, peer, account)
        listed.append({**msgspec.to_builtins(account), "gaps": found})
    return to_json(listed)


async def statement(call: Call) -> JsonValue:
    """Return a page of an account: ``{id, after, limit}``."""
    peer, limit = call.peer, call.options().get("limit")
    account = await queries.open_account(peer, _text(call, "id"))
    after = await queries.open_entry(peer, key) if (key := _text(call, "after")) else None
    count = max(1, min(limit, PAGE_MAX)) if isinstance(limit, int) else queries.PAGE_ENTRIES
    return to_json(await gaps.open_statement(peer, account, after, count))


async def propose(call: Call) -> JsonValue:
    """Propose an account: ``{people | group, limit, name}``."""
    given = call.options().get("people") or []
    people = [each for each in given if is_feed_id(each)] if isinstance(given, list) else []
    if people != given:
        raise ApiError("usage", N_("{name} must be a list of feed ids.", name="people"))
    group, name = _text(call, "group"), _text(call, "name")
    limit = actions.read_typed(*_typed(call, "limit"), None)
    return {"id": await actions.propose(call.peer, people, group, limit, name)}


async def agree(call: Call) -> JsonValue:
    """Take part in an account, or change the limit that the owner agrees to: ``{id, limit}``."""
    account = await queries.open_account(call.peer, _text(call, "id"))
    limit = _value(call, "limit", account)
    return {"id": await actions.set_limit(call.peer, account.id, limit)}


async def leave(call: Call) -> JsonValue:
    """Decline or leave an account: ``{id}``."""
    return {"id": await actions.set_limit(call.peer, MsgId(_text(call, "id")), None)}


async def pay(call: Call) -> JsonValue:
    """Claim that the owner pays somebody: ``{id, person, amount, note}``."""
    key, other, amount = await _payment(call)
    peer, note = call.peer, _text(call, "note")
    return {"id": await actions.record(peer, key, peer.id, other, amount, note)}


async def charge(call: Call) -> JsonValue:
    """Claim that somebody pays the owner: ``{id, person, amount, note}``."""
    key, other, amount = await _payment(call)
    peer, note = call.peer, _text(call, "note")
    return {"id": await actions.record(peer, key, other, peer.id, amount, note)}


async def confirm(call: Call) -> JsonValue:
    """Confirm an entry: ``{id}``."""
    return {"id": await actions.answer(call.peer, MsgId(_text(call, "id")), confirms=True)}


async def dispute(call: Call) -> JsonValue:
    """Dispute an entry, or withdraw an own one: ``{id, note}``."""
    key, note = MsgId(_text(call, "id")), _text(call, "note")
    return {"id": await actions.answer(call.peer, key, confirms=False, note=note)}


async def correct(call: Call) -> JsonValue:
    """Claim the right amount of a confirmed entry: ``{id, amount, note}``."""
    entry = await queries.open_entry(call.peer, _text(call, "id"))
    amount = _value(call, "amount", await queries.open_account(call.peer, entry.account))
    key = await actions.correct(call.peer, entry.id, amount, _text(call, "note"))
    return {"id": key, "state": (await queries.open_entry(call.peer, key)).state}


async def _payment(call: Call) -> tuple[MsgId, FeedId, Decimal]:
    account = await queries.open_account(call.peer, _text(call, "id"))
    named = FeedId(_text(call, "person"))
    others = [named] if named else [feed for feed in account.everybody if feed != call.peer.id]
    if len(others) != 1:
        raise ApiError("usage", N_("In a common account, name the other person."))
    return account.id, others[0], _value(call, "amount", account)


def _value(call: Call, name: str, account: Account) -> Decimal:
    return actions.read_value(*_typed(call, name), account)


def _typed(call: Call, name: str) -> tuple[str, str]:
    """Return a text and its language, of ``{value, unit}`` or of what a person typed."""
    language = given if (given := _text(call, "language")) in LANGUAGES else "en"
    exact = amounts.read_amount(call.options().get(name), is_signed=True)
    text = amounts.typed(exact, language, is_price=True) if exact else _text(call, name)
    return f"{text} x" if exact and exact.unit == "one" else text, language


def _text(call: Call, name: str) -> str:
    given = call.options().get(name)
    if given is not None and not isinstance(given, str):
        raise ApiError("usage", N_("{name} must be a text.", name=name))
    return given or ""


METHODS = {
    "market.accounts.list": answer(list_accounts),
    "market.accounts.statement": answer(statement),
    "market.accounts.propose": answer(propose),
    "market.accounts.agree": answer(agree),
    "market.accounts.leave": answer(leave),
    "market.accounts.pay": answer(pay),
    "market.accounts.charge": answer(charge),
    "market.accounts.confirm": answer(confirm),
    "market.accounts.dispute": answer(dispute),
    "market.accounts.correct": answer(correct),
}
