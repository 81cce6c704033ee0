"""The form that splits a bill, in a circle or in an account. ``pages.py`` has its routes.

The owner (this peer's user) has paid, and ``actions.split`` writes an entry for each other person's
share. The form comes back with a question, and nothing is published, in two cases: an equal bill
was sent within the last hour (a *twin*), or somebody would be *left out*, because they have
declined the account or would exceed its limit. Sending it again accepts that, through its hidden
fields:

    bill      the bill's id, by which a form that is sent twice enters nothing twice
    twin      the id of the twin that the sender was told about
    without   the people who the sender was told would be left out
"""

import asyncio
from functools import partial

from lichen.apps.market import amounts
from lichen.apps.market.accounts.content import LINE_CHARACTERS_MAX
from lichen.apps.market.accounts.old_keys import replaced_in_continuations
from lichen.apps.market.bills import actions, plans, rules, wording
from lichen.apps.market.bills.api import Split, SplitBill
from lichen.apps.market.bills.places import open_place
from lichen.apps.market.drafts import draft_of
from lichen.apps.market.paths import account_path, bill_path
from lichen.sdk import ApiError, FeedId
from lichen.sdk.web import Answer, Moved, Shown, Visit, chosen_in, message_at, segment_of
from lichen.words import N_


async def show(
    visit: Visit,
    error: ApiError | None = None,
    tried: Split | None = None,
    twin: rules.Bill | None = None,
) -> Answer:
    """Show the form, and why a submitted one was not sent.

    ``tried`` is the result of a dry run that leaves somebody out, and ``twin`` the equal bill.
    """
    peer = visit.peer
    circle, account = _ids_in_path(visit)
    place = await open_place(peer, circle, account)
    draft = draft_of(visit, "bill", circle or account)
    typed = {**draft.fields, **visit.form}
    # The account in which a number without a unit is counted, if there is one.
    usual = place.usual
    chosen = [peer.id, *rules.usual_people(usual)] if usual else place.people
    faces = await peer.faces(place.people, circle=place.circle)
    # These people have a new key in a later circle, but only the old one can confirm a share here.
    replaced = await asyncio.to_thread(replaced_in_continuations, peer, usual) if usual else {}
    data = {
        "circle": place.circle,
        "account": usual,
        # The bill may be the circle's first in its currency, so the form offers a limit for a new
        # account.
        "may_open": not (usual or place.is_chosen),
        "back": f"/circles/{segment_of(circle)}" if circle else account_path(account),
        "people": sorted(place.people, key=lambda feed: (faces[feed].name or feed).casefold()),
        # The ticks of a draft or a submitted form win over the default.
        "chosen": chosen_in(typed) if "bill" in typed else chosen,
        "tried": tried,
        "fault": error,
        "faces": faces,
    }
    # The id stays with the draft, so that a form whose answer was lost can be sent again. If a bill
    # with other details has the id, the form gets a new one, and can be sent as another bill.
    is_id_taken = isinstance(error, plans.IdTakenError)
    template_only = {
        "bill_id": plans.new_id() if is_id_taken else typed.get("bill") or plans.new_id(),
        "replaced": [feed for feed in place.people if feed in replaced and feed != peer.id],
        "describe_replaced": wording.describe_replaced,
        "twin": twin,
        "twin_id": twin.terms.id if twin else visit.form.get("twin", ""),
        "draft": draft,
        "typed": typed,
        "line_max": LINE_CHARACTERS_MAX,
        "limit_min": rules.LIMIT_MIN,
        "left_out": partial(wording.describe_left_out, tried) if tried else None,
        "format_amount": partial(amounts.format_amount, words=visit.words),
        "format_unit": partial(amounts.format_unit, words=visit.words),
    }
    status = 400 if error or tried or twin else 200
    return Shown("market/bills/form.html", data, status, template_only=template_only)


async def send(visit: Visit) -> Answer:
    """Enter the shares. Ask first if they were just entered, or if somebody would be left out."""
    form = visit.form
    circle, account = _ids_in_path(visit)
    request = SplitBill(
        amount=form.get("amount", ""),
        note=form.get("note", ""),
        circle=circle,
        account=account,
        people=chosen_in(form),
        without_owner=visit.peer.id not in chosen_in(form),
        id=form.get("bill", ""),
        limit=form.get("limit", "").strip(),
        language=visit.words.language,
    )
    # To ``SplitBill``, an empty list means everybody.
    if not request.people:
        return await show(visit, ApiError("usage", N_("Choose at least one other person.")))
    accepted = actions.Accepted(
        left_out=[*map(FeedId, form.get("without", "").split())], twin=form.get("twin", "")
    )
    try:
        split = await actions.split(visit.peer, request, visit.now * 1000, accepted)
    except actions.TwinError as error:
        return await show(visit, twin=error.twin)
    except ApiError as error:
        if isinstance(error, plans.IdTakenError):
            error.hint = N_("If this is another bill, send it again.")
        return await show(visit, error)
    # A share without an entry means that ``split`` made only a dry run.
    entry_ids = [share.entry for share in split.shares if share.entry]
    if entry_ids and len(entry_ids) == len(split.shares):
        return Moved(bill_path(entry_ids[0]))
    if split.account and not split.left_out:  # it was sent before, and withdrawn
        return Moved(account_path(split.account))
    return await show(visit, tried=split)


def _ids_in_path(visit: Visit) -> tuple[str, str]:
    """Return the circle and the account in the path, of which one is empty."""
    if "circle" in visit.path:
        return message_at(visit, "circle"), ""
    return "", message_at(visit, "account")
