
from lichen.feed.canonical import JsonValue
from lichen.node.page import Visit

ASKED_MAX = 500
"""The most messages that one page can watch: more than any page shows."""
_DIGITS_MAX = 16


def copies_words(visit: Visit, sequence: int) -> str:
    """Return a text on how many peers have the owner's message with this sequence."""
    count, words = visit.peer.copies(sequence), visit.words
    if not count:
        return words.gettext("No peer has confirmed it yet")
    return words.ngettext("{n} peer has it", "{n} peers have it", count).format(n=count)


async def watch_copies(visit: Visit) -> JsonValue:
    """Return the text on copies for each sequence that a page lists."""
    return {
        asked: {"text": copies_words(visit, int(asked)), "mayChange": True}
        for asked in visit.query.get("of", "").split(",")[:ASKED_MAX]
        if asked.isdecimal() and len(asked) <= _DIGITS_MAX
    }
