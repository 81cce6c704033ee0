"""The page of a bill, and the cards of the shares and repayments that wait on Home."""

import asyncio

from lichen.appkit.catch_up import needing_circles
from lichen.apps.market.accounts import actions as entries
from lichen.apps.market.accounts import debts, old_keys
from lichen.apps.market.accounts import pages as accounts
from lichen.apps.market.accounts.queries import folded, open_account, open_entry
from lichen.apps.market.app import bill_path, parse_key
from lichen.apps.market.bills import actions, cards, form
from lichen.apps.market.drafts import draft_of, keeping_draft
from lichen.sdk import ApiError, Face, FeedId, JsonValue, MsgId, Peer
from lichen.sdk.web import Answer, Moved, Page, Shown, Visit, Watch, digest_of, everyday, message_at
from lichen.words import N_


async def show_home_part(visit: Visit) -> Shown | None:
    """Show the bills and repayments that wait for the owner, if there are any."""
    peer = visit.peer
    await folded(peer)
    if peer.circles.is_catching_up():
        return None
    found = await asyncio.to_thread(cards.waiting_cards, peer)
    if not found:
        return None
    faces: dict[FeedId, Face] = {}
    for card in found:
        key = card.account.circle
        circle = await asyncio.to_thread(peer.circles.get, key) if key else None
        faces |= await peer.faces([card.author], circle=circle)
    data = {"cards": found, "faces": faces, "version": digest_of(found)}
    return Shown("market/bills/home.html", data)


async def show_bill(visit: Visit, error: ApiError | None = None) -> Answer:
    """Show a bill with everybody's share, and the owner's balance."""
    key = message_at(visit, "share")
    card, data = await _read(visit.peer, key)
    account = card.bill.account
    people = [card.bill.author, *(each.payer for each in card.bill.shares)]
    draft = draft_of(visit, "answer", card.own.id) if card.own else None
    data |= {"key": key, "version": digest_of(data), "is_disputing": "dispute" in visit.query}
    return await accounts.render(visit, "bills/one", people, error, draft, (), account, **data)


async def answer_bill(visit: Visit) -> Answer:
    """Agree to a share or dispute it, or withdraw a bill. A second tap changes nothing."""
    peer = visit.peer
    key = message_at(visit, "share")
    act = visit.form.get("act")
    share = await open_entry(peer, key)
    if act not in {"agree", "dispute", "withdraw"} or share.bill is None:
        raise ApiError("usage", N_("This form could not be read."))
    try:
        if act == "withdraw":
            await actions.withdraw(peer, key)
        elif share.state != ("confirmed" if act == "agree" else "disputed"):
            account = await open_account(peer, share.account)
            typed = visit.form.get("limit")
            limit = entries.read_value(typed, visit.words.language, account) if typed else None
            await entries.answer(peer, key, act == "agree", visit.form.get("note", ""), limit)
    except ApiError as error:
        return await show_bill(visit, error)
    return Moved(bill_path(key))


async def watch_bill(visit: Visit) -> JsonValue:
    """Return the version of the page of the bill with the share ``of``."""
    key = parse_key(visit.query.get("of", ""))
    try:
        _card, data = await _read(visit.peer, key)
    except ApiError:
        return {"version": ""}
    return {"version": digest_of(data)}


async def _read(peer: Peer, key: MsgId | None) -> tuple[cards.Card, dict[str, object]]:
    await folded(peer)
    card = await asyncio.to_thread(cards.read_card, peer, key) if key else None
    if card is None:
        raise ApiError("not-found", N_("This entry is not here."))
    account = card.account
    to_pay = (await asyncio.to_thread(debts.own_payments, peer, account)).to_pay
    return card, {
        "card": card,
        "repayable": debts.repayable(account, to_pay),
        "replaced_creditors": await old_keys.replaced_creditors(peer, account, to_pay),
        "repaying": await asyncio.to_thread(debts.repaying, peer, account),
    }


PAGES = everyday(
    *needing_circles(
        Page("/market/split", form.compose, "POST"),
        Page("/market/circles/{circle}/split", form.show),
        Page("/market/circles/{circle}/split", keeping_draft(form.send), "POST"),
        Page("/market/accounts/{account}/split", form.show),
        Page("/market/accounts/{account}/split", keeping_draft(form.send), "POST"),
        Page("/market/bills/{share}", show_bill),
        Page("/market/bills/{share}", keeping_draft(answer_bill), "POST"),
    )
)
WATCHES = everyday(*needing_circles(Watch("market.bills.page", watch_bill, ignores_chat=True)))
