"""Methods that look up and publish names and profiles."""

import asyncio
from collections.abc import Mapping

from lichen.apps.social.publish import Options, Published, acting
from lichen.feed.canonical import JsonValue
from lichen.feed.refs import is_blob_id, is_feed_id
from lichen.node.app import Call, Method, answer
from lichen.node.errors import ApiError
from lichen.node.peer import Peer
from lichen.people.abouts import encode_profile, is_link, link_of
from lichen.people.circle import circle_of
from lichen.people.faces import lookalikes
from lichen.people.names import ranked_names, things_named
from lichen.people.rules import NAME_CHARACTERS_MAX, Name
from lichen.people.view import NamesView, PrivateNamesView
from lichen.words import N_

NAMES_MAX = 30
"""Names of one subject that are listed, those that count most."""
USERS_MAX = 12
"""People who are listed for one name, the nearest."""
IMAGE_MEMBERS = {"link": str, "type": str, "size": int, "width": int, "height": int}
"""What is said of a picture beside its blob, and of which kind it is."""


async def all_names(peer: Peer, subject: str) -> list[Name]:
    """Return the names of a subject, first the one that counts."""
    await peer.folded(NamesView.name)
    circle = await asyncio.to_thread(circle_of, peer, peer.id)
    found = await asyncio.to_thread(ranked_names, peer, circle, [subject], is_complete=True)
    return found[subject][:NAMES_MAX]


async def list_names(call: Call) -> JsonValue:
    """Answer ``{id}`` with ``{id, names: [{name, source, count, by}], lookalikes: [id]}``."""
    peer, subject = call.peer, parse_subject(call.options().get("id"))
    names: list[JsonValue] = [
        {"name": n.text, "source": n.source, "count": len(n.by), "by": [*n.by[:USERS_MAX]]}
        for n in await all_names(peer, subject)
    ]
    twins = (
        await asyncio.to_thread(lookalikes, peer, peer.id, subject) if is_feed_id(subject) else []
    )
    return {"id": subject, "names": names, "lookalikes": [twin.feed for twin in twins]}


async def things_by_name(call: Call) -> JsonValue:
    """Return the messages and blobs known by a name, ``[{id, name}]``."""
    wanted = call.args[0] if call.args else None
    if not isinstance(wanted, str):
        raise ApiError("usage", N_("{method} takes a name.", method="thingsByName"))
    await call.peer.folded(NamesView.name)
    found = await asyncio.to_thread(things_named, call.peer, call.peer.id, wanted)
    return [{"id": thing, "name": name} for thing, name in found.items()]


async def set_private_name(peer: Peer, options: Options) -> Published:
    """Give a name that only you see: ``{id, name, dryRun}``; null takes it back."""
    subject, given = parse_subject(options.get("id")), options.get("name", "")
    if subject == peer.id:
        raise ApiError("usage", N_("Your own name is always public."))
    name = None if given is None else profile_name(given)
    content: dict[str, JsonValue] = {**encode_profile(subject, {"name": name}), "recps": [peer.id]}
    await peer.private.folded(PrivateNamesView.name)
    is_already = peer.private_names().get(subject) == name
    if is_already or options.get("dryRun"):
        return Published(content, is_already=is_already)
    stored = await peer.private.publish(content, ())
    await peer.private.folded(PrivateNamesView.name)
    return Published(content, stored)


def parse_subject(given: JsonValue) -> str:
    """Return the id of a feed, message or blob. Raises ApiError."""
    if not isinstance(given, str) or not is_link(given):
        words = N_("{id} is not the id of a {kind}.", id=repr(given), kind=N_("feed or message"))
        raise ApiError("usage", words)
    return given


NAMING_METHODS: dict[str, Method] = {
    "social.namesOf": answer(list_names, reads="always"),
    "social.thingsByName": answer(things_by_name, reads="always"),
    "social.setPrivateName": acting(set_private_name, lock="social.about"),
}






def profile_fields(options: Mapping[str, JsonValue]) -> dict[str, JsonValue]:
    """Return the fields that a call sets, None for what it takes back. Raises ``ApiError``."""
    fields: dict[str, JsonValue] = {}
    for key, read in (("name", profile_name), ("description", _description), ("image", _image)):
        if key in options:
            value = options[key]
            fields[key] = None if value is None else read(value)
    if not fields:
        raise ApiError("usage", N_("Give a name, a description or an image."))
    return fields


def profile_name(given: JsonValue) -> str:
    """Return a name as it is published. Raises ``ApiError``."""
    name = " ".join(given.split()) if isinstance(given, str) else ""
    if not name.isprintable() or not 0 < len(name) <= NAME_CHARACTERS_MAX:
        raise ApiError(
            "usage",
            N_(
                "A name must have 1 to {most} characters, all of them visible.",
                most=NAME_CHARACTERS_MAX,
            ),
        )
    return name


def _description(given: JsonValue) -> str:
    if not isinstance(given, str) or not given.strip():
        raise ApiError("usage", N_("The description must be text."), N_("Use null to remove it."))
    return given.strip()


def _image(given: JsonValue) -> JsonValue:
    """Return a picture as it is published: the blob's id, or an object that says more of it."""
    if not is_blob_id(link_of(given)):
        raise ApiError(
            "usage",
            N_("{id} is not the id of a blob.", id=repr(given)),
            N_("Expected format: &…=.sha256"),
        )
    if not isinstance(given, dict):
        return given
    for key, value in given.items():
        kind = IMAGE_MEMBERS.get(key)
        if kind is None or not isinstance(value, kind) or isinstance(value, bool):
            raise ApiError(
                "usage",
                N_("Invalid value in the image: {key}: {value}.", key=key, value=repr(value)),
            )
    return given
