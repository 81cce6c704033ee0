"""``storage`` and ``compact``: disk use per feed, the limit per feed, and compaction.

The *log* has all stored messages, and a *feed* is one author's. Removing a feed leaves unused space
inside the databases. ``storage`` reports how much the log has, and ``compact`` gives the space back
to the disk.
"""

import click

from lichen.cli.command import command, limit_option
from lichen.cli.disk_usage import report_space, report_unused
from lichen.cli.ids import Names
from lichen.cli.session import Session
from lichen.cli.words import WORDS, _
from lichen.features.maintenance import api
from lichen.node.interface.disk_usage import FeedSize
from lichen.words.sizes import parse_size


def _parse_size(text: str) -> int:
    """Return the bytes for ``500`` (megabytes), ``1,5 GB`` or ``2GiB``; 0 for ``off``."""
    if text.strip().lower() in {"off", "none"}:
        return 0
    if (size := parse_size(text)) is None:
        template = _("{value} is not a size. Examples: {examples}")
        raise click.BadParameter(template.format(value=text, examples="500MB, 1.5GB, off"))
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
        # 0 is a value: it removes the limit. The limit is set first, so that the list reflects it.
        if per_feed is not None:
            await api.LimitFeeds(per_feed).call(client)
        usage = await api.GetDiskUsage(limit).call(client)
        names = Names(client)
        await names.learn(feed.id for feed in usage.feeds)
    out = session.out
    if out.is_json:
        out.line_of_json(usage)
        return
    if usage.feeds:
        header = (_("Size"), _("Messages"), _("Feed"))
        out.table(header, [_feed_row(feed, names) for feed in usage.feeds])
    out.text(_("Log and indexes take {size}.").format(size=WORDS.size(usage.size)))
    if usage.feed_limit:
        out.text(_("The limit per feed is {size}.").format(size=WORDS.size(usage.feed_limit)))
    else:
        out.text(_("There is no limit per feed."))
    out.flush()
    report_unused(out, usage.unused_bytes)
    # A pub, a server that stores its members' feeds, has commands of its own for this.
    if usage.feeds and session.home.server_kind == "pub":
        out.info(_("To remove a feed: lichen pub ban ID, then lichen pub delete ID"))
    elif usage.feeds:
        out.info(_("To remove a feed: lichen block ID --remove"))


def _feed_row(feed: FeedSize, names: Names) -> tuple[str, str, str]:
    states = ((feed.is_limited, _("at the limit")), (feed.is_blocked, _("blocked")))
    notes = [f"({label})" for applies, label in states if applies]
    name = " ".join([names.name(feed.id), *notes])
    return WORDS.size(feed.size), WORDS.number(feed.messages), name


@command("compact", examples=("lichen compact",))
async def compact_command(session: Session) -> None:
    """Give the space of removed messages back to the disk.

    A running peer keeps running, but stores nothing meanwhile. It is safe to interrupt. Twice the
    size of the remaining messages must be free.
    """
    from lichen.node.runtime.home import refuse_room  # noqa: PLC0415 (slow, and not for --help)

    # A room only relays connections, and stores no messages.
    refuse_room(session.home)
    session.out.progress(_("Compacting…"))
    report_space(session.out, await session.ask(api.Compact()))
