"""Names in a text that is about to be said, and who is meant by them.

Where one person fits, ``@Anna`` becomes the link that other clients write: ``[@Anna](ID)``. Where
several do, nothing is guessed: the writer chooses. A name that nobody has stays as it is. A private
name never stays in such a link: the public one takes its place.
"""

import re
from collections.abc import Collection, Mapping

import msgspec

from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId
from lichen.people.acquaintances import Acquaintance, acquaintances
from lichen.people.names import names_of, private_names
from lichen.people.rules import NAME_CHARACTERS_MAX, plain_name
from lichen.store.records import Records
from lichen.text.emoji import with_emoji
from lichen.text.lines import clean_line
from lichen.text.names import Place, link_names, places_in, unlink_names
from lichen.text.reading import links_in

CANDIDATES_MAX = 20
"""People who are listed for one name, the nearest."""

ID_CHARACTERS = 7
"""Characters of a key that stand in a mention of somebody without a public name."""

_LINK_TO_FEED = re.compile(r"\]\((@[A-Za-z0-9+/]{43}=\.ed25519)\)")
_MARKUP = re.compile(r"[\[\]\\`<>|]")
"""Signs with which a name could end its link."""

Choices = Mapping[str, FeedId | None]
"""A written name to who is meant by it; None for nobody."""


class Named(msgspec.Struct, frozen=True):
    """A name in a text. ``feed`` is who is meant: None for nobody, or while it is ``is_open``.

    ``fits`` are those who are known by it, the nearest first. The writer has to choose among them
    as long as it is open.
    """

    name: str
    feed: FeedId | None
    fits: tuple[Acquaintance, ...] = ()
    is_open: bool = False

    @property
    def has_choice(self) -> bool:
        """Return whether several people fit."""
        return len(self.fits) > 1

    def to_json(self) -> dict[str, JsonValue]:
        """Return what programs get to know."""
        return {
            "name": self.name,
            "id": self.feed,
            "isOpen": self.is_open,
            "candidates": [
                {
                    "id": each.feed,
                    "name": each.face.name,
                    "image": each.face.image,
                    "known": each.way,
                    "by": list(each.by),
                }
                for each in self.fits
            ],
        }


class Resolved(msgspec.Struct, frozen=True):
    """A text as it is to be said, the names found in it, and those that nobody has."""

    text: str
    named: tuple[Named, ...] = ()
    unknown: tuple[str, ...] = ()

    @property
    def open_names(self) -> tuple[Named, ...]:
        """Return the names for which somebody has to be chosen."""
        return tuple(each for each in self.named if each.is_open)


def resolve(
    store: Records,
    viewer: FeedId,
    text: str,
    choices: Choices | None = None,
    writers: Collection[FeedId] = (),
) -> Resolved:
    """Return a text with links to the people whom it names, as far as it is clear who is meant.

    ``choices`` go before what the viewer knows. ``writers``: who is in the thread or conversation.
    """
    places = places_in(text)
    if not places:
        return Resolved(without_private_names(store, viewer, text))
    chosen = {name_key(name): feed for name, feed in (choices or {}).items()}
    written = {text[place.start + 1 : end] for place in places for end in place.ends}
    known = acquaintances(store, viewer, written, writers)
    named: dict[str, Named] = {}
    unknown: dict[str, None] = {}
    links = []
    done = 0
    for place in places:
        if place.start < done:
            continue  # an @ inside of the name before it
        found = _name_at(text, place, chosen, known)
        if found is None:
            unknown[text[place.start + 1 : place.ends[-1]]] = None
            continue
        end, person = found
        named.setdefault(name_key(person.name), person)
        done = end
        if person.feed is not None:
            links.append((place.start, end, person.feed))
    said = without_private_names(store, viewer, link_names(text, links))
    return Resolved(said, tuple(named.values()), tuple(unknown))


def without_private_names(store: Records, viewer: FeedId, text: str) -> str:
    """Return a text in which no mention calls somebody by the viewer's private name for them."""
    private = private_names(store, viewer) if "](@" in text else {}
    pieces, done = [], 0
    for link in _LINK_TO_FEED.finditer(text):
        feed, end = link[1], link.start()
        # A name may hold brackets, and each of its signs may be escaped.
        near = range(max(done, end - 2 * (NAME_CHARACTERS_MAX + 1)), end) if feed in private else ()
        for start in (at + 2 for at in near if text.startswith("[@", at)):
            if _bare(text[start:end]) == _bare(private[feed]):
                name = names_of(store, viewer, [feed], is_public=True).get(feed, "")
                pieces += [text[done:start], _MARKUP.sub("", name) or feed[1 : ID_CHARACTERS + 1]]
                done = end
                break
    return "".join([*pieces, text[done:]])


def was_typed_as(store: Records, viewer: FeedId, sent: str, typed: str) -> bool:
    """Tell whether a typed text became this one, with its links, public names and emoji."""
    private = private_names(store, viewer)
    meant = {private[feed]: feed for feed in _LINK_TO_FEED.findall(sent) if feed in private}
    texts = {typed, resolve(store, viewer, typed, meant).text} if meant else {typed}
    return unlink_names(sent) in map(unlink_names, [*texts, *map(with_emoji, texts)])


def _bare(name: str) -> str:
    """Return a name as it is compared when it is looked up, and without Markdown's escapes."""
    return plain_name(clean_line(name.replace("\\", ""), NAME_CHARACTERS_MAX))


def linked_in(text: str) -> list[JsonValue]:
    """Return what the ``mentions`` of a message say of the people, messages and channels it links.

    Each stands there once. Files are another matter: more is known of them.
    """
    found: dict[str, JsonValue] = {}
    for link in links_in(text):
        if link.target.kind == "channel":
            found.setdefault(link.href, {"link": link.href})
        elif link.target.kind in {"feed", "message"}:
            name, ref = link.label.removeprefix("@"), link.target.to
            found.setdefault(ref, {"link": ref, "name": name} if name else {"link": ref})
    return list(found.values())


def _name_at(
    text: str, place: Place, chosen: Choices, known: Mapping[str, tuple[Acquaintance, ...]]
) -> tuple[int, Named] | None:
    """Return where the longest name ends that somebody has, and who is meant."""
    for end in place.ends:
        name = text[place.start + 1 : end]
        fits = known.get(name, ())
        if name_key(name) in chosen:
            return end, Named(name, chosen[name_key(name)], fits[:CANDIDATES_MAX])
        if fits:
            is_open = len(fits) > 1
            feed = None if is_open else fits[0].feed
            return end, Named(name, feed, fits[:CANDIDATES_MAX], is_open)
    return None


def name_key(name: str) -> str:
    """Return by what a written name is compared: without the ``@``, capitals and wide spaces."""
    return " ".join(name.removeprefix("@").split()).casefold()
