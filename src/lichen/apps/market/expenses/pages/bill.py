"""The page of one bill, with its shares, objections and history, and the buttons on it.

It also shows repayments and forgiven debts, which are bills with a ``payee``. The path names the
bill by the id of any message about it. ``actions.py`` decides what the *owner*, this peer's user,
may do, and checks each request whichever buttons were offered. Editing has its own form, in
``form.py``.
"""

import asyncio

from lichen.apps.market.expenses import actions, api, books, queries
from lichen.apps.market.expenses.content import NOTE_CHARACTERS_MAX
from lichen.apps.market.expenses.pages import form as bill_form
from lichen.apps.market.expenses.pages.layout import may_delete, names_sorted, number_in, render
from lichen.apps.market.expenses.pages.plan import plan_path
from lichen.apps.market.paths import expense_path
from lichen.sdk import ApiError
from lichen.sdk.web import Answer, Moved, Visit, message_at
from lichen.words import N_

HISTORY_MAX = 50
"""How many of a bill's latest versions the page lists."""


async def show(visit: Visit, error: ApiError | None = None) -> Answer:
    """Show a bill, with what the owner can do about it. ``error`` is why ``act`` was refused."""
    peer = visit.peer
    book, bill = await books.open_bill(peer, message_at(visit, "bill"))
    details = await asyncio.to_thread(queries.details_of, book, bill)
    sharers = await names_sorted(visit, book, bill.shares)
    share_by_person = {share.person: share for share in details.shares}
    history = details.history[-HISTORY_MAX:]
    data = {
        "bill": details,
        # A deleted bill has a total of zero. It can be brought back only if it ever had another.
        "last_total": bill.last_entered.terms.value,
        "shares": [share_by_person[person] for person in sharers],
        "history": history,
        "may_edit": actions.may_edit(peer, book, bill),
        "may_delete": await asyncio.to_thread(may_delete, peer, book, bill, visit.now * 1000),
        # Any member may object to the share of somebody who has left, and might not see the bill.
        "may_object_for": [
            sharer for sharer in bill.counted if actions.may_object_for(book, bill, sharer)
        ],
        # The form for an objection is open after its link, and stays open after a refusal.
        "is_objecting": "object" in visit.query or visit.form.get("act") == "object",
        "typed": visit.form,
        "note_max": NOTE_CHARACTERS_MAX,
    }
    # Everybody whom the template names, so that ``render`` loads their names and pictures.
    people = [
        details.payer,
        *filter(None, [details.payee]),
        *(
            person
            for version in history
            for person in (version.author, version.payer, *version.shares)
        ),
        *(
            person
            for objection in details.objections
            for person in (objection.author, objection.person)
        ),
    ]
    return await render(visit, book, "bill", data, people=[*people, *sharers], error=error)


async def act(visit: Visit) -> Answer:
    """Delete a bill, bring it back, object to it, or take an objection back.

    The field ``version`` is the one that the page showed. Deleting and restoring are refused if
    another counts by now. The field ``leaver`` names whose share an objection is about, if not the
    owner's.
    """
    peer = visit.peer
    form = visit.form
    now_ms = visit.now * 1000
    key = message_at(visit, "bill")
    version = number_in(form, "version")
    action = form.get("act")
    if action not in {"delete", "restore", "object", "take-back"}:
        raise ApiError("usage", N_("This form could not be read."))
    try:
        if action == "delete":
            changed = await actions.remove(peer, api.RemoveBill(key, version), now_ms)
        elif action == "restore":
            # An edit without changes publishes the last terms that had a total.
            changed = await actions.edit(peer, api.EditBill(key, version=version), now_ms)
        else:
            leaver = bill_form.feed_in(form.get("leaver", ""))
            request = api.DisputeBill(
                key, form.get("note", ""), leaver, take_back=action == "take-back"
            )
            changed = await actions.dispute(peer, request, now_ms)
    except ApiError as error:
        return await show(visit, error)
    # Only the "Undo" of a payment on the page "Settle up" sends ``since``, and it leads back there.
    return Moved(plan_path(changed.circle, form) if "since" in form else expense_path(key))
