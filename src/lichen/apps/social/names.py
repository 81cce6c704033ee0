"""Methods that look up and publish names and profiles."""

import asyncio

from msgspec import UNSET

from lichen.appkit.member_names import names_within, private_circle_of
from lichen.appkit.successors import old_identities
from lichen.apps.social import api
from lichen.apps.social.publish import check_id, folded, publish
from lichen.feed.canonical import JsonValue
from lichen.feed.refs import is_blob_id, is_feed_id, is_link
from lichen.people import names as known_names
from lichen.people.abouts import encode_name, encode_profile
from lichen.people.faces import lookalikes
from lichen.people.names import ranked_names
from lichen.people.rules import NAME_CHARACTERS_MAX, Name
from lichen.people.suggestions import KNOWN_MAX, people_named
from lichen.people.view import NamesView, PrivateNamesView
from lichen.sdk import ApiError, Peer, Published, check_limit, link_of, message_json, network_of
from lichen.text.search_keys import search_key, word_filter
from lichen.words import N_

NAMES_ASKED_MAX = 1000
NAMES_MAX = 30
"""The most names listed for one subject, highest ranked first."""
USERS_MAX = 12
"""The most users listed for one name, nearest first."""
IMAGE_MEMBERS = {"link": str, "type": str, "size": int, "width": int, "height": int}
"""The allowed members of an image object, with their types."""


async def all_names(peer: Peer, subject: str) -> list[Name]:
    """Return the names of a subject, starting with the one that is shown."""
    await peer.folded(NamesView.name)
    network = await asyncio.to_thread(network_of, peer, peer.id)
    found = await asyncio.to_thread(ranked_names, peer, network, [subject], is_complete=True)
    return found[subject][:NAMES_MAX]


async def get_name(peer: Peer, request: api.GetName) -> str | None:
    """Return the name of one subject."""
    subject = parse_subject(request.id)
    await folded(peer)
    return known_names.names_of(peer, peer.id, [subject]).get(subject)


async def get_names(peer: Peer, request: api.GetNames) -> dict[str, str]:
    """Return the names of several subjects."""
    if len(request.ids) > NAMES_ASKED_MAX:
        message = N_(
            "{method} takes a list of at most {most} ids.", method="names", most=NAMES_ASKED_MAX
        )
        raise ApiError("usage", message)
    wanted = [ref for ref in request.ids if isinstance(ref, str) and is_link(ref)]
    await folded(peer)
    if request.within:
        await peer.circles.folded()
    if request.given:
        circle = await asyncio.to_thread(private_circle_of, peer, request.within or "")
        given = await asyncio.to_thread(peer.circles.names_in, circle) if circle else {}
        return {ref: given[ref] for ref in wanted if is_feed_id(ref) and ref in given}
    names = dict(known_names.names_of(peer, peer.id, wanted))
    if request.within:
        feeds = {ref for ref in wanted if is_feed_id(ref)}
        names.update((await asyncio.to_thread(names_within, peer, feeds, request.within)).items())
    return names


async def list_names(peer: Peer, request: api.NamesOf) -> api.SubjectNames:
    """Return who uses which name for a subject."""
    subject = parse_subject(request.id)
    names = [
        api.UsedName(name.text, name.source, len(name.by), [*name.by[:USERS_MAX]])
        for name in await all_names(peer, subject)
    ]
    twins = (
        await asyncio.to_thread(lookalikes, peer, peer.id, subject) if is_feed_id(subject) else []
    )
    return api.SubjectNames(subject, names, [twin.feed for twin in twins])


async def feeds_by_name(peer: Peer, request: api.FeedsByName) -> list[api.Named]:
    """Return the feeds known by a name."""
    most = known_names.NAMESAKES_MAX
    limit = most if request.limit is None else check_limit(request.limit, most)
    await folded(peer)
    if request.closest:
        return (await asyncio.to_thread(_closest, peer, request.name))[:limit]
    found = known_names.feeds_named(peer, peer.id, request.name, after=request.after, limit=limit)
    return [api.Named(*each) for each in found.items()]


def _closest(peer: Peer, name: str) -> list[api.Named]:
    named = known_names.feeds_named(peer, peer.id, name)
    network = network_of(peer, peer.id)
    found = people_named(peer, peer.id, name)
    old = old_identities(peer, [*named, *(each.feed for each in found)])
    first = [
        api.Named(
            each.feed,
            named.pop(each.feed, each.face.name or ""),
            is_followed=each.feed in network.follows,
            is_similar=not each.is_exact,
            is_contact=each.is_contact,
            moved_to=new if (new := network.preferred(each.feed)) != each.feed else "",
            is_old=each.feed in old,
        )
        for each in found
    ]
    return first + [api.Named(feed, text, is_old=feed in old) for feed, text in named.items()]


async def follows_by_name(peer: Peer, request: api.FollowsByName) -> list[api.Named]:
    """Return the followed people whose name contains some words."""
    await folded(peer, "contacts")
    return await asyncio.to_thread(_follows_with, peer, request.name)


def _follows_with(peer: Peer, typed: str) -> list[api.Named]:
    """Return the matches by name, but "Ann Lee" before "Joanna" for "ann"."""
    network = network_of(peer, peer.id)
    words = search_key(typed).split()
    has_words = word_filter(typed)
    follows = sorted(network.follows - network.hidden)[:KNOWN_MAX] if words else []
    found = []
    for feed, name in known_names.names_of(peer, peer.id, follows).items():
        if has_words(name):
            plain = search_key(name)
            found.append((f" {words[0]}" not in f" {plain}", plain, feed, name))
    return [api.Named(feed, name) for *_, feed, name in sorted(found)]


async def things_by_name(peer: Peer, request: api.ThingsByName) -> list[api.Named]:
    """Return the messages and blobs known by a name."""
    await peer.folded(NamesView.name)
    found = await asyncio.to_thread(known_names.things_named, peer, peer.id, request.name)
    return [api.Named(*each) for each in found.items()]


async def set_name(peer: Peer, request: api.SetName) -> Published:
    """Publish a name for a subject. Raises ApiError."""
    subject = parse_subject(request.id)
    name = _name(request.name)
    await folded(peer)
    is_already = known_names.own_name_for(peer, peer.id, subject) == name
    return await publish(peer, encode_name(subject, name), request, is_already=is_already)


async def introduce(peer: Peer, request: api.Introduce) -> None:
    """Name the owner, in public only if their present name is. Raises ApiError."""
    await folded(peer)
    if known_names.own_name_for(peer, peer.id, peer.id):
        await set_name(peer, api.SetName(peer.id, request.name))
    else:
        await peer.public_network.keep_name(_name(request.name))


async def set_profile(peer: Peer, request: api.SetProfile) -> Published:
    """Publish the fields of a profile that have changed. Raises ApiError."""
    subject = peer.id if request.id is UNSET else parse_subject(request.id)
    wanted = _profile_fields(request)
    await folded(peer)
    current = known_names.own_fields_for(peer, peer.id, subject)
    changed = {
        key: value
        for key, value in wanted.items()
        if current.get(key) != (link_of(value) if key == "image" else value)
    }
    content = encode_profile(subject, changed or wanted)
    return await publish(peer, content, request, is_already=not changed)


async def set_private_name(peer: Peer, request: api.SetPrivateName) -> Published:
    """Set or remove a private name. Raises ApiError."""
    subject = parse_subject(request.id)
    if subject == peer.id:
        raise ApiError("usage", N_("Your own name is always public."))
    name = None if request.name is None else _name(request.name)
    content: dict[str, JsonValue] = {**encode_profile(subject, {"name": name}), "recps": [peer.id]}
    await peer.private.folded(PrivateNamesView.name)
    is_already = peer.private_names().get(subject) == name
    if is_already or request.dry_run:
        return Published(already=is_already, content=content)
    stored = await peer.private.publish(content, ())
    await peer.private.folded(PrivateNamesView.name)
    return Published(message_json(peer, stored))


def parse_subject(given: str | None) -> str:
    """Return the id of a feed, message or blob. Raises ApiError."""
    return check_id(given, is_link, N_("feed or message"))


def _profile_fields(request: api.SetProfile) -> dict[str, JsonValue]:
    """Return the fields that a request sets, None for those it removes. Raises ApiError.

    This is stricter than parsing, so that every client can read what is published.
    """
    fields: dict[str, JsonValue] = {}
    for key, check in (("name", _name), ("description", _description), ("image", _image)):
        if (value := getattr(request, key)) is not UNSET:
            fields[key] = None if value is None else check(value)
    if not fields:
        raise ApiError("usage", N_("Give a name, a description or an image."))
    return fields


def _name(given: str) -> str:
    """Return a name with normalized white space. Raises ApiError."""
    name = " ".join(given.split())
    if not name.isprintable() or not 0 < len(name) <= NAME_CHARACTERS_MAX:
        most = NAME_CHARACTERS_MAX
        words = N_("A name must have 1 to {most} characters, all of them visible.", most=most)
        raise ApiError("usage", words)
    return name


def _description(given: str) -> str:
    if not given.strip():
        raise ApiError("usage", N_("The description must be text."), N_("Use null to remove it."))
    return given.strip()


def _image(given: JsonValue) -> JsonValue:
    """Check an image: a blob id, or an object that describes the blob."""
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
            words = N_("Invalid value in the image: {key}: {value}.", key=key, value=repr(value))
            raise ApiError("usage", words)
    return given
