"""Finding the mentions that would publish a name which only private circles know.

A member of a private circle may go by a name there that is not their public one. The writer
(``viewer``) sees that name, and may type it after ``@`` in a public text, which cannot be taken
back. A name without ``@`` is not noticed.

Forms ask about each such name, and offer a mention with the person's public name or id in its
place. The answer comes back in a field of the form: the id of a *bearer* (somebody who has the
name), or ``AS_TYPED``. Methods only report the names, with ``circle_names_in``.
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
    """A name from a private circle in a public text.

    ``is_meant`` says that the writer has answered ``AS_TYPED``. Otherwise the form has yet to ask.
    """

    name: str
    bearers: Bearers
    is_meant: bool


def bearers_of(revealed: Iterable[Revealed]) -> set[FeedId]:
    """Return everybody who has one of these names."""
    return {feed for name in revealed for feed in name.bearers}


def mention_link(label: str, feed: FeedId) -> str:
    """Return the Markdown of a mention."""
    escaped = _MARKDOWN_SIGN.sub(r"\\\g<0>", label)
    return f"[@{escaped}]({feed})"


def circle_names_in(store: Records, viewer: FeedId, text: str) -> list[str] | None:
    """Return the names from circles that a public text would publish, or None if it has none."""
    return [revealed.name for revealed in review_names(store, viewer, text, {})[1]] or None


def review_form(
    store: Records, viewer: FeedId, form: Mapping[str, str], fields: Iterable[str]
) -> tuple[dict[str, str], dict[str, tuple[Revealed, ...]]]:
    """Apply a form's answers to those of its ``fields`` that will be public.

    Returns the changed form, and for each of these fields the names from circles that remain.
    """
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

    In an edit, nobody is asked again about a name in the version that is already ``published``.
    Without ``is_markdown``, a name is replaced by plain text instead of a link.
    """
    bearers = _bearers_by_name(store, viewer) if "@" in text else {}
    if not bearers:
        return text, ()
    published_keys = {
        name_key(name)
        for piece in split_text(published)
        for _start, _end, name, _people in _revealing_mentions(store, viewer, piece, bearers)
    }
    answers = {
        name_key(field.removeprefix(FIELD_PREFIX)): value
        for field, value in form.items()
        if field.startswith(FIELD_PREFIX)
    }
    remaining: dict[str, Revealed] = {}
    parts = []
    # Mentions are searched only in texts of limited length, so a long one is taken in pieces.
    for piece in split_text(text):
        copied_to = 0
        for start, end, name, people in sorted(_revealing_mentions(store, viewer, piece, bearers)):
            key = name_key(name)
            answer = FeedId(answers.get(key, ""))
            if start < copied_to or key in published_keys:
                continue
            # Any other id in the form counts as no answer.
            if answer in people:
                label = people[answer]
                mention = mention_link(label, answer) if is_markdown else f"@{label}"
                parts += [piece[copied_to:start], mention]
                copied_to = end
            else:
                remaining.setdefault(key, Revealed(name, people, answer == AS_TYPED))
        parts.append(piece[copied_to:])
    return "".join(parts), tuple(remaining.values())


def _bearers_by_name(store: Records, viewer: FeedId) -> dict[str, set[FeedId]]:
    """Return who has each name in a circle. A name's first words count too."""
    bearers: dict[str, set[FeedId]] = {}
    for feed, names in given_names(store, viewer).items():
        for key in beginnings(names):
            bearers.setdefault(key, set()).add(feed)
    return bearers


def _revealing_mentions(
    store: Records, viewer: FeedId, text: str, bearers: Mapping[str, set[FeedId]]
) -> Iterator[tuple[int, int, str, Bearers]]:
    """Yield the start, the end, the name and the bearers of each revealing mention."""
    # A mention gets the public name in place of the viewer's private one without a question.
    private = {*map(name_key, private_names(store, viewer).values())}

    def unpublished(name: str, feeds: set[FeedId]) -> Bearers:
        """Return the bearers to offer for a name; none if the name reveals nothing."""
        # Somebody who has moved to a new identity is offered by the new id.
        present = {network_of(store, viewer).latest(feed) for feed in feeds}
        labels = {feed: mention_label(store, viewer, feed) for feed in feeds | present}
        is_public = name_key(name) in beginnings(labels.values())
        if is_public or name_key(name) in private:
            return {}
        return {feed: labels[feed] for feed in sorted(present)}

    # A mention that is a link already reveals a name only if it leads to a bearer of that name.
    for start, end, label, target in linked_names(text):
        name = label.removeprefix("@").replace("\\", "")
        if people := unpublished(name, bearers.get(name_key(name), set()) & {FeedId(target)}):
            yield start, end, name, people
    spans = places_in(text)
    resolved_names = resolve(store, viewer, text).named if spans else ()
    # The public names of contacts (people whom the viewer follows or has named) who are no bearers.
    contact_names = {
        name_key(named.name)
        for named in resolved_names
        for fit in named.fits
        if fit.is_contact and fit.is_exact and fit.feed not in bearers.get(name_key(named.name), ())
    }
    for span in spans:
        # A name can have several words. The longest that somebody has decides.
        for end in span.ends:
            name = text[span.start + 1 : end]
            if name_key(name) in contact_names:
                break  # the mention means that contact
            if feeds := bearers.get(name_key(name)):
                if people := unpublished(name, feeds):
                    yield span.start, end, name, people
                break
