"""Generates the reference of the local API from its table of methods."""

# ruff: noqa: INP001 (part of a script)

import ast
import datetime as dt
import inspect
import json
from collections.abc import Iterable, Iterator, Mapping
from decimal import Decimal
from enum import Enum
from functools import cache
from importlib import import_module
from itertools import accumulate, pairwise
from types import NoneType, UnionType
from typing import Annotated, Any, ForwardRef, Literal, NewType, Union, get_args, get_origin

import msgspec
from markup import anchor, markdown, table
from msgspec.structs import FieldInfo

from lichen.api.methods import methods_of
from lichen.api.ssb_server.methods import METHODS as SSB_METHODS
from lichen.api.tokens import CALL, CALLS
from lichen.apps import all_apps
from lichen.features import load_features
from lichen.features.invites.service import SSB_INVITE
from lichen.feed.message import BlobId, FeedId, MsgId
from lichen.node.interface.app import Method
from lichen.node.interface.requests import BaseRequest, result_type

INTRO = """\
These are the methods that programs can call on a Lichen peer:

- from a shell, through the [commands](commands.md), many of which
  [print a method's result with `--json`](../guides/scripting.md#use-commands-in-scripts);
- from Python, with `call` and `source` of the [library](library.md#methods);
- from any language, [over HTTP](../guides/scripting.md#call-methods-over-http) or
  [muxrpc](../guides/scripting.md#call-methods-over-muxrpc).

An **async** method returns one value, and a **source** streams values. A **sink** takes a stream,
and a **duplex** does both. A **read-only** method changes nothing, so it also answers while another
command holds the data folder. "The owner" is the person whose key the peer has. A method with a
**scope** needs [no `admin` token](../guides/scripting.md#allow-single-methods) over HTTP.

## Arguments

Arguments are JSON values. `{a, b}` is an object with these members, and `(a, b)` a list of
arguments. A method with a table of members takes one object:

- Members marked as positional can also be given as bare arguments, in the order of their numbers.
- A missing required member or a wrong type is a `usage` error. If the method publishes, so is a
  surplus bare argument, or one of its members in the query of a URL.
- Unknown members are ignored, unless the method is marked as **strict**, they ask for
  [privacy or a dry run](#privacy-and-dry-runs), or they are [flags](#flags-of-commands).

In the methods of apps, null, 0 and 1 count as booleans, and a number counts as a string. Otherwise
null counts as a missing member, unless the type includes null.

## Privacy and dry runs

If a method lacks one of these members, a call with it, also within an unknown member or in the
query of a URL, is a `usage` error whose hint names the right call, even in a dry run:

| member | refused if the call would |
|---|---|
| `private`, `encrypt`, `encrypted`, or `public: false` | publish or store something unencrypted |
| `visibility`, if it is `private` or `direct` | do the same |
| `to`, `recps`, `recipient`, `recipients`, `reader`, `readers` | do the same |
| `invite`, `group`, `groupId` | do the same |
| `people` or `person`, if it is a list or a string | do the same |
| any that holds the id of a private message or group | do the same |
| `circle` or `circleId`, unless it names a public circle | do the same |
| `dryRun` | publish anything, even encrypted |

Other spellings count too, such as `dry_run`, `dry-run` and `isPrivate`. Apart from `public: false`,
a false, null or empty value asks for nothing. A member that names people or a private circle is
also refused if the call would encrypt for other readers. An app's method that can also publish in
plain text may refuse any `recps`.

If a built-in method has `circle`, `group`, `to`, `root`, `poll`, `continues` or `replaces`, an
empty text or list there does not mean "public", unless it is that member's default. If none of
them is filled, the call then publishes nothing unencrypted. Leave the member out, or pass null.

The content that you give to `publish` is signed as it is, and only its `recps` encrypts it. The
rule applies to members beside the content. An installed app's untyped methods check their own.

## Flags of commands

A command's flags are not always members of its method: `--warning` is `contentWarning`. If such a
flag would change what is signed, a member with its name is a `usage` error whose hint names the
right member or method. So is a member of a built-in publishing method that is spelled with `_` or
`-` (`content_warning`), one that contradicts what is signed (`following: false` for
`social.follow`), a sibling method's word for the same thing (`undo` for `remove`), and the
command's word for an argument that is then missing (`option` for `choices`).

## Errors

An error has a name, which is one of those of the [exit codes](commands.md#exit-codes), an English
message, and often a hint. Over muxrpc the name is the error's `name`, and the hint is the second
line of its `message`. HTTP returns `{error, message, hint}`. The library raises a
[`CallError`](library.md#timeouts-and-errors). Some methods that ssb-server also has, such as `get`,
use its error names, such as `NotFoundError`.
"""
SSB_SERVER_INTRO = """\
These methods imitate ssb-server and its plug-ins, or are variants of those.
[The ssb-server API](ssb-server.md) describes them. `messagesByType` has the scope
`call:messagesByType`.
"""
SSB_SERVER = SSB_METHODS | SSB_INVITE
OWN_GROUPS = {
    "Messages and follows": "methods",
    "Message streams": "streams",
    "State of the peer": "status",
    "Health": "health",
    "Stopping": "stop",
    "Shared paths": "shared_paths",
    "Allowing publishing": "pause",
    "Blobs": "blobs",
    "Connections": "connections",
}
"""The title of each group of the core's methods, and the module of ``lichen.api`` with them."""

_READS = {
    "never": "",
    "always": ", read-only",
    "without arguments": ", read-only without arguments",
}
_TYPE_NAMES: dict[object, str] = {
    Any: "JSON",
    NoneType: "null",
    None: "null",
    bool: "boolean",
    int: "integer",
    float: "number",
    str: "string",
    Decimal: "decimal string",
    dt.date: "date string",
    dt.datetime: "ISO 8601 string",
    FeedId: "feed id",
    MsgId: "message id",
    BlobId: "blob id",
}


def api_page() -> Iterator[str]:
    """Yield the blocks of the API reference."""
    apps = all_apps()
    methods = dict(methods_of(apps))
    groups = {
        **{title: import_module(f"lichen.api.{at}").METHODS for title, at in OWN_GROUPS.items()},
        **{feature.title: feature.methods for feature in load_features() if feature.methods},
        **{f"App: {app.name}": app.methods for app in apps if app.methods},
    }
    types = Types()
    yield "# Local API"
    yield INTRO
    for title, names in groups.items():
        yield f"## {title}"
        for name in names:
            if name not in SSB_INVITE:
                yield from method_blocks(name, methods.pop(name), types)
    if others := methods.keys() - SSB_SERVER.keys():
        raise ValueError(f"add the module of {', '.join(sorted(others))} to OWN_GROUPS")
    yield "## Methods of ssb-server"
    yield SSB_SERVER_INTRO
    yield _names_by_kind(methods)
    yield "## Types"
    yield from types.blocks()


def method_blocks(name: str, method: Method, types: Types) -> Iterator[str]:
    """Yield the section of a method."""
    request: type[BaseRequest[Any]] | None = method.request
    doc = method.doc if request is None else request.__doc__
    yield f"### {name}"
    is_strict = request is not None and request.__struct_config__.forbid_unknown_fields
    scope = f", scope `{CALL}:{name}`" if name in CALLS else ""
    yield f"*{method.kind}{_READS[method.reads]}{', strict' if is_strict else ''}{scope}*"
    yield markdown(doc or "")
    if request is None:
        return
    rows = (
        (
            f"`{field.encode_name}`{_position(request, field)}",
            types.name(field.type),
            _default(field),
            _member_doc(request, field),
        )
        for field in msgspec.structs.fields(request)
    )
    yield table(("member", "type", "default", "meaning"), rows)
    verb = "Returns" if method.kind == "async" else "Streams"
    yield f"{verb} {types.name(result_type(request))}."


class Types:
    """Names the types of members and results, and collects the structs among them."""

    def __init__(self) -> None:
        self._titles: dict[type[msgspec.Struct], str] = {}

    def name(self, hint: Any) -> str:
        """Return the JSON type of an annotation as Markdown, with a link for each struct."""
        origin = get_origin(hint)
        args = get_args(hint)
        if origin is Annotated:
            return self.name(args[0])
        if origin in (Union, UnionType):
            names = (
                self.name(alternative)
                for alternative in args
                if alternative is not msgspec.UnsetType
            )
            return " or ".join(dict.fromkeys(names))
        if origin is Literal:
            return _choices(args)
        if origin is tuple and args[-1] is not ...:
            return f"\\[{', '.join(map(self.name, args))}\\]"
        if origin is None:
            return self._plain_name(hint)
        if issubclass(origin, Mapping):
            return "object" if args[1] is Any else f"object of {self._item_name(args[1])}"
        return f"list of {self._item_name(args[0])}"

    def blocks(self) -> Iterator[str]:
        """Yield a section for each struct that was named, and for those within them."""
        tables: dict[type[msgspec.Struct], str] = {}
        while todo := [struct for struct in self._titles if struct not in tables]:
            tables |= {struct: self._table(struct) for struct in todo}
        for struct in sorted(tables, key=self._titles.__getitem__):
            yield f"### {self._titles[struct]}"
            yield markdown(struct.__doc__ or "")
            yield tables[struct]

    def _item_name(self, hint: Any) -> str:
        name = self.name(hint)
        return f"({name})" if " or " in name else name

    def _plain_name(self, hint: Any) -> str:
        if hint in _TYPE_NAMES:
            return _TYPE_NAMES[hint]
        if isinstance(hint, ForwardRef | str):  # only the recursive JsonValue stays unresolved
            return "JSON"
        if isinstance(hint, NewType):
            return self.name(hint.__supertype__)
        if issubclass(hint, msgspec.Struct):
            return f"[{hint.__name__}](#{anchor(self._title(hint))})"
        if issubclass(hint, Enum):
            return _choices(member.value for member in hint)
        if issubclass(hint, str):
            return "string"
        raise TypeError(f"add the JSON type of {hint.__name__} to _TYPE_NAMES")

    def _title(self, struct: type[msgspec.Struct]) -> str:
        """Return a unique heading: the name, and as much of the module's path as that takes."""
        path = (
            struct.__module__.removeprefix("lichen.")
            .removeprefix("apps.")
            .removeprefix("features.")
            .split(".")
        )
        if struct not in self._titles:
            prefixes = accumulate(path, "{}.{}".format)
            titles = (f"{struct.__name__} ({prefix})" for prefix in prefixes)
            self._titles[struct] = next(t for t in titles if t not in self._titles.values())
        return self._titles[struct]

    def _table(self, struct: type[msgspec.Struct]) -> str:
        config = struct.__struct_config__
        rows = [(f"`{config.tag_field}`", _choices([config.tag]), "")] if config.tag else []
        for field in msgspec.structs.fields(struct):
            is_omitted = config.omit_defaults and not field.required
            note = ", may be absent" if is_omitted or field.default is msgspec.UNSET else ""
            name = f"`{field.encode_name}`"
            rows.append((name, self.name(field.type) + note, _member_doc(struct, field)))
        return table(("member", "type", "meaning"), rows)


def _names_by_kind(methods: Mapping[str, Method]) -> str:
    kinds: dict[str, list[str]] = {}
    for name, method in sorted(methods.items()):
        kinds.setdefault(method.kind + _READS[method.reads], []).append(f"`{name}`")
    return table(("kind", "methods"), ((kind, ", ".join(kinds[kind])) for kind in sorted(kinds)))


def _position(request: type[BaseRequest[Any]], field: FieldInfo) -> str:
    if field.encode_name not in request.POSITIONAL:
        return ""
    return f" (positional {request.POSITIONAL.index(field.encode_name) + 1})"


def _default(field: FieldInfo) -> str:
    if field.required:
        return "required"
    value = field.default_factory() if field.default is msgspec.NODEFAULT else field.default
    return "absent" if value is msgspec.UNSET else f"`{json.dumps(msgspec.to_builtins(value))}`"


def _choices(values: Iterable[object]) -> str:
    return " or ".join(f"`{json.dumps(value)}`" for value in values)


def _member_doc(struct: type, field: FieldInfo) -> str:
    docs = (_attribute_docs(cls).get(field.name) for cls in struct.__mro__)
    # A table cell is one line, and cannot hold "|" even in a code span.
    return " ".join(markdown(next(filter(None, docs), "")).replace("|", "or").split())


@cache
def _attribute_docs(cls: type) -> dict[str, str]:
    """Return the docstring that follows each annotated attribute in the source of a class."""
    if not inspect.get_annotations(cls):
        return {}
    body = _classes_in(cls.__module__)[cls.__name__].body
    return {
        ast.unparse(attribute.target): following.value.value
        for attribute, following in pairwise(body)
        if isinstance(attribute, ast.AnnAssign) and isinstance(following, ast.Expr)
    }


@cache
def _classes_in(module: str) -> dict[str, ast.ClassDef]:
    """Parse a module once; ``inspect.getsource`` would parse it again for each class."""
    body = ast.parse(inspect.getsource(import_module(module))).body
    return {node.name: node for node in body if isinstance(node, ast.ClassDef)}
