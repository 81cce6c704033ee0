"""The steward's pages for admitting somebody in the place of a member: choosing, and confirming.

A member who has a new identity would count twice. So one entry in the circle's minutes admits the
new key and removes the old one. If somebody else may have the old key, it is removed *for good*
(*excluded*), which also gives a private circle a new key.

The query has these parameters:

    person    the new key; without one, the page leads on to a link that will admit it
    old       the key to replace; without one that can be replaced, the page asks for it
    admitted  how many newcomers were just admitted, after being ticked together with ``person``
"""

import asyncio
from functools import partial
from urllib.parse import urlencode

from lichen.apps.circles import api
from lichen.apps.circles.membership import actions, removal, replacement, results, wording
from lichen.apps.circles.membership.key_change import side_effects
from lichen.apps.circles.pages.frame import circle_at, shown_page
from lichen.apps.circles.pages.members import by_name
from lichen.apps.circles.paths import circle_path
from lichen.feed.message import FeedId
from lichen.feed.refs import RefError
from lichen.sdk import ApiError, Circle
from lichen.sdk.web import Answer, Moved, Visit, feed_of, segment_of
from lichen.words import N_


async def show(visit: Visit, error: ApiError | None) -> Answer:
    """Ask in whose place somebody comes, or with ``old`` say what replacing that person does."""
    peer = visit.peer
    circle = await actions.stewarded(peer, (await circle_at(visit)).id)
    person = _feed_in_query(visit, "person")
    old = _feed_in_query(visit, "old")
    # The requests of people who have used the poster, the circle's link for asking to join.
    requests = await asyncio.to_thread(peer.circles.poster_requests, circle, with_declined=True)
    offered = await asyncio.to_thread(peer.circles.replaceable, circle)
    admitted = visit.query.get("admitted", "")[:3]
    data: dict[str, object] = {
        "admitted_count": int(admitted) if admitted.isdecimal() else 0,
        "details": results.circle_summary(peer, circle),
        "person": person,
        "asked": next((request for request in requests if request.feed == person), None),
        "is_member": person in circle.members,
        # The request may then come from an old phone, so the page warns.
        "was_replaced": person in circle.replaced,
        "fault": error,
    }
    people = [*offered, *filter(None, [person])]
    status = 400 if error else 200
    if old is None or old not in offered:
        data["offered"] = await by_name(peer, [feed for feed in offered if feed != person])
        data["members"] = circle.members
        return await shown_page(visit, "replacement_choice", data, people, status)
    plan = await replacement.preview(peer, api.PreviewReplacement(circle.id, old))
    # An ``obstacle`` is why nobody can be removed for good here.
    can_exclude = not (plan.obstacle or plan.is_excluded)
    change = await asyncio.to_thread(removal.key_change, peer, circle)
    people += change.shut_out
    data |= {
        # The template calls this with its function for names, to say who else loses or gets the
        # key.
        "side_effects": partial(side_effects, change, [old], admitted=person),
        "plan": plan,
        "can_exclude": can_exclude,
        # Overdue polls are closed before the replacement. These sentences name those that may lack
        # answers.
        "hesitations": await replacement.hesitations(peer, circle, old) if person else [],
        "wording": wording,
    }
    # If open matters such as debts were the reason, the form then offers the box ``anyway``.
    if error and can_exclude:
        data["unsettled"] = await removal.unsettled(peer, circle, [old], are_replaced=True)
    people += [*filter(None, [plan.running_host]), *(plan.obstacle.people if plan.obstacle else ())]
    return await shown_page(visit, "replacement", data, people, status)


async def submit(visit: Visit) -> Answer:
    """Replace the member, or go on to the link that will."""
    circle = await circle_at(visit)
    person = _feed_in_query(visit, "person")
    old = _feed_in_query(visit, "old")
    if old is None:
        raise ApiError("usage", N_("This form could not be read."))
    for_good = visit.form.get("stolen") == "yes"
    anyway = "anyway" in visit.form
    if person is None:
        return await _go_to_link(visit, circle, old, for_good=for_good, anyway=anyway)
    request = api.Replace(
        circle=circle.id, person=person, old=old, for_good=for_good, anyway=anyway
    )
    await replacement.replace(visit.peer, request)
    # If the person came by poster, the steward returns to the list of those requests. ``circle`` is
    # from before the replacement, so their request still counts as open.
    requests = await asyncio.to_thread(visit.peer.circles.poster_requests, circle)
    page = (
        "requests?admitted=1" if any(request.feed == person for request in requests) else "minutes"
    )
    return Moved(f"{circle_path(circle.id)}/{page}")


async def _go_to_link(
    visit: Visit, circle: Circle, old: FeedId, *, for_good: bool, anyway: bool
) -> Answer:
    """Lead to the page that makes a link whose user takes the place of ``old``.

    With ``for_good`` the old key is removed at once, since the link may not be used for days.
    """
    if for_good:
        # ``is_replaced`` says that the person returns with a new key, which takes over their
        # balance.
        request = api.RemoveForGood(circle.id, [old], anyway, is_replaced=True)
        await removal.remove_for_good(visit.peer, request)
    query = urlencode({"circle": segment_of(circle.id), "in-place-of": segment_of(old)})
    return Moved(f"/network/invite?{query}")


def _feed_in_query(visit: Visit, name: str) -> FeedId | None:
    """Return the feed id in a query parameter; None if it is absent.

    Raises ApiError if malformed.
    """
    try:
        return feed_of(visit.query[name]) if name in visit.query else None
    except RefError as error:
        raise ApiError("not-found", N_("This page does not exist.")) from error
