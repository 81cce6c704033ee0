"""Private groups in commands: look one up, and label it."""

from collections.abc import Iterable
from typing import TYPE_CHECKING, Protocol

from lichen.appkit.private_requests import GroupSummary, ListGroups
from lichen.people.rules import named_as
from lichen.sdk import ApiError
from lichen.sdk.cli import AmbiguousId, Exit, Names, Output, _, safe_line, short_id

if TYPE_CHECKING:
    from lichen.sdk.cli import Client

NAME_CELLS = 40


class _GroupIds(Protocol):
    @property
    def id(self) -> str: ...

    @property
    def root(self) -> str: ...


async def resolve_group(client: "Client", text: str, *, takes_prefix: bool = False) -> GroupSummary:
    """Return the owner's group with this name or id prefix. Raises ApiError.

    With ``takes_prefix``, the start of a name is enough. That is too little to choose readers.
    """
    groups = await ListGroups().call(client)
    named = [(each, each.earlier_name) for each in groups if each.earlier_name]
    named += [(each, each.name) for each in groups]
    return match_group(named, text, _("Your groups: lichen group list"), takes_prefix=takes_prefix)


async def choose_group(out: Output, client: "Client", text: str) -> GroupSummary:
    """Like ``resolve_group``, but offer at a terminal the one group whose name starts so."""
    try:
        return await resolve_group(client, text)
    except ApiError as error:
        if error.slug != Exit.NOT_FOUND.slug or not out.can_ask():
            raise
    group = await resolve_group(client, text, takes_prefix=True)
    if not out.confirm(_("Use the group {name}?").format(name=safe_line(group.name))):
        raise ApiError(Exit.REFUSED.slug, _("Nothing was published."))
    return group


def match_group[Found: _GroupIds](
    named: Iterable[tuple[Found, str]], text: str, hint: str, *, takes_prefix: bool = False
) -> Found:
    """Return the one group or invitation with this name or id prefix.

    Raises ApiError with ``hint`` if there is none, and AmbiguousId if there are several.
    """
    typed = safe_line(text).removesuffix("…")
    is_prefix = len(typed) > 1 and typed.startswith("%")
    named = list(named)
    names = [(safe_line(name), each.id) for each, name in named]
    called = named_as(typed, names, takes_prefix=takes_prefix and bool(typed))
    found = {
        each.id: (each, name)
        for each, name in named
        if each.id in called
        or (is_prefix and (each.id.startswith(typed) or each.root.startswith(typed)))
    }
    if len(found) == 1:
        ((group, _name),) = found.values()
        return group
    if not found:
        words = _("No group found for {text}.").format(text=safe_line(text, NAME_CELLS))
        if meant := named_as(typed, [(name, name) for name, _id in names], takes_prefix=True):
            words = _("Give the group's whole name, so that nothing reaches the wrong people.")
            hint = _("Did you mean: {choices}").format(choices=", ".join(sorted(set(meant))))
        raise ApiError(Exit.NOT_FOUND.slug, words, hint)
    lines = [f"{ref}  {safe_line(name, NAME_CELLS)}" for ref, (_group, name) in found.items()]
    raise AmbiguousId(safe_line(text, NAME_CELLS), list(found), lines)


def warn_if_exposed(out: Output, group: GroupSummary) -> None:
    """Warn if an earlier identity has the key of a group that the owner is in."""
    if group.is_exposed and not group.left:
        out.warning(
            _("Whoever has your old key can read this group. If it was stolen, start a new group.")
        )


def group_label(group: GroupSummary, names: Names) -> str:
    """Return a group's name and short id, or its short id and first members if it has no name."""
    if group.name:
        name = safe_line(group.name, NAME_CELLS)
        return f"{name} ({short_id(group.id)})" if name else short_id(group.id)
    people = ", ".join(map(names.name, group.members[:3]))
    return f"{short_id(group.id)} ({people})"
