"""Private groups in commands: finds one by what the user typed, and labels it.

A group is found by its name, or by the start of its id or of its *root*, the message that created
it. Both ids begin with "%". A command that writes to a group takes the start of a name only after a
confirmation, since a wrong match would send a private text to the wrong people.
"""

from collections.abc import Iterable
from typing import TYPE_CHECKING, Protocol

from lichen.appkit.private_requests import GroupSummary, ListGroups
from lichen.people.rules import named_as
from lichen.sdk import ApiError
from lichen.sdk.cli import AmbiguousId, Exit, Names, Output, _, safe_line, short_id

if TYPE_CHECKING:
    from lichen.sdk.cli import Client

NAME_CELLS = 40
"""The most columns of a terminal that a group's name takes."""


class _GroupIds(Protocol):
    """What a group and an invitation to one have in common."""

    @property
    def id(self) -> str: ...

    @property
    def root(self) -> str: ...


async def resolve_group(client: "Client", text: str, *, takes_prefix: bool = False) -> GroupSummary:
    """Return the owner's group with this name or id prefix. Raises ApiError.

    With ``takes_prefix``, the start of a name is enough. Do not set it to choose a text's readers.
    """
    groups = await ListGroups().call(client)
    # The chat of a renamed circle is still found by its earlier name. The present name comes last,
    # so that it is the one that a list of several matches shows.
    named = [(group, group.earlier_name) for group in groups if group.earlier_name]
    named += [(group, group.name) for group in groups]
    return match_group(named, text, _("Your groups: lichen group list"), takes_prefix=takes_prefix)


async def choose_group(out: Output, client: "Client", text: str) -> GroupSummary:
    """Like ``resolve_group``, but at a terminal offer the one group whose name starts so."""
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
    typed = safe_line(text).removesuffix("…")  # commands print a shortened id with a final "…"
    is_id_prefix = len(typed) > 1 and typed.startswith("%")
    named = list(named)
    names = [(safe_line(name), group.id) for group, name in named]
    ids_by_name = named_as(typed, names, takes_prefix=takes_prefix and bool(typed))
    matches = {
        group.id: (group, name)
        for group, name in named
        if group.id in ids_by_name
        or (is_id_prefix and (group.id.startswith(typed) or group.root.startswith(typed)))
    }
    if len(matches) == 1:
        ((group, _name),) = matches.values()
        return group
    if not matches:
        message = _("No group found for {text}.").format(text=safe_line(text, NAME_CELLS))
        if meant := named_as(typed, [(name, name) for name, _id in names], takes_prefix=True):
            message = _("Give the group's whole name, so that nothing reaches the wrong people.")
            hint = _("Did you mean: {choices}").format(choices=", ".join(sorted(set(meant))))
        raise ApiError(Exit.NOT_FOUND.slug, message, hint)
    lines = [f"{ref}  {safe_line(name, NAME_CELLS)}" for ref, (_group, name) in matches.items()]
    raise AmbiguousId(safe_line(text, NAME_CELLS), list(matches), lines)


def warn_if_exposed(out: Output, group: GroupSummary) -> None:
    """Warn if an identity from which the owner has moved can read a group that they are in."""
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
