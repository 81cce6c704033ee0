"""What the app's pages share: finding what a path names, names of people, and live updates."""

import asyncio
from collections.abc import Iterable, Iterator, Mapping

from lichen.apps.circles import api
from lichen.apps.circles.input import check_quorum
from lichen.apps.circles.membership.delegation import removal_notes
from lichen.apps.circles.membership.results import overdue_voters, reporters_of, signed_up
from lichen.apps.circles.membership.stewardship import steward_notes
from lichen.apps.circles.view import folded, version_of
from lichen.apps.circles.wording import Wording
from lichen.feed.message import FeedId, MsgId
from lichen.people.namesakes import distinct_name
from lichen.sdk import Circle, Face, JsonValue, Peer, content_of, is_msg_id, network_of
from lichen.sdk.web import Shown, Visit, digest_of, message_at

_PAGES_OF_KEYS = ("minutes", "member", "removal", "replacement", "replacement_choice")
"""These show a replaced key under its own name, so that members can see what the steward did."""


async def begin(visit: Visit) -> str:
    """Wait for the newest messages, and return the current version of circles and polls."""
    await folded(visit.peer)
    return digest_of(version_of(visit.peer))


async def watch_version(visit: Visit) -> JsonValue:
    """Return a version that changes with any circle or poll."""
    return {"version": await begin(visit)}


async def circle_at(visit: Visit) -> Circle:
    """Return the circle that the path names, by any of its messages. Raises ApiError."""
    key = await asyncio.to_thread(subject_of, visit.peer, message_at(visit, "circle"), "circle")
    return await visit.peer.circles.find(key)


def subject_of(peer: Peer, key: MsgId, member: str) -> MsgId:
    """Return the circle or poll that a message links in ``member``; without a link, ``key``."""
    stored = peer.log.get(key)
    content = content_of(stored) if stored else None
    if isinstance(content, str) and (opened := peer.private.get(key)):
        content = opened.content
    is_first = isinstance(content, dict) and content.get("type") == "poll" and member == "root"
    named = content.get(member) if isinstance(content, dict) and not is_first else None
    return named if is_msg_id(named) else key


async def shown(
    visit: Visit,
    template: str,
    data: Mapping[str, object],
    people: Iterable[FeedId] = (),
    status: int = 200,
) -> Shown:
    """Return a page whose template also gets these people's ``faces``, and a Wording as ``say``."""
    details = data.get("details")
    applicants = details.applicants if isinstance(details, api.CircleDetails) else ()
    warnings = data.get("warnings")
    if isinstance(warnings, list):
        people = [*people, *(feed for each in warnings for feed in each.people)]
    unpictured = {each.feed for each in applicants if each.is_request}
    circle = await asyncio.to_thread(_circle_in, visit.peer, data)
    faces = await visit.peer.faces(people, unpictured=unpictured, circle=circle, is_private=True)
    if template in _PAGES_OF_KEYS and (earlier := [f for f in faces if faces[f].replaced_by]):
        own_faces = await visit.peer.faces(earlier, is_private=True)
        faces |= {feed: own_faces[feed] for feed in earlier}
    network = network_of(visit.peer, visit.peer.id)
    shared = {
        "faces": faces,
        "say": wording_of(visit, faces),
        "hidden": network.hidden & faces.keys(),
        "blocked": network.blocks & faces.keys(),
    }
    return Shown(f"circles/{template}.html", {**data, **shared}, status)


def _circle_in(peer: Peer, data: Mapping[str, object]) -> Circle | None:
    """Return the circle that a page is about, if it is about one."""
    for each in map(data.get, ("details", "circle", "poll")):
        if isinstance(each, Circle | api.CircleSummary):
            return peer.circles.get(each.id)
        if isinstance(each, api.PollSummary) and each.circle:
            return peer.circles.get(each.circle)
    return None


def wording_of(visit: Visit, faces: Mapping[FeedId, Face]) -> Wording:
    """Return a wording that uses these names."""

    def name(feed: FeedId) -> str:
        face = faces.get(feed)
        if face is not None and face.name:
            return distinct_name(feed, face, visit.words)
        return f"{feed[:9]}…"

    return Wording(visit.words, name, visit.now)


async def report_warnings(peer: Peer, circle: Circle, feed: FeedId) -> list[api.Note]:
    """Return what it means for open polls, seats and continuations if somebody is removed."""
    await folded(peer)

    def read() -> list[api.Note]:
        found = [api.Note("reported", [feed])] if feed in reporters_of(peer, circle) else []
        if feed in signed_up(peer, circle):
            found.append(api.Note("signed-up", [feed]))
        if feed == peer.id:
            return found
        if feed in overdue_voters(peer, circle):
            found.append(api.Note("overdue-answer", [feed]))
        notes = steward_notes(peer, circle)
        if any(each.code == "undo" and feed in each.people for each in notes):
            found += [api.Note("undo", [feed]), *(e for e in notes if e.code == "undo-left")]
        return found + removal_notes(peer, circle, [feed])

    return await asyncio.to_thread(read)


def percent_in(form: Mapping[str, str]) -> int:
    """Return the field ``quorum`` of a form; 0 if it is empty. Raises ApiError."""
    text = form.get("quorum", "").strip(" %\u066a") or "0"
    return check_quorum(int(text) if text.isdecimal() and len(text) <= 3 else -1)


def people_in(polls: Iterable[api.PollSummary]) -> Iterator[FeedId]:
    """Yield the feeds that these polls mention."""
    for poll in polls:
        yield poll.asker
        yield from (each.host for each in poll.hosts)
        if poll.need:
            yield from poll.need.people
        if poll.task:
            yield from poll.task.by
