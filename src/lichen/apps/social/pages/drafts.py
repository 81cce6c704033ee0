"""Drafts: the contents of forms, stored on this machine until they are published.

The composer, the profile form and the welcome save their fields here. These drafts are not
encrypted, so nothing from a private chat or circle may be saved in one.

A draft's key, its ``place``, is ``PURPOSE TOKEN``. The purpose is ``new`` for a post, the root of a
thread for a reply, or a person's id for a profile. The token, ``word`` in the code, is random, so
that two windows never overwrite each other; only a held post's is a digest. A program that needs
only one draft for each purpose omits it. The text is stored at the place itself, and every other
field at ``PLACE FIELD``.

Two devices may show the same draft. Then the second one to save continues at a new place, so that
neither text is lost. A draft remembers the form that saved it last at ``PLACE writer``. The
composer's form has these hidden fields, and the profile form the first three:

    draft   the place that it was rendered with
    was     the version, a digest, of the draft that it was rendered with
    once    a random token that differs for each rendering
    since   the owner's latest sequence when it was rendered

A form that is submitted twice is detected by its post being in the log already, or being *held*:
waiting for the time to undo to pass (``undo.py``).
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
"""The fields of a form that are saved. ``TEXT`` must be the first."""
WRITER = "writer"
"""The suffix of the key that identifies the form that saved a draft last."""
TYPED = frozenset(FIELDS) - {ANSWERS, HELD}
"""The fields that a person types. A draft without any of them is empty."""

# Matches a stored key. Its groups are the place, the purpose, and the field (None for the text). A
# ``WRITER`` key does not match.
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
        """Return the text that represents the draft in a list: the first of ``FIELDS`` it has."""
        return next(self.fields[name] for name in FIELDS if name in self.fields)


def new_place(purpose: str) -> str:
    """Return a new, unique place."""
    # Twelve bytes give the 16 characters that ``_match_key`` expects.
    return f"{purpose} {secrets.token_urlsafe(12)}"


def place_in(visit: Visit, purpose: str) -> str:
    """Return the key of a form's draft; ``purpose`` itself if the form has no valid key for it.

    If another form has changed that draft since the page was rendered, the form gets a new place,
    and keeps it from then on.
    """
    place = visit.form.get("draft", "")
    parts = _match_key(place)
    # The key is malformed, is for another purpose, or is that of a single field.
    if parts is None or parts[2] != purpose or parts[3]:
        return purpose
    if not (writer := _writer_of(visit.form)):
        return place
    # The form may have been given a new place by an earlier save, of which its page knows nothing.
    for key, saved in visit.peer.drafts.all().items():
        if saved.text == writer and key.startswith(f"{purpose} ") and key.endswith(f" {WRITER}"):
            return key.removesuffix(f" {WRITER}")
    # Overwriting loses nothing if the draft is as the form showed it, equals the form, or is gone.
    harmless_versions = {visit.form["was"], _version_of(visit.form), _version_of({})}
    return place if version_at(visit, place) in harmless_versions else new_place(purpose)


def version_at(visit: Visit, place: str) -> str:
    """Return the version of a stored draft, for the field ``was`` of the form that shows it."""
    saved = {name: visit.peer.drafts.get(_key(place, name)) for name in TYPED}
    return _version_of({name: entry.text for name, entry in saved.items() if entry})


def _version_of(fields: Mapping[str, str]) -> str:
    """Return a digest of the typed fields. Empty fields count as absent."""
    other_fields = {name: fields[name] for name in sorted(TYPED - {TEXT}) if fields.get(name)}
    text = fields.get(TEXT, "")
    return digest_of((text, other_fields) if other_fields else text)


def _writer_of(form: Mapping[str, str]) -> str:
    """Return what identifies a rendered form, or "" for a program's or a held post's fields."""
    is_rendered = "was" in form and not form.get(HELD)
    return digest_of((form.get("once"), form.get("draft"))) if is_rendered else ""


def purpose_in(form: Mapping[str, str]) -> str:
    """Return the purpose of a submitted form, from its place or its root; ``NEW`` by default."""
    purpose = form.get("draft", "").partition(" ")[0] or form.get("root", "")
    return purpose if is_msg_id(purpose) or is_feed_id(purpose) else NEW


def drafts(visit: Visit) -> list[Draft]:
    """Return the editable drafts: all except those waiting to be signed."""
    waiting = {token for token, hold in holds_of(visit.peer).items() if hold.is_pending}
    return [draft for draft in all_drafts(visit) if draft.word not in waiting]


def all_drafts(visit: Visit) -> list[Draft]:
    """Return all drafts, the last saved first."""
    by_place: dict[str, Draft] = {}
    for key, saved in visit.peer.drafts.all().items():
        parts = _match_key(key)
        if parts is not None:
            draft = by_place.setdefault(parts[1], Draft(parts[1], {}, saved.saved_ms))
            draft.fields[parts[3] or TEXT] = saved.text
    # The store evicts single keys, so a draft may have nothing typed left.
    return [draft for draft in by_place.values() if TYPED & draft.fields.keys()]


def find_draft(visit: Visit, purpose: str) -> Draft | None:
    """Return the draft that a page resumes: the one it names, else the latest for its purpose.

    Return None if there is none, with ``?anew``, or if the draft is for another channel.
    """
    if "anew" in visit.query:
        return None
    candidates = [draft for draft in drafts(visit) if draft.purpose == purpose]
    if typed_channel := visit.query.get("channel"):
        channel = normalize_channel(typed_channel)
        candidates = [draft for draft in candidates if normalize_channel(draft.channel) == channel]
    token = visit.query.get("draft")
    return next((draft for draft in candidates if token in {None, draft.word}), None)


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
    """Return the id of the post that a form has already published, or None.

    A post counts if it is newer than the form, and has the same text, thread, channel and content
    warning. If the form answers one message, the post's ``branch`` must begin with it. This happens
    when the response to the first submission was lost.
    """
    form = visit.form
    log = visit.peer.log
    own = visit.peer.id
    since = number_in(visit.form, "since")
    last = log.received(own)
    # The form does not say when it was rendered, or the owner has published nothing since then.
    if since is None or since >= last:
        return None
    answers = tuple(filter(None, [form.get(ANSWERS)]))
    # A mention may have been published under another name than was typed.
    linked_text = resolve_post(visit.peer, own, form.get(TEXT, ""), choices_in(form)).text
    expected = (_comparable_post(form, root), _comparable_post({**form, TEXT: linked_text}, root))
    for sequence in range(last, max(since, last - OWN_POSTS_SEARCHED_MAX), -1):
        stored = log.at(own, sequence)
        entry = None if stored is None else read_entry(stored)
        if entry is not None and entry.type == "post":
            warning = entry.content.get("contentWarning", "")
            text = unlink_names(entry.text).rstrip()
            published = text, entry.place.root, entry.channel, warning
            if published in expected and entry.place.branch[: len(answers)] == answers:
                return entry.key
    return None


def find_held(visit: Visit, root: MsgId | None) -> str | None:
    """Return the token of the hold that is holding a form's post, or has since signed it.

    A post that was signed before the form was rendered does not count, so that the same text can be
    posted again on purpose. None if there is no such hold.
    """
    fingerprint = fingerprint_of(visit.form, root)
    since = number_in(visit.form, "since")
    for token, hold in holds_of(visit.peer).items():
        is_later = hold.stored is not None and since is not None and hold.stored.sequence > since
        if hold.fingerprint == fingerprint and (hold.is_pending or is_later):
            return token
    return None


def fingerprint_of(form: Mapping[str, str], root: MsgId | None) -> str:
    """Return a digest that is equal for forms that would publish the same post."""
    return digest_of((_comparable_post(form, root), form.get(ANSWERS, "")))


def _comparable_post(form: Mapping[str, str], root: MsgId | None) -> tuple[str | None, ...]:
    """Return a form's text, root, channel and warning, normalized as for a published post.

    Mentions are reduced to their names, so that a text is equal before and after they are linked.
    """
    channel = normalize_channel(form.get("channel", ""))
    warning = " ".join(form.get(WARNING, "").split())
    return unlink_names(form.get(TEXT, "")).rstrip(), root, channel, warning
