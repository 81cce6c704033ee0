"""The page “I am moving away”: what that ends and leaves behind, and how far it has come."""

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
    unsettled: list[Phrase]
    owns_chat: bool
    """The posts of its group are this circle's, and not those of a wider one."""
    leaves_chat: bool
    ends_hosting: bool


async def show(visit: Visit, error: ApiError | None) -> Answer:
    """Show the progress of a plan, or else the form for a circle, or the circles to choose from."""
    peer = visit.peer
    version = _version(peer)
    plan = read_plan(peer)
    if plan and plan.stage == "ends hosting" and peer.host:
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
    chosen = _chosen(visit, circles)
    data = {"circles": _named(circles), "title": None}
    if chosen is not None:
        data |= await _form_data(visit, await _departure(visit, chosen))
    return shown_form(visit, "circles/moving_away.html", data, error)


async def begin(visit: Visit) -> Answer:
    """Save the plan that the form describes. Raises ApiError."""
    peer = visit.peer
    form = visit.form
    browser = asking_browser()
    if peer.host and (browser is None or browser.locked_until_s is not None):
        return Moved(MOVING_AWAY)  # which says from when
    circle = _chosen(visit, await _offered(peer))
    if circle is None or ((running := read_plan(peer)) and running.stage in _UNDER_WAY):
        return Moved(f"{MOVING_AWAY}?begun")  # the form was sent twice
    await asyncio.to_thread(moving_away.check_no_steward, peer, circle)
    departure = await _departure(visit, circle)
    if "sure" not in form:
        raise ApiError("usage", N_("Tick the box to confirm."))
    if form["sure"] != _terms(visit, departure):
        raise ApiError("refused", N_("Something has changed. Please read this page again."))
    deletes_posts = departure.owns_chat and "posts" in form
    plan = Plan(
        feed=peer.id,
        circle=circle.id,
        stage="awaits host" if deletes_posts and browser and browser.is_local else "running",
        deletes_posts=deletes_posts,
        leaves_chat=departure.leaves_chat,
        ends_hosting=departure.ends_hosting,
    )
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
    """Return whether another computer has all that the owner has signed."""
    return bool(peer.host or peer.copies(peer.log.received(peer.id)))


async def _offered(peer: Peer) -> list[Circle]:
    await peer.circles.folded()
    return await asyncio.to_thread(moving_away.offered_circles, peer)


def _chosen(visit: Visit, circles: list[Circle]) -> Circle | None:
    """Return the circle that the form or the link names, or else the only one."""
    named = visit.form.get("circle") or visit.query.get("circle")
    found = [each for each in circles if named in (None, segment_of(each.id))]
    return found[0] if len(found) == 1 else None


def _named(circles: list[Circle]) -> list[dict[str, str]]:
    return [{"id": each.id, "name": results.name_of(each)} for each in circles]


async def _departure(visit: Visit, circle: Circle) -> Departure:
    peer = visit.peer
    others = await asyncio.to_thread(moving_away.other_circles, peer, circle)
    community = await asyncio.to_thread(peer.circles.community, circle)
    street = {each.id for each in community.line}
    chats = [each for each in await chat_items(visit) if each.group == circle.group and each.circle]
    leaves_chat = bool(chats) and all(each.group != circle.group for each in others)
    return Departure(
        circle=circle,
        others=others,
        unsettled=await peer.groups.unsettled(circle.readers),
        owns_chat=leaves_chat or any(each.circle in street for each in chats),
        leaves_chat=leaves_chat,
        ends_hosting=peer.host is not None and not (others or peer.circles.pending()),
    )


def _terms(visit: Visit, departure: Departure) -> str:
    """Return a digest of what the owner agrees to, which may change while the form is open."""
    effects = departure.leaves_chat, departure.ends_hosting, len(departure.unsettled)
    return digest_of([visit.peer.id, departure.circle.id, effects])


async def _form_data(visit: Visit, departure: Departure) -> dict[str, object]:
    peer = visit.peer
    circle = departure.circle
    await folded(peer)
    posts = await asyncio.to_thread(standing_posts, peer, circle.readers)
    circles = await asyncio.to_thread(moving_away.left_circles, peer, circle)
    behind = await asyncio.to_thread(leaving.preview, peer, circle, circles, visit.now * 1000)
    of_apps = [{"path": e.path, "title": e.title} for e in await organised_in(visit, circle)]
    is_host = is_host_in(circle, peer.id)
    return {
        "key": circle.id,
        "title": results.name_of(circle),
        "terms": _terms(visit, departure),
        "browser": asking_browser(),
        "must_hand_over": await asyncio.to_thread(finality.needs_heir, peer, circle),
        "hosting": leaving_warnings(is_final=departure.leaves_chat) if is_host else [],
        "unsettled": departure.unsettled,
        "shifts": await asyncio.to_thread(_shifts, visit, circles),
        "promises": _links(behind.promises),
        "organised": [*of_apps, *_links(behind.questions)],
        "is_deputy": behind.is_deputy,
        "earlier": await _earlier(visit, circle, behind) if behind.earlier_keys else None,
        "others": _named(departure.others),
        "post_count": len(posts) if departure.owns_chat else 0,
        "leaves_chat": departure.leaves_chat,
        "ends_hosting": departure.ends_hosting,
    }


async def _earlier(visit: Visit, circle: Circle, behind: api.Leaving) -> dict[str, object]:
    """Return what the owner's earlier keys have left, and who can hide their posts."""
    peer = visit.peer
    steward = behind.hiding_steward
    faces = await peer.faces([steward] if steward else [], circle=circle, is_private=True)
    name = wording_of(visit, faces).people([steward]) if steward else None
    return {
        "promises": _links(behind.earlier_promises),
        "questions": _links(behind.earlier_questions),
        "posts": behind.earlier_posts,
        "post_count": behind.earlier_post_count,
        "hiding": hiding_advice(name, is_own=steward == peer.id),
        "hides_in": behind.hiding_circle if steward == peer.id else None,
    }


def _links(polls: Iterable[api.Matter]) -> list[dict[str, str]]:
    return [{"path": poll_path(poll.message), "title": poll.title} for poll in polls]


def _shifts(visit: Visit, circles: Sequence[Circle]) -> list[dict[str, str]]:
    """Return each sign-up in which the owner or their guests would free a place."""
    peer = visit.peer
    now_ms = visit.now * 1000
    say = wording_of(visit, {})
    found = []
    for tally in leaving.polls_in(peer, circles, now_ms):
        for guest, slots in leaving.held_slots(peer, tally, [peer.id], now_ms).items():
            poll = poll_summary(peer, tally, now_ms)
            link = {"path": poll_path(poll.id), "title": say.title(poll)}
            found.append({**link, "slots": say.options(poll, sorted(slots)), "guest": guest})
    return found


PAGES = form_page(MOVING_AWAY, show, by_act({"begin": begin, "stop": stop}))
