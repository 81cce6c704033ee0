"""Refuses a call if its method would ignore a wish and publish.

``ignored.py`` finds what a method does not read. Such a part is a wish

- for privacy, if its name says so, or if it holds the id of a private message or group;
- for certain readers, if it names people or a private group;
- for another call, if it asks for a dry run, is listed in ``flags.py``, is a bare argument, or is a
  member of the method in the query of a URL.

Privacy, readers and a dry run count at any depth, as in ``options: {private: true}``. Anything else
is harmless, and released programs may rely on its being ignored.

An empty member that chooses the readers is a wish for privacy too: it may come from an unset
variable, so it does not mean "public". That excludes a documented default, which released programs
may spell out.

The table of methods applies ``heeded`` to each, so the rule holds on every way in, and for the
typed methods of installed apps. ``node/wishes.py`` enforces it where messages are signed. A dry run
signs nothing, so the contents that it returns are judged instead.
"""

import json
from collections.abc import AsyncGenerator, Mapping, Sequence
from contextlib import aclosing, suppress
from functools import partial
from typing import NamedTuple, cast

from msgspec.structs import astuple, fields, replace

from lichen.api import publishers
from lichen.api.flags import ARGUMENTS, ELSEWHERE, FLAGS, MEANINGS, OPPOSITES, REMOVING, Meaning
from lichen.api.ignored import Ignored, Members, declared_by, ignored_in, members_within, texts_in
from lichen.feed.canonical import JsonValue
from lichen.feed.refs import is_cloaked_id, is_feed_id, is_msg_id
from lichen.node.errors import ApiError
from lichen.node.interface.app import Call, Item, Method
from lichen.node.interface.peer import Peer
from lichen.node.interface.requests import BaseRequest, members_in, with_lists
from lichen.node.wishes import Readers, Wishes, heeding
from lichen.store.views.rows import decode_row
from lichen.words import N_

PEOPLE = frozenset(
    {"to", "recps", "recipient", "recipients", "reader", "readers", "invite", "people", "person"}
)
GROUP = frozenset({"group", "groupid"})
CIRCLE = frozenset({"circle", "circleid"})
PRIVACY = frozenset({"private", "encrypt", "encrypted"}) | PEOPLE | GROUP | CIRCLE
"""The flags with which commands restrict the readers, and their usual synonyms."""
AUDIENCE = ("circle", "group", "to", "root", "poll", "continues", "replaces")
"""The members of built-in methods that name the readers, or a message whose readers are taken."""
PUBLIC = "public"
"""The one flag that asks for privacy by being false."""
DRY_RUN = "dryrun"
_FALSE = (False, "false")  # the command line of ssb-server sends text
_TRUE = (True, "true")


class Flag(NamedTuple):
    """A member of a call that its method lacks, and that ``flags.py`` lists.

    ``right`` is what the caller must send instead, in the notation of ``FLAGS``.
    """

    member: str
    value: JsonValue
    right: str


def heeded(name: str, method: Method) -> Method:
    """Return the method, wrapped so that it refuses a call instead of ignoring a wish.

    A method that always only reads is returned as it is. So is an untyped one outside
    ``publishers.UNTYPED``, since nothing tells which members it reads.
    """
    is_known = method.request is not None or name in publishers.UNTYPED
    if method.reads == "always" or not is_known:
        return method
    return replace(method, run=partial(_run, name, method))


def _run(name: str, method: Method, call: Call) -> AsyncGenerator[Item]:
    ignored = ignored_in(name, method, call)
    sent = members_in(call.args, getattr(method.request, "POSITIONAL", ()))
    read = {member: sent[member] for member in declared_by(name, method) if member in sent}
    # Some methods refuse even an empty ``recps``, and that refusal needs its hint too.
    if any(ignored) or "recps" in sent or _empty_audience(name, method, read):
        return _run_heeding(name, method, call, ignored, read)
    return method.run(call)


def _word(member: str) -> str:
    """Return the same word for ``dryRun``, ``dry_run``, ``--dry-run`` and ``isDryRun``."""
    return member.lower().replace("_", "").replace("-", "").removeprefix("is")


def _is_wish(member: str, value: JsonValue) -> bool:
    plain_name = _word(member)
    if plain_name == "visibility":
        return value in ("private", "direct")
    if plain_name == PUBLIC:
        return value in _FALSE
    if plain_name in {"people", "person"}:
        # A number is a count, and an object says whom names mention.
        return isinstance(value, list | str) and _asks(value)
    return (plain_name == DRY_RUN or plain_name in PRIVACY) and _asks(value)


def _asks(value: JsonValue) -> bool:
    return bool(value) and value not in _FALSE


def _flags(name: str, method: Method, unknown: Members) -> list[Flag]:
    """Return the members that a method lacks although its command has such a flag.

    A flag whose member differs only in spelling, such as ``--count-people``, needs no entry in
    ``FLAGS``.
    """
    declared = declared_by(name, method)
    is_typed_publisher = method.request and (name in FLAGS or name in publishers.PUBLISHING)
    if not (unknown and is_typed_publisher):
        return []
    listed = {_word(flag): right for flag, right in FLAGS.get(name, {}).items()}
    spellings = {_word(declared_name): declared_name for declared_name in declared}
    flags = []
    for member, value in unknown:
        right = listed.get(_word(member))
        if right is None and {"-", "_"} & {*member} and not _is_wish(member, value):
            right = spellings.get(_word(member))
        if right:
            flags.append(Flag(member, value, right))
    return flags


def _words_of_siblings(name: str, method: Method, peer: Peer, unknown: Members) -> list[Flag]:
    """Return the members with which another method would sign something that this call does not."""
    elsewhere = {_word(word): right for word, right in ELSEWHERE.get(name, {}).items()}
    own_flags = {*map(_word, FLAGS.get(name, ())), *(["remove"] if name in REMOVING else [])}
    flags = []
    for member, sent in unknown:
        word = _word(member)
        # The owner as the payer is what the method assumes.
        if name not in publishers.PUBLISHING or word in own_flags or sent == peer.id:
            continue
        value = True if sent in _TRUE else sent
        right = elsewhere.get(word)
        for meaning in MEANINGS:
            if word in meaning.words and isinstance(value, meaning.kind):
                right = _expression_of(meaning, name, method)
        if right and _asks(value):
            flags.append(Flag(member, value, right))
    return flags


def _expression_of(meaning: Meaning, name: str, method: Method) -> str | None:
    """Return what to send for a meaning, as in ``FLAGS``; None if the method cannot express it."""
    listed = FLAGS.get(name, {}) | OPPOSITES.get(name, {}) | ELSEWHERE.get(name, {})
    defaults = _defaults(method)
    for word in meaning.known_as:
        if word in listed:
            return listed[word]
        if isinstance(defaults.get(word), meaning.kind):
            return f"{word}: true" if meaning.kind is bool else word
    return None


def _misnamed_arguments(name: str, unknown: Members, read: Mapping[str, JsonValue]) -> list[Flag]:
    """Return the members that have the command's word for an argument that the call lacks."""
    words, settling = ARGUMENTS.get(name, ((), ()))
    if any(read.get(member) for member in settling):
        return []
    return [Flag(member, value, settling[0]) for member, value in unknown if _word(member) in words]


def _opposites(name: str, unknown: Members) -> list[Flag]:
    """Return the members that ``OPPOSITES`` lists with their value, each as a flag that is set."""
    flags = []
    for statement, right in OPPOSITES.get(name, {}).items():
        path, _, written = statement.partition(": ")
        value: JsonValue = dict(unknown)
        for member in path.split("."):
            value = value.get(member) if isinstance(value, dict) else None
        # A URL and the command line of ssb-server send text.
        if value in (json.loads(written), written):
            flags.append(Flag(path, value=True, right=right))
    return flags


def _refuse_flags(name: str, method: Method, call: Call, flags: Sequence[Flag]) -> None:
    """Raise ApiError for a flag unless the call does what it asks for anyway."""
    if not flags:
        return
    kind = cast("type[BaseRequest[object]]", method.request)
    try:
        values = astuple(kind.parse(call.args))
    except ApiError:  # often for lack of the very member that the hint names
        values = ()
    request = dict(zip(declared_by(name, method), values, strict=False))
    for flag in flags:
        if not _is_met(flag, request):
            is_private = _holds_private_id(call.peer, flag.value)
            hint = publishers.private_call(name) if is_private else _instead(name, flag.right)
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
    name: str, method: Method, call: Call, ignored: Ignored, read: Mapping[str, JsonValue]
) -> AsyncGenerator[Item]:
    unknown = ignored.members + ignored.query
    flags = _flags(name, method, unknown) + _misnamed_arguments(name, unknown, read)
    flags += _opposites(name, unknown) + _words_of_siblings(name, method, call.peer, unknown)
    _refuse_flags(name, method, call, flags)
    is_dry_run = _asks(read.get("dryRun"))
    wishes = await _wishes(name, method, call.peer, ignored, read)
    if wishes.other_call and name in publishers.PUBLISHING:
        raise wishes.other_call
    try:
        async with aclosing(method.run(call)) as items:
            while next_items := await _step(items, wishes):
                if is_dry_run:
                    wishes.judge(_contents_of(method, next_items[0]))
                if method.kind == "async":  # its caller may ask for no second item
                    wishes.end()
                yield next_items[0]
    except ApiError as error:
        wishes.end()
        if "recps" in members_in(call.args, ()) and _is_bare_refusal(name, error):
            error.hint = publishers.private_call(name)
        raise
    # Not after a cancellation, because shielded work then goes on to sign.
    wishes.end()


def _is_bare_refusal(name: str, error: ApiError) -> bool:
    """Return whether an error refuses recipients, and lacks a hint at the call to make instead."""
    names_them = "recps" in error.message or "recipients" in error.message
    return names_them and not error.hint and name not in publishers.TAKE_RECPS


async def _step(items: AsyncGenerator[Item], wishes: Wishes) -> list[Item]:
    """Return a list with the next item, or an empty list at the end.

    The wishes are enforced only during this step, not while the caller runs between two steps.
    """
    next_items = []
    try:
        with heeding(wishes):
            next_items.append(await anext(items))
    except StopAsyncIteration:
        pass
    except ApiError:
        if wishes.raised is None:
            raise
    if wishes.raised is not None:
        raise wishes.raised
    return next_items


def _contents_of(method: Method, result: Item) -> Sequence[JsonValue]:
    """Return what a dry run would sign. If its result does not tell, return a stand-in."""
    members = result if isinstance(result, dict) else {}
    if members.get("already"):
        return []
    if isinstance(contents := members.get("contents"), list):
        return contents
    recps = members.get("readers") or getattr(method.request, "IS_PRIVATE", False)
    return [members.get("content") or {"recps": recps}]


async def _wishes(
    name: str, method: Method, peer: Peer, ignored: Ignored, read: Mapping[str, JsonValue]
) -> Wishes:
    """Return the wishes among the ignored parts of a call. ``read`` are its other members."""
    wishes = Wishes(allows_marks=name in publishers.WITH_MARKS)
    wishes.other_call = _other_call(name, method, ignored, read)
    if empty_member := _empty_audience(name, method, read):
        wishes.privacy = _not_for_everybody(name, empty_member)
    unknown = ignored.members + ignored.query
    for member, value in unknown:
        if _holds_private_id(peer, value):
            wishes.privacy = _not_private(name, member)
    for member, value in members_within(unknown):
        plain_name = _word(member)
        if plain_name == DRY_RUN or not _is_wish(member, value):
            continue
        is_repeated = any(
            {*texts_in(value)} == {*texts_in(read_value)} for read_value in read.values()
        )
        # ``person`` may only say whom the call is about, as in a follow.
        if (plain_name == "person" and is_repeated) or await _is_public_circle(
            peer, plain_name, value
        ):
            continue
        wishes.privacy = _not_private(name, member)
        if not is_repeated and (named_readers := await _named(peer, plain_name, value)):
            refusal = _other_readers(name, method, member)
            wishes.readers.append(Readers(partial(_are_same_readers, peer, named_readers), refusal))
    for member, value in ignored.bare:
        if _holds_private_id(peer, value) or any(map(is_feed_id, texts_in(value))):
            wishes.privacy = _not_private(name, member)
    return wishes


def _empty_audience(name: str, method: Method, read: Mapping[str, JsonValue]) -> str | None:
    """Return an empty member that chooses the readers; None if there is none, or one is filled."""
    if name not in publishers.PUBLISHING:
        return None
    # Other methods declare ``recps`` only to refuse or ignore it.
    choosing = (*AUDIENCE, "recps") if name in publishers.TAKE_RECPS else AUDIENCE
    given = {member: read[member] for member in choosing if read.get(member) is not None}
    is_filled = any(text.strip() for text in texts_in([*given.values()]))
    if is_filled:
        return None
    defaults = _defaults(method)
    return next((member for member in given if given[member] != defaults.get(member)), None)


def _defaults(method: Method) -> dict[str, object]:
    """Return the defaults of a typed method's members, with a list in place of an empty tuple."""
    declared = fields(method.request) if method.request else ()
    defaults = {
        field.encode_name: field.default_factory()
        if callable(field.default_factory)
        else field.default
        for field in declared
    }
    return {member: [] if default == () else default for member, default in defaults.items()}


def _other_call(
    name: str, method: Method, ignored: Ignored, read: Mapping[str, JsonValue]
) -> ApiError | None:
    """Return the error for a call that must sign nothing at all, or None for any other call."""
    declared = declared_by(name, method)
    for member, value in ignored.query:
        if member in declared and (_asks(value) or member != "dryRun"):
            hint: str = N_("Put it into the JSON body of the request, not into the URL.")
            return ApiError("usage", _would_ignore(name, member), hint)
    for member, value in members_within(ignored.members + ignored.query):
        if _word(member) == DRY_RUN and _asks(value) and not _asks(read.get("dryRun")):
            hint = publishers.dry_call(name, member, declared)
            return ApiError("usage", _would_ignore(name, member), hint)
    # ssb-server ignores surplus arguments, and the callers of its methods may rely on that.
    if ignored.bare and method.request:
        hint = _instead(
            name, ", ".join(declared_name for declared_name in declared if declared_name != "recps")
        )
        return ApiError("usage", _would_ignore(name, ignored.bare[0][0]), hint)
    return None


def _holds_private_id(peer: Peer, value: JsonValue) -> bool:
    """Return whether a value has the id of a group or an encrypted message. It decrypts nothing."""
    for text in texts_in(value):
        stored = peer.log.get(text) if is_msg_id(text) else None
        if is_cloaked_id(text) or (stored and isinstance(decode_row(stored).content, str)):
            return True
    return False


async def _is_public_circle(peer: Peer, plain_name: str, value: JsonValue) -> bool:
    with suppress(ApiError):
        if plain_name in CIRCLE and isinstance(value, str):
            return (await peer.circles.find(value)).group is None
    return False


async def _named(peer: Peer, plain_name: str, value: JsonValue) -> JsonValue:
    """Return the people or the private group that a member names, if any."""
    if plain_name in PEOPLE:
        return value if any(texts_in(value)) else None
    if is_cloaked_id(value):
        return value
    with suppress(ApiError):
        if plain_name in GROUP | CIRCLE and isinstance(value, str):
            return (await peer.circles.find(value)).group
    return None


def _are_same_readers(peer: Peer, named_readers: JsonValue, recps: JsonValue) -> bool:
    return _readers(peer, named_readers) == _readers(peer, recps)


def _readers(peer: Peer, recps: JsonValue) -> set[str]:
    """Return the owner and these people, with each group replaced by its readers."""
    readers: set[str] = {peer.id}
    for recipient in recps if isinstance(recps, list) else [recps]:
        text = str(recipient.get("link") if isinstance(recipient, dict) else recipient)
        group = peer.groups.get(text) if is_cloaked_id(text) else None
        readers.update(group.readers if group else [text])
    return readers


def _other_readers(name: str, method: Method, member: str) -> ApiError:
    is_private = getattr(method.request, "IS_PRIVATE", False)
    takes_people = is_private and "people" in declared_by(name, method)
    hint = _instead(name, "people") if takes_people else publishers.private_call(name)
    return ApiError("usage", _would_ignore(name, member), hint)


def _not_private(name: str, member: str) -> ApiError:
    message = N_(
        "{method} would ignore {member} and publish without encryption.", method=name, member=member
    )
    return ApiError("usage", message, publishers.private_call(name))


def _not_for_everybody(name: str, member: str) -> ApiError:
    message = N_(
        "{member} is empty, so {method} would publish without encryption.",
        method=name,
        member=member,
    )
    return ApiError("usage", message, N_("To publish for everybody, leave it out."))


def _instead(name: str, right: str) -> str:
    """Return the hint for a whole call, or for members of this method."""
    call = right if "{" in right else f"{name} {{{right}}}"
    # The caller probably has a number as ``poll show`` prints it, which would pick the next option.
    if right == "choices":
        return N_(
            'Instead, call: {call}. Give each as a text, such as "1": a bare number counts from 0.',
            call=call,
        )
    return N_("Instead, call: {call}", call=call)


def _would_ignore(name: str, member: str) -> str:
    return N_("{method} would ignore {member} and publish.", method=name, member=member)
