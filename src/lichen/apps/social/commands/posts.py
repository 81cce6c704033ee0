"""``post``, ``edit``, ``delete`` and ``history``."""

from pathlib import Path
from typing import TYPE_CHECKING

import click
import msgspec

from lichen.apps.social.api import Delete, Edit, History, Post
from lichen.cli.mentions import PRIVATE_POST, PostMethod, publish_with_mentions
from lichen.cli.private_groups import write_to_group
from lichen.cli.session import member, number_member, text_member
from lichen.feed.canonical import JsonValue, encode_compact
from lichen.sdk.cli import (
    DATA_EXITS,
    FEED,
    MESSAGE,
    Exit,
    Names,
    Session,
    Since,
    _,
    attach_files,
    attach_option,
    check_files,
    command,
    describe_option,
    dry_run_option,
    encoding_option,
    indented,
    local_time,
    mention_option,
    offer_retry,
    parse_mentions,
    read_stdin,
    report_published,
    resolve_id,
    safe_block,
    short_id,
    since_option,
    usage_error,
    warn_if_incomplete,
)

if TYPE_CHECKING:
    from lichen.sdk.cli import Client
REVISES = (*DATA_EXITS, Exit.NOT_FOUND, Exit.REFUSED, Exit.INVALID)


@command(
    "post",
    examples=(
        'lichen post "Hello, neighbours"',
        "lichen post --channel gardening - < letter.md",
        'lichen post --root %Kwa6Ey "I agree"        # reply',
        'lichen post --root %b3Tq9x --fork "About the clay"  # side thread',
        'lichen post --warning "Spiders" "Look who lives in the shed"',
        'lichen post --mention "Anna=@WkSO" "Thank you, @Anna"',
        'lichen post --to anna --to bert "See you at eight"  # private',
        'lichen post --group family "Supper at eight"',
        'lichen post --attach oven.jpg --describe "A clay oven" "It is dry"',
    ),
    exits=(*DATA_EXITS, Exit.NOT_FOUND, Exit.INVALID, Exit.UNREACHABLE),
)
@click.argument("text", default="")
@click.option("--root", metavar="ID", help=_("Reply in the thread of this message."))
@click.option(
    "--fork", "is_fork", is_flag=True, help=_("Reply in a side thread that begins at --root.")
)
@click.option(
    "--warning",
    metavar="TEXT",
    help=_("A content warning: readers see it before they open the text."),
)
@click.option("--channel", metavar="NAME", help=_("Publish in this channel."))
@mention_option
@click.option(
    "--as-written",
    "is_as_written",
    is_flag=True,
    help=_("Publish the text as written: no @NAME in it mentions anybody."),
)
@click.option(
    "--to",
    "people",
    metavar="NAME",
    multiple=True,
    help=_("Write privately: only these people can read it. Repeat it for up to six people."),
)
@click.option(
    "--group",
    metavar="GROUP",
    help=_("Write to a private group: only its members can read it."),
)
@attach_option
@describe_option
@encoding_option
@dry_run_option
async def post_command(
    session: Session,
    text: str,
    root: str | None,
    is_fork: bool,
    warning: str | None,
    channel: str | None,
    mentions: tuple[str, ...],
    is_as_written: bool,
    people: tuple[str, ...],
    group: str | None,
    files: tuple[Path, ...],
    descriptions: tuple[str, ...],
    encoding: str | None,
    is_dry_run: bool,
) -> None:
    """Publish a text in Markdown, for everybody; - reads it from standard input.

    @NAME mentions the one person you know by that name. If several match, you are asked in a
    terminal; elsewhere, nothing is published, the exit code is 2, and the possible values of
    --mention are listed. With --json, standard output then has the result of --dry-run, with the
    matches under "people".

    Prints the id of the new message. If it cannot be published, because of a full disk or a
    read-only folder, the command to publish it later is written to standard error ("again" with
    --json).

    With --to, the text is encrypted for these people and you. Everybody can see that you wrote
    something. It continues your conversation with them, or replies to the message of --root.

    With --group, the text is encrypted for all members of a private group, as lichen group write
    does it.

    With --attach, the text ends with the files. Pictures are made small, and location and camera
    data are removed; other files stay as they are, up to 5 MB.
    """
    is_piped = text == "-"
    body = read_stdin(encoding).strip() if is_piped else text
    if not body.strip() and not files:
        raise usage_error(_("There is no text to publish."))
    check_files(files, descriptions)
    if (people or group is not None) and channel is not None:
        raise usage_error(_("A private message has no --channel."))
    if group is not None and people:
        raise usage_error(_("--group and --to cannot be combined."))
    if is_fork and (root is None or people or group is not None):
        raise usage_error(_("--fork needs --root, and works for public replies only."))
    words = [
        *(["--root", root] if root is not None else []),
        *(["--fork"] if is_fork else []),
        *(["--warning", warning] if warning else []),
        *(["--channel", channel] if channel is not None else []),
        *(word for each in mentions for word in ("--mention", each)),
        *(["--as-written"] if is_as_written else []),
        *(word for each in people for word in ("--to", each)),
        *(["--group", group] if group is not None else []),
        *(word for each in files for word in ("--attach", str(each))),
        *(word for each in descriptions for word in ("--describe", each)),
        *(["-"] if is_piped else ["--", body] if body.startswith("-") else [body]),
    ]
    piped = body if is_piped else None
    with offer_retry(session, "post", *words, piped=piped, is_dry_run=is_dry_run):
        if group is not None:
            await write_to_group(
                session,
                group,
                body,
                root=root,
                mentions=mentions,
                files=files,
                descriptions=descriptions,
                is_piped=is_piped,
                is_dry_run=is_dry_run,
                is_as_written=is_as_written,
                warning=warning,
            )
            return
        async with session.client() as client:
            text = await attach_files(
                session.out,
                client,
                body,
                files,
                descriptions,
                is_private=bool(people),
                is_dry_run=is_dry_run,
            )
            request = Post(
                text,
                root=None if root is None else await resolve_id(client, root, MESSAGE),
                fork=is_fork,
                channel=channel,
                content_warning=warning or "",
                as_written=is_as_written,
                dry_run=is_dry_run,
            )
            members: dict[str, JsonValue] = msgspec.to_builtins(request)
            if people:
                # Apart from these two, private.write has the members of a post.
                members["people"] = [await resolve_id(client, who, FEED) for who in people]
                members["mentions"] = await parse_mentions(client, mentions)
                sent = await publish_with_mentions(
                    session, client, members, is_piped=is_piped, way=PRIVATE_POST
                )
                await _report_private(session, client, sent)
                return
            if mentions:
                members["people"] = await parse_mentions(client, mentions)
            answer = await publish_with_mentions(session, client, members, is_piped=is_piped)
        report_published(session.out, answer, _("Next: lichen log --follow"))


async def _report_private(session: Session, client: "Client", answer: JsonValue) -> None:
    """Print the outcome of a private post, and who can read it."""
    people, names = member(answer, "people"), Names(client)
    readers = [str(each) for each in people] if isinstance(people, list) else []
    await names.learn(readers)
    message = member(answer, "message")
    if message is None:
        session.out.value(answer, encode_compact(member(answer, "content")))
    else:
        session.out.value(answer, text_member(message, "key"))
        sequence = int(number_member(message, "value", "sequence"))
        words = _("Encrypted and published as message {sequence} of your feed.")
        session.out.info(words.format(sequence=sequence))
    if readers:
        called = ", ".join(map(names.name, readers))
        session.out.info(_("Readable by you and: {people}").format(people=called))
    else:
        session.out.info(_("Readable by you alone."))
    if message is None:
        session.out.info(_("Nothing was published."))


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
        request = Edit(await resolve_id(client, message, MESSAGE), body, dry_run=is_dry_run)
        members = msgspec.to_builtins(request) | {"people": await parse_mentions(client, mentions)}
        answer = await publish_with_mentions(
            session, client, members, is_piped=text == "-", way=PostMethod(Edit.METHOD)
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
        answer = await Delete(key, dry_run=is_dry_run).call(client)
    report_published(session.out, answer, _("Other apps may still show it."))


@command("history", examples=("lichen history %Kwa6Ey",), exits=(*DATA_EXITS, Exit.NOT_FOUND))
@click.argument("message", metavar="ID")
@since_option
async def history_command(session: Session, since: Since, message: str) -> None:
    """Show the texts that a post has had, newest first."""
    async with session.client() as client:
        key, version = await resolve_id(client, message, MESSAGE), None
        async for version in History(key).stream(client):
            if not since.includes(version.timestamp):
                continue
            time, by = local_time(version.timestamp), version.key
            head = f"{time}  {_('original') if by == key else _('edited')}  {short_id(by)}"
            text = indented(safe_block(version.text))
            session.out.value(version, f"{head}\n{text}\n")
        await warn_if_incomplete(session.out, client)
    if version is None:
        session.out.info(_("There is no history: the message is deleted, or not a public post."))
