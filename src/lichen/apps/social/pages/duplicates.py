"""Whether a form was sent before: its post is in the log, or is being held."""

from collections.abc import Mapping

from lichen.apps.social.holds import holds_of
from lichen.apps.social.pages.drafts import ANSWERS, TEXT, WARNING
from lichen.apps.social.posts import resolve_post
from lichen.feed.message import MsgId
from lichen.feed.refs import normalize_channel
from lichen.node.mentions import choices_in
from lichen.node.page import Visit, digest_of
from lichen.node.posts.entries import read_entry
from lichen.text.names import unlink_names

NUMBER_DIGITS_MAX = 16
OWN_POSTS_SEARCHED_MAX = 100
"""Own messages among which one is looked for that a form has published already."""


def find_published(visit: Visit, root: MsgId | None) -> MsgId | None:
    """Return the post that a form has published already, None if it has not.

    The same words at the same place, later than the form was made: its answer got lost on the way.
    """
    form, log, own = visit.form, visit.peer.log, visit.peer.id
    since, last = number_of(form, "since"), log.received(own)
    if since is None or since >= last:
        return None
    answers = tuple(filter(None, [form.get(ANSWERS)]))
    # A mention may be published with another name than was typed.
    named = resolve_post(visit.peer, own, form.get(TEXT, ""), choices_in(form)).text
    typed = (_typed(form, root), _typed({**form, TEXT: named}, root))
    for sequence in range(last, max(since, last - OWN_POSTS_SEARCHED_MAX), -1):
        stored = log.at(own, sequence)
        entry = None if stored is None else read_entry(stored)
        if entry is not None and entry.type == "post":
            warning = entry.content.get("contentWarning", "")
            said = (unlink_names(entry.text).rstrip(), entry.place.root, entry.channel, warning)
            if said in typed and entry.place.branch[: len(answers)] == answers:
                return entry.key
    return None


def find_held(visit: Visit, root: MsgId | None) -> str | None:
    """Return the word of the hold that has the post of a form, or has signed it since."""
    gist, since = fingerprint_of(visit.form, root), number_of(visit.form, "since")
    for word, hold in holds_of(visit.peer).items():
        is_later = hold.stored is not None and since is not None and hold.stored.sequence > since
        if hold.gist == gist and (hold.is_pending or is_later):
            return word
    return None


def fingerprint_of(form: Mapping[str, str], root: MsgId | None) -> str:
    """Return what is equal for forms that say the same at the same place."""
    return digest_of((_typed(form, root), form.get(ANSWERS, "")))


def number_of(form: Mapping[str, str], name: str) -> int | None:
    """Return the whole number in a field; None for anything else."""
    text = form.get(name, "")
    is_number = text.isascii() and text.isdigit() and len(text) < NUMBER_DIGITS_MAX
    return int(text) if is_number else None


def _typed(form: Mapping[str, str], root: MsgId | None) -> tuple[str | None, ...]:
    channel = normalize_channel(form.get("channel", ""))
    warning = " ".join(form.get(WARNING, "").split())
    return unlink_names(form.get(TEXT, "")).rstrip(), root, channel, warning
