"""What several commands say about disk usage."""

from collections.abc import Collection

from lichen.cli.output import Output
from lichen.cli.words import WORDS, _, ngettext
from lichen.node.interface.disk_usage import Space


def report_space(out: Output, space: Space) -> None:
    """Print the size of the log and the views before and after."""
    out.end_progress()
    before = WORDS.size(space.bytes_before)
    after = WORDS.size(space.bytes_after)
    template = _("Log and indexes took {before}, and take {after} now.")
    out.value(space, template.format(before=before, after=after))
    out.flush()
    report_unused(out, space.unused_bytes)


def report_unused(out: Output, unused_bytes: int) -> None:
    """Say how to release unused space, if there is any."""
    if unused_bytes:
        template = _("{size} of it is unused. To give it back: lichen compact")
        out.info(template.format(size=WORDS.size(unused_bytes)))


def limited_words(limited_feeds: Collection[str]) -> str:
    """Return a sentence on how many feeds have reached the limit, or "" if none has."""
    count = len(limited_feeds)
    template = ngettext(
        "{n} feed has reached the limit per feed; see: lichen storage",
        "{n} feeds have reached the limit per feed; see: lichen storage",
        count,
    )
    return template.format(n=WORDS.number(count)) if count else ""
