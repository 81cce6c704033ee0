"""Creating, editing and attending gatherings. Input is checked before anything is signed.

Details are strings as the user typed them, keyed by the names in ``DETAILS``. An absent detail is
unchanged, and an empty one is removed. Only differences are published.
"""

import asyncio
from collections.abc import Mapping

from lichen.apps.gatherings import times
from lichen.apps.gatherings.api import Attend, Gathering, Published
from lichen.apps.gatherings.content import (
    END,
    LINE_CHARACTERS_MAX,
    START,
    Content,
    encode_answer,
    encode_update,
)
from lichen.apps.gatherings.queries import open_gathering
from lichen.feed.canonical import encode_compact
from lichen.feed.formats import ContentError
from lichen.feed.formats.classic import draft_units
from lichen.feed.formats.classic_rules import TEXT_UNITS_MAX
from lichen.feed.formats.publishable import check_publishable
from lichen.feed.refs import is_blob_id, msg_id_from_bytes
from lichen.node.attachments.files import file_info
from lichen.sdk import ApiError, Peer, local_zone, share_files
from lichen.text.lines import clean_line
from lichen.words import N_, N_many, Phrase

DETAILS = ("title", "start", "end", "zone", "location", "description", "image", "imageName")
LOCK = "gatherings.write"
_NO_ID = msg_id_from_bytes(bytes(32))
"""A placeholder for the id of a gathering that is not published yet."""

Details = Mapping[str, str]


async def create(peer: Peer, details: Details, *, is_dry_run: bool = False) -> Published:
    """Announce a gathering that the owner attends. Raises ApiError."""
    zone = details.get("zone", "").strip() or local_zone(is_needed=True).name
    details = {"title": "", "start": "", **details, "zone": zone}
    fields = await asyncio.to_thread(_fields, peer, details, None)
    # The title in the first message lets search find the gathering, and names its thread.
    root: Content = {"type": "gathering", "title": fields["title"]}
    key = _NO_ID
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
        fields = await asyncio.to_thread(_fields, peer, details, old)
        contents = [encode_update(old.id, fields, old.changed_in)] if fields else []
        if contents and not is_dry_run:
            await peer.publish(contents)
            _share(peer, details)
    return Published(old.id, contents)


async def attend(peer: Peer, request: Attend) -> Published:
    """Publish whether the owner attends. Raises ApiError."""
    async with peer.lock(LOCK):
        old = await open_gathering(peer, request.id)
        is_new = old.is_attending != request.attending
        contents = [encode_answer(old.id, peer.id, request.attending)] if is_new else []
        if contents and not request.dry_run:
            await peer.publish(contents)
    return Published(old.id, contents)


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


def _share(peer: Peer, details: Details) -> None:
    share_files(peer.blobs, details.get("description", ""))
    if is_blob_id(image := details.get("image")):
        peer.blobs.share(image)


def _fields(peer: Peer, details: Details, old: Gathering | None) -> Content:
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
        fields["image"] = _image(peer, new, was)
    _check(peer, encode_update(_NO_ID, fields, _NO_ID))
    return fields


def _line(text: str) -> str:
    line = clean_line(text, LINE_CHARACTERS_MAX + 1)
    if len(line) > LINE_CHARACTERS_MAX:
        shown, most = clean_line(line, 30), LINE_CHARACTERS_MAX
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


def _image(peer: Peer, new: Details, was: Details) -> Content:
    link = new["image"]
    if not link:
        return {"link": was["image"], "remove": True}  # the schema requires a link
    facts = file_info(peer.blobs, link) if is_blob_id(link) else None
    if facts is None and link == was["image"]:  # a new description of a missing blob
        return {"link": link, "name": new["imageName"]}
    if facts is None or not facts.type.startswith("image/"):
        raise ApiError(
            "usage", N_("This file is not a readable picture."), N_("Use a JPEG, PNG, WebP or GIF.")
        )
    return {"link": link, "name": new["imageName"], "size": facts.size, "type": facts.type}


def _check(peer: Peer, content: Content) -> None:
    try:
        check_publishable(content)
    except ContentError as error:
        words = N_(
            "This cannot be published: {reason}.", reason=Phrase(error.template, error.values)
        )
        raise ApiError("invalid", words) from error
    units = draft_units(encode_compact(content).encode(), peer.log.received(peer.id) + 2)
    if (excess := units - TEXT_UNITS_MAX) > 0:
        words = N_many(
            "This is about {n} character too long.",
            "This is about {n} characters too long.",
            excess,
        )
        raise ApiError("invalid", words, N_("Shorten the description."))
