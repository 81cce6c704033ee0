"""The sentences that the mirror's commands and pages share.

A mirror stores and serves feeds without following them. ``Words`` is the translator for the
reader's language. Users read "people" for feeds, and "files" for blobs.
"""

from lichen.apps.mirror.api import Copies, Entry, Status
from lichen.words import N_, Words

STATES = {
    "waiting": N_("Nobody has sent their messages yet."),
    "full": N_("A quota is reached, so this copy may be incomplete."),
    "no-place": N_("Not kept: too many people."),
    "blocked": N_("Not kept: one of you blocks the other."),
}
"""Why a listed feed is not fully mirrored, by ``Entry.state``. "kept" needs no explanation."""


def copies_text(words: Words, copies: Copies) -> str:
    """Format the number of known copies of a feed."""
    return words.gettext("Copies: {count}, up to date: {current}").format(
        count=words.number(copies.count), current=words.number(copies.current)
    )


def messages_text(words: Words, count: int) -> str:
    """Format a number of messages."""
    return words.gettext("Messages: %(n)s") % {"n": words.number(count)}


def entry_lines(words: Words, entry: Entry) -> list[str]:
    """Return a line with what is stored of a feed, and one with its state if that needs it."""
    parts = [messages_text(words, entry.messages)]
    # These are None for an entry of somebody else's list.
    stored = entry.blobs or 0
    missing = entry.blobs_missing or 0
    if stored or missing:
        count = words.number(stored)
        total = words.number(stored + missing)
        parts.append(words.gettext("Files: {count} of {total}").format(count=count, total=total))
    if entry.size:
        parts.append(words.size(entry.size))
    state = STATES.get(entry.state or "")
    return [" · ".join(parts), *([words.translate(state)] if state else [])]


def status_lines(words: Words, status: Status) -> list[str]:
    """Format how much of the quotas is used."""
    quota = status.quota
    lines = [
        words.gettext(
            "People: {count} of {most}. Storage: {used} of {total}, at most {each} per person."
        ).format(
            count=words.number(status.feeds),
            most=words.number(quota.feeds),
            used=words.size(status.used),
            total=words.size(quota.total),
            each=words.size(quota.per_feed),
        )
    ]
    # The mirror deletes no messages, so feeds that have left the lists still use the quota.
    if status.former:
        former = words.gettext("Messages of people who are no longer listed take {size} of it.")
        lines.append(former.format(size=words.size(status.former)))
    return lines
