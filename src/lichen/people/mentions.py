"""Resolution of ``@Name`` mentions in a draft.

If one person matches, ``@Anna`` becomes the link that other clients write: ``[@Anna](ID)``. If
several match, the writer must choose, unless one is a contact and the others are two hops away. A
name without a match is left as it is. A private name in a link is always replaced, and in a private
text so is a name from a circle that one of its readers cannot read.
"""

import re
from collections.abc import Collection, Mapping

import msgspec

from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId
from lichen.people.acquaintances import NEARBY, Acquaintance, acquaintances
from lichen.people.circle_names import secret_names, shared_names
from lichen.people.names import given_names, names_of, private_names
from lichen.people.records import Records
from lichen.people.rules import NAME_CHARACTERS_MAX, plain_name
from lichen.text.emoji import with_emoji
from lichen.text.lines import clean_line
from lichen.text.markdown import links_in
from lichen.text.names import NameSpan, link_names, places_in, unlink_names

CANDIDATES_MAX = 20
"""Candidates listed for one name, the closest first."""

ID_CHARACTERS = 7
"""Characters of the key that label a mention of somebody without a public name."""

_LINK_TO_FEED = re.compile(r"\]\((@[A-Za-z0-9+/]{43}=\.ed25519)\)")
_MARKUP = re.compile(r"[\[\]\\`<>|]")
"""Characters with which a name could break out of its link."""

Choices = Mapping[str, FeedId | None]
"""Maps a written name to the chosen person; None for nobody."""


class Named(msgspec.Struct, frozen=True):
    """A name in a text, and the ``feed`` that it means; None for nobody or while ``is_open``.

    ``fits`` are the candidates, closest first. While it is open, the writer must choose one.
    """

    name: str
    feed: FeedId | None
    fits: tuple[Acquaintance, ...] = ()
    is_open: bool = False

    @property
    def has_choice(self) -> bool:
        """Return whether the writer has something to choose."""
        return self.is_open or len(self.fits) > 1

    def to_json(self) -> dict[str, JsonValue]:
        """Return the JSON form."""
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
    """A text ready to publish, the names found in it, and those without a match."""

    text: str
    named: tuple[Named, ...] = ()
    unknown: tuple[str, ...] = ()

    @property
    def open_names(self) -> tuple[Named, ...]:
        """Return the names for which somebody has to be chosen."""
        return tuple(each for each in self.named if each.is_open)


def describe_names(said: Resolved) -> tuple[list[JsonValue], list[str]]:
    """Return the names in a text for the result of a dry run: the known and the unknown ones."""
    return [each.to_json() for each in said.named], list(said.unknown)


def resolve(
    store: Records,
    viewer: FeedId,
    text: str,
    choices: Choices | None = None,
    writers: Collection[FeedId] = (),
    *,
    is_private: bool = False,
) -> Resolved:
    """Link the unambiguous names in a text to the people they mean.

    ``choices`` override the lookup. ``writers`` are the people in the thread or conversation.
    In a text that ``is_private``, they are its readers, and names in circles count too.
    """
    places = places_in(text)
    readers = {viewer, *writers} if is_private else set()
    if not places:
        return Resolved(without_private_names(store, viewer, text, readers))
    chosen = {name_key(name): feed for name, feed in (choices or {}).items()}
    written = {text[place.start + 1 : end] for place in places for end in place.ends}
    present = {*writers, *_bearers_of_secrets(store, viewer, written, readers)}
    known = acquaintances(store, viewer, written, present, is_private=is_private)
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
    linked = without_private_names(store, viewer, link_names(text, links), readers)
    return Resolved(linked, tuple(named.values()), tuple(unknown))


def _bearers_of_secrets(
    store: Records, viewer: FeedId, written: Collection[str], readers: Collection[FeedId]
) -> set[FeedId]:
    """Return those whose written name a reader must not learn. Only a mention can replace it."""
    if not readers:
        return set()
    keys = {*map(name_key, written)}
    given = given_names(store, viewer)
    called = {feed: its for feed, names in given.items() if (its := keys & {*map(name_key, names)})}
    secret = secret_names(store, viewer, readers) if called else {}
    return {feed for feed, its in called.items() if its & secret.get(feed, set())}


def without_private_names(
    store: Records, viewer: FeedId, text: str, readers: Collection[FeedId] = ()
) -> str:
    """Replace the viewer's private names in the mentions of a text with public ones.

    With the ``readers`` of a private text, also replace the names in circles that one of them must
    not learn, and prefer a name in a circle that all of them can read.
    """
    if "](@" not in text:
        return text
    private = private_names(store, viewer)
    secret = secret_names(store, viewer, readers) if readers else {}
    pieces = []
    done = 0
    for link in _LINK_TO_FEED.finditer(text):
        feed = FeedId(link[1])
        end = link.start()
        withheld = secret.get(feed, set()) | ({_bare(private[feed])} if feed in private else set())
        # A name may contain brackets, and each of its characters may be escaped.
        near = range(max(done, end - 2 * (NAME_CHARACTERS_MAX + 1)), end) if withheld else ()
        for start in (at + 2 for at in near if text.startswith("[@", at)):
            if _bare(text[start:end]) in withheld:
                name = _name_for(store, viewer, feed, readers)
                pieces += [text[done:start], _MARKUP.sub("", name) or feed[1 : ID_CHARACTERS + 1]]
                done = end
                break
    return "".join([*pieces, text[done:]])


def _name_for(store: Records, viewer: FeedId, feed: FeedId, readers: Collection[FeedId]) -> str:
    public = names_of(store, viewer, [feed], is_public=True).get(feed, "")
    shared = shared_names(store, viewer, readers).get(feed) if readers else None
    return shared[0] if shared and (feed in readers or not public) else public


def was_typed_as(store: Records, viewer: FeedId, sent: str, typed: str) -> bool:
    """Return whether ``typed`` became ``sent`` through links, public names and emoji."""
    private = private_names(store, viewer)
    meant = {private[feed]: feed for feed in _LINK_TO_FEED.findall(sent) if feed in private}
    texts = {typed}
    if meant:
        named = [feed for feed in meant.values() if f"[{feed[: ID_CHARACTERS + 1]}]" not in sent]
        texts.add(resolve(store, viewer, typed, meant, named, is_private=True).text)
    return unlink_names(sent) in map(unlink_names, [*texts, *map(with_emoji, texts)])


def _bare(name: str) -> str:
    """Normalize a name as for lookup, without Markdown escapes."""
    return plain_name(clean_line(name.replace("\\", ""), NAME_CHARACTERS_MAX))


def linked_in(text: str) -> list[JsonValue]:
    """Return the ``mentions`` for the people, messages and channels that a text links to.

    Each appears once. Files are omitted, because their mentions carry more fields.
    """
    found: dict[str, JsonValue] = {}
    for link in links_in(text):
        if link.target.kind == "channel":
            found.setdefault(link.href, {"link": link.href})
        elif link.target.kind in {"feed", "message"}:
            name = link.label.removeprefix("@")
            ref = link.target.to
            found.setdefault(ref, {"link": ref, "name": name} if name else {"link": ref})
    return list(found.values())


def _name_at(
    text: str, place: NameSpan, chosen: Choices, known: Mapping[str, tuple[Acquaintance, ...]]
) -> tuple[int, Named] | None:
    """Return the end of the longest name that has a match, and who is meant.

    Only a contact takes a name without a question from others, and only from distant ones. Anybody
    else can be called "Anna thanks", so they compete with the contacts of each shorter name.
    """
    names = {end: text[place.start + 1 : end] for end in place.ends}
    exact = {
        end: {each.feed for each in known.get(name, ()) if each.is_exact}
        for end, name in names.items()
    }
    for end, name in names.items():
        if not exact[end]:
            if name_key(name) in chosen:
                return end, Named(name, chosen[name_key(name)])
            continue
        fits = known[name]
        shorter = [other for other in names if other < end]
        is_contested = False
        if any(each.is_contact and each.is_exact for each in fits):
            rivals = [each for each in fits if each.way != NEARBY]
        else:
            near = [each for at in shorter for each in known.get(names[at], ()) if each.is_contact]
            rivals = list({each.feed: each for each in (*near, *fits)}.values())
            fits = tuple(rivals)
            is_contested = any(name_key(names[at]) in chosen for at in shorter)
        if name_key(name) in chosen:
            feed = chosen[name_key(name)]
            last = next((at for at in (end, *shorter) if feed in exact[at]), end)
            return last, Named(name, feed, fits[:CANDIDATES_MAX])
        is_open = is_contested or len(rivals) > 1
        return end, Named(name, None if is_open else rivals[0].feed, fits[:CANDIDATES_MAX], is_open)
    return None


def name_key(name: str) -> str:
    """Normalize a written name: no ``@``, no case or typography, single spaces."""
    return plain_name(name.removeprefix("@"))
