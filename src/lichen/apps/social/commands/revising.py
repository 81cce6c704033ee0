"""``edit``, ``delete`` and ``history``."""

import click

from lichen.cli.command import DATA_EXITS, command
from lichen.cli.exits import Exit
from lichen.cli.ids import MESSAGE, resolve_id
from lichen.cli.mentions import PostMethod, mention_option, parse_mentions, publish_with_mentions
from lichen.cli.notices import warn_if_incomplete
from lichen.cli.publishing import dry_run_option, encoding_option, read_stdin, report_published
from lichen.cli.rendering import indented, local_time
from lichen.cli.session import Session, number_member, text_member
from lichen.cli.since import Since, since_option
from lichen.cli.terminal import clean_block, short_id
from lichen.cli.words import _
from lichen.feed.canonical import JsonValue

REVISES = (*DATA_EXITS, Exit.NOT_FOUND, Exit.REFUSED, Exit.INVALID)


@command(
    "edit",
    examples=('lichen edit %Kwa6Ey "See you at nine"', "lichen edit %Kwa6Ey - < letter.md"),
    exits=REVISES,
)
@click.argument("message", metavar="ID")
@click.argument("text")
@mention_option
@encoding_option
@dry_run_option
async def edit_command(
    session: Session,
    message: str,
    text: str,
    mentions: tuple[str, ...],
    encoding: str | None,
    is_dry_run: bool,
) -> None:
    """Replace the text of one of your public posts; - reads it from standard input.

    Everybody can read the earlier texts with lichen history.
    """
    body = read_stdin(encoding).strip() if text == "-" else text
    async with session.client() as client:
        request: dict[str, JsonValue] = {
            "id": await resolve_id(client, message, MESSAGE),
            "text": body,
            "people": await parse_mentions(client, mentions),
            "dryRun": is_dry_run,
        }
        answer = await publish_with_mentions(
            session, client, request, is_piped=text == "-", way=PostMethod("social.edit")
        )
    report_published(session.out, answer, _("Other apps may still show the original."))


@command("delete", examples=("lichen delete %Kwa6Ey",), exits=REVISES)
@click.argument("message", metavar="ID")
@dry_run_option
async def delete_command(session: Session, message: str, is_dry_run: bool) -> None:
    """Publish a request to delete one of your public posts or articles. This cannot be undone.

    Lichen hides its text and history. The signed message stays in every log, because the feed
    cannot be verified without it.
    """
    async with session.client() as client:
        key = await resolve_id(client, message, MESSAGE)
        answer = await client.call("social.delete", {"id": key, "dryRun": is_dry_run})
    report_published(session.out, answer, _("Other apps may still show it."))


@command("history", examples=("lichen history %Kwa6Ey",), exits=(*DATA_EXITS, Exit.NOT_FOUND))
@click.argument("message", metavar="ID")
@since_option
async def history_command(session: Session, since: Since, message: str) -> None:
    """Show the texts that a post has had, newest first."""
    async with session.client() as client:
        key, version = await resolve_id(client, message, MESSAGE), None
        async for version in client.source("social.history", {"id": key}):
            if not since.includes(number_member(version, "timestamp")):
                continue
            time, by = local_time(number_member(version, "timestamp")), text_member(version, "key")
            head = f"{time}  {_('original') if by == key else _('edited')}  {short_id(by)}"
            text = indented(clean_block(text_member(version, "text")))
            session.out.value(version, f"{head}\n{text}\n")
        await warn_if_incomplete(session.out, client)
    if version is None:
        session.out.info(_("There is no history: the message is deleted, or not a public post."))
