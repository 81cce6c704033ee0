"""Suggestions for ``@``, ``#`` and ``:`` in any composer: people, channels and emoji.

``static/suggest.js`` posts the word at the cursor to ``/suggest``. It is sent in a form, never in a
URL, because it may be part of a private text. Nothing is stored, and no picture is requested from
other peers.

A person's *face* is the name and picture that the owner sees. That name may be the owner's private
one, or be known only in a private circle. So it is the suggestion's label, but what is inserted is
a name that all readers of the text may know. The owner *knows* those whom they follow, and the
members of their circles and groups.
"""

import asyncio
from collections.abc import Iterator
from contextlib import suppress
from itertools import islice, pairwise
from urllib.parse import quote

import msgspec

from lichen.appkit.member_names import member_faces
from lichen.apps.social.queries.channels import channels_beginning, shown_channels
from lichen.apps.social.search.people import people_called
from lichen.feed.circles import Circle
from lichen.feed.message import FeedId
from lichen.people import suggestions
from lichen.people.circle_names import shared_names
from lichen.people.mentions import resolve
from lichen.people.names import mention_label
from lichen.people.namesakes import distinct_name
from lichen.people.revealing import mention_link
from lichen.people.rules import NAME_CHARACTERS_MAX
from lichen.sdk import network_of
from lichen.sdk.web import Answer, Sent, Visit, feed_of, segment_of
from lichen.text.emoji import emoji_beginning
from lichen.text.lines import clean_line
from lichen.text.markdown import links_in

SUGGESTIONS_MAX = 6
"""This many fit above a phone's keyboard."""
PRESENT_MAX = 200
"""The most people on the page who are suggested first: more than a thread shows at once."""
ID_CHARACTERS = 8
"""How much of an id a hint shows, to tell people with one name apart."""


class Suggestion(msgspec.Struct, frozen=True):
    """A suggestion. ``text`` replaces the typed word."""

    text: str
    label: str
    """What the list of suggestions shows."""
    hint: str = ""
    image: str = ""
    plain: str = ""
    """What a chat inserts instead of a link: an ``@Name`` that means nobody else; or empty."""


async def suggest(visit: Visit) -> Answer:
    """Return JSON suggestions for the field ``typed``; ``present`` lists the people on the page.

    With ``chat``, the path of a chat, the text can have the names from those circles that all its
    readers can read.
    """
    typed = clean_line(visit.form.get("typed", ""), NAME_CHARACTERS_MAX)
    find = {"@": _people, "#": _channels, ":": _emoji}.get(typed[:1])
    # These are generators, so their queries run only in the thread below.
    offered = islice(find(visit, typed[1:]) if find else (), SUGGESTIONS_MAX)
    body = await asyncio.to_thread(lambda: msgspec.json.encode(list(offered)))
    return Sent(body, "application/json", {"cache-control": "no-store"})


def _people(visit: Visit, typed: str) -> Iterator[Suggestion]:
    """Yield the people whose name fits what was typed, starting with those on the page."""
    peer = visit.peer
    words = visit.words
    network = network_of(peer, peer.id)
    candidates = suggestions.people_called(peer, peer.id, typed, first=list(_present(visit)))
    if len(candidates) < SUGGESTIONS_MAX and len(typed) > 1:
        # Fill up from the search index. For somebody who has moved, the new identity comes first.
        called = people_called(peer, peer.id, typed, network=network)
        candidates += [*map(network.preferred, called), *called]
    left_out = {peer.id, *network.hidden}
    # Somebody who uses only private circles is offered no strangers.
    if not visit.has_public_network:
        left_out |= {*candidates} - peer.known()
    feeds = [feed for feed in dict.fromkeys(candidates) if feed not in left_out][:SUGGESTIONS_MAX]
    readers, circle = _chat_of(visit)
    circle_names = shared_names(peer, peer.id, readers) if readers else {}
    faces = member_faces(peer, feeds, circle)
    known = peer.known()
    mentionable = known.union(_present(visit))
    is_chat = bool(readers)
    for feed in feeds:
        face = faces[feed]
        # The public name, unless the person's own is from a circle that all readers can read.
        name = mention_label(peer, peer.id, feed)
        own_name = face.name if face.source == "owner" else face.own_name
        if own_name and own_name in circle_names.get(feed, ()):
            name = own_name.removeprefix("@")
        link = mention_link(name, feed)
        plain = f"@{name}"
        matches = resolve(peer, peer.id, plain, None, mentionable, is_private=is_chat).named
        # The person is known, and cannot be mistaken for anybody, so they need no hint.
        is_clear = (
            feed in known
            and not face.looks_like
            and [(match.name, match.feed) for match in matches] == [(name, feed)]
        )
        # Sending the plain name in this chat would produce exactly the link.
        is_plain = (
            is_clear
            and resolve(peer, peer.id, plain, None, readers or mentionable, is_private=is_chat).text
            == link
        )
        # With ``told_by``, the label already tells the person from a namesake.
        hints = [] if is_clear or face.told_by else [f"{feed[:ID_CHARACTERS]}…"]
        if face.looks_like:
            hints.insert(0, words.gettext("look-alike"))
        if feed not in network.follows and not is_clear and visit.has_public_network:
            hints.append(words.gettext("not followed"))
        if face.name not in {name, None}:
            hints.append(words.gettext("written as @{name}").format(name=name))
        # A generated picture, unless the real one is stored here. A circle's photo is encrypted.
        image = f"/face/{segment_of(feed)}.svg"
        if face.image is not None and peer.blobs.size(face.image) is not None:
            key = f"unbox={quote(face.image_key, safe='')}.boxs&" if face.image_key else ""
            image = f"/blob/{segment_of(face.image)}?{key}preview=face"
        yield Suggestion(
            link,
            distinct_name(feed, face, words) if face.name else name,
            " · ".join(hints),
            image,
            plain if is_plain else "",
        )


def _present(visit: Visit) -> Iterator[FeedId]:
    """Yield the people on the page, whom the field ``present`` lists as segments of paths."""
    for segment in visit.form.get("present", "").split()[:PRESENT_MAX]:
        with suppress(ValueError):
            yield feed_of(segment)


def _chat_of(visit: Visit) -> tuple[set[FeedId], Circle | None]:
    """Return the readers and the circle of the chat whose path is in the field ``chat``.

    That path has ``groups/ROOT`` or ``private/FEED.FEED``. Any other has no readers.
    """
    peer = visit.peer
    segment_after = dict(pairwise(visit.form.get("chat", "").split("/")))
    if "groups" in segment_after:
        for group in peer.groups.all():
            if segment_of(group.root) == segment_after["groups"]:
                circles = (circle for circle in peer.circles.latest() if circle.group == group.id)
                return {peer.id, *group.readers}, next(circles, None)
    with suppress(KeyError, ValueError):
        return {peer.id, *map(feed_of, segment_after["private"].split("."))}, None
    return set(), None


def _channels(visit: Visit, typed: str) -> Iterator[Suggestion]:
    if not visit.has_public_network:
        return
    peer = visit.peer
    for channel in shown_channels(peer, network_of(peer, peer.id), channels_beginning(peer, typed)):
        tag = f"#{channel.name}"
        # A stranger's channel name may parse as something else in a text.
        if tag.isprintable() and [link.target.to for link in links_in(tag)] == [channel.name]:
            yield Suggestion(tag, tag)


def _emoji(_visit: Visit, typed: str) -> Iterator[Suggestion]:
    for emoji, name in emoji_beginning(typed).items():
        yield Suggestion(emoji, emoji, f":{name}:")
