"""The pages of accounts: the list, a circle's section, a new account, an account, an entry.

An *account* counts mutual credit among a few people, a private group or a circle. An *entry* is a
payment that one of its two people claims, and it counts once the other confirms it. A *statement*
is a page of entries, with the balances. The *owner* is the person whose key this peer holds.

Pages read through ``queries.py`` and ``gaps.py``, and forms call ``actions.py``. A form's field
``act`` names the button that was pressed. A refused form is shown again with its error, and
``keeping_draft`` saves its input until it is accepted.

Scripts can read a page's data as JSON, so its keys must stay as they are. ``everyday`` opens a
route to paired devices. A *watch* is a query that an open page repeats: when the ``version``
differs from the one it was rendered with, the page is fetched again.
"""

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
from lichen.apps.market.drafts import Draft, draft_of, keeping_draft
from lichen.apps.market.paths import account_path, parse_key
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
    """The accounts of a list, and what is said beside each.

    The fields are keys of the page's data.
    """

    accounts: list[rules.Account]
    waiting: dict[MsgId, int]
    """How many proposals and entries wait for the owner in each account."""
    warned: list[MsgId]
    """The accounts that the owner uses, and whose balances may be wrong for lack of messages."""
    joinable: list[MsgId]
    """The accounts of circles that the owner has not answered, and that have no entry to confirm.

    The list shows "You can join" for them, and not "Your turn".
    """
    old_balances: dict[MsgId, Decimal]
    """The total of the owner's earlier keys in each, as far as the owner has not taken it over."""
    of_old_circles: list[MsgId]
    """The accounts whose circle a deputy has continued as a new circle."""


def path_of_message(_peer: Peer, opened: Opened) -> str | None:
    """Return the path of the account that a private message belongs to, or None."""
    kind = str(opened.content.get("type"))
    key = opened.stored.key if kind == content.ACCOUNT else opened.content.get("account")
    return account_path(key) if kind in content.TYPES and is_msg_id(key) else None


async def show_list(visit: Visit) -> Answer:
    """Show the owner's accounts."""
    return await _render_list(visit, "list", await _read_listed(visit.peer))


async def show_circle_part(visit: Visit, circle: Circle | None) -> Shown | None:
    """Return the section with the owner's accounts on a private circle's page, or None."""
    if circle is None or circle.group is None:
        return None
    listed = await _read_listed(visit.peer, circle.id)
    # A circle that continues an earlier one takes over no account. If a replaced key has left a
    # balance there, the section says so even without an account.
    stays_behind = await asyncio.to_thread(old_keys.leaves_balances_behind, visit.peer, circle)
    if not (listed.accounts or stays_behind):
        return None
    data = {"circle_id": circle.id, "stays_behind": stays_behind}
    return await _render_list(visit, "circle", listed, **data)


async def show_new(visit: Visit, error: ApiError | None = None) -> Answer:
    """Show the form for a new account, with the people who match the search.

    The page of a deal links here with ``with``, a person to preselect, and ``unit``, that of the
    suggested limit.
    """
    draft = draft_of(visit, "account", visit.query.get("with") or visit.form.get("circle", ""))
    typed = visit.form or draft.fields
    peer = visit.peer
    search_text = typed.get("find", "")[:NAME_TYPED_MAX].strip()
    await peer.folded()
    await queries.folded(peer)
    chosen = chosen_in(typed or {CHOSEN_PREFIX + visit.query.get("with", ""): ""})
    matches = await asyncio.to_thread(people_called, peer, peer.id, search_text, besides=chosen)
    groups = [group for group in await asyncio.to_thread(peer.groups.all) if not group.is_left]
    group_names = await asyncio.to_thread(
        lambda: {group.id: queries.group_name(peer, group.id) for group in groups}
    )
    # An unnamed group is called after its members. One more is needed, since the owner is not
    # named.
    members = [feed for group in groups for feed in group.members[: NAMED_MAX + 1]]
    unit = visit.query.get("unit")
    homes = await asyncio.to_thread(peer.circles.homes)
    circles = {circle.id: circle.name for circle in homes if circle.group}
    circle_groups = {circle.group for circle in homes}
    data = {
        "chosen": chosen,
        "found": matches,
        "groups": groups,
        # The group of a circle is offered as that circle.
        "plain_groups": [group for group in groups if group.id not in circle_groups],
        "group_names": group_names,
    }
    typed_unit = "h" if unit == "min" else unit
    limit = f"10 {typed_unit}" if is_unit(unit) else ""
    people = [*chosen, *matches, *members]
    return await render(
        visit, "accounts/new", people, error, draft, limit=limit, circles=circles, **data
    )


async def propose(visit: Visit) -> Answer:
    """Propose an account, search for people, or show the form for a circle."""
    form = visit.form
    circle = visit.form.get("circle", "")
    try:
        # The button Find and a circle's menu post here too, and only show the form.
        if form.get("act") != "propose":
            if circle:
                await actions.find_circle(visit.peer, circle)
            return await show_new(visit)
        limit = actions.read_typed(form.get("limit", ""), visit.words.language, unit=None)
        account_id = await actions.propose(
            visit.peer,
            people=chosen_in(form),
            group=form.get("group"),
            limit=limit,
            name=form.get("name", ""),
            circle=circle,
        )
    except ApiError as error:
        return await show_new(visit, error)
    return Moved(account_path(account_id))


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
    statement = await _read_statement(visit, visit.path["account"])
    account = statement.account
    version = _version(visit, statement)
    # The field for the limit starts with the owner's own, or else the lowest that anybody has
    # named.
    limit = account.limits.get(visit.peer.id)
    if limit is None:
        limit = min(
            (stated for stated in account.limits.values() if stated is not None), default=None
        )
    typed_limit = "" if limit is None else _as_typed(visit, account.amount(limit))
    after = visit.query.get("after", "")
    data = {"statement": statement, "after": after, "limit": typed_limit, "version": version}
    data["stays_behind"] = bool(
        await asyncio.to_thread(old_keys.stranded_keys, visit.peer, account)
    )
    # The balance of the owner's earlier keys, as far as the present key has not taken it over.
    old_balance = await asyncio.to_thread(old_keys.own_old_balance, visit.peer, account)
    data["old_debt"] = max(-old_balance, rules.ZERO)
    data["old_credit"] = max(old_balance, rules.ZERO)
    data["repayable"] = repayable = debts.repayable(account, statement.to_pay)
    data["repaying"] = await asyncio.to_thread(debts.repaying, visit.peer, account)
    data["pending"] = await asyncio.to_thread(queries.expected_change, visit.peer, account)
    people = statement.named
    # The link "I paid it back" has ``?repay=PERSON``, and fills in the form for a new entry.
    suggested = _repayment_fields(visit, account, repayable) if "repay" in visit.query else {}
    data["is_repaying"] = is_repaying = bool(suggested) or visit.form.get("act") == "repay"
    draft = draft_of(visit, "repayment" if is_repaying else "entry", account.id)
    data["typed"] = {**suggested, **draft.fields, **visit.form}
    # The proposal of an unknown person must not make this peer show or fetch strangers' pictures.
    strangers = {*people} - visit.peer.known() if account.is_request else ()
    name = f"accounts/{template}"
    return await render(visit, name, people, error, draft, strangers, account, **data)


def _repayment_fields(
    visit: Visit, account: rules.Account, owed: dict[FeedId, Decimal]
) -> dict[str, str]:
    """Return the form's fields for paying back the person in ``?repay=``.

    ``owed`` has the proposed payments. The first is taken if that person is not among them. Empty
    if there are none.
    """
    if not owed:
        return {}
    person = min(owed, key=lambda feed: segment_of(feed) != visit.query["repay"])
    return {
        "person": person,
        "amount": _as_typed(visit, account.amount(owed[person])),
        "note": visit.words.translate(debts.NOTE),
    }


async def change_account(visit: Visit) -> Answer:
    """Handle the forms of an account: enter a payment, set the owner's limit, or leave.

    With the ``act`` "pay" the owner got something, and their balance goes down. With "charge" and
    "repay" it goes up.
    """
    peer = visit.peer
    form = visit.form
    act = visit.form.get("act")
    account = await queries.open_account(peer, parse_key(visit.path["account"]))
    parse_value = partial(actions.read_value, language=visit.words.language, account=account)
    try:
        other = FeedId(form.get("person", ""))
        if act == "repay":
            amount = parse_value(form.get("amount", ""))
            await actions.repay(peer, account.id, other, amount, form.get("note", ""))
        elif act in {"pay", "charge"}:
            amount = parse_value(form.get("amount", ""))
            payer, payee = (peer.id, other) if act == "pay" else (other, peer.id)
            await actions.record(peer, account.id, payer, payee, amount, note=form.get("note", ""))
        else:
            limit = None if act == "leave" else parse_value(form.get("limit", ""))
            await actions.set_limit(peer, account.id, limit)
    except ApiError as error:
        # Show the error beside the form. Who takes part has it on the page of limits, and anybody
        # else on the account's first page.
        is_about_limits = act in {"agree", "leave"} and account.has(peer.id)
        return await _render_account(visit, "limits" if is_about_limits else "account", error)
    return Moved(account_path(account.id))


async def show_entry(visit: Visit, error: ApiError | None = None) -> Answer:
    """Show a payment with its corrections, and the form to dispute or correct it."""
    entry = await queries.open_entry(visit.peer, parse_key(visit.path["entry"]))
    account = await queries.open_account(visit.peer, entry.account)
    history = await asyncio.to_thread(queries.history_of, visit.peer, entry)
    # Look for duplicates of the entry, the payment and its newest corrections.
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
    """Confirm, dispute or correct an entry. To "dispute" an own entry withdraws it."""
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
            await actions.answer(peer, entry.id, confirms=act == "confirm", note=note)
    except ApiError as error:
        return await show_entry(visit, error)
    return Moved(account_path(entry.account))


async def watch_waiting(visit: Visit) -> JsonValue:
    """Return how many proposals and entries wait for the owner, for the market's menu item."""
    await queries.folded(peer := visit.peer)
    return await asyncio.to_thread(
        lambda: sum(queries.waiting_in(peer, account) for account in queries.accounts_of(peer))
    )


async def watch_version(visit: Visit) -> JsonValue:
    """Return the version of an account's page (``?of=``), or else of a list.

    The list is that of a circle's section with ``?circle=``, and otherwise that of all accounts.
    """
    account_segment = visit.query.get("of")
    circle_id = parse_key(visit.query.get("circle", ""))
    if account_segment:
        return {"version": _version(visit, await _read_statement(visit, account_segment))}
    return {"version": _version(visit, await _read_listed(visit.peer, circle_id))}


async def _read_listed(peer: Peer, circle: MsgId | None = None) -> _Listed:
    """Return all of the owner's accounts, or those that the page of one circle shows."""

    def read() -> _Listed:
        accounts = old_keys.with_accounts_of_old_keys(peer, queries.accounts_of(peer))
        if circle:
            accounts = _on_page_of(peer, circle, accounts)
        waiting = {account.id: queries.waiting_in(peer, account) for account in accounts}
        return _Listed(
            accounts=accounts,
            waiting=waiting,
            warned=[account.id for account in accounts if _may_be_wrong(peer, account)],
            joinable=[
                account.id
                for account in accounts
                if account.circle and waiting[account.id] and peer.id not in account.traders
                if not queries.to_confirm(peer, account)
            ],
            old_balances={
                account.id: old_keys.own_old_balance(peer, account) for account in accounts
            },
            of_old_circles=[
                account.id for account in accounts if old_keys.is_of_old_circle(peer, account)
            ],
        )

    await gaps.folded(peer)
    return await asyncio.to_thread(read)


def _on_page_of(peer: Peer, circle_id: MsgId, accounts: list[rules.Account]) -> list[rules.Account]:
    """Return a circle's accounts, then those of circles before it that the owner has to settle."""
    circle = peer.circles.get(circle_id)
    earlier_ids = {old.id for old in old_keys.circles_before(peer, circle)} if circle else set()
    # Anybody can name a circle in a proposal. The account is the circle's only once the minutes,
    # its record of members, list the author.
    with_minutes = [account for account in accounts if not account.lacks_minutes]
    unsettled = [
        account
        for account in with_minutes
        if account.circle in earlier_ids
        if account.balances.get(peer.id) or old_keys.own_old_balance(peer, account)
    ]
    return [*(account for account in with_minutes if account.circle == circle_id), *unsettled]


def _may_be_wrong(peer: Peer, account: rules.Account) -> bool:
    """Return whether the owner uses an account whose balances may lack messages.

    Somebody's having left makes no balance wrong.
    """
    if peer.id not in account.limits and peer.id not in account.traders:
        return False
    return not all(gap.is_absence for gap in gaps.gaps_of(peer, account))


async def _read_statement(visit: Visit, segment: str) -> rules.Statement:
    peer = visit.peer
    older = visit.query.get("after")
    account = await queries.open_account(peer, parse_key(segment))
    after = await queries.open_entry(peer, parse_key(older)) if older else None
    return await gaps.open_statement(peer, account, after)


def _as_typed(visit: Visit, amount: amounts.Amount) -> str:
    """Return an amount as the text of an input field, in hours where that is exact."""
    return amounts.typed(amounts.in_hours(amount), visit.words.language)


def _is_indexing(visit: Visit) -> bool:
    return visit.peer.private.views.behind(AccountsView.name) is not None


def _version(visit: Visit, page_state: object) -> str:
    """Return a digest of what a page shows, including its notice about indexing."""
    return digest_of((page_state, _is_indexing(visit)))


async def _render_list(visit: Visit, template: str, listed: _Listed, **more_data: object) -> Shown:
    people = [feed for account in listed.accounts for feed in account.people[: NAMED_MAX + 1]]
    data = {**listed._asdict(), "lookalikes": rules.lookalikes(listed.accounts), **more_data}
    version = _version(visit, listed)
    return await render(visit, f"accounts/{template}", people, None, None, version=version, **data)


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
    """Return a page with what the macros of ``accounts/parts.html`` need.

    ``people`` are those whose names and pictures it shows, and ``unpictured`` those who get no
    picture. With the ``account`` of a circle, people are called as in that circle. The parameters
    are positional, so that ``data`` can have keys of the same names. ``bills/pages.py`` uses it
    too.
    """
    circle_id = account.circle if account and not account.lacks_minutes else None
    circle = await asyncio.to_thread(visit.peer.circles.get, circle_id) if circle_id else None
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
