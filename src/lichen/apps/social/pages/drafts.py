"""Drafts: the contents of forms, stored on this machine until they are published.

A draft's key, its ``place``, consists of a purpose (``new`` for a post, the root of a thread, or a
person) and a random token, its ``word``, so that two windows never overwrite each other. The text
is stored at the place itself, and every other field at ``PLACE FIELD``. A program that needs only
one draft for each purpose omits the token.

Two devices may show the same draft. A form says which version it was rendered with (``was``), and a
draft remembers the form that saved it last (``PLACE writer``). A form whose draft another one has
changed continues at a new place.

A form that is submitted twice is detected by its post being in the log already, or being held.
"""

import re
import secrets
from collections.abc import Mapping

import msgspec

from lichen.apps.social.holds import holds_of
from lichen.apps.social.posts import resolve_post
from lichen.feed.message import MsgId
from lichen.feed.refs import is_feed_id, is_msg_id, normalize_channel
from lichen.sdk.web import Visit, choices_in, digest_of, number_in, read_entry, segment_of
from lichen.text.names import unlink_names

NEW = "new"
"""The purpose of a post that is not a reply."""
TEXT = "text"
ANSWERS = "answers"
"""The field that names the message being replied to."""
WARNING = "warning"
HELD = "held"
"""Marks the draft of a held post. Its value is the owner's latest sequence at that time."""
FIELDS = (TEXT, "description", "name", "channel", WARNING, ANSWERS, HELD)
WRITER = "writer"
TYPED = frozenset(FIELDS) - {ANSWERS, HELD}

_match_key = re.compile(
    rf"((\S+)(?: [\w-]{{16}})?)(?: ({'|'.join(FIELDS[1:])}))?", re.ASCII
).fullmatch
OWN_POSTS_SEARCHED_MAX = 100
"""The number of the owner's latest messages that are searched for a duplicate."""


class Draft(msgspec.Struct, frozen=True):
    """The fields of a form, and when one was last saved."""

    place: str
    fields: dict[str, str]
    saved_ms: float

    @property
    def purpose(self) -> str:
        """Return what the form is for: ``new``, the root of a thread or a person."""
        return self.place.partition(" ")[0]

    @property
    def word(self) -> str:
        """Return the token by which a link finds the draft; it may be empty."""
        return self.place.partition(" ")[2]

    @property
    def path(self) -> str:
        """Return the path of the page that resumes the draft."""
        if is_feed_id(self.purpose):
            return f"/people/{segment_of(self.purpose)}/edit?draft={self.word}"
        if is_msg_id(self.purpose):
            return f"/thread/{segment_of(self.purpose)}?side&draft={self.word}#reply"
        return f"/write?draft={self.word}"

    @property
    def channel(self) -> str:
        """Return the typed channel, or an empty string."""
        return self.fields.get("channel", "")

    @property
    def words(self) -> str:
        """Return the text that represents the draft in a list."""
        return next(self.fields[name] for name in FIELDS if name in self.fields)


def new_place(purpose: str) -> str:
    """Return a new, unique place."""
    return f"{purpose} {secrets.token_urlsafe(12)}"


def place_in(visit: Visit, purpose: str) -> str:
    """Return the key of a form's draft; ``purpose`` itself if the form has no valid key for it.

    If another form has changed that draft since the page was rendered, the form gets a new place,
    and keeps it from then on.
    """
    place = visit.form.get("draft", "")
    found = _match_key(place)
    if found is None or found[2] != purpose or found[3]:
        return purpose
    if not (writer := _writer_of(visit.form)):
        return place
    for key, saved in visit.peer.drafts.all().items():
        if saved.text == writer and key.startswith(f"{purpose} ") and key.endswith(f" {WRITER}"):
            return key.removesuffix(f" {WRITER}")
    harmless = {visit.form["was"], _version_of(visit.form), _version_of({})}
    return place if version_at(visit, place) in harmless else new_place(purpose)


def version_at(visit: Visit, place: str) -> str:
    """Return the version of a stored draft, for the field ``was`` of the form that shows it."""
    saved = {name: visit.peer.drafts.get(_key(place, name)) for name in TYPED}
    return _version_of({name: each.text for name, each in saved.items() if each})


def _version_of(fields: Mapping[str, str]) -> str:
    others = {name: fields[name] for name in sorted(TYPED - {TEXT}) if fields.get(name)}
    text = fields.get(TEXT, "")
    return digest_of((text, others) if others else text)


def _writer_of(form: Mapping[str, str]) -> str:
    """Return what identifies a rendered form, or "" for a program's or a held post's fields."""
    is_open = "was" in form and not form.get(HELD)
    return digest_of((form.get("once"), form.get("draft"))) if is_open else ""


def purpose_in(form: Mapping[str, str]) -> str:
    """Return the purpose of a submitted draft."""
    named = form.get("draft", "").partition(" ")[0] or form.get("root", "")
    return named if is_msg_id(named) or is_feed_id(named) else NEW


def drafts(visit: Visit) -> list[Draft]:
    """Return the editable drafts: all except those waiting to be signed."""
    waiting = {word for word, hold in holds_of(visit.peer).items() if hold.is_pending}
    return [draft for draft in all_drafts(visit) if draft.word not in waiting]


def all_drafts(visit: Visit) -> list[Draft]:
    """Return all drafts, the last saved first."""
    found: dict[str, Draft] = {}
    for key, saved in visit.peer.drafts.all().items():
        parts = _match_key(key)
        if parts is not None:
            draft = found.setdefault(parts[1], Draft(parts[1], {}, saved.saved_ms))
            draft.fields[parts[3] or TEXT] = saved.text
    return [draft for draft in found.values() if TYPED & draft.fields.keys()]


def find_draft(visit: Visit, purpose: str) -> Draft | None:
    """Return the draft that a page resumes: the one it names, else the latest for its purpose.

    Return None if there is none, with ``?anew``, or if the draft is for another channel.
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
    """Save the fields of a form; an empty form deletes the draft. Raises StoreError."""
    if not any(fields.get(name, "").strip() for name in TYPED):
        drop(visit, place)
        return
    drafts = visit.peer.drafts
    fields = {**fields, WRITER: _writer_of(fields)}
    for name in (*FIELDS, WRITER):
        key = _key(place, name)
        if value := fields.get(name, ""):
            drafts.save(key, value, visit.now * 1000)
        else:
            drafts.drop(key)


def drop(visit: Visit, place: str) -> None:
    """Delete a draft. Raises StoreError."""
    for name in (*FIELDS, WRITER):
        visit.peer.drafts.drop(_key(place, name))


def _key(place: str, field: str) -> str:
    return place if field == TEXT else f"{place} {field}"


def find_published(visit: Visit, root: MsgId | None) -> MsgId | None:
    """Return the post that a form has already published, or None.

    A post counts if it has the same text and place and is newer than the form. This happens when
    the response to the first submission was lost.
    """
    form = visit.form
    log = visit.peer.log
    own = visit.peer.id
    since = number_in(visit.form, "since")
    last = log.received(own)
    if since is None or since >= last:
        return None
    answers = tuple(filter(None, [form.get(ANSWERS)]))
    # A mention may have been published under another name than was typed.
    named = resolve_post(visit.peer, own, form.get(TEXT, ""), choices_in(form)).text
    typed = (_typed(form, root), _typed({**form, TEXT: named}, root))
    for sequence in range(last, max(since, last - OWN_POSTS_SEARCHED_MAX), -1):
        stored = log.at(own, sequence)
        entry = None if stored is None else read_entry(stored)
        if entry is not None and entry.type == "post":
            warning = entry.content.get("contentWarning", "")
            text = unlink_names(entry.text).rstrip()
            published = text, entry.place.root, entry.channel, warning
            if published in typed and entry.place.branch[: len(answers)] == answers:
                return entry.key
    return None


def find_held(visit: Visit, root: MsgId | None) -> str | None:
    """Return the token of the hold that is holding a form's post, or has since signed it."""
    fingerprint = fingerprint_of(visit.form, root)
    since = number_in(visit.form, "since")
    for word, hold in holds_of(visit.peer).items():
        is_later = hold.stored is not None and since is not None and hold.stored.sequence > since
        if hold.fingerprint == fingerprint and (hold.is_pending or is_later):
            return word
    return None


def fingerprint_of(form: Mapping[str, str], root: MsgId | None) -> str:
    """Return a digest that is equal for forms with the same text and place."""
    return digest_of((_typed(form, root), form.get(ANSWERS, "")))


def _typed(form: Mapping[str, str], root: MsgId | None) -> tuple[str | None, ...]:
    channel = normalize_channel(form.get("channel", ""))
    warning = " ".join(form.get(WARNING, "").split())
    return unlink_names(form.get(TEXT, "")).rstrip(), root, channel, warning
