"""``storage`` and ``compact``: disk use per feed, the limit per feed, and compaction."""

import click

from lichen.cli.command import command, limit_option
from lichen.cli.ids import Names
from lichen.cli.members import count_member, list_member, member, number_member, text_member
from lichen.cli.output import Output
from lichen.cli.session import Session
from lichen.cli.words import WORDS, _, ngettext
from lichen.feed.canonical import JsonValue
from lichen.words.sizes import parse_size


def _parse_size(text: str) -> int:
    """Parse ``500`` (megabytes), ``1,5 GB``, ``2GiB`` or ``off``."""
    if text.strip().lower() in {"off", "none"}:
        return 0
    if (size := parse_size(text)) is None:
        words = _("{value} is not a size. Examples: {examples}")
        raise click.BadParameter(words.format(value=text, examples="500MB, 1.5GB, off"))
    return size


@command(
    "storage",
    examples=(
        "lichen storage",
        "lichen storage --per-feed 500MB",
        "lichen storage --json | jq .limitedFeeds",
    ),
)
@limit_option(20)
@click.option(
    "--per-feed",
    type=_parse_size,
    metavar="SIZE",
    help=_("Set the limit per feed, such as 500MB, or off."),
)
async def storage_command(session: Session, limit: int, per_feed: int | None) -> None:
    """List the largest feeds, and show or set the limit per feed.

    When the messages of a feed reach the limit, no more are fetched, and none are deleted. People
    you follow, members of your groups, partners in accounts and deals, and mirrored feeds have no
    limit.
    """
    async with session.client() as client:
        if per_feed is not None:
            await client.call("lichen.feedLimit", per_feed)
        found, names = await client.call("lichen.storage", {"limit": limit}), Names(client)
        feeds = list_member(found, "feeds")
        await names.learn(text_member(each, "id") for each in feeds)
    out = session.out
    if out.is_json:
        out.line_of_json(found)
        return
    if feeds:
        out.table((_("Size"), _("Messages"), _("Feed")), [_row(each, names) for each in feeds])
    out.text(_("Log and indexes take {size}.").format(size=size_member(found, "bytes")))
    if member(found, "feedLimit"):
        out.text(_("The limit per feed is {size}.").format(size=size_member(found, "feedLimit")))
    else:
        out.text(_("There is no limit per feed."))
    out.flush()
    _report_unused(out, found)
    if feeds:
        out.info(_("To remove a feed: lichen block ID --remove"))


def _row(feed: JsonValue, names: Names) -> tuple[str, ...]:
    states = (("isLimited", _("at the limit")), ("isBlocked", _("blocked")))
    notes = [f"({words})" for name, words in states if member(feed, name)]
    name = " ".join([names.name(text_member(feed, "id")), *notes])
    return size_member(feed, "bytes"), count_member(feed, "messages"), name


@command("compact", examples=("lichen compact",))
async def compact_command(session: Session) -> None:
    """Give the space of removed messages back to the disk.

    A running peer keeps running, but stores nothing meanwhile. It is safe to interrupt. Twice the
    size of the remaining messages must be free.
    """
    session.out.progress(_("Compacting…"))
    report_space(session.out, await session.call("lichen.compact"))


def report_space(out: Output, answer: JsonValue) -> None:
    """Print the size of the log and the views before and after."""
    out.end_progress()
    before, after = size_member(answer, "bytesBefore"), size_member(answer, "bytesAfter")
    words = _("Log and indexes took {before}, and take {after} now.")
    out.value(answer, words.format(before=before, after=after))
    out.flush()
    _report_unused(out, answer)


def _report_unused(out: Output, answer: JsonValue) -> None:
    if number_member(answer, "unusedBytes"):
        words = _("{size} of it is unused. To give it back: lichen compact")
        out.info(words.format(size=size_member(answer, "unusedBytes")))


def limited_words(answer: JsonValue) -> str:
    """Return a sentence on how many feeds have reached the limit, or "" if none has."""
    count = len(list_member(answer, "limitedFeeds"))
    words = ngettext(
        "{n} feed has reached the limit per feed; see: lichen storage",
        "{n} feeds have reached the limit per feed; see: lichen storage",
        count,
    )
    return words.format(n=WORDS.number(count)) if count else ""


def size_member(value: JsonValue, *path: str) -> str:
    """Return a byte count in a JSON value, formatted for display."""
    return WORDS.size(int(number_member(value, *path)))
