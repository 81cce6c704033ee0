"""The command ``lichen requests``: list, open and dismiss what unknown people have sent.

Each such person has one row, which counts their messages and shows none of the text. Naming the
person shows the messages. Dismissing a row hides it on this machine, and publishes nothing.
"""

import click

from lichen.apps.activity import api, sentences
from lichen.apps.activity.commands.activity import LIMIT_DEFAULT, before_option, show_items
from lichen.sdk.cli import (
    DATA_EXITS,
    FEED,
    WORDS,
    Exit,
    Names,
    Output,
    Session,
    _,
    command,
    limit_option,
    local_time,
    resolve_id,
    usage_error,
    warn_if_incomplete,
)


@command(
    "requests",
    examples=(
        "lichen requests",
        "lichen requests @Zk3p             # what this person sent",
        "lichen requests @Zk3p --dismiss",
        "lichen requests --dismiss         # everybody",
    ),
    exits=(*DATA_EXITS, Exit.NOT_FOUND),
)
@click.argument("person", required=False)
@limit_option(LIMIT_DEFAULT)
@before_option
@click.option(
    "--dismiss", is_flag=True, help=_("Dismiss the person, or everybody if none is named.")
)
@click.option("--dismissed", is_flag=True, help=_("List those whom you dismissed."))
async def requests_command(
    session: Session,
    person: str | None,
    limit: int,
    before: int | None,
    dismiss: bool,
    dismissed: bool,
) -> None:
    """List the people you do not know who wrote to you, or what one of them sent.

    Requests cause no notifications. Somebody whom you dismiss returns with their next message.
    """
    if dismissed and (dismiss or person):
        raise usage_error(_("Use --dismissed on its own."))
    out = session.out
    async with session.client() as client:
        feed = person and await resolve_id(client, person, FEED)
        names = Names(client)
        if dismiss:
            await api.DismissRequests(feed).call(client)
            out.value({"dismissed": feed or "all"}, _("Dismissed."))
        elif feed:
            items = await api.OpenRequest(feed, limit, before).call(client)
            await show_items(out, names, items, limit)
        else:
            rows = (await api.ListRequests(limit, before, dismissed).call(client)).rows
            await names.learn(feed for row in rows for feed in (row.author, *row.followed_by))
            for row in rows:
                out.value(row, _row_line(row, names, out))
            out.flush()
            if not rows:
                out.info(_("No requests"))
            elif len(rows) >= limit:
                out.info(_("For older items add: --before {n}").format(n=rows[-1].received_no))
        await warn_if_incomplete(out, client)


def _row_line(row: api.RequestRow, names: Names, out: Output) -> str:
    """Return a row's time, its author, what they sent, and some of their followers."""
    follower_names = ", ".join(map(names.name, row.followed_by))
    parts = (
        out.style(local_time(row.shown_ms), "dim"),
        out.style(names.name(row.author), "bold"),
        sentences.sent_by_one(WORDS, row.counts),
        follower_names and _("followed by {names}").format(names=follower_names),
    )
    return "  ".join(filter(None, parts))
