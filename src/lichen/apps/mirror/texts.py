"""The sentences that the commands and the pages share."""

from lichen.apps.mirror.api import Copies, Entry, Status
from lichen.words import N_, Words

STATES = {
    "waiting": N_("Nobody has sent their messages yet."),
    "full": N_("A quota is reached, so this copy may be incomplete."),
    "no-place": N_("Not kept: too many people."),
    "blocked": N_("Not kept: one of you blocks the other."),
}


def copies_text(words: Words, copies: Copies) -> str:
    """Format the number of known copies of a feed."""
    return words.gettext("Copies: {count}, up to date: {current}").format(
        count=words.number(copies.count), current=words.number(copies.current)
    )


def messages_text(words: Words, count: int) -> str:
    """Format a number of messages."""
    return words.gettext("Messages: %(n)s") % {"n": words.number(count)}


def entry_lines(words: Words, entry: Entry) -> list[str]:
    """Format what is stored of a feed, and why it is not more."""
    parts = [messages_text(words, entry.messages)]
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
    if status.former:
        former = words.gettext("Messages of people who are no longer listed take {size} of it.")
        lines.append(former.format(size=words.size(status.former)))
    return lines
