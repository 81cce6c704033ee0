"""Private groups in commands: look one up, label it, and write to it."""

from collections.abc import Iterable, Sequence
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING

from lichen.cli.attachments import attach_files
from lichen.cli.exits import Exit
from lichen.cli.ids import MESSAGE, Names, resolve_id
from lichen.cli.mentions import GROUP_POST, parse_mentions, publish_with_mentions
from lichen.cli.output import AmbiguousId
from lichen.cli.session import Session, list_member, member, text_member
from lichen.cli.terminal import safe_line, short_id, short_name
from lichen.cli.words import WORDS, _
from lichen.feed.canonical import JsonValue, encode_compact
from lichen.node.errors import ApiError

if TYPE_CHECKING:
    from lichen.api.client import Client

NAME_CELLS = 40


async def find_group(client: "Client", text: str) -> JsonValue:
    """Return the group with this name or id prefix, from ``groups.list``. Raises ApiError."""
    groups = list_member(await client.call("groups.list"))
    named = [(each, text_member(each, "name")) for each in groups]
    return _find(named, text, _("Your groups: lichen group list"))


async def find_invitation(client: "Client", text: str) -> JsonValue:
    """Return the invitation to the group with this name or id prefix. Raises ApiError."""
    found = list_member(await client.call("groups.invitations", {"declined": True}))
    named = [(each, text_member(each, "text").partition("\n")[0]) for each in found]
    hint = _("Open invitations: lichen group list")
    with suppress(ApiError):  # prefer an open invitation to a declined one of the same name
        return _find([pair for pair in named if not member(pair[0], "declined")], text, hint)
    return _find(named, text, hint)


def _find(named: Iterable[tuple[JsonValue, str]], text: str, hint: str) -> JsonValue:
    typed = safe_line(text).removesuffix("…")
    found = {
        text_member(each, "id"): (each, name)
        for each, name in named
        if safe_line(name).casefold() == typed.casefold()
        or (len(typed) > 1 and typed.startswith("%") and _has_id(each, typed))
    }
    if len(found) == 1:
        ((group, _name),) = found.values()
        return group
    if not found:
        words = _("No group found for {text}.").format(text=safe_line(text, NAME_CELLS))
        raise ApiError(Exit.NOT_FOUND.slug, words, hint)
    lines = [f"{ref}  {safe_line(name, NAME_CELLS)}" for ref, (_group, name) in found.items()]
    raise AmbiguousId(safe_line(text, NAME_CELLS), list(found), lines)


def _has_id(group: JsonValue, beginning: str) -> bool:
    return any(text_member(group, name).startswith(beginning) for name in ("id", "root"))


def group_label(group: JsonValue, names: Names) -> str:
    """Return a group's name and short id, or its short id and first members if it has no name."""
    ref, name = text_member(group, "id"), text_member(group, "name")
    if name:
        return short_name(ref, name)
    people = ", ".join(names.name(str(each)) for each in list_member(group, "members")[:3])
    return f"{short_id(ref)} ({people})"


async def write_to_group(
    session: Session,
    group: str,
    text: str,
    *,
    root: str | None,
    mentions: Sequence[str],
    files: Sequence[Path],
    descriptions: Sequence[str],
    is_piped: bool,
    is_dry_run: bool,
    is_as_written: bool = False,
    warning: str | None = None,
) -> None:
    """Publish a text in a group, and print who can read it. Raises ApiError.

    ``group`` and ``root`` are resolved from what the user typed. ``mentions``, ``files`` and
    ``descriptions`` are the values of ``--mention``, ``--attach`` and ``--describe``.
    """
    async with session.client() as client:
        found = await find_group(client, group)
        body = await attach_files(
            session.out, client, text, files, descriptions, is_private=True, is_dry_run=is_dry_run
        )
        request: dict[str, JsonValue] = {"group": text_member(found, "id"), "text": body}
        request["dryRun"] = is_dry_run
        if warning:
            request["contentWarning"] = warning
        if root is not None:
            request["root"] = await resolve_id(client, root, MESSAGE)
        if is_as_written:
            request["asWritten"] = True
        if mentions:
            request["mentions"] = await parse_mentions(client, mentions)
        answer = await publish_with_mentions(
            session, client, request, is_piped=is_piped, way=GROUP_POST
        )
        await _report(session, client, found, answer)


async def _report(session: Session, client: "Client", group: JsonValue, answer: JsonValue) -> None:
    """Print the result of writing to a group, and who can read it."""
    message, people = member(answer, "message"), list_member(answer, "people")
    if message is None:
        session.out.value(answer, encode_compact(member(answer, "content")))
    else:
        session.out.value(answer, text_member(message, "key"))
    names = Names(client)
    await names.learn(map(str, people))
    count = len(people) + 1  # with the owner
    readers = WORDS.ngettext("{n} person", "{n} people", count)
    session.out.info(
        _("To everyone in {group}, {people}").format(
            group=group_label(group, names), people=readers.format(n=WORDS.number(count))
        )
    )
    if message is None:
        session.out.info(_("Nothing was published."))
