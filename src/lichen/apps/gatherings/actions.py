"""Creating, editing, cancelling and attending gatherings. Input is checked before signing.

The forms (``pages.py``) and the API methods (``service.py``) both publish through this module. A
``gathering`` message gives an event its id, and ``about`` messages set its fields or give an answer
(``content.py``). Anybody who can read a gathering may edit it.

*Details* are strings as the user typed them, keyed by the names in ``DETAILS``. An absent detail is
unchanged, and an empty one is removed. *Fields* are what a message says for them. Only differences
are published, so that an edit does not undo what others have changed meanwhile.

Every message about a gathering has the gathering's *readers*, or it would not count. They are a
string: empty for everybody, the id of one private group, or the ids of the recipients that another
program has chosen, with spaces between them. Lichen creates only the first two kinds.

A *circle* is a set of people who act together, led by a *steward*; a private circle has a group. A
*date poll* lets people choose among dates. A *dry run* returns the contents, and publishes nothing.
"""

import asyncio
from collections.abc import Mapping

import msgspec

from lichen.apps.gatherings import polls, times
from lichen.apps.gatherings.api import Attend, Cancel, Gathering, Published
from lichen.apps.gatherings.card import caption
from lichen.apps.gatherings.content import (
    CANCELLED,
    END,
    LINE_CHARACTERS_MAX,
    START,
    Content,
    blob_in,
    encode_answer,
    encode_update,
)
from lichen.apps.gatherings.queries import may_cancel, open_gathering
from lichen.feed.boxes.groups import CONTENT_BYTES_MAX
from lichen.feed.canonical import encode_compact
from lichen.feed.formats import ContentError
from lichen.feed.formats.classic import draft_units
from lichen.feed.formats.classic_rules import TEXT_UNITS_MAX
from lichen.feed.formats.publishable import check_publishable
from lichen.feed.formats.sealing import typed_characters
from lichen.feed.message import MsgId
from lichen.feed.refs import msg_id_from_bytes, parse_link
from lichen.feed.statements import PUBLIC, addressed, group_of_readers
from lichen.node.attachments.files import attach
from lichen.sdk import (
    ApiError,
    Circle,
    DateOption,
    DatePoll,
    Peer,
    check_size,
    file_info,
    local_zone,
    prepare_picture,
    share_files,
)
from lichen.sdk.web import Upload
from lichen.text.lines import clean_line
from lichen.words import LANGUAGES, N_, N_many, Phrase, words_for

DETAILS = ("title", "start", "end", "zone", "location", "description", "image", "imageName")
LOCK = "gatherings.write"
"""Held from reading a gathering until its change is published, so that both see the same state."""
MAY_NOT_CANCEL = N_("Only the organiser or the steward can do this.")
_IS_CANCELLED = N_("This gathering is cancelled.")
_NO_ID = msg_id_from_bytes(bytes(32))
"""A placeholder for the id of a gathering that is not published yet."""

Details = Mapping[str, str]


class Origin(msgspec.Struct, frozen=True):
    """The circle and the poll of a new gathering, which decide who can read it."""

    circle: Circle | None = None
    poll: DatePoll | None = None

    @property
    def group(self) -> str | None:
        """Return the private group that can read the new gathering, or None if it is public."""
        if self.poll is not None:
            # ``polls.decided_poll`` has refused a poll whose readers are people instead of a group.
            return self.poll.readers or None
        return self.circle.group if self.circle else None


def is_member(peer: Peer, circle: Circle) -> bool:
    """Return whether the owner may announce gatherings in a circle."""
    return peer.id in circle.remaining()


async def own_circle(peer: Peer, id_or_name: str) -> Circle:
    """Return the circle with an id or name. Raises ApiError unless the owner is a member."""
    circle = await peer.circles.find(id_or_name)
    if not is_member(peer, circle):
        raise ApiError("refused", N_("Only members can announce a gathering in this circle."))
    return circle


async def find_origin(peer: Peer, circle: str | None, poll: str | None) -> Origin:
    """Return the circle and the poll that a request names. Raises ApiError.

    A gathering from a poll belongs to that poll's circle, so ``circle`` may only repeat it.
    """
    named_circle = None if circle is None else await own_circle(peer, circle)
    if poll is None:
        return Origin(named_circle)
    decided_poll = await polls.decided_poll(peer, poll)
    if named_circle is not None and named_circle.id != decided_poll.circle:
        raise ApiError("usage", N_("This question was not asked in that circle."))
    poll_circle = await own_circle(peer, decided_poll.circle) if decided_poll.circle else None
    return Origin(poll_circle, decided_poll)


async def add_picture(peer: Peer, upload: Upload, *, is_private: bool) -> str:
    """Store a picture, and return its link for the detail ``image``. Raises ApiError.

    A private picture is encrypted, and its link has the key. Peers are not asked to fetch it until
    a message that names it is published (``_share_files``).
    """
    if not is_private:
        return await peer.blobs.add(await prepare_picture(upload.data), is_shared=False)
    attached = await attach(peer, upload, is_private=True)
    if not attached.type.startswith("image/"):
        raise _no_picture_error()
    return attached.link


async def create(
    peer: Peer, details: Details, origin: Origin, *, is_dry_run: bool = False
) -> Published:
    """Announce a gathering that the owner attends. Raises ApiError."""
    circle = origin.circle
    poll = origin.poll
    group = origin.group
    if poll is not None:
        details = await asyncio.to_thread(_with_chosen_date, details, poll)
    zone = details.get("zone", "").strip() or local_zone(is_needed=True).name
    # An absent title or start becomes an empty one, which ``_changed_fields`` refuses.
    details = {"title": "", "start": "", **details, "zone": zone}
    fields = await asyncio.to_thread(_changed_fields, peer, details, None, group or PUBLIC)
    # The title in the first message lets search find the gathering, and names its thread.
    root: Content = {"type": "gathering", "title": fields["title"]}
    root |= {"circle": circle.id} if circle else {}
    root |= {"poll": poll.id} if poll else {}
    gathering_id = _NO_ID
    if group:
        # One message has everything: a transaction cannot encrypt one that names an earlier one.
        content: Content = {**root, **fields, "attendee": {"link": peer.id}}
        content = _addressed_and_checked(peer, content, group)
        if not is_dry_run:
            gathering_id = (await peer.publish([content]))[0].key
            _share_files(peer, details)
        return Published(gathering_id, [content], group)
    # Only a check, before anything is signed. The placeholder is as long as the real id.
    _addressed_and_checked(peer, encode_update(_NO_ID, fields, _NO_ID), PUBLIC)
    # In public, as in Patchwork, the fields and the answer follow in messages of their own. All
    # three are one transaction, so that a crash cannot leave a gathering without its date. Each
    # function gets the messages signed before it, since the id is not known until then.
    if not is_dry_run:
        stored_root, *_ = await peer.publish(
            [
                root,
                lambda signed: encode_update(signed[0].key, fields, signed[0].key),
                lambda signed: encode_answer(signed[0].key, peer.id, is_attending=True),
            ]
        )
        gathering_id = stored_root.key
        _share_files(peer, details)
    update = encode_update(gathering_id, fields, gathering_id)
    answer = encode_answer(gathering_id, peer.id, is_attending=True)
    return Published(gathering_id, [root, update, answer])


async def change(
    peer: Peer, key: object, details: Details, *, is_dry_run: bool = False
) -> Published:
    """Publish the details that differ from those of the gathering ``key``. Raises ApiError."""
    async with peer.lock(LOCK):
        old = await open_gathering(peer, key)
        fields = await asyncio.to_thread(_changed_fields, peer, details, old, old.readers)
        # Programs that know no cancelling go by "Cancelled:" in the title, so it must stay.
        if old.cancelled and "title" in fields:
            raise ApiError("refused", _IS_CANCELLED)
        update = _addressed_and_checked(
            peer, encode_update(old.id, fields, old.changed_in), old.readers
        )
        contents = [update] if fields else []
        if contents and not is_dry_run:
            await peer.publish(contents)
            _share_files(peer, details)
    return Published(old.id, contents, old.group, old.recipients)


async def move_to_chosen(peer: Peer, key: MsgId, poll: DatePoll) -> None:
    """Move a gathering from another date of its poll to the chosen one. Raises ApiError.

    This is the hook ``App.move_event``, called when the asker of the poll chooses another date. A
    gathering that lies on none of the poll's dates stays where it is.
    """
    old = await open_gathering(peer, key)
    chosen = _chosen_date(poll)
    former = poll.option_at(old.start_ms or 0)
    if former is None or former.start_ms == chosen.start_ms:
        return
    zone = times.known_zone(old.zone)
    end = times.encode_exact(chosen.end_ms) if chosen.end_ms else ""
    details = {"start": times.encode_exact(chosen.start_ms), "end": end, "zone": zone}
    if former.is_day and chosen.is_day and old.start_ms != former.start_ms:
        # The poll offers whole days, and the gathering has a time within its day. It keeps that
        # time of day and, since no end is given, its length.
        day = times.encode_time(chosen.start_ms, poll.zone).partition("T")[0]
        time_of_day = times.encode_time(old.start_ms, poll.zone).partition("T")[2]
        details = {"start": f"{day}T{time_of_day}", "zone": poll.zone}
    elif chosen.end_ms is None and former.end_ms is None:
        del details["end"]  # it keeps the length that its host gave it
    await change(peer, key, details)


async def attend(peer: Peer, request: Attend) -> Published:
    """Publish whether the owner attends, unless that is their answer already. Raises ApiError."""
    async with peer.lock(LOCK):
        old = await open_gathering(peer, request.id)
        if old.cancelled and request.attending:
            raise ApiError("refused", _IS_CANCELLED)
        answer = _addressed_and_checked(
            peer, encode_answer(old.id, peer.id, request.attending), old.readers
        )
        contents = [answer] if old.is_attending != request.attending else []
        if contents and not request.dry_run:
            await peer.publish(contents)
    return Published(old.id, contents, old.group, old.recipients)


async def cancel(peer: Peer, request: Cancel) -> Published:
    """Cancel a gathering, or undo that. Raises ApiError."""
    async with peer.lock(LOCK):
        old = await open_gathering(peer, request.id)
        if not await asyncio.to_thread(may_cancel, peer, old):
            raise ApiError("refused", MAY_NOT_CANCEL)
        is_change = request.cancelled != (old.cancelled is not None)
        contents = _cancel_contents(peer, old, request) if is_change else []
        if contents and not request.dry_run:
            await peer.publish(contents)
    return Published(old.id, contents, old.group, old.recipients)


def _cancel_contents(peer: Peer, old: Gathering, request: Cancel) -> list[Content]:
    """Return the contents that cancel a gathering, or undo that.

    The first is the change itself. In a group, a post follows that tells the chat.
    """
    words = words_for(request.language if request.language in LANGUAGES else "en")
    fields: Content = {"title": old.title, CANCELLED: False}
    reason_member: Content = {}
    if request.cancelled:
        title = words.gettext("Cancelled: {title}").format(title=old.title)
        reason = _checked_line(request.reason)
        reason_member = {"reason": reason} if reason else {}
        # The outer title is for programs that know no cancelling. Lichen ignores it.
        fields = {"title": title, CANCELLED: {"title": old.title, **reason_member}}
    # The message names the last cancellation or undoing, which then stops counting.
    previous_id = old.sources.get(CANCELLED, old.changed_in)
    contents = [encode_update(old.id, fields, previous_id)]
    if old.group:
        post_members: Content = {
            "change": {"title": old.title, CANCELLED: request.cancelled, **reason_member}
        }
        # Anybody may have written the title, so it must not become a link in the owner's post.
        text = words.translate(caption({}, post_members)).replace("](", "] (")
        contents.append({"type": "post", "text": text, "card": old.id, **post_members})
    return [_addressed_and_checked(peer, content, old.readers) for content in contents]


def details_of(gathering: Gathering | None) -> dict[str, str]:
    """Return the details of a gathering as form values; for None, those of an empty form."""
    if gathering is None:
        return {**dict.fromkeys(DETAILS, ""), "zone": times.local_zone()}
    zone = times.known_zone(gathering.zone)
    return {
        "title": gathering.title,
        "start": times.encode_time(gathering.start_ms, zone),
        "end": times.encode_time(gathering.end_ms, zone),
        "zone": zone,
        "location": gathering.location,
        "description": gathering.description.replace("\r\n", "\n"),
        "image": gathering.image or "",
        "imageName": gathering.image_name,
    }


def details_of_poll(poll: DatePoll, zone: str = "") -> dict[str, str]:
    """Return the title and the chosen date of a poll as form values, by default in its zone."""
    chosen = _chosen_date(poll)
    zone = zone.strip() or poll.zone
    return {
        "title": poll.title,
        "start": times.encode_time(chosen.start_ms, zone),
        "end": times.encode_time(chosen.end_ms, zone),
        "zone": zone,
    }


def _with_chosen_date(details: Details, poll: DatePoll) -> Details:
    """Return details in which a poll's title and chosen date fill what was not given."""
    chosen = _chosen_date(poll)
    from_poll = details_of_poll(poll, details.get("zone", ""))
    completed = {**from_poll, **details, "zone": from_poll["zone"]}
    if completed["start"] != from_poll["start"]:
        # The end of the chosen date does not belong to another start.
        return {**completed, "end": details.get("end", "")}
    # A local time can occur twice when clocks go back, so the poll's own times are given in UTC.
    for name, epoch_ms in (("start", chosen.start_ms), ("end", chosen.end_ms)):
        if epoch_ms is not None and completed[name] == from_poll[name]:
            completed[name] = times.encode_exact(epoch_ms)
    return completed


def _chosen_date(poll: DatePoll) -> DateOption:
    assert poll.chosen is not None, "an origin has only a decided poll"
    return poll.chosen


def _share_files(peer: Peer, details: Details) -> None:
    """Ask peers to fetch the picture and the files in the description, once these are published."""
    share_files(peer.blobs, details.get("description", ""))
    if image := blob_in(details.get("image")):
        peer.blobs.share(image)


def _changed_fields(peer: Peer, details: Details, old: Gathering | None, readers: str) -> Content:
    """Return the fields in which details differ from the gathering ``old``. Raises ApiError.

    ``old`` is None for a new gathering. The result is empty if nothing differs.
    """
    current = details_of(old)
    new = current | {
        name: text.replace("\r\n", "\n").strip() if name == "description" else _checked_line(text)
        for name, text in details.items()
    }
    if "title" in details and not new["title"]:
        raise ApiError("usage", N_("A gathering needs a title."))
    fields: Content = {
        name: new[name]
        for name in ("title", "location", "description")
        if new[name] != current[name]
    }
    if details.keys() & {"start", "end", "zone"}:
        fields |= _changed_times(new, current, old, keeps_length="end" not in details)
    if new["image"] != current["image"] or (
        new["image"] and new["imageName"] != current["imageName"]
    ):
        fields["image"] = _image_field(peer, new, current, is_private=bool(readers))
    return fields


def _checked_line(text: str) -> str:
    """Return a text as one line. Raises ApiError if it is too long."""
    # ``clean_line`` shortens to its limit. One character more lets an overlong text be noticed.
    line = clean_line(text, LINE_CHARACTERS_MAX + 1)
    if len(line) > LINE_CHARACTERS_MAX:
        excerpt = clean_line(line, 30)
        most = LINE_CHARACTERS_MAX
        message = N_("“{text}” has more than {most} characters.", text=excerpt, most=most)
        raise ApiError("invalid", message, N_("Shorten it; the description has room for more."))
    return line


def _changed_times(
    new: Details, current: Details, old: Gathering | None, *, keeps_length: bool
) -> Content:
    """Return the fields for start and end; none if times and zone are unchanged.

    ``new`` and ``current`` are all details after and before the edit. With ``keeps_length`` no end
    was given, so the end moves with the start. Raises ApiError.
    """
    if not new["start"]:
        raise ApiError("usage", N_("A gathering needs a start."))
    zone = new["zone"] or current["zone"]
    is_same_zone = times.parse_zone(zone) == current["zone"]
    old_start, old_end = (old.start_ms, old.end_ms) if old else (None, None)
    # An unchanged value is not parsed again: a local time can occur twice when clocks go back.
    unchanged = {name for name in ("start", "end") if is_same_zone and new[name] == current[name]}
    start = (
        old_start if old_start and "start" in unchanged else times.parse_time(new["start"], zone)
    )
    if keeps_length:
        end = start + old_end - old_start if old_start and old_end else None
        # A whole day stays a whole day, even one on which the clocks change. If the new start is
        # not the beginning of a day, the gathering has no end.
        if old_start and times.whole_day(old_start, old_end, current["zone"]):
            end = times.end_of_whole_day(start, zone)
    elif "end" in unchanged:
        end = old_end
    else:
        end = times.parse_time(new["end"], zone, start) if new["end"] else None
    if end is not None and end <= start:
        raise ApiError("usage", N_("The end must be after the start."))
    zone_name = times.encode_zone(zone, start)
    # A message names a zone by its IANA name, so another typed name may give the same message.
    has_same_zone = is_same_zone or (old and zone_name == old.zone)
    if (start, end) == (old_start, old_end) and has_same_zone:
        return {}
    # Start and end go together, because readers drop an end that is older than the start.
    fields: Content = {START: {"epoch": start, "tz": zone_name}}
    if end is not None:
        fields[END] = {"epoch": end, "tz": zone_name}
    elif old_end is not None:
        fields[END] = {"remove": True}
    return fields


def _image_field(peer: Peer, new: Details, current: Details, *, is_private: bool) -> Content:
    """Return the field that sets, describes or removes the picture. Raises ApiError."""
    link = new["image"]
    if not link:
        return {"link": blob_in(current["image"]), "remove": True}  # the schema requires a link
    blob = blob_in(link)
    parts = parse_link(link)
    if blob is None or parts is None:
        raise _no_picture_error()
    # ``unbox`` is the key in the link. A picture that the gathering already has may stay as it is.
    if is_private and not parts.unbox and link != current["image"]:
        raise ApiError("usage", N_("The picture of a private gathering must be encrypted."))
    info = file_info(peer.blobs, blob, parts.unbox or "")
    if info is None and link == current["image"]:  # a new description of a missing blob
        return {"link": link, "name": new["imageName"]}
    if info is None or not info.type.startswith("image/"):
        raise _no_picture_error()
    return {"link": link, "name": new["imageName"], "size": info.size, "type": info.type}


def _no_picture_error() -> ApiError:
    hint = N_("Use a JPEG, PNG, WebP or GIF.")
    return ApiError("usage", N_("This file is not a readable picture."), hint)


def _addressed_and_checked(peer: Peer, content: Content, readers: str) -> Content:
    """Return a content addressed to its readers. Raises ApiError if it cannot be published."""
    group = group_of_readers(readers)
    if readers and not group and peer.id not in readers.split():
        # The recipients have an earlier key of the owner. An author is a reader too, so this
        # message would have one reader more than the gathering, and count for nobody.
        raise ApiError("refused", N_("This gathering was not sent to your present identity."))
    content = addressed(content, readers)
    try:
        check_publishable(content, peer.id)
    except ContentError as error:
        message = N_(
            "This cannot be published: {reason}.", reason=Phrase(error.template, error.values)
        )
        raise ApiError("invalid", message) from error
    if readers and not group:
        check_size(peer, content)
    elif (excess := _excess_characters(peer, content, group)) > 0:
        message = N_many(
            "This is about {n} character too long.",
            "This is about {n} characters too long.",
            excess,
        )
        raise ApiError("invalid", message, N_("Shorten the description."))
    return content


def _excess_characters(peer: Peer, content: Content, group: str | None) -> int:
    """Return by how many characters a content is too long; 0 or less if it fits.

    A public message is limited in UTF-16 units, and one for a group in bytes.
    """
    if group:
        # Sending to a group adds these links to its earlier messages, so they need room too.
        tangles: Content = {"group": {"root": _NO_ID, "previous": [_NO_ID]}}
        text = encode_compact({**content, "tangles": tangles}).encode()
        return typed_characters(text, len(text) - CONTENT_BYTES_MAX)
    # The digits of the sequence count too. A new gathering has its fields in the next message but
    # one.
    units = draft_units(encode_compact(content).encode(), peer.log.received(peer.id) + 2)
    return units - TEXT_UNITS_MAX
