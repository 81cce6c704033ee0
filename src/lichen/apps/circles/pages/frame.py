"""What the pages of circles and polls share: what a path names, people's names, and versions.

A ``Visit`` is one request for a page. A *face* is a person's name and picture. A ``Wording`` writes
the translated sentences about circles, including that of each ``api.Note``.

A live page has the ``current_version`` from before it read its data. It renews itself when the live
query ``watch_version`` returns another one.
"""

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
"""The templates that show a replaced key under its own name.

Elsewhere, a key in whose place the steward has admitted a new one has the new key's face. Here
members must be able to see what the steward did.
"""


async def current_version(visit: Visit) -> str:
    """Wait for the newest messages, and return the current version of circles and polls."""
    await folded(visit.peer)
    return digest_of(version_of(visit.peer))


async def watch_version(visit: Visit) -> JsonValue:
    """Return a version that changes with any circle or poll."""
    return {"version": await current_version(visit)}


async def circle_at(visit: Visit) -> Circle:
    """Return the circle that the path names, by any of its messages. Raises ApiError."""
    circle_id = await asyncio.to_thread(
        subject_of, visit.peer, message_at(visit, "circle"), "circle"
    )
    return await visit.peer.circles.find(circle_id)


def subject_of(peer: Peer, key: MsgId, field: str) -> MsgId:
    """Return the id of the circle or poll that a message links in ``field``, or else ``key``.

    So the id of any message about a circle or poll, such as an answer, leads to its page.
    """
    stored = peer.log.get(key)
    content = content_of(stored) if stored else None
    if isinstance(content, str) and (decrypted := peer.private.get(key)):
        content = decrypted.content
    if not isinstance(content, dict):
        return key
    if field == "root" and content.get("type") == "poll":
        return key  # a poll is its own subject, even if it has a ``root``
    linked_id = content.get(field)
    return linked_id if is_msg_id(linked_id) else key


async def shown_page(
    visit: Visit,
    template: str,
    data: Mapping[str, object],
    people: Iterable[FeedId] = (),
    status: int = 200,
) -> Shown:
    """Return a page whose template also gets these people's ``faces``, and a Wording as ``say``.

    The people in the notes under ``data["warnings"]`` are added. Anybody else is shown by their id.
    ``hidden`` and ``blocked`` tell the template which of the people the owner hides or blocks.
    """
    details = data.get("details")
    applicants = details.applicants if isinstance(details, api.CircleDetails) else ()
    warnings = data.get("warnings")
    if isinstance(warnings, list):
        people = [*people, *(feed for note in warnings for feed in note.people)]
    # The pictures of unknown people who ask to join are neither shown nor fetched.
    unpictured = {applicant.feed for applicant in applicants if applicant.is_request}
    circle = await asyncio.to_thread(_circle_in, visit.peer, data)
    # With ``is_private``, a name that somebody has given in the owner's circles is preferred to
    # their public one. It does not say that this page's circle is private.
    faces = await visit.peer.faces(people, unpictured=unpictured, circle=circle, is_private=True)
    if template in _PAGES_OF_KEYS:
        replaced = [feed for feed, face in faces.items() if face.replaced_by]
        if replaced:
            own_faces = await visit.peer.faces(replaced, is_private=True)  # outside the circle
            faces |= {feed: own_faces[feed] for feed in replaced}
    network = network_of(visit.peer, visit.peer.id)
    shared = {
        "faces": faces,
        "say": wording_of(visit, faces),
        "hidden": network.hidden & faces.keys(),
        "blocked": network.blocks & faces.keys(),
    }
    return Shown(f"circles/{template}.html", {**data, **shared}, status)


def _circle_in(peer: Peer, data: Mapping[str, object]) -> Circle | None:
    """Return the circle that a page is about, in which people have their names; else None."""
    for subject in map(data.get, ("details", "circle", "poll")):
        if isinstance(subject, Circle | api.CircleSummary):
            return peer.circles.get(subject.id)
        if isinstance(subject, api.PollSummary) and subject.circle:
            return peer.circles.get(subject.circle)
    return None


def wording_of(visit: Visit, faces: Mapping[FeedId, Face]) -> Wording:
    """Return a wording that uses the names of these faces, and short ids for everybody else."""

    def name(feed: FeedId) -> str:
        face = faces.get(feed)
        if face is not None and face.name:
            return distinct_name(feed, face, visit.words)
        return f"{feed[:9]}…"

    return Wording(visit.words, name, visit.now)


async def report_warnings(peer: Peer, circle: Circle, feed: FeedId) -> list[api.Note]:
    """Return the warnings before somebody leaves a circle, or is removed from it.

    For the owner of this peer, they are about leaving. The codes of the notes mean:

        reported        an open poll loses the totals that they reported as a delegate
        signed-up       their shifts or slots become free
        overdue-answer  their answer to a poll that is past its deadline stops counting
        undo            they continued the circle as its deputy, which a removal for good undoes
        undo-left       with ``undo``: the owner would be the steward again, but has left the
                        circle, and so would have to hand it over

    If they represent the circle in a wider one, ``removal_notes`` adds that the removal does not
    end that: only the wider circle's steward can.
    """
    await folded(peer)

    def read() -> list[api.Note]:
        warnings = [api.Note("reported", [feed])] if feed in reporters_of(peer, circle) else []
        if feed in signed_up(peer, circle):
            warnings.append(api.Note("signed-up", [feed]))
        if feed == peer.id:
            return warnings
        if feed in overdue_voters(peer, circle):
            warnings.append(api.Note("overdue-answer", [feed]))
        notes = steward_notes(peer, circle)
        if any(note.code == "undo" and feed in note.people for note in notes):
            warnings += [
                api.Note("undo", [feed]),
                *(note for note in notes if note.code == "undo-left"),
            ]
        return warnings + removal_notes(peer, circle, [feed])

    return await asyncio.to_thread(read)


def percent_in(form: Mapping[str, str]) -> int:
    """Return the field ``quorum`` of a form; 0 if it is empty. Raises ApiError."""
    # U+066A is the Arabic percent sign. Anything but a short number becomes -1, which is refused.
    text = form.get("quorum", "").strip(" %\u066a") or "0"
    return check_quorum(int(text) if text.isdecimal() and len(text) <= 3 else -1)


def people_in(polls: Iterable[api.PollSummary]) -> Iterator[FeedId]:
    """Yield the feeds that the rows of these polls name, so that their faces can be read."""
    for poll in polls:
        yield poll.asker
        yield from (share.host for share in poll.hosts)
        if poll.need:
            yield from poll.need.people
        if poll.task:
            yield from poll.task.by


def people_in_details(details: api.CircleDetails) -> list[FeedId]:
    """Return the people whom the head and the notes of a page name, so that they get faces."""
    people = [details.steward, *(applicant.feed for applicant in details.applicants)]
    people += [feed for note in details.notes for feed in note.people]
    people += [feed for seat in details.seats for feed in seat.delegates]
    people += [details.deputy] if details.deputy else []
    return people + [move.new.steward for move in details.moves]
