"""Accounts in a browser: the list, a new one, a statement, and one payment with its corrections."""

import asyncio
from collections.abc import Iterable
from functools import partial

from lichen.apps.market import amounts
from lichen.apps.market.accounts import content, gaps, reading, rules, telling, writing
from lichen.apps.market.accounts.view import AccountsView
from lichen.apps.market.units import is_unit
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import is_msg_id
from lichen.node.errors import ApiError
from lichen.node.page import Answer, Moved, Page, Shown, Visit, Watch, digest_of
from lichen.node.paths import message_of, segment_of
from lichen.node.peer import Peer
from lichen.node.private import Opened
from lichen.node.typed import CHOSEN, NAME_TYPED_MAX, chosen_in
from lichen.people.suggestions import people_called
from lichen.words import N_

NAMED_MAX = 3
"""People by whom an account or a group without a name is called."""


def path_of_message(_peer: Peer, opened: Opened) -> str | None:
    """Return the page of the account that a private message belongs to."""
    kind = str(opened.content.get("type"))
    key = opened.stored.key if kind == content.ACCOUNT else opened.content.get("account")
    return _path(key) if kind in content.TYPES and is_msg_id(key) else None


async def show_list(visit: Visit) -> Answer:
    """Show the owner's accounts."""
    accounts, waiting, warned = listed = await _listed(visit.peer)
    people = [feed for each in accounts for feed in each.people[: NAMED_MAX + 1]]
    data = {"accounts": accounts, "waiting": waiting, "warned": warned}
    return await _shown(visit, "list", people, None, version=_version(visit, listed), **data)


async def show_new(visit: Visit, fault: ApiError | None = None) -> Answer:
    """Show the form for a new account, with the people that fit what was searched."""
    peer, find = visit.peer, visit.form.get("find", "")[:NAME_TYPED_MAX].strip()
    await peer.folded()
    await reading.folded(peer)
    chosen = chosen_in(visit.form or {CHOSEN + visit.query.get("with", ""): ""})
    found = await asyncio.to_thread(people_called, peer, peer.id, find, besides=chosen)
    groups = [each for each in await asyncio.to_thread(peer.groups.all) if not each.is_left]
    names = await asyncio.to_thread(
        lambda: {each.id: reading.group_name(peer, each.id) for each in groups}
    )
    members = [feed for each in groups for feed in each.members[: NAMED_MAX + 1]]
    unit = visit.query.get("unit")
    data = {"chosen": chosen, "found": found, "groups": groups, "group_names": names}
    limit = f"10 {'h' if unit == 'min' else unit}" if is_unit(unit) else ""
    return await _shown(visit, "new", [*chosen, *found, *members], fault, limit=limit, **data)


async def propose(visit: Visit) -> Answer:
    """Propose an account, or search for people."""
    form = visit.form
    if form.get("act") != "propose":
        return await show_new(visit)
    try:
        limit = writing.read_typed(form.get("limit", ""), visit.words.language, None)
        key = await writing.propose(
            visit.peer, chosen_in(form), form.get("group"), limit, form.get("name", "")
        )
    except ApiError as fault:
        return await show_new(visit, fault)
    return Moved(_path(key))


async def show_statement(visit: Visit, fault: ApiError | None = None) -> Answer:
    """Show balances, what waits, and a page of entries."""
    statement = await _statement(visit, visit.path["account"])
    account, version = statement.account, _version(visit, statement)
    limit = account.limits.get(visit.peer.id)
    if limit is None:
        limit = min((each for each in account.limits.values() if each is not None), default=None)
    typed = "" if limit is None else _typed(visit, account.amount(limit))
    after = visit.query.get("after", "")
    data = {"statement": statement, "after": after, "limit": typed, "version": version}
    return await _shown(visit, "statement", [account.author, *account.balances], fault, **data)


async def change_account(visit: Visit) -> Answer:
    """Publish an entry, a limit, or that the owner leaves."""
    peer, form, act = visit.peer, visit.form, visit.form.get("act")
    account = await reading.open_account(peer, _key(visit.path["account"]))
    read = partial(writing.read_value, language=visit.words.language, account=account)
    try:
        if act in {"pay", "charge"}:
            other, amount = FeedId(form.get("person", "")), read(form.get("amount", ""))
            payer, payee = (peer.id, other) if act == "pay" else (other, peer.id)
            await writing.record(peer, account.id, payer, payee, amount, form.get("note", ""))
        else:
            limit = None if act == "leave" else read(form.get("limit", ""))
            await writing.set_limit(peer, account.id, limit)
    except ApiError as fault:
        return await show_statement(visit, fault)
    return Moved(_path(account.id))


async def show_entry(visit: Visit, fault: ApiError | None = None) -> Answer:
    """Show a payment with its corrections, and the form to dispute or correct it."""
    entry = await reading.open_entry(visit.peer, _key(visit.path["entry"]))
    account = await reading.open_account(visit.peer, entry.account)
    history = await asyncio.to_thread(reading.history_of, visit.peer, entry)
    judged = [entry, history[0], *history[-reading.PAGE_ENTRIES :]]
    advice = await asyncio.to_thread(reading.advice_for, visit.peer, judged)
    total = rules.corrected_amount(history[0], history[1:])
    data = {"account": account, "entry": entry, "history": history, "total": total}
    return await _shown(visit, "entry", account.balances, fault, advice=advice, **data)


async def answer_entry(visit: Visit) -> Answer:
    """Confirm, dispute, withdraw or correct an entry."""
    peer, act, note = visit.peer, visit.form.get("act"), visit.form.get("note", "")
    entry = await reading.open_entry(peer, _key(visit.path["entry"]))
    if act not in {"confirm", "dispute", "correct"}:
        raise ApiError("usage", N_("This form could not be read."))
    try:
        if act == "correct":
            account = await reading.open_account(peer, entry.account)
            amount = writing.read_value(visit.form.get("amount", ""), visit.words.language, account)
            await writing.correct(peer, entry.id, amount, note)
        else:
            await writing.answer(peer, entry.id, act == "confirm", note)
    except ApiError as fault:
        return await show_entry(visit, fault)
    return Moved(_path(entry.account))


async def watch_waiting(visit: Visit) -> JsonValue:
    """Tell how many proposals and entries wait for the owner."""
    await reading.folded(visit.peer)
    return await asyncio.to_thread(reading.waiting_count, visit.peer)


async def watch_books(visit: Visit) -> JsonValue:
    """Tell the version of the list, or of the statement ``of`` an account."""
    of = visit.query.get("of")
    shown = await _statement(visit, of) if of else await _listed(visit.peer)
    return {"version": _version(visit, shown)}


async def _listed(peer: Peer) -> tuple[list[rules.Account], dict[MsgId, int], list[MsgId]]:
    """Return the accounts, how much waits in each, and which have a warning."""

    def read() -> tuple[list[rules.Account], dict[MsgId, int], list[MsgId]]:
        accounts = reading.accounts_of(peer)
        waiting = {each.id: reading.waiting_in(peer, each) for each in accounts}
        return accounts, waiting, [each.id for each in accounts if gaps.gaps_of(peer, each)]

    await gaps.folded(peer)
    return await asyncio.to_thread(read)


async def _statement(visit: Visit, segment: str) -> rules.Statement:
    peer, older = visit.peer, visit.query.get("after")
    account = await reading.open_account(peer, _key(segment))
    after = await reading.open_entry(peer, _key(older)) if older else None
    return await gaps.open_statement(peer, account, after)


def _typed(visit: Visit, amount: amounts.Amount) -> str:
    return amounts.typed(amounts.in_hours(amount), visit.words.language)


def _is_indexing(visit: Visit) -> bool:
    return visit.peer.private.views.behind(AccountsView.name) is not None


def _version(visit: Visit, shown: object) -> str:
    return digest_of((shown, _is_indexing(visit)))


async def _shown(
    visit: Visit, template: str, people: Iterable[FeedId], fault: ApiError | None, **data: object
) -> Shown:
    data |= {
        "faces": await visit.peer.faces(people),
        "fault": fault,
        "typed": dict(visit.form),
        "line_max": content.LINE_CHARACTERS_MAX,
        "named_max": NAMED_MAX,
        "is_indexing": _is_indexing(visit),
        "telling": telling,
        "as_typed": partial(_typed, visit),
        "format_amount": partial(amounts.format_amount, words=visit.words),
        "format_unit": partial(amounts.format_unit, words=visit.words),
    }
    return Shown(f"market/accounts/{template}.html", data, 400 if fault else 200)


def _path(account: MsgId) -> str:
    return f"/market/accounts/{segment_of(account)}"


def _key(segment: str) -> MsgId | None:
    try:
        return message_of(segment)
    except ValueError:
        return None


PAGES = (
    Page("/market/accounts", show_list),
    Page("/market/accounts/new", show_new),
    Page("/market/accounts/new", propose, "POST"),
    Page("/market/accounts/{account}", show_statement),
    Page("/market/accounts/{account}", change_account, "POST"),
    Page("/market/entries/{entry}", show_entry),
    Page("/market/entries/{entry}", answer_entry, "POST"),
)
WATCHES = (
    Watch("market.accounts.waiting", watch_waiting),
    Watch("market.accounts.books", watch_books),
)
