"""Detects a form that is submitted twice: its post is already in the log, or is being held."""

from collections.abc import Mapping

from msgspec.structs import replace

from lichen.apps.social.holds import holds_of
from lichen.apps.social.pages.drafts import ANSWERS, TEXT, WARNING
from lichen.apps.social.posts import resolve_post
from lichen.feed.message import MsgId
from lichen.feed.refs import normalize_channel
from lichen.sdk.web import Visit, choices_in, digest_of, query_number, read_entry
from lichen.text.names import unlink_names

OWN_POSTS_SEARCHED_MAX = 100
"""The number of the owner's latest messages that are searched for a duplicate."""


def find_published(visit: Visit, root: MsgId | None) -> MsgId | None:
    """Return the post that a form has already published, or None.

    A post counts if it has the same text and place and is newer than the form. This happens when
    the response to the first submission was lost.
    """
    form, log, own = visit.form, visit.peer.log, visit.peer.id
    since, last = number_of(visit, "since"), log.received(own)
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
            published = (
                unlink_names(entry.text).rstrip(),
                entry.place.root,
                entry.channel,
                warning,
            )
            if published in typed and entry.place.branch[: len(answers)] == answers:
                return entry.key
    return None


def find_held(visit: Visit, root: MsgId | None) -> str | None:
    """Return the token of the hold that is holding a form's post, or has since signed it."""
    fingerprint, since = fingerprint_of(visit.form, root), number_of(visit, "since")
    for word, hold in holds_of(visit.peer).items():
        is_later = hold.stored is not None and since is not None and hold.stored.sequence > since
        if hold.fingerprint == fingerprint and (hold.is_pending or is_later):
            return word
    return None


def fingerprint_of(form: Mapping[str, str], root: MsgId | None) -> str:
    """Return a digest that is equal for forms with the same text and place."""
    return digest_of((_typed(form, root), form.get(ANSWERS, "")))


def number_of(visit: Visit, name: str) -> int | None:
    """Return the whole number in a field of the form; None for anything else."""
    return query_number(replace(visit, query=visit.form), name)


def _typed(form: Mapping[str, str], root: MsgId | None) -> tuple[str | None, ...]:
    channel = normalize_channel(form.get("channel", ""))
    warning = " ".join(form.get(WARNING, "").split())
    return unlink_names(form.get(TEXT, "")).rstrip(), root, channel, warning
