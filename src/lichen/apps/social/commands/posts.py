"""``post``, ``reply``, ``edit``, ``delete``, ``like``, ``react`` and ``history``.

Each command calls ``social.`` methods of the peer. Private posts are written by
``appkit.commands.private_posts``, for a *conversation* of a few people or for a *group* with a
shared key. An edit or a deletion is a further message, since a signed one cannot be changed.

A reply names the first message of its thread, the *root*. With ``--fork``, a reply to a reply
starts a *side thread*, whose root is the answered message.

``read_text`` gathers the text and its files, and ``publish_text`` sends them. ``offer_retry`` adds
the command to an error, so that a typed text is not lost. The docstrings of the commands are their
help texts.
"""

from functools import partial
from pathlib import Path

import click

from lichen.appkit.commands.readers import anyway_option
from lichen.appkit.commands.texts import TypedText, publish_text, read_text
from lichen.apps.social.api import Delete, Edit, History, Locate, Location, PublishPost, React
from lichen.apps.social.commands.public_network import note_if_public_network_is_off
from lichen.sdk import cli
from lichen.sdk.cli import (
    Exit,
    Session,
    Since,
    _,
    command,
)

REVISING_EXITS = (*cli.DATA_EXITS, Exit.NOT_FOUND, Exit.REFUSED, Exit.INVALID)
"""The exit codes in the help of the commands that edit, delete or react to a message."""
POSTING_EXITS = (*cli.DATA_EXITS, Exit.NOT_FOUND, Exit.INVALID, Exit.UNREACHABLE)
"""The exit codes in the help of ``post`` and ``reply``."""

_message_option = click.option(
    "--message",
    "-m",
    "paragraphs",
    metavar="TEXT",
    multiple=True,
    help=_("The text, instead of the argument; repeat it for several paragraphs."),
)
_warning_option = click.option(
    "--warning",
    metavar="TEXT",
    help=_("A content warning: readers see it before they open the text."),
)
_channel_option = click.option("--channel", metavar="NAME", help=_("Publish in this channel."))
_as_written_option = click.option(
    "--as-written",
    "is_as_written",
    is_flag=True,
    help=_("Publish the text as written: no @NAME in it mentions anybody."),
)
_undo_option = click.option("--undo", "is_undo", is_flag=True, help=_("Take back your reaction."))


def _text_or_paragraphs(text: str, paragraphs: tuple[str, ...]) -> str:
    """Return the text of the argument or of ``--message``. Raises ApiError if both have one."""
    if text and paragraphs:
        raise cli.usage_error(_("Give either TEXT or --message."))
    return text or "\n\n".join(filter(None, paragraphs))


def _shared_retry_options(
    warning: str | None, channel: str | None, *, is_fork: bool, is_as_written: bool
) -> list[str]:
    """Return the options that ``post`` and ``reply`` share, for the command to retry."""
    return [
        *(["--fork"] if is_fork else []),
        *(["--warning", warning] if warning else []),
        *(["--channel", channel] if channel is not None else []),
        *(["--as-written"] if is_as_written else []),
    ]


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
    exits=POSTING_EXITS,
)
@click.argument("text", default="")
@_message_option
@click.option("--root", metavar="ID", help=_("Reply in the thread of this message."))
@click.option(
    "--fork", "is_fork", is_flag=True, help=_("Reply in a side thread that begins at --root.")
)
@_warning_option
@_channel_option
@cli.mention_option
@_as_written_option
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
@cli.attach_option
@cli.describe_option
@cli.encoding_option
@cli.dry_run_option
@anyway_option
async def post_command(
    session: Session,
    text: str,
    paragraphs: tuple[str, ...],
    root: str | None,
    is_fork: bool,
    warning: str | None,
    channel: str | None,
    is_as_written: bool,
    people: tuple[str, ...],
    group: str | None,
    mentions: tuple[str, ...],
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
    text = _text_or_paragraphs(text, paragraphs)
    typed = read_text(text, encoding, mentions, files, descriptions, is_dry_run=is_dry_run)
    is_private = bool(people) or group is not None
    if is_private and channel is not None:
        raise cli.usage_error(_("A private message has no --channel."))
    if group is not None and people:
        raise cli.usage_error(_("--group and --to cannot be combined."))
    if is_fork and (root is None or is_private):
        raise cli.usage_error(_("--fork needs --root, and works for public replies only."))
    retry_options = [
        *(["--root", root] if root is not None else []),
        *_shared_retry_options(warning, channel, is_fork=is_fork, is_as_written=is_as_written),
        *(argument for person in people for argument in ("--to", person)),
        *(["--group", group] if group is not None else []),
    ]
    with typed.offer_retry(session, "post", *retry_options):
        if is_private:
            from lichen.appkit.commands import private_posts  # noqa: PLC0415 (a public post does not need it)

            if group is None:
                await private_posts.write_to_people(
                    session, people, typed, root, warning=warning or "", is_as_written=is_as_written
                )
            else:
                await private_posts.write_to_group(
                    session, group, typed, root, warning=warning or "", is_as_written=is_as_written
                )
            return
        async with session.client() as client:
            root_id = None if root is None else await cli.resolve_id(client, root, cli.MESSAGE)
            request = PublishPost(
                typed.text,
                root_id,
                fork=is_fork,
                channel=channel,
                content_warning=warning or "",
                as_written=is_as_written,
            )
            answer = await publish_text(session, client, request, typed)
        cli.report_published(session.out, answer, _("Next: lichen log --follow"))
    await note_if_public_network_is_off(session)


@command(
    "reply",
    examples=(
        'lichen reply %Kwa6Ey "I agree"',
        'lichen reply %Kwa6Ey -m "I agree." -m "Shall I bring straw?"',
        "lichen reply %Kwa6Ey - < letter.md",
    ),
    exits=POSTING_EXITS,
)
@click.argument("message")
@click.argument("text", default="")
@_message_option
@click.option(
    "--fork", "is_fork", is_flag=True, help=_("Start a side thread at this public message.")
)
@_warning_option
@_channel_option
@cli.mention_option
@_as_written_option
@cli.attach_option
@cli.describe_option
@cli.encoding_option
@cli.dry_run_option
@anyway_option
async def reply_command(
    session: Session,
    message: str,
    text: str,
    paragraphs: tuple[str, ...],
    is_fork: bool,
    warning: str | None,
    channel: str | None,
    is_as_written: bool,
    mentions: tuple[str, ...],
    files: tuple[Path, ...],
    descriptions: tuple[str, ...],
    encoding: str | None,
    is_dry_run: bool,
) -> None:
    """Reply to a message; - reads the text from standard input.

    A reply in a private conversation, group or circle is encrypted for its members. Any other is
    public. Mentions and attachments work as in lichen post.
    """
    text = _text_or_paragraphs(text, paragraphs)
    typed = read_text(text, encoding, mentions, files, descriptions, is_dry_run=is_dry_run)
    retry_options = _shared_retry_options(
        warning, channel, is_fork=is_fork, is_as_written=is_as_written
    )
    with typed.offer_retry(session, "reply", message, *retry_options):
        # The answered message decides who can read the reply. ``private=True`` lets the peer
        # decrypt it to learn its readers.
        location = await session.ask(Locate(message, private=True), id=cli.MESSAGE)
        if location.is_blocked:
            session.out.warning(_("You block the author of this message."))
        if location.is_private:
            if is_fork or channel is not None:
                raise cli.usage_error(_("A private reply has no --fork and no --channel."))
            await _reply_privately(session, location, typed, warning or "", is_as_written)
            return
        request = PublishPost(
            typed.text,
            location.key,
            fork=is_fork,
            answers=location.key,
            channel=channel,
            content_warning=warning or "",
            as_written=is_as_written,
        )
        async with session.client() as client:
            answer = await publish_text(session, client, request, typed)
        cli.report_published(session.out, answer, _("Everybody can see this."))
    await note_if_public_network_is_off(session)


async def _reply_privately(
    session: Session, location: Location, typed: TypedText, warning: str, is_as_written: bool
) -> None:
    """Publish a reply for the readers of a private message, quoting it if its chat shows it."""
    from lichen.appkit.commands import private_posts  # noqa: PLC0415 (a public post does not need it)

    # What the chat does not show, such as a market account, has no thread and cannot be quoted.
    quoted_id = location.key if location.post else None
    root_id = location.root if location.post else None
    if location.group:
        write = partial(private_posts.write_to_group, session, location.group, typed, root_id)
    else:
        write = partial(private_posts.write_to_people, session, location.people, typed, quoted_id)
    await write(warning=warning, is_as_written=is_as_written, quote=quoted_id)


@command(
    "edit",
    examples=('lichen edit %Kwa6Ey "See you at nine"', "lichen edit %Kwa6Ey - < letter.md"),
    exits=REVISING_EXITS,
)
@click.argument("message", metavar="ID")
@click.argument("text", default="")
@_message_option
@cli.mention_option
@cli.encoding_option
@cli.dry_run_option
@anyway_option
async def edit_command(
    session: Session,
    message: str,
    text: str,
    paragraphs: tuple[str, ...],
    mentions: tuple[str, ...],
    encoding: str | None,
    is_dry_run: bool,
) -> None:
    """Replace the text of one of your posts; - reads it from standard input.

    Everybody can read the earlier texts of a public post with lichen history. The edit of a private
    post is encrypted to its readers.
    """
    text = _text_or_paragraphs(text, paragraphs)
    typed = read_text(text, encoding, mentions, is_dry_run=is_dry_run)
    async with session.client() as client:
        request = Edit(await cli.resolve_id(client, message, cli.MESSAGE), typed.text)
        answer = await publish_text(session, client, request, typed)
    cli.report_published(session.out, answer, _("Other apps may still show the original."))


@command("delete", examples=("lichen delete %Kwa6Ey",), exits=REVISING_EXITS)
@click.argument("message", metavar="ID")
@cli.dry_run_option
async def delete_command(session: Session, message: str, is_dry_run: bool) -> None:
    """Publish a request to delete one of your posts or articles. This cannot be undone.

    Lichen hides its text and history. The signed message stays in every log, because your later
    messages cannot be verified without it. For a private post, the request is encrypted to its
    readers. Other apps keep showing the text.
    """
    answer = await session.ask(Delete(message, dry_run=is_dry_run), id=cli.MESSAGE)
    value = answer.message and answer.message["value"]
    # An encrypted content is a string. A dry run has no message.
    is_private = isinstance(value, dict) and isinstance(value.get("content"), str)
    caveat = (
        _("Other apps keep showing the text.") if is_private else _("Other apps may still show it.")
    )
    cli.report_published(session.out, answer, caveat)


@command(
    "like", examples=("lichen like %Kwa6Ey", "lichen like %Kwa6Ey --undo"), exits=REVISING_EXITS
)
@click.argument("message")
@_undo_option
@cli.dry_run_option
async def like_command(session: Session, message: str, is_undo: bool, is_dry_run: bool) -> None:
    """Like a message. This replaces your earlier reaction.

    A reaction to a private message is encrypted to its readers. Any other is public.
    """
    async with session.client() as client:
        message_id = await cli.resolve_id(client, message, cli.MESSAGE)
        if not is_undo:
            # This fails for a message that is not stored here. It may be private, and the like
            # would then name it in public.
            await Locate(message_id, private=True).call(client)
        request = React(message_id, int(not is_undo), allow_private=True, dry_run=is_dry_run)
        answer = await request.call(client)
    cli.report_published(session.out, answer, "")


@command(
    "react",
    examples=("lichen react %Kwa6Ey", "lichen react %Kwa6Ey 🌱", "lichen react %Kwa6Ey --undo"),
    exits=REVISING_EXITS,
)
@click.argument("message", metavar="ID")
@click.argument("expression", metavar="[EMOJI]", default="")
@_undo_option
@cli.dry_run_option
async def react_command(
    session: Session, message: str, expression: str, is_undo: bool, is_dry_run: bool
) -> None:
    """Like a message, or react with an emoji or a word. This replaces your earlier reaction.

    A reaction to a private message is encrypted to its readers. Any other is public.
    """
    request = React(message, int(not is_undo), expression, allow_private=True, dry_run=is_dry_run)
    answer = await session.ask(request, id=cli.MESSAGE)
    cli.report_published(session.out, answer, "")


@command("history", examples=("lichen history %Kwa6Ey",), exits=(*cli.DATA_EXITS, Exit.NOT_FOUND))
@click.argument("message", metavar="ID")
@cli.since_option
async def history_command(session: Session, since: Since, message: str) -> None:
    """Show the texts that a post has had, newest first."""
    from lichen.cli.rendering import render_text  # noqa: PLC0415 (a post does not need it)

    async with session.client() as client:
        post_id = await cli.resolve_id(client, message, cli.MESSAGE)
        version = None  # stays None if the stream is empty
        names = cli.Names(client)
        async for version in History(post_id).stream(client):
            if not since.includes(version.timestamp):
                continue
            time = cli.local_time(version.timestamp)
            label = _("original") if version.key == post_id else _("edited")
            head = f"{time}  {label}  {cli.short_id(version.key)}"
            text = await render_text(version.text, names)
            session.out.value(version, f"{head}\n{text}\n")
        await cli.warn_if_incomplete(session.out, client)
    if version is None:
        session.out.info(_("There is no history: the message is deleted, or not a public post."))
