"""Suggestions for ``@``, ``#`` and ``:`` in any composer.

The word is sent in a form, never in a URL, because it may be part of a private text. Nothing is
stored, and no picture is requested from other peers.
"""

import asyncio
from collections.abc import Iterator
from contextlib import suppress
from itertools import islice
from urllib.parse import quote

import msgspec

from lichen.appkit.member_names import member_faces
from lichen.apps.social.queries.channels import shown_channels
from lichen.apps.social.search.people import channels_beginning, people_called
from lichen.feed.circles import Circle
from lichen.feed.message import FeedId
from lichen.people import suggestions
from lichen.people.mentions import resolve
from lichen.people.names import mention_label
from lichen.people.namesakes import distinct_name
from lichen.people.revealing import mention_link
from lichen.people.rules import NAME_CHARACTERS_MAX
from lichen.sdk import Face, network_of
from lichen.sdk.web import Answer, Sent, Visit, feed_of, segment_of
from lichen.text.emoji import emoji_beginning
from lichen.text.lines import clean_line
from lichen.text.markdown import links_in

SUGGESTIONS_MAX = 6
"""This many fit above a phone's keyboard."""
PRESENT_MAX = 200
"""The most people on the page who are suggested first: more than a thread shows at once."""
ID_CHARACTERS = 8


class Suggestion(msgspec.Struct, frozen=True):
    """A suggestion. ``text`` replaces the typed word."""

    text: str
    label: str
    hint: str = ""
    image: str = ""
    plain: str = ""
    """What a chat inserts instead: a name that means nobody else."""


async def suggest(visit: Visit) -> Answer:
    """Return JSON suggestions for the field ``typed``; ``present`` lists the people on the page.

    With ``chat``, the path of a chat, the text is encrypted and can have the names that only
    circles know.
    """
    typed = clean_line(visit.form.get("typed", ""), NAME_CHARACTERS_MAX)
    find = {"@": _people, "#": _channels, ":": _emoji}.get(typed[:1])
    fitting = islice(find(visit, typed[1:]) if find else (), SUGGESTIONS_MAX)
    body = await asyncio.to_thread(lambda: msgspec.json.encode(list(fitting)))
    return Sent(body, "application/json", {"cache-control": "no-store"})


def _people(visit: Visit, typed: str) -> Iterator[Suggestion]:
    peer = visit.peer
    words = visit.words
    network = network_of(peer, peer.id)
    found = suggestions.people_called(peer, peer.id, typed, first=list(_present(visit)))
    if len(found) < SUGGESTIONS_MAX and len(typed) > 1:
        called = people_called(peer, peer.id, typed, network=network)
        found += [*map(network.preferred, called), *called]
    left_out = {peer.id, *network.hidden}
    if not visit.has_public_network:
        left_out |= {*found} - peer.known()
    feeds = [feed for feed in dict.fromkeys(found) if feed not in left_out][:SUGGESTIONS_MAX]
    circle = _circle_of_chat(visit)
    seen = member_faces(peer, feeds, circle)
    known = peer.known()
    around = known.union(_present(visit))
    is_chat = "chat" in visit.form
    for feed in feeds:
        face = seen[feed]
        name = mention_label(peer, peer.id, feed)
        if is_chat and (own_name := _name_in_chat(visit, feed, face, circle)):
            name = own_name.removeprefix("@")
        link = mention_link(name, feed)
        plain = f"@{name}"
        is_clear = (
            feed in known
            and not face.looks_like
            and resolve(peer, peer.id, plain, None, around, is_private=is_chat).text == link
        )
        hints = [] if is_clear or face.told_by else [f"{feed[:ID_CHARACTERS]}…"]
        if face.looks_like:
            hints.insert(0, words.gettext("look-alike"))
        if feed not in network.follows and not is_clear and visit.has_public_network:
            hints.append(words.gettext("not followed"))
        if face.name not in {name, None}:
            hints.append(words.gettext("written as @{name}").format(name=name))
        image = f"/face/{segment_of(feed)}.svg"
        if face.image is not None and peer.blobs.size(face.image) is not None:
            key = f"unbox={quote(face.image_key, safe='')}.boxs&" if face.image_key else ""
            image = f"/blob/{segment_of(face.image)}?{key}preview=face"
        yield Suggestion(
            link,
            distinct_name(feed, face, words) if face.name else name,
            " · ".join(hints),
            image,
            plain if is_clear else "",
        )


def _present(visit: Visit) -> Iterator[FeedId]:
    for segment in visit.form.get("present", "").split()[:PRESENT_MAX]:
        with suppress(ValueError):
            yield feed_of(segment)


def _circle_of_chat(visit: Visit) -> Circle | None:
    peer = visit.peer
    segments = visit.form.get("chat", "").split("/")
    for circle in peer.circles.joined() if "groups" in segments else ():
        group = peer.groups.get(circle.group) if circle.group else None
        if group and segment_of(group.root) in segments:
            return circle
    return None


def _name_in_chat(visit: Visit, feed: FeedId, face: Face, circle: Circle | None) -> str | None:
    """Return somebody's own name, which may be from a private circle, if a chat may have it.

    For a person with a public name, everybody in the chat must be in that circle.
    """
    name = face.name if face.source == "owner" else face.own_name
    if not face.public_name or (circle and feed in circle.ever_members):
        return name
    return name if name in visit.peer.given_names([*_present(visit)]).get(feed, ()) else None


def _channels(visit: Visit, typed: str) -> Iterator[Suggestion]:
    if not visit.has_public_network:
        return
    peer = visit.peer
    for each in shown_channels(peer, network_of(peer, peer.id), channels_beginning(peer, typed)):
        tag = f"#{each.name}"
        # A stranger's channel name may parse as something else in a text.
        if tag.isprintable() and [link.target.to for link in links_in(tag)] == [each.name]:
            yield Suggestion(tag, tag)


def _emoji(_visit: Visit, typed: str) -> Iterator[Suggestion]:
    for sign, name in emoji_beginning(typed).items():
        yield Suggestion(sign, sign, f":{name}:")
