"""The page of a bill, the cards that wait on Home, and the routes of both and of ``form.py``.

A *bill* is a set of entries in an account, one *share* for each person, and the id of any share
names it. A share counts once its person agrees to it. A *card* (``cards.py``) is a bill or a
repayment as the *owner*, this peer's user, sees it.

An open page repeats its *watch*, and is fetched again when the ``version``, a digest of its data,
has changed. ``everyday`` opens the routes to paired devices. ``needing_circles`` makes them wait
while much of the owner's circles has yet to be stored or indexed.
"""

import asyncio

from lichen.appkit.catch_up import needing_circles
from lichen.apps.market.accounts import actions as entries
from lichen.apps.market.accounts import debts, old_keys
from lichen.apps.market.accounts import pages as accounts
from lichen.apps.market.accounts.queries import folded, open_account, open_entry
from lichen.apps.market.bills import actions, cards, form
from lichen.apps.market.drafts import draft_of, keeping_draft
from lichen.apps.market.paths import bill_path, parse_key
from lichen.sdk import ApiError, Face, FeedId, JsonValue, MsgId, Peer
from lichen.sdk.web import Answer, Moved, Page, Shown, Visit, Watch, digest_of, everyday, message_at
from lichen.words import N_


async def show_home_part(visit: Visit) -> Shown | None:
    """Show the bills and repayments that wait for the owner, if there are any."""
    peer = visit.peer
    await folded(peer)
    # Much of the circles has yet to be stored or indexed, so the cards would be incomplete.
    if peer.circles.is_catching_up():
        return None
    waiting = await asyncio.to_thread(cards.waiting_cards, peer)
    if not waiting:
        return None
    faces: dict[FeedId, Face] = {}
    for card in waiting:
        circle_id = card.account.circle
        # People are called as in the circle of the card's account.
        circle = await asyncio.to_thread(peer.circles.get, circle_id) if circle_id else None
        faces |= await peer.faces([card.author], circle=circle)
    data = {"cards": waiting, "faces": faces, "version": digest_of(waiting)}
    return Shown("market/bills/home.html", data)


async def show_bill(visit: Visit, error: ApiError | None = None) -> Answer:
    """Show a bill with everybody's share, and the owner's balance."""
    share_id = message_at(visit, "share")
    card, data = await _read_bill_page(visit.peer, share_id)
    account = card.bill.account
    people = [card.bill.author, *(share.payer for share in card.bill.shares)]
    draft = draft_of(visit, "answer", card.own.id) if card.own else None
    data |= {"key": share_id, "version": digest_of(data), "is_disputing": "dispute" in visit.query}
    return await accounts.render(visit, "bills/one", people, error, draft, (), account, **data)


async def answer_bill(visit: Visit) -> Answer:
    """Agree to a share or dispute it, or withdraw a bill. A second tap changes nothing."""
    peer = visit.peer
    share_id = message_at(visit, "share")
    act = visit.form.get("act")
    share = await open_entry(peer, share_id)
    if act not in {"agree", "dispute", "withdraw"} or share.bill is None:
        raise ApiError("usage", N_("This form could not be read."))
    try:
        if act == "withdraw":
            await actions.withdraw(peer, share_id)
        # A share's form has no token against repeats, so a share in the wanted state is left alone.
        elif share.state != ("confirmed" if act == "agree" else "disputed"):
            account = await open_account(peer, share.account)
            # The form has a limit if agreeing to the share also joins the account.
            typed_limit = visit.form.get("limit")
            limit = (
                entries.read_value(typed_limit, visit.words.language, account)
                if typed_limit
                else None
            )
            note = visit.form.get("note", "")
            await entries.answer(peer, share_id, confirms=act == "agree", note=note, limit=limit)
    except ApiError as error:
        return await show_bill(visit, error)
    return Moved(bill_path(share_id))


async def watch_bill(visit: Visit) -> JsonValue:
    """Return the version of the page of the bill with the share ``?of=``; empty without one."""
    share_id = parse_key(visit.query.get("of", ""))
    try:
        _card, data = await _read_bill_page(visit.peer, share_id)
    except ApiError:
        return {"version": ""}
    return {"version": digest_of(data)}


async def _read_bill_page(
    peer: Peer, share_id: MsgId | None
) -> tuple[cards.Card, dict[str, object]]:
    """Return a bill's card and the data of its page. Raises ApiError if it is not stored.

    Beside the card, the page shows whom the owner can pay back, which creditors have a new key, and
    the total of the owner's repayments that wait for confirmation.
    """
    await folded(peer)
    card = await asyncio.to_thread(cards.read_card, peer, share_id) if share_id else None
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
        Page("/market/circles/{circle}/split", form.show),
        Page("/market/circles/{circle}/split", keeping_draft(form.send), "POST"),
        Page("/market/accounts/{account}/split", form.show),
        Page("/market/accounts/{account}/split", keeping_draft(form.send), "POST"),
        Page("/market/bills/{share}", show_bill),
        Page("/market/bills/{share}", keeping_draft(answer_bill), "POST"),
    )
)
WATCHES = everyday(*needing_circles(Watch("market.bills.page", watch_bill, ignores_chat=True)))
