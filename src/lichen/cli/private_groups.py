"""Private groups in commands: look one up, and label it."""

from collections.abc import Iterable
from contextlib import suppress
from typing import TYPE_CHECKING

from lichen.cli.exits import Exit
from lichen.cli.ids import Names
from lichen.cli.members import list_member, member, text_member
from lichen.cli.output import AmbiguousId, Output
from lichen.cli.terminal import safe_line, short_id, short_name
from lichen.cli.words import _
from lichen.feed.canonical import JsonValue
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


def warn_if_exposed(out: Output, group: JsonValue) -> None:
    """Warn if an earlier identity has the key of a group that the owner is in."""
    if member(group, "isExposed") and not member(group, "left"):
        out.warning(
            _("Whoever has your old key can read this group. If it was stolen, start a new group.")
        )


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
