"""The pages of accounts: the list, a circle's section, a new account, an account, a payment."""

import asyncio
from collections.abc import Container, Iterable
from decimal import Decimal
from functools import partial
from typing import NamedTuple

from lichen.apps.market import amounts
from lichen.apps.market.accounts import (
    actions,
    content,
    debts,
    gaps,
    old_keys,
    queries,
    rules,
    wording,
)
from lichen.apps.market.accounts.view import AccountsView
from lichen.apps.market.app import account_path, parse_key
from lichen.apps.market.drafts import Draft, draft_of, keeping_draft
from lichen.apps.market.units import is_unit
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import is_msg_id
from lichen.people.rules import NAME_TYPED_MAX
from lichen.people.suggestions import people_called
from lichen.sdk import ApiError, Circle, Opened, Peer
from lichen.sdk.web import (
    CHOSEN_PREFIX,
    Answer,
    Moved,
    Page,
    Shown,
    Visit,
    Watch,
    chosen_in,
    digest_of,
    everyday,
    segment_of,
)
from lichen.words import N_

NAMED_MAX = 3
"""How many members' names stand in for the name of an unnamed account or group."""


class _Listed(NamedTuple):
    accounts: list[rules.Account]
    waiting: dict[MsgId, int]
    """The number of items that wait for the owner in each."""
    warned: list[MsgId]
    """Those that the owner uses, and whose balances may be wrong."""
    joinable: list[MsgId]
    """Those of circles that the owner has not answered, and that ask for no payment."""
    old_balances: dict[MsgId, Decimal]
    """The total of the owner's earlier keys in each, as far as the owner has not taken it over."""
    of_old_circles: list[MsgId]
    """Those whose circle a deputy has continued."""


def path_of_message(_peer: Peer, opened: Opened) -> str | None:
    """Return the path of the account that a private message belongs to."""
    kind = str(opened.content.get("type"))
    key = opened.stored.key if kind == content.ACCOUNT else opened.content.get("account")
    return account_path(key) if kind in content.TYPES and is_msg_id(key) else None


async def show_list(visit: Visit) -> Answer:
    """Show the owner's accounts."""
    return await _render_list(visit, "list", await _listed(visit.peer))


async def show_circle_part(visit: Visit, circle: Circle | None) -> Shown | None:
    """Show the owner's accounts in a private circle, if there are any."""
    if circle is None or circle.group is None:
        return None
    listed = await _listed(visit.peer, circle.id)
    stays_behind = await asyncio.to_thread(old_keys.leaves_balances_behind, visit.peer, circle)
    if not (listed.accounts or stays_behind):
        return None
    data = {"circle_id": circle.id, "stays_behind": stays_behind}
    return await _render_list(visit, "circle", listed, **data)


async def show_new(visit: Visit, error: ApiError | None = None) -> Answer:
    """Show the form for a new account, with the people who match the search."""
    draft = draft_of(visit, "account", visit.query.get("with") or visit.form.get("circle", ""))
    typed = visit.form or draft.fields
    peer = visit.peer
    find = typed.get("find", "")[:NAME_TYPED_MAX].strip()
    await peer.folded()
    await queries.folded(peer)
    chosen = chosen_in(typed or {CHOSEN_PREFIX + visit.query.get("with", ""): ""})
    found = await asyncio.to_thread(people_called, peer, peer.id, find, besides=chosen)
    groups = [each for each in await asyncio.to_thread(peer.groups.all) if not each.is_left]
    names = await asyncio.to_thread(
        lambda: {each.id: queries.group_name(peer, each.id) for each in groups}
    )
    members = [feed for each in groups for feed in each.members[: NAMED_MAX + 1]]
    unit = visit.query.get("unit")
    homes = await asyncio.to_thread(peer.circles.homes)
    circles = {circle.id: circle.name for circle in homes if circle.group}
    of_circles = {circle.group for circle in homes}
    data = {
        "chosen": chosen,
        "found": found,
        "groups": groups,
        "plain_groups": [each for each in groups if each.id not in of_circles],
        "group_names": names,
    }
    limit = f"10 {'h' if unit == 'min' else unit}" if is_unit(unit) else ""
    people = [*chosen, *found, *members]
    return await render(
        visit, "accounts/new", people, error, draft, limit=limit, circles=circles, **data
    )


async def propose(visit: Visit) -> Answer:
    """Propose an account, search for people, or show the form for a circle."""
    form = visit.form
    circle = visit.form.get("circle", "")
    try:
        if form.get("act") != "propose":
            if circle:
                await actions.find_circle(visit.peer, circle)
            return await show_new(visit)
        limit = actions.read_typed(form.get("limit", ""), visit.words.language, None)
        key = await actions.propose(
            visit.peer, chosen_in(form), form.get("group"), limit, form.get("name", ""), circle
        )
    except ApiError as error:
        return await show_new(visit, error)
    return Moved(account_path(key))


async def show_account(visit: Visit) -> Answer:
    """Show the owner's balance and what to do, or with ``after`` a page of the statement."""
    template = "statement" if visit.query.get("after") else "account"
    return await _render_account(visit, template)


async def show_statement(visit: Visit) -> Answer:
    """Show a page of an account's entries."""
    return await _render_account(visit, "statement")


async def show_limits(visit: Visit) -> Answer:
    """Show everybody's limit, and the form to change the owner's or to leave."""
    return await _render_account(visit, "limits")


async def _render_account(visit: Visit, template: str, error: ApiError | None = None) -> Shown:
    """Return a page of an account. All have the same data, which scripts read as JSON."""
    statement = await _statement(visit, visit.path["account"])
    account = statement.account
    version = _version(visit, statement)
    limit = account.limits.get(visit.peer.id)
    if limit is None:
        limit = min((each for each in account.limits.values() if each is not None), default=None)
    typed = "" if limit is None else _as_typed(visit, account.amount(limit))
    after = visit.query.get("after", "")
    data = {"statement": statement, "after": after, "limit": typed, "version": version}
    data["stays_behind"] = bool(
        await asyncio.to_thread(old_keys.stranded_keys, visit.peer, account)
    )
    old_balance = await asyncio.to_thread(old_keys.own_old_balance, visit.peer, account)
    data["old_debt"] = max(-old_balance, rules.ZERO)
    data["old_credit"] = max(old_balance, rules.ZERO)
    data["repayable"] = repayable = debts.repayable(account, statement.to_pay)
    data["repaying"] = await asyncio.to_thread(debts.repaying, visit.peer, account)
    data["pending"] = await asyncio.to_thread(queries.expected_change, visit.peer, account)
    people = statement.named
    suggested = _repayment(visit, account, repayable) if "repay" in visit.query else {}
    data["is_repaying"] = is_repaying = bool(suggested) or visit.form.get("act") == "repay"
    draft = draft_of(visit, "repayment" if is_repaying else "entry", account.id)
    data["typed"] = {**suggested, **draft.fields, **visit.form}
    unknown = {*people} - visit.peer.known() if account.is_request else ()
    name = f"accounts/{template}"
    return await render(visit, name, people, error, draft, unknown, account, **data)


def _repayment(visit: Visit, account: rules.Account, owed: dict[FeedId, Decimal]) -> dict[str, str]:
    """Return the fields of an entry that pays a debt back, if possible to the person named."""
    if not owed:
        return {}
    person = min(owed, key=lambda feed: segment_of(feed) != visit.query["repay"])
    return {
        "person": person,
        "amount": _as_typed(visit, account.amount(owed[person])),
        "note": visit.words.translate(debts.NOTE),
    }


async def change_account(visit: Visit) -> Answer:
    """Publish an entry or a limit, or leave the account."""
    peer = visit.peer
    form = visit.form
    act = visit.form.get("act")
    account = await queries.open_account(peer, parse_key(visit.path["account"]))
    read = partial(actions.read_value, language=visit.words.language, account=account)
    try:
        other = FeedId(form.get("person", ""))
        if act == "repay":
            amount = read(form.get("amount", ""))
            await actions.repay(peer, account.id, other, amount, form.get("note", ""))
        elif act in {"pay", "charge"}:
            amount = read(form.get("amount", ""))
            payer, payee = (peer.id, other) if act == "pay" else (other, peer.id)
            await actions.record(peer, account.id, payer, payee, amount, form.get("note", ""))
        else:
            limit = None if act == "leave" else read(form.get("limit", ""))
            await actions.set_limit(peer, account.id, limit)
    except ApiError as error:
        is_about_limits = act in {"agree", "leave"} and account.has(peer.id)
        return await _render_account(visit, "limits" if is_about_limits else "account", error)
    return Moved(account_path(account.id))


async def show_entry(visit: Visit, error: ApiError | None = None) -> Answer:
    """Show a payment with its corrections, and the form to dispute or correct it."""
    entry = await queries.open_entry(visit.peer, parse_key(visit.path["entry"]))
    account = await queries.open_account(visit.peer, entry.account)
    history = await asyncio.to_thread(queries.history_of, visit.peer, entry)
    judged = [entry, history[0], *history[-queries.PAGE_ENTRIES :]]
    advice = await asyncio.to_thread(queries.advice_for, visit.peer, judged)
    total = rules.corrected_amount(history[0], history[1:])
    data = {"account": account, "entry": entry, "history": history, "total": total}
    people = [*account.balances, entry.payer, entry.payee]
    draft = draft_of(visit, "answer", entry.id)
    return await render(
        visit, "accounts/entry", people, error, draft, (), account, advice=advice, **data
    )


async def answer_entry(visit: Visit) -> Answer:
    """Confirm, dispute, withdraw or correct an entry."""
    peer = visit.peer
    act = visit.form.get("act")
    note = visit.form.get("note", "")
    entry = await queries.open_entry(peer, parse_key(visit.path["entry"]))
    if act not in {"confirm", "dispute", "correct"}:
        raise ApiError("usage", N_("This form could not be read."))
    try:
        if act == "correct":
            account = await queries.open_account(peer, entry.account)
            amount = actions.read_value(visit.form.get("amount", ""), visit.words.language, account)
            await actions.correct(peer, entry.id, amount, note)
        else:
            await actions.answer(peer, entry.id, act == "confirm", note)
    except ApiError as error:
        return await show_entry(visit, error)
    return Moved(account_path(entry.account))


async def watch_waiting(visit: Visit) -> JsonValue:
    """Return the number of proposals and entries that wait for the owner."""
    await queries.folded(peer := visit.peer)
    return await asyncio.to_thread(
        lambda: sum(queries.waiting_in(peer, each) for each in queries.accounts_of(peer))
    )


async def watch_version(visit: Visit) -> JsonValue:
    """Return the version of the statement of the account ``of``, or of all or a ``circle``'s."""
    of = visit.query.get("of")
    circle = parse_key(visit.query.get("circle", ""))
    shown = await _statement(visit, of) if of else await _listed(visit.peer, circle)
    return {"version": _version(visit, shown)}


async def _listed(peer: Peer, circle: MsgId | None = None) -> _Listed:
    """Return all of the owner's accounts, or those that the page of one circle shows."""

    def read() -> _Listed:
        accounts = old_keys.with_accounts_of_old_keys(peer, queries.accounts_of(peer))
        if circle:
            accounts = _on_page_of(peer, circle, accounts)
        waiting = {each.id: queries.waiting_in(peer, each) for each in accounts}
        warned = [each.id for each in accounts if _may_be_wrong(peer, each)]
        joinable = [
            each.id
            for each in accounts
            if each.circle and waiting[each.id] and peer.id not in each.traders
            if not queries.to_confirm(peer, each)
        ]
        old_balances = {each.id: old_keys.own_old_balance(peer, each) for each in accounts}
        of_old_circles = [each.id for each in accounts if old_keys.is_of_old_circle(peer, each)]
        return _Listed(accounts, waiting, warned, joinable, old_balances, of_old_circles)

    await gaps.folded(peer)
    return await asyncio.to_thread(read)


def _on_page_of(peer: Peer, circle_id: MsgId, accounts: list[rules.Account]) -> list[rules.Account]:
    """Return a circle's accounts, then those of circles before it that the owner has to settle."""
    circle = peer.circles.get(circle_id)
    earlier_ids = {old.id for old in old_keys.circles_before(peer, circle)} if circle else set()
    with_minutes = [account for account in accounts if not account.lacks_minutes]
    unsettled = [
        account
        for account in with_minutes
        if account.circle in earlier_ids
        if account.balances.get(peer.id) or old_keys.own_old_balance(peer, account)
    ]
    return [*(account for account in with_minutes if account.circle == circle_id), *unsettled]


def _may_be_wrong(peer: Peer, account: rules.Account) -> bool:
    if peer.id not in account.limits and peer.id not in account.traders:
        return False
    return not all(each.is_absence for each in gaps.gaps_of(peer, account))


async def _statement(visit: Visit, segment: str) -> rules.Statement:
    peer = visit.peer
    older = visit.query.get("after")
    account = await queries.open_account(peer, parse_key(segment))
    after = await queries.open_entry(peer, parse_key(older)) if older else None
    return await gaps.open_statement(peer, account, after)


def _as_typed(visit: Visit, amount: amounts.Amount) -> str:
    return amounts.typed(amounts.in_hours(amount), visit.words.language)


def _is_indexing(visit: Visit) -> bool:
    return visit.peer.private.views.behind(AccountsView.name) is not None


def _version(visit: Visit, shown: object) -> str:
    return digest_of((shown, _is_indexing(visit)))


async def _render_list(visit: Visit, template: str, listed: _Listed, **more: object) -> Shown:
    people = [feed for each in listed.accounts for feed in each.people[: NAMED_MAX + 1]]
    data = {**listed._asdict(), "lookalikes": rules.lookalikes(listed.accounts), **more}
    return await render(
        visit, f"accounts/{template}", people, None, None, version=_version(visit, listed), **data
    )


async def render(
    visit: Visit,
    template: str,
    people: Iterable[FeedId],
    error: ApiError | None,
    draft: Draft | None,
    unpictured: Container[FeedId] = (),
    account: rules.Account | None = None,
    /,
    **data: object,
) -> Shown:
    """Return a page with what the macros of ``accounts/parts.html`` need."""
    key = account.circle if account and not account.lacks_minutes else None
    circle = await asyncio.to_thread(visit.peer.circles.get, key) if key else None
    data = {
        "faces": await visit.peer.faces(
            people, unpictured=unpictured, circle=circle, is_private=True
        ),
        "fault": error,
        "draft": draft,
        "typed": {**(draft.fields if draft else {}), **visit.form},
        "line_max": content.LINE_CHARACTERS_MAX,
        "named_max": NAMED_MAX,
        "is_indexing": _is_indexing(visit),
        "telling": wording,
        "as_typed": partial(_as_typed, visit),
        "format_amount": partial(amounts.format_amount, words=visit.words),
        "format_unit": partial(amounts.format_unit, words=visit.words),
        **data,
    }
    return Shown(f"market/{template}.html", data, 400 if error else 200)


PAGES = everyday(
    Page("/market/accounts", show_list),
    Page("/market/accounts/new", show_new),
    Page("/market/accounts/new", keeping_draft(propose), "POST"),
    Page("/market/accounts/{account}", show_account),
    Page("/market/accounts/{account}/statement", show_statement),
    Page("/market/accounts/{account}/limits", show_limits),
    Page("/market/accounts/{account}", keeping_draft(change_account), "POST"),
    Page("/market/entries/{entry}", show_entry),
    Page("/market/entries/{entry}", keeping_draft(answer_entry), "POST"),
)
WATCHES = everyday(
    Watch("market.accounts.waiting", watch_waiting),
    Watch("market.accounts.books", watch_version),
)
