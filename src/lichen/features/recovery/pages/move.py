"""The pages for moving to a new identity: the preview with its form, and what is left to do.

After a fork, a theft or a loss, the owner continues under another key, which publishes the old
identity's profile, follows and other decisions again. Each of those is an *entry*. The *claim* is a
public message that names the old identity. ``recovery/move.py`` does the work.

Usually the peer makes a new key and restarts. Before that, the old key can hand its circles to new
stewards, the *heirs*, and its repositories to the new key. If the old key is *lost*, the present
identity is the new one, and the peer first has to fetch the old feed.

The preview takes ``lost`` and ``as-of`` (ignore what was written later, as by a thief) from the
query. Its form sends them back with the preview's ``sequence``, the last old message that was read,
and ``digest``, a hash of the entries. The move is refused if the entries have changed since. A
*task* is something that is not taken over, such as a membership.
"""

import asyncio
from typing import TYPE_CHECKING

from msgspec.structs import replace

from lichen.appkit.forms import form_page
from lichen.features.recovery import move_texts as texts
from lichen.features.recovery.api import move as api
from lichen.feed.canonical import JsonValue
from lichen.feed.message import BlobId, FeedId
from lichen.feed.refs import is_feed_id
from lichen.node.errors import ApiError
from lichen.node.interface.page import Answer, Moved, OwnVisit, Page, Shown, Watch
from lichen.node.later import later
from lichen.node.recovery.checked_words import is_checked
from lichen.node.recovery.move_state import LOST
from lichen.people.faces import Face
from lichen.words import N_, moment_at

if TYPE_CHECKING:
    from lichen.features.recovery import move as moves
    from lichen.node import times
else:
    moves = later("lichen.features.recovery.move")
    times = later("lichen.node.times")

PATH = "/recovery/move"
DONE = f"{PATH}/done"
_WITHOUT = "without-"
"""With an entry's id, the name of the checkbox that leaves the entry out."""
_HEIR = "heir-"
"""With a circle's id, the name of the field for its heir. Only a feed id hands the circle over."""
_REPOSITORY = "repository-"
"""With a repository's id, the name of the field that is "on" to hand it over, or "stay"."""


async def card(visit: OwnVisit) -> api.MoveResult | None:
    """Return the move that led to this identity, or None, for the card on the overview."""
    return moves.saved_move(visit.service.context)


def _read_move(visit: OwnVisit) -> api.Move:
    """Return the move that the query or the form asks for. Raises ApiError."""
    # A GET has only the query. A form that was sent replaces it.
    typed = visit.form or visit.query
    moment = None
    if as_of := typed.get("as-of", "").strip():
        now = moment_at(visit.now, times.local_zone().rules)
        if (moment := times.parse_past(as_of, now)) is None:
            raise ApiError("usage", N_("“{text}” is not a date with a time of day.", text=as_of))
    sequence = visit.form.get("sequence", "")
    return api.Move(
        lost=typed.get("lost", ""),
        as_of_ms=moment.timestamp() * 1000 if moment else None,
        without=tuple(name.removeprefix(_WITHOUT) for name in typed if name.startswith(_WITHOUT)),
        claim="claim" in visit.form,
        sequence=int(sequence) if sequence.isdecimal() else None,
        digest=visit.form.get("digest", ""),
        heirs={
            name.removeprefix(_HEIR): feed
            for name, feed in visit.form.items()
            if name.startswith(_HEIR) and is_feed_id(feed)
        },
        repositories=tuple(
            name.removeprefix(_REPOSITORY)
            for name, choice in visit.form.items()
            if name.startswith(_REPOSITORY) and choice != "stay"
        ),
    )


def _people_of(move: api.MovePreview | api.MoveResult) -> set[FeedId]:
    """Return who is named in the tasks and circles of a move."""
    people = {feed for task in move.tasks for feed in task.people}
    for circle in move.circles:
        people.update(filter(None, (circle.heir, circle.deputy, *circle.candidates)))
    return people


async def show_preview(visit: OwnVisit, form_error: ApiError | None) -> Answer:
    """Show everything that a move would take over. ``form_error`` is why one was refused."""
    typed = visit.form or visit.query
    try:
        request = _read_move(visit)
    except ApiError as error:
        # The time is invalid, so show the error above a preview without it.
        request = api.Move(lost=typed.get("lost", ""))
        form_error = error
    try:
        # A refused form has the sequence of its outdated preview, which would hide newer messages.
        preview = await moves.preview_move(visit.service, replace(request, sequence=None))
    except ApiError as error:
        # The usage error means that ``lost`` is not the id of another identity.
        if error.slug != "usage":
            raise
        return await show_lost(visit, error)
    # The entry "image" is the profile picture, and its text is the id of the file (blob).
    image_id = next((entry.text for entry in preview.entries if entry.id == "image"), None)
    has_image = image_id and visit.peer.blobs.size(BlobId(image_id)) is not None
    # The profile picture is not here, as is likely for a lost identity, so ask peers for it.
    if image_id and not has_image:
        visit.peer.blobs.want(BlobId(image_id))
    people = {ref for entry in preview.entries for ref in entry.ids() if is_feed_id(ref)}
    people |= _people_of(preview)
    data = {
        "preview": preview,
        # ``other_tasks`` leaves out the repositories, which the page lists separately.
        "tasks": api.other_tasks(preview),
        # Debts and other open entries, which stay with the old identity.
        "unsettled": api.unsettled_in(preview),
        "texts": texts,
        "typed": typed,
        "fault": form_error,
        "people": people,
        "has_image": has_image,
        # A face is a name and a picture. Pictures of ``unpictured`` are neither shown nor fetched.
        "faces": await visit.peer.faces({preview.old, *people}, unpictured=people),
    }
    return Shown("web/recovery/move.html", data, 400 if form_error else 200)


async def show_lost(visit: OwnVisit, fault: ApiError | None = None) -> Answer:
    """Ask for the id of an identity whose key is lost.

    The setting ``LOST`` has the lost id that was last previewed. The peer fetches that feed.
    """
    lost = visit.query.get("lost") or visit.service.store.local.setting(LOST) or ""
    return Shown(
        "web/recovery/move_lost.html", {"lost": lost, "fault": fault}, 400 if fault else 200
    )


async def watch_lost_feed(visit: OwnVisit) -> JsonValue:
    """Return a version that changes when messages of the lost identity arrive.

    It counts those whose signatures are verified, since a preview reads no others.
    """
    lost = visit.service.store.local.setting(LOST)
    return {"version": str(visit.service.store.log.audited(lost) if is_feed_id(lost) else 0)}


async def submit_move(visit: OwnVisit) -> Answer:
    """Move as previewed. A form that is sent again leads to the result. Raises ApiError."""
    last_move = moves.saved_move(visit.service.context)
    # A second click must not move the new identity too. Its form's field ``old`` still names the
    # identity that was left. A move from a lost key changes no key, and may be repeated when more
    # old messages have arrived.
    if last_move and not visit.form.get("lost") and visit.form.get("old") == last_move.old:
        return Moved(DONE)
    await moves.move(visit.service, _read_move(visit))
    return Moved(DONE)


async def show_done(visit: OwnVisit) -> Answer:
    """Show the steps after a move, or lead to the preview if there was none."""
    service = visit.service
    if (last_move := await moves.last_move(service)) is None:
        return Moved(PATH)
    data = {
        "move": last_move,
        "tasks": api.other_tasks(last_move),
        "texts": texts,
        # Whether the owner has checked the recovery words of the new key.
        "is_checked": is_checked(service.store.local, service.keyring.id),
        "faces": await _faces_before(visit, last_move),
    }
    return Shown("web/recovery/move_done.html", data)


async def _faces_before(visit: OwnVisit, move: api.MoveResult) -> dict[FeedId, Face]:
    """Return the faces of the people in a move, as the circles of the old identity show them.

    The new identity is in no circle yet, so it would lack every name that was given only there.
    """
    peer = visit.peer
    people = _people_of(move)
    faces = await peer.faces(people)
    await peer.circles.folded()
    circles = await asyncio.to_thread(peer.circles.of, move.old)
    for circle in reversed(circles):  # the oldest circle wins
        if circle.group and (members := people & circle.ever_members):
            in_circle = await peer.faces(members, circle=circle)
            faces |= {feed: in_circle[feed] for feed in members}
    return faces


async def submit_claim(visit: OwnVisit) -> Answer:
    """Publish the claim that was left out."""
    await moves.publish_claim(visit.service)
    return Moved(DONE)


PAGES = (
    *form_page(PATH, show_preview, submit_move),
    Page(f"{PATH}/lost", show_lost),
    Page(DONE, show_done),
    Page(DONE, submit_claim, "POST"),
)
WATCHES = (Watch("web.lost-feed", watch_lost_feed, is_polled=True),)
