"""The ``lichen mirror`` commands, which call the ``mirror.*`` methods.

A mirror stores and serves feeds, and their files, without following them. The owner adds feeds, or
*follows* somebody's published list to mirror the feeds on it too. The docstrings of the commands
are their help texts.
"""

import json
from collections.abc import Sequence

import click

from lichen.apps.mirror import api, texts
from lichen.apps.mirror.commands import SUMMARY
from lichen.apps.mirror.rules import BYTES_MAX, FEEDS_MAX
from lichen.sdk.cli import (
    DATA_EXITS,
    FEED,
    WORDS,
    Content,
    Exit,
    NameLookup,
    Names,
    Session,
    _,
    command,
    command_group,
    indented,
    local_time,
    resolve_id,
    short_id,
)

EXITS = (*DATA_EXITS, Exit.NOT_FOUND, Exit.UNREACHABLE)
MEGABYTE = 10**6
MEGABYTES = click.IntRange(0, BYTES_MAX // MEGABYTE)
people_argument = click.argument("who", metavar="ID...", nargs=-1, required=True)
list_option = click.option(
    "--list", "is_list", is_flag=True, help=_("The list that they publish, with its later changes.")
)


@command(
    "add", examples=("lichen mirror add @anna @bo", "lichen mirror add --list @anna"), exits=EXITS
)
@people_argument
@list_option
async def add_command(session: Session, who: Sequence[str], is_list: bool) -> None:
    """Fetch and serve feeds while the peer runs. Nothing is published."""
    await _change(session, api.Add, who, is_list=is_list)


@command("remove", examples=("lichen mirror remove @bo",), exits=EXITS)
@people_argument
@list_option
async def remove_command(session: Session, who: Sequence[str], is_list: bool) -> None:
    """Stop mirroring feeds. Their messages stay on the disk."""
    await _change(session, api.Remove, who, is_list=is_list)


async def _change(
    session: Session, request_type: type[api.ChangeRequest], who: Sequence[str], *, is_list: bool
) -> None:
    async with session.client() as client:
        ids = [await resolve_id(client, person, FEED) for person in who]
        result = await request_type(ids, is_list).call(client)
    unchanged_text = _("Nothing to change; nothing was published.")
    session.out.value(result, _("Your choice is saved.") if result.changed else unchanged_text)


@command("list", examples=("lichen mirror list", "lichen mirror list @anna"), exits=EXITS)
@click.argument("who", metavar="[ID]", required=False)
async def list_command(session: Session, who: str | None) -> None:
    """Show what is mirrored here, or somebody's published list."""
    async with session.client() as client:
        owner = None if who is None else await resolve_id(client, who, FEED)
        names = Names(client)
        entries = [entry async for entry in api.List(owner).stream(client)]
        # A call that sets no quota only returns the status. Somebody else's list has none.
        status = None if owner else await api.SetQuota().call(client)
        await names.learn(entry.id for entry in entries)
    followed_lists = status.lists if status else ()
    for entry in entries:
        feed = entry.id
        listed_by = entry.listed_by
        lines = texts.entry_lines(WORDS, entry)
        lines[0] += f" · {texts.copies_text(WORDS, entry.copies)}"
        if feed in followed_lists:
            lines.append(_("You follow their list."))
        elif listed_by in followed_lists:
            lines.append(_("From the list of {name}").format(name=names.name(listed_by)))
        # An id prefix finds only feeds that have stored messages, so the others show the whole id.
        title = names.name(feed) if entry.size else feed
        if not entry.size and names.name(feed) != short_id(feed):
            lines.insert(0, names.name(feed))
        session.out.value(entry, "\n".join([title, *map(indented, lines)]))
    session.out.flush()
    if not entries:
        session.out.info(_("No feeds are listed."))
    if status:
        session.out.info("\n".join(texts.status_lines(WORDS, status)))


@command(
    "publish",
    examples=("lichen mirror publish --dry-run", "lichen mirror publish --daily"),
    exits=EXITS,
)
@click.option(
    "--daily/--no-daily", default=None, help=_("Also publish changes once a day, or only end that.")
)
@click.option("--dry-run", is_flag=True, help=_("Show what would be published."))
async def publish_command(session: Session, daily: bool | None, dry_run: bool) -> None:
    """Tell everybody which feeds you mirror, and how much of each."""
    published = await api.Publish(daily, dry_run).call(session)
    if dry_run:
        lines = [json.dumps(content, indent=2) for content in published.contents]
    # ``--no-daily`` publishes nothing. None means that neither option was given.
    elif daily is False:
        lines = [_("Your choice is saved.")]
    else:
        lines = [*published.keys, _("The published list is up to date.")]
        if published.daily:
            lines.append(_("Changes are published once a day."))
    session.out.value(published, "\n".join(lines) or _("Nothing to change; nothing was published."))


@command("copies", examples=("lichen mirror copies", "lichen mirror copies @anna"), exits=EXITS)
@click.argument("who", metavar="[ID]", required=False)
async def copies_command(session: Session, who: str | None) -> None:
    """Show who holds a copy of your feed, or of another one."""
    async with session.client() as client:
        feed = None if who is None else await resolve_id(client, who, FEED)
        names = Names(client)
        copies = await api.GetCopies(feed).call(client)
        await names.learn(holder.id for holder in copies.holders)
    lines = [texts.copies_text(WORDS, copies)]
    for holder in copies.holders:
        count = texts.messages_text(WORDS, holder.messages)
        lines.append(indented(f"{names.name(holder.id)}  {count}  {local_time(holder.time)}"))
    session.out.value(copies, "\n".join(lines))
    session.out.flush()
    session.out.info(_("Copies elsewhere are claims from published lists. They are not verified."))


@command("quota", examples=("lichen mirror quota --total 20000 --per-feed 500",), exits=EXITS)
@click.option("--total", type=MEGABYTES, metavar="MB", help=_("Megabytes in total"))
@click.option("--per-feed", type=MEGABYTES, metavar="MB", help=_("Megabytes per feed"))
@click.option("--feeds", type=click.IntRange(0, FEEDS_MAX), metavar="N", help=_("Number of feeds"))
async def quota_command(
    session: Session, total: int | None, per_feed: int | None, feeds: int | None
) -> None:
    """Show or set how much the mirror may store."""
    # None, which leaves a quota as it is, passes through ``and``.
    request = api.SetQuota(total and total * MEGABYTE, per_feed and per_feed * MEGABYTE, feeds)
    status = await request.call(session)
    session.out.value(status, "\n".join(texts.status_lines(WORDS, status)))


def mirror_line(_content: Content, _author: str, _names: NameLookup) -> str:
    """Describe a message of the type "mirror" for commands that print messages."""
    return _("updates their list of mirrored feeds")


mirror_command = command_group(
    "mirror",
    SUMMARY,
    add_command,
    remove_command,
    list_command,
    publish_command,
    copies_command,
    quota_command,
    default="list",
)
