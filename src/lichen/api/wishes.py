"""Refuses a call that asks for privacy or a dry run if its method would ignore that and publish.

The table of methods applies ``heeded`` to each, so the rule holds on every way in, and for the
typed methods of installed apps. ``node/wishes.py`` enforces it where messages are signed.
"""

from collections.abc import AsyncGenerator, Collection, Sequence
from contextlib import aclosing
from functools import partial

from msgspec.structs import replace

from lichen.api import publishers
from lichen.feed.canonical import JsonValue
from lichen.node.errors import ApiError
from lichen.node.interface.app import Call, Item, Method
from lichen.node.wishes import Wishes, heeding
from lichen.words import N_

PRIVACY = frozenset(
    {"private", "encrypt", "encrypted", "recps", "recipients", "to", "invite", "group", "circle"}
    | {"recipient"}
)
"""The flags with which commands restrict the readers, and their usual synonyms."""
PUBLIC = "public"
"""The one flag that asks for privacy by being false."""
DRY_RUN = "dryrun"

Members = list[tuple[str, JsonValue]]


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
    given = [each for each in _members(name, call.args) if _is_wish(*each) or each[0] == "recps"]
    return _run_heeding(name, method, call, given) if given else method.run(call)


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
    is_false = value in (False, "false")  # the command line of ssb-server sends text
    if word == "visibility":
        return value in ("private", "direct")
    if word == PUBLIC:
        return is_false
    return (word == DRY_RUN or word in PRIVACY) and bool(value) and not is_false


async def _run_heeding(
    name: str, method: Method, call: Call, given: Members
) -> AsyncGenerator[Item, None]:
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
        elif not (_word(member) == "circle" and await _is_public_circle(call, value)):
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
    words = N_("{method} would ignore {member} and publish.", method=name, member=member)
    return ApiError("usage", words, publishers.dry_call(name, member, declared))
