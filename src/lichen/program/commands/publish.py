"""``publish``: publish any JSON content. Publishing cannot be undone."""

import click

from lichen.api.requests.messages import AllowPrivateLink, PublishMany, Whoami
from lichen.cli.command import DATA_EXITS, command, usage_error
from lichen.cli.exits import Exit
from lichen.cli.publishing import dry_run_option, encoding_option, read_stdin, report_published
from lichen.cli.retry import offer_retry
from lichen.cli.session import Session
from lichen.cli.words import WORDS, _, ngettext
from lichen.feed.boxes.links import reveals_key
from lichen.feed.canonical import JsonError, JsonValue, parse_json
from lichen.feed.empty_objects import has_empty_object
from lichen.feed.formats import ContentError
from lichen.feed.formats.publishable import check_publishable, is_private
from lichen.feed.message import FeedId
from lichen.feed.values import cut_values, is_one_a_line
from lichen.node.errors import ApiError
from lichen.words import Phrase


@command(
    "publish",
    examples=(
        """echo '{"type":"post","text":"Hello"}' | lichen publish""",
        "lichen publish --dry-run < contents.json",
    ),
    exits=(*DATA_EXITS, Exit.INVALID, Exit.UNREACHABLE),
)
@encoding_option
@dry_run_option
async def publish_command(session: Session, encoding: str | None, is_dry_run: bool) -> None:
    """Publish JSON contents from standard input: one object per line, or over several, or a list.

    Either all of them are published, in one durable step, or none. Prints the ids. What cannot be
    published is written to standard error, as with lichen post.
    """
    text = read_stdin(encoding)
    contents = _parse_contents(text.encode())
    if is_dry_run:
        await _check_keys(session, contents)
        is_sealed = any(map(is_private, contents))
        own = (await session.ask(Whoami())).id if is_sealed else None
        for number, content in enumerate(contents, start=1):
            _check(number, content, own)
            report_published(session.out, {"content": content, "published": False}, "")
        _warn_of_empty_object(session, contents)
        return
    with offer_retry(session, "publish", piped=text.rstrip()):
        published = await session.ask(PublishMany(contents))
    for item in published:
        session.out.value(item, item.key)
    _warn_of_empty_object(session, contents)
    session.out.info(
        ngettext("Published {count} message.", "Published {count} messages.", len(contents)).format(
            count=WORDS.number(len(contents))
        )
    )


@command(
    "allow-private-link",
    examples=("lichen allow-private-link", "lichen allow-private-link --undo"),
)
@click.option("--undo", is_flag=True, help=_("Take the permission back."))
async def allow_private_link_command(session: Session, undo: bool) -> None:
    """Allow one public message to link to a private file or message.

    Such a link contains the key, so everybody who reads it can open the file. This cannot be taken
    back once it is published. The permission ends after that message, or after ten minutes.
    """
    is_allowed = await session.ask(AllowPrivateLink(on=not undo))
    session.out.value(
        {"isAllowed": is_allowed},
        _("One public message may contain a private link, within ten minutes.")
        if is_allowed
        else _("Public messages with a private link are refused."),
    )


def _warn_of_empty_object(session: Session, contents: list[JsonValue]) -> None:
    for number, content in enumerate(contents, start=1):
        if has_empty_object(content):
            template = _(
                "Content {number} has an empty object. go-ssb and Planetary reject such a "
                "message, and all that you publish after it."
            )
            session.out.alert(template.format(number=number))
            return


async def _check_keys(session: Session, contents: list[JsonValue]) -> None:
    if any(map(reveals_key, contents)) and not await session.ask(AllowPrivateLink()):
        from lichen.node.runtime.key_guard import KeyRefused  # noqa: PLC0415 (slow, and rarely needed)

        raise KeyRefused


def _parse_contents(data: bytes) -> list[JsonValue]:
    if is_one_a_line(data):
        numbered = list(enumerate(data.split(b"\n"), start=1))
    else:
        cut = cut_values(data)
        numbered = list(zip(cut.numbers, cut.lines, strict=True))
    contents: list[JsonValue] = []
    for number, line in numbered:
        if not line.strip():
            continue
        try:
            content = parse_json(line)
        except JsonError as error:
            raise _line_error(number, str(error)) from error
        if not isinstance(content, dict) or not isinstance(content.get("type"), str):
            raise _line_error(number, _("content must be an object with a type"))
        contents.append(content)
    if not contents:
        raise usage_error(
            _("There is nothing to publish on standard input."),
            _("Write one JSON object per line."),
        )
    return contents


def _check(number: int, content: JsonValue, own: FeedId | None) -> None:
    """Raise the error that publishing this content would raise."""
    try:
        check_publishable(content, own)
    except ContentError as error:
        raise ApiError(
            Exit.INVALID.slug,
            _("Content {number} cannot be published: {reason}.").format(
                number=number, reason=WORDS.translate(Phrase(error.template, error.values))
            ),
        ) from error


def _line_error(number: int, reason: str) -> ApiError:
    return usage_error(
        _("Line {number} cannot be published: {words}.").format(number=number, words=reason),
        _("Nothing was published. Correct the line and run the command again."),
    )
