"""Finding the mentions that would publish a name which only private circles know.

Forms ask about each, and offer a mention with the person's public name or id in its place.
"""

import re
from collections.abc import Iterable, Iterator, Mapping

import msgspec

from lichen.feed.message import FeedId
from lichen.people.circle_names import beginnings
from lichen.people.mentions import name_key, resolve
from lichen.people.names import given_names, mention_label, private_names
from lichen.people.network import network_of
from lichen.people.records import Records
from lichen.text.names import linked_names, places_in
from lichen.text.pieces import split_text

FIELD_PREFIX = "reveal "
"""The prefix of the form field that answers the question about a name; the name follows."""
AS_TYPED = "typed"
"""The value of such a field if the name is to be published. Otherwise it is a feed id."""
MARKDOWN_FIELDS = frozenset({"text", "description", "body"})
"""The fields of forms in which a mention is a link. In a title or a place it is plain text."""

_MARKDOWN_SIGN = re.compile(r"[\\`*_~\[\]<>&|]")

Bearers = Mapping[FeedId, str]
"""The people who have a name in a circle, each with the label for a public mention."""


class Revealed(msgspec.Struct, frozen=True):
    """A name from a private circle in a public text. ``is_meant`` if the writer has said so."""

    name: str
    bearers: Bearers
    is_meant: bool


def bearers_of(revealed: Iterable[Revealed]) -> set[FeedId]:
    """Return everybody who has one of these names."""
    return {feed for each in revealed for feed in each.bearers}


def mention_link(label: str, feed: FeedId) -> str:
    """Return the Markdown of a mention."""
    escaped = _MARKDOWN_SIGN.sub(r"\\\g<0>", label)
    return f"[@{escaped}]({feed})"


def circle_names_in(store: Records, viewer: FeedId, text: str) -> list[str] | None:
    """Return the names from circles that a public text would publish, or None if it has none."""
    return [each.name for each in review_names(store, viewer, text, {})[1]] or None


def review_form(
    store: Records, viewer: FeedId, form: Mapping[str, str], fields: Iterable[str]
) -> tuple[dict[str, str], dict[str, tuple[Revealed, ...]]]:
    """Apply a form's answers to some of its fields; also return the names that remain in each."""
    answered = dict(form)
    remaining = {}
    for field in fields:
        answered[field], remaining[field] = review_names(
            store, viewer, form[field], form, is_markdown=field in MARKDOWN_FIELDS
        )
    return answered, remaining


def review_names(
    store: Records,
    viewer: FeedId,
    text: str,
    form: Mapping[str, str],
    published: str = "",
    *,
    is_markdown: bool = True,
) -> tuple[str, tuple[Revealed, ...]]:
    """Apply a form's answers to a public text; also return the names from circles that remain.

    Nobody is asked again about a name in the version that is already ``published``.
    """
    bearers = _by_name(store, viewer) if "@" in text else {}
    if not bearers:
        return text, ()
    old = {
        name_key(name)
        for piece in split_text(published)
        for _start, _end, name, _people in _mentions(store, viewer, piece, bearers)
    }
    answers = {
        name_key(field.removeprefix(FIELD_PREFIX)): value
        for field, value in form.items()
        if field.startswith(FIELD_PREFIX)
    }
    remaining: dict[str, Revealed] = {}
    parts = []
    for piece in split_text(text):
        done = 0
        for start, end, name, people in sorted(_mentions(store, viewer, piece, bearers)):
            key = name_key(name)
            answer = FeedId(answers.get(key, ""))
            if start < done or key in old:
                continue
            if answer in people:
                label = people[answer]
                mention = mention_link(label, answer) if is_markdown else f"@{label}"
                parts += [piece[done:start], mention]
                done = end
            else:
                remaining.setdefault(key, Revealed(name, people, answer == AS_TYPED))
        parts.append(piece[done:])
    return "".join(parts), tuple(remaining.values())


def _by_name(store: Records, viewer: FeedId) -> dict[str, set[FeedId]]:
    """Return who has each name in a circle. A name's first words count too."""
    found: dict[str, set[FeedId]] = {}
    for feed, names in given_names(store, viewer).items():
        for key in beginnings(names):
            found.setdefault(key, set()).add(feed)
    return found


def _mentions(
    store: Records, viewer: FeedId, text: str, bearers: Mapping[str, set[FeedId]]
) -> Iterator[tuple[int, int, str, Bearers]]:
    """Yield the start, the end, the name and the bearers of each revealing mention."""
    # A mention gets the public name in place of the viewer's private one without a question.
    private = {*map(name_key, private_names(store, viewer).values())}

    def unpublished(name: str, feeds: set[FeedId]) -> Bearers:
        present = {network_of(store, viewer).latest(feed) for feed in feeds}
        labels = {feed: mention_label(store, viewer, feed) for feed in feeds | present}
        is_public = name_key(name) in beginnings(labels.values())
        if is_public or name_key(name) in private:
            return {}
        return {feed: labels[feed] for feed in sorted(present)}

    for start, end, label, target in linked_names(text):
        name = label.removeprefix("@").replace("\\", "")
        if people := unpublished(name, bearers.get(name_key(name), set()) & {FeedId(target)}):
            yield start, end, name, people
    places = places_in(text)
    known = resolve(store, viewer, text).named if places else ()
    others = {
        name_key(each.name)
        for each in known
        for fit in each.fits
        if fit.is_contact and fit.is_exact and fit.feed not in bearers.get(name_key(each.name), ())
    }
    for place in places:
        for end in place.ends:
            name = text[place.start + 1 : end]
            if name_key(name) in others:
                break  # it is the public name of a contact
            if feeds := bearers.get(name_key(name)):
                if people := unpublished(name, feeds):
                    yield place.start, end, name, people
                break
