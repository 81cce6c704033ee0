"""Sentences that describe the items of Activity, shared by pages, commands and notifications.

``Words`` is the translator for the reader's language. The callers insert names and other untrusted
text themselves, since each escapes and styles them in its own way.
"""

from collections import Counter
from collections.abc import Mapping

from lichen.apps.activity import rules
from lichen.apps.activity.api import Item
from lichen.apps.activity.rules import (
    FOLLOW,
    FOLLOWED,
    GATHERING,
    INVITATION,
    MENTION,
    MUTED,
    NAME,
    PRIVATE,
    REACTION,
    REPLY,
    UPDATE,
)
from lichen.words import Words, parse_phrase


def sentence(words: Words, item: Item) -> str:
    """Return what happened, with ``{name}`` and ``{detail}`` still to be filled in."""
    kind = item.kind
    detail = item.detail
    if kind == UPDATE:
        # Another app has supplied the sentence. Its braces are escaped, except around "name",
        # because the caller treats the result as a format string.
        text = words.translate(parse_phrase(item.phrase) or detail)
        return text.replace("{", "{{").replace("}", "}}").replace("{{name}}", "{name}")
    if kind == GATHERING:
        return {
            rules.TIME: words.gettext("{name} changed the time of a gathering"),
            rules.PLACE: words.gettext("{name} changed the place of a gathering"),
            rules.TIME_AND_PLACE: words.gettext("{name} changed the time and place of a gathering"),
            rules.TEXT: words.gettext("{name} changed the title or description of a gathering"),
        }[detail]
    if kind == REACTION and not detail:
        return words.gettext("{name} liked your message")
    return {
        MENTION: words.gettext("{name} mentioned you"),
        REPLY: words.gettext("{name} replied"),
        REACTION: words.gettext("{name} reacted with {detail} to your message"),
        FOLLOW: words.gettext("{name} follows you"),
        NAME: words.gettext("{name} calls you “{detail}”"),
    }[kind]


def summary(words: Words, counts: Mapping[str, int], private: int = 0) -> str:
    """Return counts in words, such as "2 replies, 1 mention". It has no untrusted text.

    ``private`` is a number of private messages to add.
    """
    # Adding counters also drops the kinds whose count is 0.
    counts = Counter(counts) + Counter({PRIVATE: private})
    forms = {
        MENTION: words.ngettext("{n} mention", "{n} mentions", counts[MENTION]),
        REPLY: words.ngettext("{n} reply", "{n} replies", counts[REPLY]),
        REACTION: words.ngettext("{n} reaction", "{n} reactions", counts[REACTION]),
        FOLLOW: words.ngettext("{n} new follower", "{n} new followers", counts[FOLLOW]),
        NAME: words.ngettext("{n} name for you", "{n} names for you", counts[NAME]),
        GATHERING: words.ngettext(
            "{n} change to a gathering", "{n} changes to gatherings", counts[GATHERING]
        ),
        UPDATE: words.ngettext("{n} update", "{n} updates", counts[UPDATE]),
        PRIVATE: words.ngettext("{n} private message", "{n} private messages", counts[PRIVATE]),
        INVITATION: words.ngettext("{n} invitation", "{n} invitations", counts[INVITATION]),
    }
    return ", ".join(forms[kind].format(n=words.number(n)) for kind, n in counts.items())


def sent_by_one(words: Words, counts: Mapping[str, int]) -> str:
    """Return the counts of what one unknown person has sent, with "follows you" for a follow."""
    follows = words.gettext("follows you") if FOLLOW in counts else ""
    return ", ".join(filter(None, (summary(words, {**counts, FOLLOW: 0}), follows)))


def state_words(words: Words, state: str) -> str:
    """Return the sentence for the state of a thread."""
    if state == FOLLOWED:
        return words.gettext("You follow this thread.")
    if state == MUTED:
        return words.gettext("You muted this thread.")
    return words.gettext("Replies are listed if you wrote in this thread.")
