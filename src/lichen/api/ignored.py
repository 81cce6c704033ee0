"""Finds the parts of a call that its method does not read; ``wishes.py`` judges them."""

from collections.abc import Collection, Iterator, Sequence
from typing import NamedTuple, cast

from lichen.api import publishers
from lichen.feed.canonical import JsonValue
from lichen.node.errors import ApiError
from lichen.node.interface.app import Call, Method
from lichen.node.interface.requests import BaseRequest, members_in
from lichen.words import N_

Members = list[tuple[str, JsonValue]]


class Ignored(NamedTuple):
    """The parts of a call that its method does not read, each as a name and a value.

    ``members`` are those that the method does not declare. ``query`` has the parameters of the URL
    that differ from the arguments. ``bare`` has the arguments outside an object that fill no
    positional member.
    """

    members: Members
    query: Members
    bare: Members


def ignored_in(name: str, method: Method, call: Call) -> Ignored:
    """Return what a method would ignore. For an untyped one, every bare argument counts."""
    declared = declared_by(name, method)
    members = [member for member in _members(name, call.args) if member[0] not in declared]
    bare: Members = [
        (N_("argument {number}", number=index + 1), call.args[index])
        for index in _surplus(method, call.args)
        if call.args[index] not in (None, "", [])
    ]
    sent = members_in(call.args, getattr(method.request, "POSITIONAL", ()))
    query = [
        parameter
        for parameter in getattr(call, "query", ())
        if sent.get(parameter[0]) != parameter[1]
    ]
    return Ignored(members, query, bare)


def declared_by(name: str, method: Method) -> Collection[str]:
    """Return the members that a method reads."""
    return getattr(method.request, "__struct_encode_fields__", publishers.UNTYPED.get(name, ()))


def is_wrapper(given: dict[str, JsonValue]) -> bool:
    """Return whether the argument of ``publish`` is ``{content, ...}`` instead of a content."""
    return "type" not in given and "content" in given


def texts_in(value: JsonValue) -> Iterator[str]:
    """Yield the strings in a value, at any depth."""
    waiting = [value]
    while waiting:
        part = waiting.pop()
        if isinstance(part, str):
            yield part
        elif isinstance(part, list | dict):
            waiting += part.values() if isinstance(part, dict) else part


def members_within(members: Members) -> Iterator[tuple[str, JsonValue]]:
    """Yield these members and those of the objects in their values, at any depth."""
    yield from members
    waiting = [value for _member, value in members]
    while waiting:
        part = waiting.pop()
        if isinstance(part, dict):
            yield from part.items()
            waiting += part.values()
        elif isinstance(part, list):
            waiting += part


def _members(name: str, args: Sequence[JsonValue]) -> Members:
    """Return the members of a call, without a content, which is signed as given."""
    objects = [arg for arg in args if isinstance(arg, dict)]
    if name in publishers.RAW and objects:
        beside = objects[0].items() if is_wrapper(objects[0]) else ()
        objects[0] = {key: value for key, value in beside if key not in {"content", "recps"}}
    return [member for options in objects for member in options.items()]


def _surplus(method: Method, args: Sequence[JsonValue]) -> list[int]:
    """Return the indexes of the bare arguments that fill no positional member of the request."""
    indexes = [index for index, arg in enumerate(args) if not isinstance(arg, dict)]
    if method.request is None:
        return indexes
    kind = cast("type[BaseRequest[object]]", method.request)
    members = members_in(args, kind.POSITIONAL)
    placed = zip(indexes, kind.POSITIONAL, strict=False)
    overridden = [index for index, member in placed if members[member] != args[index]]
    surplus = {*overridden, *indexes[len(kind.POSITIONAL) :]}
    # A request with a ``parse`` of its own may read more than it declares.
    placed_args = [arg for index, arg in enumerate(args) if index not in surplus]
    return sorted(surplus) if surplus and _is_same(kind, args, placed_args) else []


def _is_same(
    kind: type[BaseRequest[object]], args: Sequence[JsonValue], fewer: Sequence[JsonValue]
) -> bool:
    try:
        return kind.parse(args) == kind.parse(fewer)
    except ApiError:
        return False
