"""Methods that look up and publish names and profiles. ``service.py`` lists them.

Scuttlebutt has no registry of names. Anybody can name a *subject*, which is a feed, a message or a
blob, in an ``about`` message. ``lichen.people.names`` ranks those names for the owner of this peer:
the owner's own choices first, then names that their follows agree on, then the subject's own.

There are two kinds of name that must not be published. A *private name* is an ``about`` that the
owner encrypts to themselves. And the members of a *private circle* have names that only it can
read.

The arguments of each method are described in ``api.py``. ``folded`` waits briefly until the views
have the newest messages, and ``publish`` signs nothing if it is told ``is_already``.
"""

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
"""The most ids in one call of ``social.names``."""
NAMES_MAX = 30
"""The most names listed for one subject, highest ranked first."""
USERS_MAX = 12
"""The most users listed for one name, nearest first."""
IMAGE_MEMBERS = {"link": str, "type": str, "size": int, "width": int, "height": int}
"""The allowed members of an image object, with their types."""


async def all_names(peer: Peer, subject: str) -> list[Name]:
    """Return up to ``NAMES_MAX`` names of a subject, starting with the one that is shown."""
    await peer.folded(NamesView.name)
    network = await asyncio.to_thread(network_of, peer, peer.id)
    names_by_subject = await asyncio.to_thread(
        ranked_names, peer, network, [subject], is_complete=True
    )
    return names_by_subject[subject][:NAMES_MAX]


async def get_name(peer: Peer, request: api.GetName) -> str | None:
    """Return the name of one subject."""
    subject = parse_subject(request.id)
    await folded(peer)
    return known_names.names_of(peer, peer.id, [subject]).get(subject)


async def get_names(peer: Peer, request: api.GetNames) -> dict[str, str]:
    """Return the names of several subjects; invalid and nameless ones are left out."""
    if len(request.ids) > NAMES_ASKED_MAX:
        message = N_(
            "{method} takes a list of at most {most} ids.", method="names", most=NAMES_ASKED_MAX
        )
        raise ApiError("usage", message)
    subjects = [ref for ref in request.ids if isinstance(ref, str) and is_link(ref)]
    await folded(peer)
    if request.within:
        await peer.circles.folded()
    # Only the names that people gave themselves in that private circle are wanted.
    if request.given:
        circle = await asyncio.to_thread(private_circle_of, peer, request.within or "")
        circle_names = await asyncio.to_thread(peer.circles.names_in, circle) if circle else {}
        return {
            ref: circle_names[ref] for ref in subjects if is_feed_id(ref) and ref in circle_names
        }
    names = dict(known_names.names_of(peer, peer.id, subjects))
    if request.within:
        feeds = {ref for ref in subjects if is_feed_id(ref)}
        names.update((await asyncio.to_thread(names_within, peer, feeds, request.within)).items())
    return names


async def list_names(peer: Peer, request: api.NamesOf) -> api.SubjectNames:
    """Return who uses which name for a subject."""
    subject = parse_subject(request.id)
    names = [
        api.UsedName(name.text, name.source, len(name.by), [*name.by[:USERS_MAX]])
        for name in await all_names(peer, subject)
    ]
    similar = (
        await asyncio.to_thread(lookalikes, peer, peer.id, subject) if is_feed_id(subject) else []
    )
    return api.SubjectNames(subject, names, [lookalike.feed for lookalike in similar])


async def feeds_by_name(peer: Peer, request: api.FeedsByName) -> list[api.Named]:
    """Return the feeds known by a name."""
    most = known_names.NAMESAKES_MAX
    limit = most if request.limit is None else check_limit(request.limit, most)
    await folded(peer)
    if request.closest:
        return (await asyncio.to_thread(_closest, peer, request.name))[:limit]
    names = known_names.feeds_named(peer, peer.id, request.name, after=request.after, limit=limit)
    return [api.Named(feed, name) for feed, name in names.items()]


def _closest(peer: Peer, name: str) -> list[api.Named]:
    """Return who is called ``name``, closest to the owner first, as ``FeedsByName`` describes.

    The feeds with that name which ``people_named`` does not rank come last, by id.
    """
    named = known_names.feeds_named(peer, peer.id, name)
    network = network_of(peer, peer.id)
    people = people_named(peer, peer.id, name)
    old_ids = old_identities(peer, [*named, *(person.feed for person in people)])
    ranked = [
        api.Named(
            person.feed,
            # Popping leaves in ``named`` those who are still to be appended.
            named.pop(person.feed, person.face.name or ""),
            is_followed=person.feed in network.follows,
            is_similar=not person.is_exact,
            is_contact=person.is_contact,
            moved_to=new if (new := network.preferred(person.feed)) != person.feed else "",
            is_old=person.feed in old_ids,
        )
        for person in people
    ]
    return ranked + [api.Named(feed, text, is_old=feed in old_ids) for feed, text in named.items()]


async def follows_by_name(peer: Peer, request: api.FollowsByName) -> list[api.Named]:
    """Return the followed people whose name contains some words."""
    await folded(peer, "contacts")
    return await asyncio.to_thread(_follows_with, peer, request.name)


def _follows_with(peer: Peer, typed: str) -> list[api.Named]:
    """Return the follows whose name has all the typed words, in alphabetical order.

    A name in which the first typed word begins a word comes first: "Ann Lee" before "Joanna".
    """
    network = network_of(peer, peer.id)
    words = search_key(typed).split()
    has_words = word_filter(typed)
    follows = sorted(network.follows - network.hidden)[:KNOWN_MAX] if words else []
    matches = []
    for feed, name in known_names.names_of(peer, peer.id, follows).items():
        if has_words(name):
            name_key = search_key(name)
            is_inside_word = f" {words[0]}" not in f" {name_key}"
            matches.append((is_inside_word, name_key, feed, name))
    return [api.Named(feed, name) for *_, feed, name in sorted(matches)]


async def things_by_name(peer: Peer, request: api.ThingsByName) -> list[api.Named]:
    """Return the messages and blobs known by a name."""
    await peer.folded(NamesView.name)
    names = await asyncio.to_thread(known_names.things_named, peer, peer.id, request.name)
    return [api.Named(subject, name) for subject, name in names.items()]


async def set_name(peer: Peer, request: api.SetName) -> Published:
    """Publish a name for a subject. Raises ApiError."""
    subject = parse_subject(request.id)
    name = _check_name(request.name)
    await folded(peer)
    is_already = known_names.own_name_for(peer, peer.id, subject) == name
    return await publish(peer, encode_name(subject, name), request, is_already=is_already)


async def introduce(peer: Peer, request: api.Introduce) -> None:
    """Name the owner, in public only if their present name is public. Raises ApiError.

    Otherwise the name is kept on this machine and told to their private circles, since somebody who
    uses only those must not publish by accident.
    """
    await folded(peer)
    if known_names.own_name_for(peer, peer.id, peer.id):
        await set_name(peer, api.SetName(peer.id, request.name))
    else:
        await peer.public_network.keep_name(_check_name(request.name))


async def set_profile(peer: Peer, request: api.SetProfile) -> Published:
    """Publish the fields of a profile that have changed. Raises ApiError."""
    subject = peer.id if request.id is UNSET else parse_subject(request.id)
    requested = _profile_fields(request)
    await folded(peer)
    current = known_names.own_fields_for(peer, peer.id, subject)
    # An image may be an object, and is compared by its blob id.
    changed = {
        key: value
        for key, value in requested.items()
        if current.get(key) != (link_of(value) if key == "image" else value)
    }
    # If nothing has changed, nothing is signed, and the result shows all the requested fields.
    content = encode_profile(subject, changed or requested)
    return await publish(peer, content, request, is_already=not changed)


async def set_private_name(peer: Peer, request: api.SetPrivateName) -> Published:
    """Set or remove a private name, in a message that only the owner can read. Raises ApiError."""
    subject = parse_subject(request.id)
    if subject == peer.id:
        raise ApiError("usage", N_("Your own name is always public."))
    name = None if request.name is None else _check_name(request.name)
    content: dict[str, JsonValue] = {**encode_profile(subject, {"name": name}), "recps": [peer.id]}
    await peer.private.folded(PrivateNamesView.name)
    is_already = peer.private_names().get(subject) == name
    if is_already or request.dry_run:
        return Published(already=is_already, content=content)
    stored = await peer.private.publish(content, ())
    # Wait again, so that whatever the caller reads next has the new name.
    await peer.private.folded(PrivateNamesView.name)
    return Published(message_json(peer, stored))


def parse_subject(text: str | None) -> str:
    """Return the id of a feed, message or blob. Raises ApiError."""
    return check_id(text, is_link, N_("feed or message"))


def _profile_fields(request: api.SetProfile) -> dict[str, JsonValue]:
    """Return the fields that a request sets, None for those it removes. Raises ApiError.

    This is stricter than parsing, so that every client can read what is published.
    """
    fields: dict[str, JsonValue] = {}
    for key, check in (
        ("name", _check_name),
        ("description", _check_description),
        ("image", _check_image),
    ):
        if (value := getattr(request, key)) is not UNSET:
            fields[key] = None if value is None else check(value)
    if not fields:
        raise ApiError("usage", N_("Give a name, a description or an image."))
    return fields


def _check_name(text: str) -> str:
    """Return a name with normalized white space. Raises ApiError."""
    name = " ".join(text.split())
    if not name.isprintable() or not 0 < len(name) <= NAME_CHARACTERS_MAX:
        most = NAME_CHARACTERS_MAX
        message = N_("A name must have 1 to {most} characters, all of them visible.", most=most)
        raise ApiError("usage", message)
    return name


def _check_description(text: str) -> str:
    if not text.strip():
        raise ApiError("usage", N_("The description must be text."), N_("Use null to remove it."))
    return text.strip()


def _check_image(image: JsonValue) -> JsonValue:
    """Return an image if it is valid: a blob id, or an object that describes the blob."""
    if not is_blob_id(link_of(image)):
        raise ApiError(
            "usage",
            N_("{id} is not the id of a blob.", id=repr(image)),
            N_("Expected format: &…=.sha256"),
        )
    if not isinstance(image, dict):
        return image
    for key, value in image.items():
        expected_type = IMAGE_MEMBERS.get(key)
        # A bool is an int to Python, but is no size.
        if expected_type is None or not isinstance(value, expected_type) or isinstance(value, bool):
            message = N_("Invalid value in the image: {key}: {value}.", key=key, value=repr(value))
            raise ApiError("usage", message)
    return image
