"""Refuses a call if its method would ignore a wish and publish.

A wish is a member that asks for privacy or a dry run, or is named like a flag in ``flags.py``.

The table of methods applies ``heeded`` to each, so the rule holds on every way in, and for the
typed methods of installed apps. ``node/wishes.py`` enforces it where messages are signed.
"""

import json
from collections.abc import AsyncGenerator, Collection, Mapping, Sequence
from contextlib import aclosing
from functools import partial
from typing import NamedTuple, cast

from msgspec.structs import astuple, replace

from lichen.api import publishers
from lichen.api.flags import FLAGS
from lichen.feed.canonical import JsonValue
from lichen.node.errors import ApiError
from lichen.node.interface.app import Call, Item, Method
from lichen.node.interface.requests import BaseRequest, with_lists
from lichen.node.wishes import Wishes, heeding
from lichen.words import N_

PRIVACY = frozenset(
    {"private", "encrypt", "encrypted", "recps", "recipients", "to", "invite", "group", "circle"}
    | {"recipient", "readers", "groupid", "circleid"}
)
"""The flags with which commands restrict the readers, and their usual synonyms."""
CIRCLE = ("circle", "circleid")
PUBLIC = "public"
"""The one flag that asks for privacy by being false."""
DRY_RUN = "dryrun"
_FALSE = (False, "false")  # the command line of ssb-server sends text

Members = list[tuple[str, JsonValue]]


class Flag(NamedTuple):
    """A member that is named like a flag. ``right`` does its work, as in ``FLAGS``."""

    member: str
    value: JsonValue
    right: str


def heeded(name: str, method: Method) -> Method:
    """Return a method that ignores no wish.

    Any other untyped method is left alone, since nothing tells which members it reads.
    """
    is_known = method.request is not None or name in publishers.UNTYPED
    if method.reads == "always" or not is_known:
        return method
    return replace(method, run=partial(_run, name, method))


def _run(name: str, method: Method, call: Call) -> AsyncGenerator[Item, None]:
    # Some methods refuse even an empty ``recps``, and that refusal needs its hint too.
    members = _members(name, call.args)
    given = [each for each in members if _is_wish(*each) or each[0] == "recps"]
    flags = _flags(name, method, members)
    return _run_heeding(name, method, call, given, flags) if given or flags else method.run(call)


def _members(name: str, args: Sequence[JsonValue]) -> Members:
    """Return the members of a call, without those of a content, which is signed as given."""
    objects = [each for each in args if isinstance(each, dict)]
    if name in publishers.RAW and objects and not is_wrapper(objects[0]):
        objects = objects[1:]
    return [member for each in objects for member in each.items()]


def is_wrapper(given: dict[str, JsonValue]) -> bool:
    """Return whether the argument of ``publish`` is ``{content, ...}`` instead of a content."""
    return "type" not in given and "content" in given


def _word(member: str) -> str:
    """Return the same word for ``dryRun``, ``dry_run``, ``--dry-run`` and ``isDryRun``."""
    return member.lower().replace("_", "").replace("-", "").removeprefix("is")


def _is_wish(member: str, value: JsonValue) -> bool:
    word = _word(member)
    if word == "visibility":
        return value in ("private", "direct")
    if word == PUBLIC:
        return value in _FALSE
    if word == "people":  # a number is a count, and an object says whom names mention
        return isinstance(value, list | str) and _asks(value)
    return (word == DRY_RUN or word in PRIVACY) and _asks(value)


def _asks(value: JsonValue) -> bool:
    return bool(value) and value not in _FALSE


def _flags(name: str, method: Method, members: Members) -> list[Flag]:
    """Return the members that a method lacks although its command has such a flag.

    A flag whose member differs only in spelling, such as ``--count-people``, needs no entry in
    ``FLAGS``.
    """
    declared = _declared(name, method)
    unknown = [each for each in members if each[0] not in declared]
    is_typed_publisher = method.request and (name in FLAGS or name in publishers.PUBLISHING)
    if not (unknown and is_typed_publisher):
        return []
    listed = {_word(flag): right for flag, right in FLAGS.get(name, {}).items()}
    spellings = {_word(each): each for each in declared}
    found = []
    for member, value in unknown:
        right = listed.get(_word(member))
        if right is None and {"-", "_"} & {*member} and not _is_wish(member, value):
            right = spellings.get(_word(member))
        if right:
            found.append(Flag(member, value, right))
    return found


def _refuse_flags(name: str, method: Method, call: Call, flags: Sequence[Flag]) -> None:
    """Raise ApiError for a flag unless the call does what it asks for anyway."""
    if not flags:
        return
    kind = cast("type[BaseRequest[object]]", method.request)
    try:
        values = astuple(kind.parse(call.args))
    except ApiError:  # often for lack of the very member that the hint names
        values = ()
    request = dict(zip(_declared(name, method), values, strict=False))
    for flag in flags:
        if not _is_met(flag, request):
            right = flag.right if "{" in flag.right else f"{name} {{{flag.right}}}"
            hint = N_("Instead, call: {call}", call=right)
            raise ApiError("usage", _would_ignore(name, flag.member), hint)


def _is_met(flag: Flag, request: Mapping[str, object]) -> bool:
    member, _, fixed = flag.right.partition(": ")
    if flag.value is False and not fixed:  # as in ``subscribe: false``, where the default is true
        return request.get(member) is not True
    if not _asks(flag.value):
        return True
    if member not in request:
        return False
    actual = with_lists(request[member])
    return bool(actual == (json.loads(fixed) if fixed else flag.value))


async def _run_heeding(
    name: str, method: Method, call: Call, given: Members, flags: Sequence[Flag]
) -> AsyncGenerator[Item, None]:
    _refuse_flags(name, method, call, flags)
    wishes = await _ignored_wishes(name, method, call, given)
    try:
        async with aclosing(method.run(call)) as items:
            while found := await _step(items, wishes):
                if method.kind == "async":  # its caller may ask for no second item
                    wishes.end()
                yield found[0]
    except ApiError as error:
        wishes.end()
        if "recps" in dict(given) and _is_bare_refusal(name, error):
            error.hint = publishers.private_call(name)
        raise
    # Not after a cancellation, because shielded work then goes on to sign.
    wishes.end()


def _is_bare_refusal(name: str, error: ApiError) -> bool:
    """Return whether a method has refused recipients in its own words, and names no way on."""
    names_them = "recps" in error.message or "recipients" in error.message
    return names_them and not error.hint and name not in publishers.TAKE_RECPS


async def _step(items: AsyncGenerator[Item, None], wishes: Wishes) -> list[Item]:
    """Return the next item, or none at the end. The caller runs unrestricted in between."""
    found = []
    try:
        with heeding(wishes):
            found.append(await anext(items))
    except StopAsyncIteration:
        pass
    except ApiError:
        if wishes.raised is None:
            raise
    if wishes.raised is not None:
        raise wishes.raised
    return found


async def _ignored_wishes(name: str, method: Method, call: Call, given: Members) -> Wishes:
    """Return the wishes for which a method has no member. Raises ApiError for some dry runs."""
    declared = _declared(name, method)
    wishes = Wishes(None, None, allows_marks=name in publishers.WITH_MARKS)
    for member, value in given:
        if member in declared or not _is_wish(member, value):
            continue
        if _word(member) == DRY_RUN:
            wishes.dry_run = _no_dry_run(name, member, declared)
        elif not (_word(member) in CIRCLE and await _is_public_circle(call, value)):
            wishes.privacy = _not_private(name, member)
    is_tried = "dryRun" in declared and dict(given).get("dryRun")
    if wishes.dry_run and name in publishers.PUBLISHING and not is_tried:
        raise wishes.dry_run
    return wishes


def _declared(name: str, method: Method) -> Collection[str]:
    return getattr(method.request, "__struct_encode_fields__", publishers.UNTYPED.get(name, ()))


async def _is_public_circle(call: Call, value: JsonValue) -> bool:
    try:
        return isinstance(value, str) and (await call.peer.circles.find(value)).group is None
    except ApiError:
        return False


def _not_private(name: str, member: str) -> ApiError:
    words = N_(
        "{method} would ignore {member} and publish without encryption.", method=name, member=member
    )
    return ApiError("usage", words, publishers.private_call(name))


def _no_dry_run(name: str, member: str, declared: Collection[str]) -> ApiError:
    hint = publishers.dry_call(name, member, declared)
    return ApiError("usage", _would_ignore(name, member), hint)


def _would_ignore(name: str, member: str) -> str:
    return N_("{method} would ignore {member} and publish.", method=name, member=member)
