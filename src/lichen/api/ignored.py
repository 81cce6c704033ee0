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
    """Unknown ``members``, the ``query`` of a URL, and ``bare`` arguments that have no place."""

    members: Members
    query: Members
    bare: Members


def ignored_in(name: str, method: Method, call: Call) -> Ignored:
    """Return what a method would ignore. For an untyped one, every bare argument counts."""
    declared = declared_by(name, method)
    members = [each for each in _members(name, call.args) if each[0] not in declared]
    bare: Members = [
        (N_("argument {number}", number=index + 1), call.args[index])
        for index in _surplus(method, call.args)
        if call.args[index] not in (None, "", [])
    ]
    sent = members_in(call.args, getattr(method.request, "POSITIONAL", ()))
    query = [each for each in getattr(call, "query", ()) if sent.get(each[0]) != each[1]]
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
        each = waiting.pop()
        if isinstance(each, str):
            yield each
        elif isinstance(each, list | dict):
            waiting += each.values() if isinstance(each, dict) else each


def _members(name: str, args: Sequence[JsonValue]) -> Members:
    """Return the members of a call, without a content, which is signed as given."""
    objects = [each for each in args if isinstance(each, dict)]
    if name in publishers.RAW and objects:
        beside = objects[0].items() if is_wrapper(objects[0]) else ()
        objects[0] = {key: value for key, value in beside if key not in {"content", "recps"}}
    return [member for each in objects for member in each.items()]


def _surplus(method: Method, args: Sequence[JsonValue]) -> list[int]:
    """Return the indexes of the bare arguments that have no place."""
    indexes = [index for index, each in enumerate(args) if not isinstance(each, dict)]
    if method.request is None:
        return indexes
    kind = cast("type[BaseRequest[object]]", method.request)
    members = members_in(args, kind.POSITIONAL)
    placed = zip(indexes, kind.POSITIONAL, strict=False)
    overridden = [index for index, member in placed if members[member] != args[index]]
    surplus = {*overridden, *indexes[len(kind.POSITIONAL) :]}
    # A request with a ``parse`` of its own may read more than it declares.
    kept = [each for index, each in enumerate(args) if index not in surplus]
    return sorted(surplus) if surplus and _is_same(kind, args, kept) else []


def _is_same(
    kind: type[BaseRequest[object]], args: Sequence[JsonValue], fewer: Sequence[JsonValue]
) -> bool:
    try:
        return kind.parse(args) == kind.parse(fewer)
    except ApiError:
        return False
