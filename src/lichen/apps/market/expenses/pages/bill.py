"""The page of one bill, with its shares, objections and history."""

import asyncio

from lichen.apps.market.app import expense_path
from lichen.apps.market.expenses import actions, api, books, queries
from lichen.apps.market.expenses.content import NOTE_CHARACTERS_MAX
from lichen.apps.market.expenses.pages import form as bill_form
from lichen.apps.market.expenses.pages.layout import may_delete, names_sorted, number_in, render
from lichen.apps.market.expenses.pages.plan import plan_path
from lichen.sdk import ApiError
from lichen.sdk.web import Answer, Moved, Visit, message_at
from lichen.words import N_

HISTORY_MAX = 50
"""The latest versions that the page lists."""


async def show(visit: Visit, error: ApiError | None = None) -> Answer:
    """Show a bill, with what the owner can do about it."""
    peer = visit.peer
    book, bill = await books.open_bill(peer, message_at(visit, "bill"))
    details = await asyncio.to_thread(queries.details_of, book, bill)
    sharers = await names_sorted(visit, book, bill.shares)
    share_by_person = {share.person: share for share in details.shares}
    history = details.history[-HISTORY_MAX:]
    data = {
        "bill": details,
        "last_total": bill.last_entered.terms.value,
        "shares": [share_by_person[person] for person in sharers],
        "history": history,
        "may_edit": actions.may_edit(peer, book, bill),
        "may_delete": await asyncio.to_thread(may_delete, peer, book, bill, visit.now * 1000),
        "may_object_for": [p for p in bill.counted if actions.may_object_for(book, bill, p)],
        "is_objecting": "object" in visit.query or visit.form.get("act") == "object",
        "typed": visit.form,
        "note_max": NOTE_CHARACTERS_MAX,
    }
    people = [
        details.payer,
        *filter(None, [details.payee]),
        *(person for version in history for person in (version.author, *version.shares)),
        *(person for said in details.objections for person in (said.author, said.person)),
    ]
    return await render(visit, book, "bill", data, people=[*people, *sharers], error=error)


async def act(visit: Visit) -> Answer:
    """Delete a bill, bring it back, object to it, or take an objection back."""
    peer = visit.peer
    form = visit.form
    now_ms = visit.now * 1000
    key = message_at(visit, "bill")
    version = number_in(form, "version")
    wanted = form.get("act")
    if wanted not in {"delete", "restore", "object", "take-back"}:
        raise ApiError("usage", N_("This form could not be read."))
    try:
        if wanted == "delete":
            changed = await actions.remove(peer, api.RemoveBill(key, version), now_ms)
        elif wanted == "restore":
            changed = await actions.edit(peer, api.EditBill(key, version=version), now_ms)
        else:
            leaver = bill_form.feed_in(form.get("leaver", ""))
            request = api.DisputeBill(key, form.get("note", ""), leaver, wanted == "take-back")
            changed = await actions.dispute(peer, request, now_ms)
    except ApiError as error:
        return await show(visit, error)
    # "Undo" on a card of the plan leads back there.
    return Moved(plan_path(changed.circle, form) if "since" in form else expense_path(key))
