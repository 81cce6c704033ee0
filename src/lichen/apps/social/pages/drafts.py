"""Drafts: what was typed in a form and is not said yet, kept on this machine until it is.

A draft has a place: what its form is for (``new`` for a post, the root of a thread, or a person),
and a word that was drawn for the form. So two windows never write over each other's words. The text
lies at the place itself, each other field at ``PLACE FIELD``. A program that keeps one draft for
each purpose leaves the word out.
"""

import re
import secrets
from collections.abc import Mapping

import msgspec

from lichen.apps.social.holds import holds_of
from lichen.feed.refs import is_feed_id, is_msg_id, normalize_channel
from lichen.node.page import Visit, digest_of
from lichen.node.paths import segment_of

NEW = "new"
"""What a post is for that answers nothing."""
TEXT = "text"
ANSWERS = "answers"
"""The field that names the message of a thread that is answered."""
WARNING = "warning"
HELD = "held"
"""Marks a draft that was to be published, with the number of the last own message at that time."""
FIELDS = (TEXT, "description", "name", "channel", WARNING, ANSWERS, HELD)
TYPED = frozenset(FIELDS) - {ANSWERS, HELD}

_match_key = re.compile(
    rf"((\S+)(?: [\w-]{{16}})?)(?: ({'|'.join(FIELDS[1:])}))?", re.ASCII
).fullmatch


class Draft(msgspec.Struct, frozen=True):
    """What was typed in a form, by field, and when a field was last kept."""

    place: str
    fields: dict[str, str]
    saved_ms: float

    @property
    def purpose(self) -> str:
        """Return what the form is for: ``new``, the root of a thread or a person."""
        return self.place.partition(" ")[0]

    @property
    def word(self) -> str:
        """Return the word of the form, by which a link finds the draft; may be empty."""
        return self.place.partition(" ")[2]

    @property
    def path(self) -> str:
        """Return the path of the page that goes on with it."""
        if is_feed_id(self.purpose):
            return f"/people/{segment_of(self.purpose)}/edit?draft={self.word}"
        if is_msg_id(self.purpose):
            return f"/thread/{segment_of(self.purpose)}?side&draft={self.word}#reply"
        return f"/write?draft={self.word}"

    @property
    def channel(self) -> str:
        """Return the channel that was typed, or nothing."""
        return self.fields.get("channel", "")

    @property
    def words(self) -> str:
        """Return what stands for the draft in a list."""
        return next(self.fields[name] for name in FIELDS if name in self.fields)


def new_place(purpose: str) -> str:
    """Return a place that no other form has."""
    return f"{purpose} {secrets.token_urlsafe(12)}"


def place_in(visit: Visit, purpose: str) -> str:
    """Return the place that a form names if it is one for this purpose, else that without a word.

    A page that shows another text than is kept there was open while that text was written: what it
    sends gets a place of its own.
    """
    place = visit.form.get("draft", "")
    found = _match_key(place)
    if found is None or found[2] != purpose or found[3]:
        return purpose
    kept, shown = visit.peer.desk.draft(place), visit.form.get("was")
    if kept is None or shown is None or kept.text == visit.form.get(TEXT):
        return place
    return place if digest_of(kept.text) == shown else new_place(purpose)


def purpose_in(form: Mapping[str, str]) -> str:
    """Return what the form is for whose draft a page sends."""
    named = form.get("draft", "").partition(" ")[0] or form.get("root", "")
    return named if is_msg_id(named) or is_feed_id(named) else NEW


def drafts(visit: Visit) -> list[Draft]:
    """Return the drafts that can be changed: all but those that wait to be signed."""
    waiting = {word for word, hold in holds_of(visit.peer).items() if hold.is_pending}
    return [draft for draft in all_drafts(visit) if draft.word not in waiting]


def all_drafts(visit: Visit) -> list[Draft]:
    """Return all drafts, the one kept last first."""
    found: dict[str, Draft] = {}
    for key, kept in visit.peer.desk.drafts().items():
        parts = _match_key(key)
        if parts is not None:
            draft = found.setdefault(parts[1], Draft(parts[1], {}, kept.saved_ms))
            draft.fields[parts[3] or TEXT] = kept.text
    return [draft for draft in found.values() if TYPED & draft.fields.keys()]


def find_draft(visit: Visit, purpose: str) -> Draft | None:
    """Return the draft that a page goes on with: the one it names, else the last for its purpose.

    None where there is none, where something else is to be begun (``?anew``), or where it is for
    another channel than the page.
    """
    if "anew" in visit.query:
        return None
    fitting = [draft for draft in drafts(visit) if draft.purpose == purpose]
    if named := visit.query.get("channel"):
        channel = normalize_channel(named)
        fitting = [each for each in fitting if normalize_channel(each.channel) == channel]
    word = visit.query.get("draft")
    return next((draft for draft in fitting if word in {None, draft.word}), None)


def save(visit: Visit, place: str, fields: Mapping[str, str]) -> None:
    """Keep what is typed in a form; nothing at all drops the draft. Raises StoreError."""
    if not any(fields.get(name, "").strip() for name in TYPED):
        drop(visit, place)
        return
    desk = visit.peer.desk
    for name in FIELDS:
        key = _key(place, name)
        if value := fields.get(name, ""):
            desk.save_draft(key, value, visit.now * 1000)
        else:
            desk.drop_draft(key)


def drop(visit: Visit, place: str) -> None:
    """Forget a draft: it was said, or given up. Raises StoreError."""
    for name in FIELDS:
        visit.peer.desk.drop_draft(_key(place, name))


def _key(place: str, field: str) -> str:
    return place if field == TEXT else f"{place} {field}"
