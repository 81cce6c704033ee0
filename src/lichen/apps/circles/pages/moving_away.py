"""The page “I am moving away”: what that ends and leaves behind, and how far it has come.

Moving away clears the owner's profile and offers in a private circle, deletes their posts if they
wish, and then leaves the circle. This page only saves a ``Plan``. ``membership.moving_away``
carries it out in the background, also after a restart. The stages of a plan are:

    awaits host   the host has to confirm the deleting of posts; nothing is signed yet
    running       it is being carried out
    done          the owner has left
    ends hosting  the owner has left their last circle, and the host stops running their peer

A *hosted* owner (``peer.host``) uses a browser, while their peer runs on a host's computer. The
circle's *group* has its key and chat, and may serve other circles too. A circle and those with
which deputies have continued it are one *street*, and are left together.
"""

import asyncio
from collections.abc import Iterable, Sequence

from lichen.appkit.chat_list import chat_items
from lichen.appkit.forms import by_act, form_page, shown_form
from lichen.appkit.hosts import is_host_in, leaving_warnings
from lichen.appkit.moving_away import Plan, asking_browser, organised_in, read_plan, save_plan
from lichen.appkit.own_posts import standing_posts
from lichen.apps.circles import api
from lichen.apps.circles.membership import finality, leaving, moving_away, results
from lichen.apps.circles.membership.wording import hiding_advice
from lichen.apps.circles.pages.frame import wording_of
from lichen.apps.circles.paths import MOVING_AWAY, poll_path
from lichen.apps.circles.polls.results import poll_summary
from lichen.apps.circles.view import folded
from lichen.feed.boxes.hidden import Hidden
from lichen.sdk import ApiError, Circle, JsonValue, Peer
from lichen.sdk.web import Answer, Moved, Visit, digest_of, segment_of
from lichen.words import N_, Phrase

PROGRESS_STEP = 25
"""An open page is renewed after so many deletions."""
_UNDER_WAY = ("awaits host", "running")


class Departure(Hidden, frozen=True, kw_only=True):
    """What moving away from a circle would mean now."""

    circle: Circle
    others: list[Circle]
    """The circles that the owner stays in, or waits to be admitted to."""
    unsettled: list[Phrase]
    """A sentence for each open matter in the circle's group, such as a debt."""
    owns_chat: bool
    """The posts of its group are this circle's, and not those of a wider one.

    Only then can the plan delete the owner's posts.
    """
    leaves_chat: bool
    """The group is left too, which is for good. No other circle of the owner uses it."""
    ends_hosting: bool
    """The owner is hosted, and neither has another circle nor waits for one."""


async def show(visit: Visit, error: ApiError | None) -> Answer:
    """Show the progress of a plan, or else the form for a circle, or the circles to choose from.

    A plan that is done stays saved, and is shown only with the query ``begun``.
    """
    peer = visit.peer
    version = _version(peer)
    plan = read_plan(peer)
    if plan and plan.stage == "ends hosting" and peer.host:
        # This page of the host's site offers the recovery words and a backup to a member who has
        # left.
        return Moved("/wait")
    if plan and (plan.stage in _UNDER_WAY or "begun" in visit.query):
        circle = await peer.circles.find(plan.circle)
        progress = peer.shared(moving_away.Progress)
        data: dict[str, object] = {
            "version": version,
            "title": results.name_of(circle),
            "stage": plan.stage,
            "deleted": progress.deleted,
            "to_delete": progress.to_delete,
            "obstacle": progress.obstacle,
            "is_passed_on": _is_passed_on(peer),
        }
        return shown_form(visit, "circles/moving_away_progress.html", data, error)
    circles = await _offered(peer)
    chosen = _chosen_circle(visit, circles)
    data = {"circles": _circle_links(circles), "title": None}
    if chosen is not None:
        data |= await _form_data(visit, await _departure(visit, chosen))
    return shown_form(visit, "circles/moving_away.html", data, error)


async def begin(visit: Visit) -> Answer:
    """Save the plan that the form describes. Raises ApiError."""
    peer = visit.peer
    form = visit.form
    browser = asking_browser()
    # A host lets a browser begin this only once it may show the recovery words too.
    if peer.host and (browser is None or browser.locked_until_s is not None):
        return Moved(MOVING_AWAY)  # the page says from when that is
    circle = _chosen_circle(visit, await _offered(peer))
    if circle is None or ((last_plan := read_plan(peer)) and last_plan.stage in _UNDER_WAY):
        return Moved(f"{MOVING_AWAY}?begun")  # the form was sent twice
    await asyncio.to_thread(moving_away.check_no_steward, peer, circle)
    departure = await _departure(visit, circle)
    if "sure" not in form:
        raise ApiError("usage", N_("Tick the box to confirm."))
    # The box's value is the digest of the terms that the page showed.
    if form["sure"] != _terms_digest(visit, departure):
        raise ApiError("refused", N_("Something has changed. Please read this page again."))
    deletes_posts = departure.owns_chat and "posts" in form
    # At the host's address on the Wi-Fi, others can steal a session and pose as the owner.
    needs_host = deletes_posts and browser is not None and browser.is_local
    plan = Plan(
        feed=peer.id,
        circle=circle.id,
        stage="awaits host" if needs_host else "running",
        deletes_posts=deletes_posts,
        leaves_chat=departure.leaves_chat,
        ends_hosting=departure.ends_hosting,
    )
    # Clear what an earlier plan has left there.
    progress = peer.shared(moving_away.Progress)
    progress.to_delete = 0
    progress.obstacle = None
    save_plan(peer, plan)
    return Moved(f"{MOVING_AWAY}?begun")


async def stop(visit: Visit) -> Answer:
    """Drop a plan that is not done. What it has signed stays."""
    plan = read_plan(visit.peer)
    if plan is not None and plan.stage not in _UNDER_WAY:
        return Moved(f"{MOVING_AWAY}?begun")
    save_plan(visit.peer, None)
    return Moved(MOVING_AWAY)


async def watch_progress(visit: Visit) -> JsonValue:
    """Return a version that changes with what the page of a plan says."""
    return {"version": _version(visit.peer)}


def _version(peer: Peer) -> str:
    progress = peer.shared(moving_away.Progress)
    obstacle = progress.obstacle and progress.obstacle.words
    count = progress.to_delete, progress.deleted // PROGRESS_STEP
    return digest_of([read_plan(peer), count, obstacle, _is_passed_on(peer)])


def _is_passed_on(peer: Peer) -> bool:
    """Return whether another computer has all that the owner has signed.

    Until then the page asks to keep Lichen running. A hosted owner runs nothing, and is not asked.
    """
    return bool(peer.host or peer.copies(peer.log.received(peer.id)))


async def _offered(peer: Peer) -> list[Circle]:
    await peer.circles.folded()
    return await asyncio.to_thread(moving_away.offered_circles, peer)


def _chosen_circle(visit: Visit, circles: list[Circle]) -> Circle | None:
    """Return the circle that the form or the link names or, if none is named, the only one.

    None if the named circle is not among ``circles``, or the owner has yet to choose.
    """
    segment = visit.form.get("circle") or visit.query.get("circle")
    matches = [circle for circle in circles if segment in (None, segment_of(circle.id))]
    return matches[0] if len(matches) == 1 else None


def _circle_links(circles: list[Circle]) -> list[dict[str, str]]:
    return [{"id": circle.id, "name": results.name_of(circle)} for circle in circles]


async def _departure(visit: Visit, circle: Circle) -> Departure:
    peer = visit.peer
    others = await asyncio.to_thread(moving_away.other_circles, peer, circle)
    community = await asyncio.to_thread(peer.circles.community, circle)
    street_ids = {street_circle.id for street_circle in community.line}
    # The group's chat, if the list of chats shows it as a circle and not as a group of its own.
    chats = [chat for chat in await chat_items(visit) if chat.group == circle.group and chat.circle]
    leaves_chat = bool(chats) and all(other.group != circle.group for other in others)
    return Departure(
        circle=circle,
        others=others,
        unsettled=await peer.groups.unsettled(circle.readers),
        owns_chat=leaves_chat or any(chat.circle in street_ids for chat in chats),
        leaves_chat=leaves_chat,
        ends_hosting=peer.host is not None and not (others or peer.circles.pending()),
    )


def _terms_digest(visit: Visit, departure: Departure) -> str:
    """Return a digest of what the owner agrees to, which may change while the form is open."""
    effects = departure.leaves_chat, departure.ends_hosting, len(departure.unsettled)
    return digest_of([visit.peer.id, departure.circle.id, effects])


async def _form_data(visit: Visit, departure: Departure) -> dict[str, object]:
    peer = visit.peer
    circle = departure.circle
    await folded(peer)
    posts = await asyncio.to_thread(standing_posts, peer, circle.readers)
    circles = await asyncio.to_thread(moving_away.left_circles, peer, circle)
    left_behind = await asyncio.to_thread(leaving.preview, peer, circle, circles, visit.now * 1000)
    organised_in_apps = [
        {"path": item.path, "title": item.title} for item in await organised_in(visit, circle)
    ]
    is_host = is_host_in(circle, peer.id)
    return {
        "key": circle.id,
        "title": results.name_of(circle),
        "terms": _terms_digest(visit, departure),
        "browser": asking_browser(),
        "must_hand_over": await asyncio.to_thread(finality.needs_heir, peer, circle),
        "hosting": leaving_warnings(is_final=departure.leaves_chat) if is_host else [],
        "unsettled": departure.unsettled,
        "shifts": await asyncio.to_thread(_shifts, visit, circles),
        "promises": _links(left_behind.promises),
        "organised": [*organised_in_apps, *_links(left_behind.questions)],
        "is_deputy": left_behind.is_deputy,
        "earlier": await _of_earlier_keys(visit, circle, left_behind)
        if left_behind.earlier_keys
        else None,
        "others": _circle_links(departure.others),
        "post_count": len(posts) if departure.owns_chat else 0,
        "leaves_chat": departure.leaves_chat,
        "ends_hosting": departure.ends_hosting,
    }


async def _of_earlier_keys(
    visit: Visit, circle: Circle, left_behind: api.Leaving
) -> dict[str, object]:
    """Return what the owner's earlier keys have left, and who can hide their posts.

    The owner was admitted in the place of these keys, and cannot delete what they wrote.
    """
    peer = visit.peer
    steward = left_behind.hiding_steward
    faces = await peer.faces([steward] if steward else [], circle=circle, is_private=True)
    name = wording_of(visit, faces).people([steward]) if steward else None
    return {
        "promises": _links(left_behind.earlier_promises),
        "questions": _links(left_behind.earlier_questions),
        "posts": left_behind.earlier_posts,
        "post_count": left_behind.earlier_post_count,
        "hiding": hiding_advice(name, is_own=steward == peer.id),
        "hides_in": left_behind.hiding_circle if steward == peer.id else None,
    }


def _links(polls: Iterable[api.Matter]) -> list[dict[str, str]]:
    return [{"path": poll_path(poll.message), "title": poll.title} for poll in polls]


def _shifts(visit: Visit, circles: Sequence[Circle]) -> list[dict[str, str]]:
    """Return each sign-up in which the owner or their guests would free a place."""
    peer = visit.peer
    now_ms = visit.now * 1000
    say = wording_of(visit, {})
    rows = []
    for tally in leaving.polls_in(peer, circles, now_ms):
        for guest, slots in leaving.held_slots(peer, tally, [peer.id], now_ms).items():
            poll = poll_summary(peer, tally, now_ms)
            link = {"path": poll_path(poll.id), "title": say.title(poll)}
            rows.append({**link, "slots": say.options(poll, sorted(slots)), "guest": guest})
    return rows


PAGES = form_page(MOVING_AWAY, show, by_act({"begin": begin, "stop": stop}))
