"""Resolution of ``@Name`` mentions in a draft, before it is previewed or published.

If one person matches, ``@Anna`` becomes the link that other clients write: ``[@Anna](ID)``. If
several match, the name is *open*, and the writer (``viewer``) must choose. The exception is a
*contact* (somebody whom the writer follows or gave that name) whose only rivals are ``NEARBY``:
neither followed, named nor in the conversation. A name without a match is left as it is.
``acquaintances.py`` finds the candidates.

A name can have several words, so it is not known where it ends: "@Anna Berg said" may mean "Anna
Berg said", "Anna Berg" or "Anna". A ``NameSpan`` has these possible ends, the longest first.

A link must not reveal a name. The writer's *private name* for a person is always replaced in it. In
a private text, so is a name that somebody gave in a private circle which one of the readers cannot
read. For public texts, ``revealing.py`` asks about those.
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
        """Return whether the writer must choose, or could pick another than the assumed person."""
        return self.is_open or len(self.fits) > 1

    def to_json(self) -> dict[str, JsonValue]:
        """Return the JSON form."""
        return {
            "name": self.name,
            "id": self.feed,
            "isOpen": self.is_open,
            "candidates": [
                {
                    "id": candidate.feed,
                    "name": candidate.face.name,
                    "image": candidate.face.image,
                    "known": candidate.way,
                    "by": list(candidate.by),
                }
                for candidate in self.fits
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
        return tuple(named for named in self.named if named.is_open)


def describe_names(resolved: Resolved) -> tuple[list[JsonValue], list[str]]:
    """Return the names in a text for the result of a dry run: the known and the unknown ones."""
    return [named.to_json() for named in resolved.named], list(resolved.unknown)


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
    spans = places_in(text)
    readers = {viewer, *writers} if is_private else set()
    if not spans:
        return Resolved(without_private_names(store, viewer, text, readers))
    chosen = {name_key(name): feed for name, feed in (choices or {}).items()}
    written = {text[span.start + 1 : end] for span in spans for end in span.ends}
    present = {*writers, *_bearers_of_secrets(store, viewer, written, readers)}
    known = acquaintances(store, viewer, written, present, is_private=is_private)
    if is_private and (unmatched := written - known.keys()):
        # Only as a last resort, so that other members do not compete with a reader of that name.
        members = given_names(store, viewer).keys()
        known |= acquaintances(store, viewer, unmatched, members, is_private=True)
    named: dict[str, Named] = {}
    # A dictionary serves as a set that keeps the order.
    unknown: dict[str, None] = {}
    links = []
    consumed_to = 0
    for span in spans:
        if span.start < consumed_to:
            continue  # an @ inside of the name before it
        match = _match_at(text, span, chosen, known)
        if match is None:
            unknown[text[span.start + 1 : span.ends[-1]]] = None
            continue
        end, person = match
        named.setdefault(name_key(person.name), person)
        consumed_to = end
        if person.feed is not None:
            links.append((span.start, end, person.feed))
    linked = without_private_names(store, viewer, link_names(text, links), readers)
    return Resolved(linked, tuple(named.values()), tuple(unknown))


def _bearers_of_secrets(
    store: Records, viewer: FeedId, written: Collection[str], readers: Collection[FeedId]
) -> set[FeedId]:
    """Return the people for whom the text has a circle's name that a reader must not learn.

    Only the label of a link can be replaced, so they must become candidates even if they are not in
    the conversation.
    """
    if not readers:
        return set()
    written_keys = {*map(name_key, written)}
    keys_by_feed = {
        feed: keys
        for feed, names in given_names(store, viewer).items()
        if (keys := written_keys & {*map(name_key, names)})
    }
    secret = secret_names(store, viewer, readers) if keys_by_feed else {}
    return {feed for feed, keys in keys_by_feed.items() if keys & secret.get(feed, set())}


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
    copied_to = 0
    for link in _LINK_TO_FEED.finditer(text):
        feed = FeedId(link[1])
        end = link.start()
        withheld = secret.get(feed, set()) | ({_bare(private[feed])} if feed in private else set())
        if not withheld:
            continue
        # A name may contain brackets, so each "[@" before the link's end may begin its label. It
        # can be twice as long as a name, because each character may be escaped.
        earliest = max(copied_to, end - 2 * (NAME_CHARACTERS_MAX + 1))
        for start in (at + 2 for at in range(earliest, end) if text.startswith("[@", at)):
            if _bare(text[start:end]) in withheld:
                name = _safe_name(store, viewer, feed, readers)
                label = _MARKUP.sub("", name) or feed[1 : ID_CHARACTERS + 1]
                pieces += [text[copied_to:start], label]
                copied_to = end
                break
    return "".join([*pieces, text[copied_to:]])


def _safe_name(store: Records, viewer: FeedId, feed: FeedId, readers: Collection[FeedId]) -> str:
    """Return a name for a feed that all readers may learn; "" if there is none.

    A name from a shared circle is preferred for a reader, and for somebody without a public name.
    """
    public = names_of(store, viewer, [feed], is_public=True).get(feed, "")
    shared = shared_names(store, viewer, readers).get(feed) if readers else None
    return shared[0] if shared and (feed in readers or not public) else public


def was_typed_as(store: Records, viewer: FeedId, sent: str, typed: str) -> bool:
    """Return whether ``typed`` became ``sent`` through links, public names and emoji.

    A chat recognises by this that a form which is submitted again has been sent already.
    """
    private = private_names(store, viewer)
    meant = {private[feed]: feed for feed in _LINK_TO_FEED.findall(sent) if feed in private}
    texts = {typed}
    # Private names were replaced on sending, so resolve the text again with the people who were
    # linked. Those whose label is no short id count as readers, who get their name from a circle.
    if meant:
        named = [feed for feed in meant.values() if f"[{feed[: ID_CHARACTERS + 1]}]" not in sent]
        texts.add(resolve(store, viewer, typed, meant, named, is_private=True).text)
    return unlink_names(sent) in map(unlink_names, [*texts, *map(with_emoji, texts)])


def _bare(name: str) -> str:
    """Normalise a name as for lookup, without Markdown escapes."""
    return plain_name(clean_line(name.replace("\\", ""), NAME_CHARACTERS_MAX))


def linked_in(text: str) -> list[JsonValue]:
    """Return the ``mentions`` for the people, messages and channels that a text links to.

    Each appears once. Files are omitted, because their mentions carry more fields.
    """
    mentions: dict[str, JsonValue] = {}
    for link in links_in(text):
        if link.target.kind == "channel":
            mentions.setdefault(link.href, {"link": link.href})
        elif link.target.kind in {"feed", "message"}:
            name = link.label.removeprefix("@")
            ref = link.target.to
            mentions.setdefault(ref, {"link": ref, "name": name} if name else {"link": ref})
    return list(mentions.values())


def _match_at(
    text: str, span: NameSpan, chosen: Choices, known: Mapping[str, tuple[Acquaintance, ...]]
) -> tuple[int, Named] | None:
    """Return the end of the longest name that has a match, and who is meant; None if none has.

    A name matches if somebody has it exactly, or the writer has made a choice for it. A contact who
    has it wins without a question over ``NEARBY`` people. If no contact has it, its bearers compete
    with the contacts of each shorter name: anybody could call themselves "Anna thanks", to get the
    mention in "@Anna thanks".
    """
    names = {end: text[span.start + 1 : end] for end in span.ends}
    exact = {
        end: {candidate.feed for candidate in known.get(name, ()) if candidate.is_exact}
        for end, name in names.items()
    }
    for end, name in names.items():
        if not exact[end]:
            if name_key(name) in chosen:
                return end, Named(name, chosen[name_key(name)])
            continue
        fits = known[name]
        shorter_ends = [other for other in names if other < end]
        is_contested = False
        # A contact is ``NEARBY`` if the writer has taken back the name that they gave. Such a
        # person competes like anybody else.
        if any(fit.is_contact and fit.is_exact and fit.way != NEARBY for fit in fits):
            rivals = [fit for fit in fits if fit.way != NEARBY]
        else:
            contacts = [
                fit for at in shorter_ends for fit in known.get(names[at], ()) if fit.is_contact
            ]
            rivals = list({fit.feed: fit for fit in (*contacts, *fits)}.values())
            fits = tuple(rivals)
            # The writer has made a choice for a shorter name, and may mean that here too.
            is_contested = any(name_key(names[at]) in chosen for at in shorter_ends)
        if name_key(name) in chosen:
            feed = chosen[name_key(name)]
            # If the chosen person has a shorter name, only that part becomes the link.
            link_end = next((at for at in (end, *shorter_ends) if feed in exact[at]), end)
            return link_end, Named(name, feed, fits[:CANDIDATES_MAX])
        is_open = is_contested or len(rivals) > 1
        return end, Named(name, None if is_open else rivals[0].feed, fits[:CANDIDATES_MAX], is_open)
    return None


def name_key(name: str) -> str:
    """Normalise a written name: no ``@``, no case or typography, single spaces."""
    return plain_name(name.removeprefix("@"))
