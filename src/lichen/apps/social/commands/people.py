"""``follow``, ``unfollow`` and ``block``: what one says about others."""

import click

from lichen.apps.social.commands.names import name_command  # noqa: F401 (released in this module)
from lichen.cli.command import DATA_EXITS, command
from lichen.cli.exits import Exit
from lichen.cli.ids import FEED, resolve_id
from lichen.cli.publishing import dry_run_option, report_published
from lichen.cli.removal import block_and_remove
from lichen.cli.retry import offer_retry
from lichen.cli.session import Session
from lichen.cli.words import _
from lichen.feed.canonical import JsonValue

EXITS = (*DATA_EXITS, Exit.NOT_FOUND, Exit.UNREACHABLE)


@command("follow", examples=("lichen follow @8UlX9W", "lichen follow @anna"), exits=EXITS)
@click.argument("who", metavar="ID")
@dry_run_option
async def follow_command(session: Session, who: str, is_dry_run: bool) -> None:
    """Follow a feed: its messages are fetched and kept from now on.

    Everybody can see whom you follow. If you already follow the feed, nothing is published.
    """
    await _relate(session, "social.follow", who, is_dry_run, _("Next: lichen peers, lichen log"))


@command("unfollow", examples=("lichen unfollow @anna",), exits=EXITS)
@click.argument("who", metavar="ID")
@dry_run_option
async def unfollow_command(session: Session, who: str, is_dry_run: bool) -> None:
    """Unfollow or unblock a feed. Messages already fetched are kept."""
    await _relate(session, "social.unfollow", who, is_dry_run, "")


@command(
    "block",
    examples=("lichen block @8UlX9W", "lichen block @8UlX9W --private --remove"),
    exits=EXITS,
)
@click.argument("who", metavar="ID")
@dry_run_option
@click.option("--private", is_flag=True, help=_("Encrypt the block: only you can read it."))
@click.option("--reason", metavar="TEXT", help=_("Why; it is as public as the block."))
@click.option(
    "--remove",
    is_flag=True,
    help=_("Also delete their messages and files here, after listing what is affected."),
)
@click.option("--yes", is_flag=True, help=_("With --remove: do not ask."))
async def block_command(
    session: Session, who: str, is_dry_run: bool, remove: bool, yes: bool, **more: JsonValue
) -> None:
    """Block a feed: you do not connect to its peer, and do not fetch or pass on its messages.

    Everybody can see whom you block, unless you add --private. To undo it, use unblock.
    """
    if remove:
        await block_and_remove(session, who, more, is_sure=yes, is_dry_run=is_dry_run)
        return
    if any(more.values()):
        async with session.client() as client:
            asked = {**more, "id": await resolve_id(client, who, FEED), "dryRun": is_dry_run}
            report_published(session.out, await client.call("moderation.block", {**asked}), "")
        return
    await _relate(session, "social.block", who, is_dry_run, _("Undo: lichen unfollow ID"))


async def _relate(
    session: Session, method: str, who: str, is_dry_run: bool, next_step: str
) -> None:
    with offer_retry(session, method.removeprefix("social."), who, is_dry_run=is_dry_run):
        async with session.client() as client:
            feed = await resolve_id(client, who, FEED)
            answer = await client.call(method, {"id": feed, "dryRun": is_dry_run})
    report_published(session.out, answer, next_step)
