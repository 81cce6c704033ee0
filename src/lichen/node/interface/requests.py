"""Typed requests for the methods of an app.

A request class declares one method of the local API: its name, its *members* (the fields of its
JSON argument) and the type of its result. The peer parses arguments into it, commands send it, and
the API reference is generated from it. ``methods.py`` joins it to the function that carries it out.

Parsing accepts what JavaScript callers send: null, 0 and 1 for a boolean, a number for a text, and
null for a member that is left out. Unknown members are ignored, except those that ask for privacy
or a dry run, or would make the result wrong; see ``api/wishes.py``. Scuttlebutt's usual member for
privacy is ``recps``, the recipients to encrypt for. A class with ``forbid_unknown_fields`` is
*strict*: it refuses all unknown members. Every new built-in method that publishes must be strict.

A member that names a file or folder has the type ``PathToRead`` or ``PathToWrite``. The request is
then sent only if a running peer sees the same place as the sender; see ``shared_paths.py``.
"""

from collections.abc import AsyncIterator, Iterator, Mapping, Sequence
from enum import Enum
from functools import cache
from typing import (
    TYPE_CHECKING,
    Annotated,
    Any,
    ClassVar,
    Literal,
    Protocol,
    Self,
    TypeVar,
    cast,
    get_args,
)

import msgspec
from msgspec import inspect

from lichen.feed.boxes.hidden import Hidden
from lichen.feed.canonical import JsonValue
from lichen.node.errors import ApiError
from lichen.node.old_keys import ANYWAY
from lichen.words import N_

if TYPE_CHECKING:
    Json = JsonValue
else:
    Json = Any
    """Any JSON value, as the type of a member: msgspec cannot read the recursive ``JsonValue``."""


class PathUse(Enum):
    """What the peer does with the path in a member of a request."""

    READ = "read"
    WRITE = "write"
    RUN = "run"
    """The member is a command line, and only its first word is a path."""


PathToRead = Annotated[str, PathUse.READ]
"""As the type of a request's member: a path that the peer reads. A command sends the request only
if the running peer, which may be a service or in a container, sees the same file there."""
PathToWrite = Annotated[str, PathUse.WRITE]
"""Like ``PathToRead``, for a path that the peer writes to. It need not exist yet."""
CommandToRun = Annotated[list[str], PathUse.RUN]
"""A program's path, which is checked like a ``PathToRead``, and then its arguments."""


class Caller(Protocol):
    """A client, as far as a request needs it."""

    async def call(self, name: str, /, *args: JsonValue) -> JsonValue:
        """Call an async method. Raises ApiError."""


class _Streamer(Protocol):
    def source(self, name: str, /, *args: JsonValue) -> AsyncIterator[JsonValue]: ...


class BaseRequest[Result](msgspec.Struct, rename="camel", omit_defaults=True):
    """What ``Request`` and ``StreamRequest`` share. Members are camelCase in JSON."""

    METHOD: ClassVar[str]
    """The name of the method."""
    READS: ClassVar[Literal["never", "always", "without arguments"]] = "never"
    """When the method only reads, and so also answers on a read-only data folder.

    With ``never``, any call may change something.
    """
    LOCK: ClassVar[str] = ""
    """The name of a lock that is held during the call; see ``Peer.lock``."""
    POSITIONAL: ClassVar[tuple[str, ...]] = ()
    """The JSON members that may also be given outside an object, as bare arguments in this order.
    """
    IS_PRIVATE: ClassVar[bool] = False
    """The method publishes nothing unencrypted, so it need not refuse ``recps``."""

    def __repr__(self) -> str:
        """Show no members: they may be private, and a ``repr`` ends up in logs."""
        return f"{type(self).__name__}(...)"

    @classmethod
    def parse(cls, args: Sequence[JsonValue]) -> Self:
        """Return the request for the arguments of a call. Raises ApiError, naming the member."""
        members = members_in(args, cls.POSITIONAL)
        if members.get("recps") and _refuses_recps(cls):
            message = N_("{method} cannot encrypt, so it takes no recps.", method=cls.METHOD)
            raise ApiError("usage", message)
        refuse_unknown(cls, members)
        try:
            return msgspec.convert(_coerce(members, type_info(cls)), cls)
        except msgspec.ValidationError as error:
            raise wrong_call(cls.METHOD, error) from error

    def to_args(self) -> list[JsonValue]:
        """Return the arguments of the call: one object, or none if all members are defaults."""
        # ``enc_hook`` sends a subclass of ``str``, or a path, as plain text.
        members = with_lists(msgspec.to_builtins(self, enc_hook=str))
        return [members] if members else []

    async def _require_shared_paths(self, client: object) -> None:
        """Raise ApiError if the client's peer is another process that cannot use a path."""
        # A client that is not live has opened the data folder in this process, so it sees the same
        # files.
        if not getattr(client, "is_live", False):
            return
        for path, use in paths_in(self):
            from lichen.node.interface.shared_paths import require_shared  # noqa: PLC0415 (a cycle)

            await require_shared(cast("Caller", client), path, use)

    def _parse_result(self, value: JsonValue) -> Result:
        result: Result = msgspec.convert(value, result_type(type(self)))
        return result


class Request[Result](BaseRequest[Result]):
    """The request of a method that returns one ``Result``."""

    async def call(self, client: Caller) -> Result:
        """Send the request and return its result. Raises ApiError."""
        await self._require_shared_paths(client)
        return self._parse_result(await client.call(self.METHOD, *self.to_args()))


class StreamRequest[Result](BaseRequest[Result]):
    """The request of a method that yields any number of ``Result``."""

    async def stream(self, client: _Streamer) -> AsyncIterator[Result]:
        """Send the request and yield its results. Raises ApiError."""
        await self._require_shared_paths(client)
        async for item in client.source(self.METHOD, *self.to_args()):
            yield self._parse_result(item)


class Published(Hidden, frozen=True, omit_defaults=True):
    """The result of a method that publishes."""

    message: dict[str, Json] | None = None
    """The new message as ``{key, value, timestamp}``; absent if nothing was published."""
    already: bool = False
    """The change was already in effect."""
    content: dict[str, Json] | None = None
    """The content, if it was not published."""
    people: list[Json] | None = None
    """In a dry run, the names in the text: ``{name, id, isOpen, candidates}``. A name with
    ``isOpen`` needs a choice. A candidate is ``{id, name, image, known, by}``, where ``known`` is
    ``named``, ``followed``, ``thread`` or ``nearby``."""
    unknown: list[str] | None = None
    """In a dry run, the names in the text that match nobody."""
    block: str | None = None
    """After an unfollow of a blocked feed: whether the block is ``kept`` or ``ended``."""
    circle_names: list[str] | None = msgspec.field(default=None, name="circleNames")
    """In a dry run of a public text, the names in it that only private circles know."""


@cache
def result_type(request: type[BaseRequest[Any]]) -> Any:
    """Return the type in the brackets of a request's base class, such as ``Request[int]``.

    A base that is itself generic, as ``Request[Result]``, is skipped. Raises TypeError if none is
    left.
    """
    for cls in request.__mro__:
        for base in vars(cls).get("__orig_bases__", ()):
            if (args := get_args(base)) and not isinstance(args[0], TypeVar):
                return None if args[0] is type(None) else args[0]
    raise TypeError(f"{request.__name__} names no result; derive it from Request[...]")


def paths_in(struct: msgspec.Struct) -> Iterator[tuple[str, PathUse]]:
    """Yield the paths in a request and in the structs among its members, except empty ones."""
    for field in msgspec.structs.fields(struct):
        value = getattr(struct, field.name)
        use = path_use_of(field.type)
        items = value if isinstance(value, list | tuple) else [value]
        if use is PathUse.RUN:  # the rest of a command line are its arguments
            items = items[:1]
        for item in items:
            if isinstance(item, msgspec.Struct):
                yield from paths_in(item)
            elif use and item:
                yield item, use


def path_use_of(annotation: object) -> PathUse | None:
    """Return the use that an annotation declares, also in a list or union; None for no path."""
    if isinstance(annotation, PathUse):
        return annotation
    return next(filter(None, map(path_use_of, get_args(annotation))), None)


def members_in(args: Sequence[JsonValue], positional: Sequence[str]) -> dict[str, JsonValue]:
    """Merge the objects among the arguments of a call with the bare arguments.

    The arguments that are no objects get the names in ``positional``, and surplus ones are dropped.
    If a member is given twice, the first object wins, and any object wins over a bare argument.
    """
    bare = [arg for arg in args if not isinstance(arg, dict)]
    members: dict[str, JsonValue] = dict(zip(positional, bare, strict=False))
    for arg in reversed(args):
        if isinstance(arg, dict):
            members |= arg
    return members


def wrong_call(method: str, error: Exception) -> ApiError:
    """Return the error for arguments that msgspec has refused."""
    # msgspec names a member as `$.name`.
    reason = str(error).replace("`$.", "`")
    return ApiError("usage", N_("Wrong call of {method}: {reason}.", method=method, reason=reason))


def refuse_unknown(request: type[BaseRequest[Any]], members: Mapping[str, JsonValue]) -> None:
    """Raise ApiError if a request is strict and lacks one of these members."""
    if not request.__struct_config__.forbid_unknown_fields:
        return
    declared = request.__struct_encode_fields__
    # ``ReaderCheck`` reads ``anyway`` for every method.
    if unknown := sorted(members.keys() - {*declared, ANYWAY}):
        message = N_("{method} has no member {member}.", method=request.METHOD, member=unknown[0])
        useful = ", ".join(member for member in declared if member != "recps")
        hint = N_("Instead, call: {call}", call=f"{request.METHOD} {{{useful}}}")
        raise ApiError("usage", message, hint)


def _refuses_recps(request: type[BaseRequest[Any]]) -> bool:
    """Return whether dropping ``recps`` could publish what the caller meant to be private."""
    is_declared = "recps" in request.__struct_encode_fields__
    return not (is_declared or request.IS_PRIVATE or request.READS == "always")


def with_lists(value: Any) -> JsonValue:
    """Return a value with all its tuples replaced by lists.

    Encoding it as JSON would do that too, but refuses the lone surrogates that a path can have.
    """
    if isinstance(value, dict):
        return {name: with_lists(member) for name, member in value.items()}
    return [*map(with_lists, value)] if isinstance(value, list | tuple) else value


type_info = cache(inspect.type_info)
"""msgspec's description of a type, cached."""


def _coerce(value: object, expected: inspect.Type) -> object:
    """Convert the loose forms of a value; anything else is left for msgspec to judge."""
    match expected, value:
        case inspect.BoolType(), None | 0 | 1:
            return bool(value)
        case inspect.StrType(), int() | float() if not isinstance(value, bool):
            return str(value)
        case inspect.IntType(), float(number) if number.is_integer():
            return int(number)
        case inspect.UnionType(types), _ if value is not None:
            not_null = [
                member_type
                for member_type in types
                if not isinstance(member_type, inspect.NoneType)
            ]
            # Of several types, none is known to be the one that the caller meant.
            return _coerce(value, not_null[0]) if len(not_null) == 1 else value
        case inspect.CollectionType(item_type=item_type), list(items):
            return [_coerce(item, item_type) for item in items]
        case inspect.StructType(fields=fields), dict(members):
            return _coerce_members(members, fields)
    return value


def _coerce_members(members: Mapping[str, object], fields: Sequence[inspect.Field]) -> object:
    """Convert the known members of an object, and drop the others.

    A null for a member that cannot be null is dropped too, so that its default applies. But for a
    boolean it means false, whatever the default.
    """
    coerced = {}
    for field in fields:
        if field.encode_name in members:
            value = _coerce(members[field.encode_name], field.type)
            if value is not None or is_nullable(field.type):
                coerced[field.encode_name] = value
    return coerced


def is_nullable(wanted: inspect.Type) -> bool:
    """Return whether a type includes null."""
    is_optional = isinstance(wanted, inspect.UnionType) and wanted.includes_none
    return is_optional or isinstance(wanted, inspect.AnyType)
