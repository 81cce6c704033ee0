"""Creating, editing, cancelling and attending gatherings. Input is checked before signing.

Details are strings as the user typed them, keyed by the names in ``DETAILS``. An absent detail is
unchanged, and an empty one is removed. Only differences are published.

Every message about a gathering has the gathering's readers: everybody, one private group, or the
recipients that another program has given it.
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
        """Return its private group, or None if it is public."""
        if self.poll is not None:
            return self.poll.readers or None
        return self.circle.group if self.circle else None


def is_member(peer: Peer, circle: Circle) -> bool:
    """Return whether the owner may announce gatherings in a circle."""
    return peer.id in circle.remaining()


async def own_circle(peer: Peer, text: str) -> Circle:
    """Return the circle for a new gathering. Raises ApiError unless the owner is a member."""
    circle = await peer.circles.find(text)
    if not is_member(peer, circle):
        raise ApiError("refused", N_("Only members can announce a gathering in this circle."))
    return circle


async def find_origin(peer: Peer, circle: str | None, poll: str | None) -> Origin:
    """Return the origin that a request names. A poll brings its circle. Raises ApiError."""
    named = None if circle is None else await own_circle(peer, circle)
    if poll is None:
        return Origin(named)
    decided = await polls.decided_poll(peer, poll)
    if named is not None and named.id != decided.circle:
        raise ApiError("usage", N_("This question was not asked in that circle."))
    return Origin(await own_circle(peer, decided.circle) if decided.circle else None, decided)


async def add_picture(peer: Peer, upload: Upload, *, is_private: bool) -> str:
    """Store a picture without sharing it, and return its link. Raises ApiError."""
    if not is_private:
        return await peer.blobs.add(await prepare_picture(upload.data), is_shared=False)
    attached = await attach(peer, upload, is_private=True)
    if not attached.type.startswith("image/"):
        raise _no_picture()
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
    details = {"title": "", "start": "", **details, "zone": zone}
    fields = await asyncio.to_thread(_fields, peer, details, None, group or PUBLIC)
    # The title in the first message lets search find the gathering, and names its thread.
    root: Content = {"type": "gathering", "title": fields["title"]}
    root |= {"circle": circle.id} if circle else {}
    root |= {"poll": poll.id} if poll else {}
    key = _NO_ID
    if group:
        # One message has everything: a transaction cannot encrypt one that names an earlier one.
        whole = _checked(peer, {**root, **fields, "attendee": {"link": peer.id}}, group)
        if not is_dry_run:
            key = (await peer.publish([whole]))[0].key
            _share(peer, details)
        return Published(key, [whole], group)
    _checked(peer, encode_update(key, fields, key), PUBLIC)
    if not is_dry_run:
        first, *_ = await peer.publish(
            [
                root,
                lambda made: encode_update(made[0].key, fields, made[0].key),
                lambda made: encode_answer(made[0].key, peer.id, True),
            ]
        )
        key = first.key
        _share(peer, details)
    return Published(
        key, [root, encode_update(key, fields, key), encode_answer(key, peer.id, True)]
    )


async def change(
    peer: Peer, key: object, details: Details, *, is_dry_run: bool = False
) -> Published:
    """Change details of a gathering. Raises ApiError."""
    async with peer.lock(LOCK):
        old = await open_gathering(peer, key)
        fields = await asyncio.to_thread(_fields, peer, details, old, old.readers)
        if old.cancelled and "title" in fields:  # older programs have only the title to say so
            raise ApiError("refused", _IS_CANCELLED)
        update = _checked(peer, encode_update(old.id, fields, old.changed_in), old.readers)
        contents = [update] if fields else []
        if contents and not is_dry_run:
            await peer.publish(contents)
            _share(peer, details)
    return Published(old.id, contents, old.group, old.recipients)


async def move_to_chosen(peer: Peer, key: MsgId, poll: DatePoll) -> None:
    """Move a gathering from another date of its poll to the chosen one. Raises ApiError.

    One that lies on none of the dates stays. From one whole day to another, it keeps its times.
    """
    old = await open_gathering(peer, key)
    chosen = _chosen(poll)
    former = poll.option_at(old.start_ms or 0)
    if former is None or former.start_ms == chosen.start_ms:
        return
    zone = times.known_zone(old.zone)
    end = times.encode_exact(chosen.end_ms) if chosen.end_ms else ""
    details = {"start": times.encode_exact(chosen.start_ms), "end": end, "zone": zone}
    if former.is_day and chosen.is_day and old.start_ms != former.start_ms:
        day = times.encode_time(chosen.start_ms, poll.zone).partition("T")[0]
        time = times.encode_time(old.start_ms, poll.zone).partition("T")[2]
        details = {"start": f"{day}T{time}", "zone": poll.zone}
    elif chosen.end_ms is None and former.end_ms is None:
        del details["end"]  # it keeps the length that its host gave it
    await change(peer, key, details)


async def attend(peer: Peer, request: Attend) -> Published:
    """Publish whether the owner attends. Raises ApiError."""
    async with peer.lock(LOCK):
        old = await open_gathering(peer, request.id)
        if old.cancelled and request.attending:
            raise ApiError("refused", _IS_CANCELLED)
        answer = _checked(peer, encode_answer(old.id, peer.id, request.attending), old.readers)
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
    """Return the change, and in a group the post that shows the gathering in its chat."""
    words = words_for(request.language if request.language in LANGUAGES else "en")
    fields: Content = {"title": old.title, CANCELLED: False}
    why: Content = {}
    if request.cancelled:
        title = words.gettext("Cancelled: {title}").format(title=old.title)
        reason = _line(request.reason)
        why = {"reason": reason} if reason else {}
        fields = {"title": title, CANCELLED: {"title": old.title, **why}}
    contents = [encode_update(old.id, fields, old.sources.get(CANCELLED, old.changed_in))]
    if old.group:
        post: Content = {"change": {"title": old.title, CANCELLED: request.cancelled, **why}}
        # Anybody may have written the title, so it must not become a link in the owner's post.
        text = words.translate(caption({}, post)).replace("](", "] (")
        contents.append({"type": "post", "text": text, "card": old.id, **post})
    return [_checked(peer, each, old.readers) for each in contents]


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
    chosen, zone = _chosen(poll), zone.strip() or poll.zone
    return {
        "title": poll.title,
        "start": times.encode_time(chosen.start_ms, zone),
        "end": times.encode_time(chosen.end_ms, zone),
        "zone": zone,
    }


def _with_chosen_date(details: Details, poll: DatePoll) -> Details:
    """Complete details from a poll. Another start does not take the end of the chosen date."""
    chosen = _chosen(poll)
    offered = details_of_poll(poll, details.get("zone", ""))
    whole = {**offered, **details, "zone": offered["zone"]}
    if whole["start"] != offered["start"]:
        return {**whole, "end": details.get("end", "")}
    # A local time can occur twice when clocks go back.
    for name, epoch_ms in (("start", chosen.start_ms), ("end", chosen.end_ms)):
        if epoch_ms is not None and whole[name] == offered[name]:
            whole[name] = times.encode_exact(epoch_ms)
    return whole


def _chosen(poll: DatePoll) -> DateOption:
    assert poll.chosen is not None, "an origin has only a decided poll"
    return poll.chosen


def _share(peer: Peer, details: Details) -> None:
    share_files(peer.blobs, details.get("description", ""))
    if image := blob_in(details.get("image")):
        peer.blobs.share(image)


def _fields(peer: Peer, details: Details, old: Gathering | None, readers: str) -> Content:
    """Return the members of the message that sets these details. Raises ApiError."""
    was = details_of(old)
    new = was | {
        name: text.replace("\r\n", "\n").strip() if name == "description" else _line(text)
        for name, text in details.items()
    }
    if "title" in details and not new["title"]:
        raise ApiError("usage", N_("A gathering needs a title."))
    fields: Content = {
        name: new[name] for name in ("title", "location", "description") if new[name] != was[name]
    }
    if details.keys() & {"start", "end", "zone"}:
        fields |= _times(new, was, old, keeps_length="end" not in details)
    if new["image"] != was["image"] or (new["image"] and new["imageName"] != was["imageName"]):
        fields["image"] = _image(peer, new, was, is_private=bool(readers))
    return fields


def _line(text: str) -> str:
    line = clean_line(text, LINE_CHARACTERS_MAX + 1)
    if len(line) > LINE_CHARACTERS_MAX:
        shown = clean_line(line, 30)
        most = LINE_CHARACTERS_MAX
        words = N_("“{text}” has more than {most} characters.", text=shown, most=most)
        raise ApiError("invalid", words, N_("Shorten it; the description has room for more."))
    return line


def _times(new: Details, was: Details, old: Gathering | None, *, keeps_length: bool) -> Content:
    """Return the members for start and end, always together; none if both are unchanged."""
    if not new["start"]:
        raise ApiError("usage", N_("A gathering needs a start."))
    zone = new["zone"] or was["zone"]
    is_same_zone = times.parse_zone(zone) == was["zone"]
    old_start, old_end = (old.start_ms, old.end_ms) if old else (None, None)
    # An unchanged value is not parsed again: a local time can occur twice when clocks go back.
    stays = {name for name in ("start", "end") if is_same_zone and new[name] == was[name]}
    start = old_start if old_start and "start" in stays else times.parse_time(new["start"], zone)
    if keeps_length:
        end = start + old_end - old_start if old_start and old_end else None
        if old_start and times.whole_day(old_start, old_end, was["zone"]):
            end = times.end_of_whole_day(start, zone)
    elif "end" in stays:
        end = old_end
    else:
        end = times.parse_time(new["end"], zone, start) if new["end"] else None
    if end is not None and end <= start:
        raise ApiError("usage", N_("The end must be after the start."))
    name = times.encode_zone(zone, start)
    if (start, end) == (old_start, old_end) and (is_same_zone or (old and name == old.zone)):
        return {}
    fields: Content = {START: {"epoch": start, "tz": name}}
    if end is not None:
        fields[END] = {"epoch": end, "tz": name}
    elif old_end is not None:
        fields[END] = {"remove": True}
    return fields


def _image(peer: Peer, new: Details, was: Details, *, is_private: bool) -> Content:
    link = new["image"]
    if not link:
        return {"link": blob_in(was["image"]), "remove": True}  # the schema requires a link
    blob = blob_in(link)
    parts = parse_link(link)
    if blob is None or parts is None:
        raise _no_picture()
    if is_private and not parts.unbox and link != was["image"]:
        raise ApiError("usage", N_("The picture of a private gathering must be encrypted."))
    facts = file_info(peer.blobs, blob, parts.unbox or "")
    if facts is None and link == was["image"]:  # a new description of a missing blob
        return {"link": link, "name": new["imageName"]}
    if facts is None or not facts.type.startswith("image/"):
        raise _no_picture()
    return {"link": link, "name": new["imageName"], "size": facts.size, "type": facts.type}


def _no_picture() -> ApiError:
    hint = N_("Use a JPEG, PNG, WebP or GIF.")
    return ApiError("usage", N_("This file is not a readable picture."), hint)


def _checked(peer: Peer, content: Content, readers: str) -> Content:
    """Return a content addressed to its readers. Raises ApiError if it cannot be published."""
    group = group_of_readers(readers)
    if readers and not group and peer.id not in readers.split():
        # With one more reader, the message would count for nobody.
        raise ApiError("refused", N_("This gathering was not sent to your present identity."))
    content = addressed(content, readers)
    try:
        check_publishable(content, peer.id)
    except ContentError as error:
        words = N_(
            "This cannot be published: {reason}.", reason=Phrase(error.template, error.values)
        )
        raise ApiError("invalid", words) from error
    if readers and not group:
        check_size(peer, content)
    elif (excess := _excess(peer, content, group)) > 0:
        words = N_many(
            "This is about {n} character too long.",
            "This is about {n} characters too long.",
            excess,
        )
        raise ApiError("invalid", words, N_("Shorten the description."))
    return content


def _excess(peer: Peer, content: Content, group: str | None) -> int:
    """Return by how many characters a content is too long for a message."""
    if group:
        tangles: Content = {
            "group": {"root": _NO_ID, "previous": [_NO_ID]}
        }  # added when it is sent
        text = encode_compact({**content, "tangles": tangles}).encode()
        return typed_characters(text, len(text) - CONTENT_BYTES_MAX)
    units = draft_units(encode_compact(content).encode(), peer.log.received(peer.id) + 2)
    return units - TEXT_UNITS_MAX
