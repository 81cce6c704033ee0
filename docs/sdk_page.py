"""Generates the reference of the SDK from its stub files and the source of their names.

Run as a script, it prints the list of public names that ``tests/sdk/public.txt`` holds.
"""

# ruff: noqa: INP001, T201 (part of a script)

import ast
import copy
import inspect
import re
from collections.abc import Iterator
from functools import cache
from importlib import import_module
from pathlib import Path
from typing import NamedTuple

from markup import anchor, code_block, markdown

INTRO = """\
These are the names that an app imports. [Your first app](../tutorials/first-app.md) shows them at
work, and [Writing apps](../guides/apps.md) covers templates, translations and other tasks.

## What is public

These names are public, with their members and parameters:

- what this page lists for `lichen.sdk`, `lichen.sdk.web`, `lichen.sdk.cli` and
  `lichen.sdk.testing`;
- the [library](library.md): `lichen.library`, `lichen.connect` and `lichen.Peer`.

They keep working [in the next release](compatibility.md#what-a-release-promises), unless the
changelog gives the step to upgrade. Everything else may change in any version, including the
modules that define the names below. A class without a constructor on this page is created by
Lichen. Where `store` is a parameter, pass the `Peer`.
"""

MODULES = ("lichen.sdk", "lichen.sdk.web", "lichen.sdk.cli", "lichen.sdk.testing")

INTERNAL = {
    "AmbiguousNamesError": "details open_names",
    "ApiError": "details words",
    "App": "is_private",
    "BaseRequest": "parse to_args",
    "Circles": "pending",
    "Entry": "feed",
    "Exit": "words",
    "FormState": "fault said was word",
    "Since": "fill keep",
    "SocialNetwork": "blocks_listed blocks_marked choices follows_listed follows_marked"
    " follows_marks mine_marked mine_marks muted_marks word_for",
    "Storage": "cut refuse_wanted",
    "FactsView": "schema title",
    "Groups": "memberships seal",
    "Log": "audited close cuts damage earlier_ms file_bytes is_audited is_checked run_texts"
    " unaudited unaudited_count unaudited_feeds",
    "Output": "end_quiet",
    "Page": "retry_invite",
    "Peer": "apps introductions_version key_guard known_facts own",
    "PeerBlobs": "begin_wait beginning close earlier is_opened mark moved_at on_received perform"
    " report set_mark set_opened",
    "Session": "checking configured given maintenance_client reconfigure save_to_config"
    " settings_in",
    "Views": "if_shown set_aside shows",
    "Words": "add for_pages",
}
"""Members that only Lichen itself uses."""

CONSTRUCTED = frozenset(
    {"ApiError", "App", "Commands", "Download", "FactsView", "Kind", "LogPage", "Moved", "Names"}
    | {"NavItem", "Page", "Sent", "Shown", "TextForm", "Tie", "Watch"}
    | {"ActivityItem", "Composer", "Duty", "StatementIndex"}
)
"""The classes whose constructors apps call."""

DESCRIPTIONS = {
    "Connection": "The SQLite connection that a fold writes to: ``apsw.Connection``.",
    "log": 'The peer\'s log, with a method for each level: ``log.warning("event", count=2)``.',
}
"""Texts for the names that have no docstring in Lichen's source."""

Function = ast.FunctionDef | ast.AsyncFunctionDef


class Definition(NamedTuple):
    """A public name or member. ``outline`` is its signature without types."""

    name: str
    signature: str
    outline: str
    doc: str
    members: tuple[Definition, ...] = ()


def sdk_page() -> Iterator[str]:
    """Yield the blocks of the SDK reference."""
    yield "# SDK"
    yield "<!-- fmt:off -->"  # otherwise ruff rewrites the signatures
    yield INTRO
    for module in MODULES:
        sections = _sections(module)
        yield f"## {module}"
        yield markdown(import_module(module).__doc__ or "")
        if len(sections) > 1:
            yield " · ".join(f"[{title}](#{anchor(title)})" for title in sections)
        for title, names in sections.items():
            yield f"### {title}"
            for name in names:
                definition = _define(module, name)
                yield f"#### `{name}`"
                yield code_block([definition.signature], "python")
                yield markdown(definition.doc)
                yield "\n".join(map(_list_item, definition.members))


def public_names() -> Iterator[str]:
    """Yield a line for each public name, followed by an indented one for each of its members."""
    for module in (*MODULES, "lichen.library"):
        for name in sorted(import_module(module).__all__):
            definition = _define(module, name)
            yield f"{module}.{definition.outline}"
            yield from sorted(f"    {member.outline}" for member in definition.members)


def _list_item(member: Definition) -> str:
    doc = " ".join(markdown(member.doc).split())
    return f"- `{member.signature}`" + (f"<br>{doc}" if doc else "")


def _sections(module: str) -> dict[str, list[str]]:
    """Return the names of a module by the headings in its stub."""
    stub = Path(f"{import_module(module).__file__}i")
    if not stub.exists():
        return {"Peers for tests": import_module(module).__all__}
    sections: dict[str, list[str]] = {}
    for line in stub.read_text("utf-8").splitlines():
        if line.startswith("# "):
            title = line.removeprefix("# ")
        elif line.startswith("from "):
            sections.setdefault(title, []).append(line.split()[3])
    return sections


def _define(module: str, name: str) -> Definition:
    node, doc = _find(module, name)
    doc = doc or DESCRIPTIONS.get(name, "")
    if isinstance(node, ast.ImportFrom):
        return Definition(name, ast.unparse(node).partition(" as ")[0], name, doc)
    if isinstance(node, ast.ClassDef):
        return _class(getattr(import_module(module), name), node, doc)
    return _function(node, doc) if isinstance(node, Function) else _variable(name, node, doc)


def _find(module: str, name: str) -> tuple[ast.stmt, str]:
    """Return the statement that defines a name, following imports, and its docstring."""
    node, doc = _module_names(module)[name]
    if isinstance(node, ast.ImportFrom) and (node.module or "").startswith("lichen"):
        (original,) = (alias.name for alias in node.names if (alias.asname or alias.name) == name)
        return _find(node.module or "", original)
    return node, doc


@cache
def _module_names(module: str) -> dict[str, tuple[ast.stmt, str]]:
    file = Path(import_module(module).__file__ or "")
    source = stub if (stub := file.with_suffix(".pyi")).exists() else file
    return _names_in(ast.parse(source.read_text("utf-8")).body)


def _names_in(body: list[ast.stmt]) -> dict[str, tuple[ast.stmt, str]]:
    """Return the statement and the docstring of each name that a block defines."""
    definitions: dict[str, tuple[ast.stmt, str]] = {}
    for node, following in zip(body, [*body[1:], None], strict=False):
        match node:
            case ast.If():
                definitions |= _names_in(node.body) | _names_in(node.orelse)
            case ast.ImportFrom():
                definitions |= {alias.asname or alias.name: (node, "") for alias in node.names}
            case ast.ClassDef() | ast.FunctionDef() | ast.AsyncFunctionDef():
                if not any(
                    ast.unparse(decorator).endswith(".setter") for decorator in node.decorator_list
                ):
                    definitions[node.name] = node, ast.get_docstring(node) or ""
            case (
                ast.Assign(targets=[target])
                | ast.AnnAssign(target=target)
                | ast.TypeAlias(name=target)
            ):
                text = getattr(following, "value", None) if type(following) is ast.Expr else None
                definitions[ast.unparse(target)] = node, getattr(text, "value", "")
    return definitions


def _class(cls: type, node: ast.ClassDef, doc: str) -> Definition:
    members: dict[str, Definition] = {}
    parameters = ast.arguments([], [], None, [], [], None, [])
    for base in reversed(cls.__mro__):
        if not base.__module__.startswith("lichen."):
            continue
        owner = base.__name__
        names = _names_in(_find(base.__module__, owner)[0].body)
        if "__init__" in names:
            parameters = names["__init__"][0].args
            for name, (statement, text) in _names_in(names["__init__"][0].body).items():
                if name.startswith("self."):
                    attribute = name.removeprefix("self.")
                    annotations = {arg.arg: arg.annotation for arg in parameters.args}
                    annotation = getattr(statement, "annotation", annotations.get(attribute))
                    names.setdefault(attribute, (ast.AnnAssign(None, annotation, None, 0), text))
        for name, (statement, text) in names.items():
            is_hidden = name in INTERNAL.get(owner, "").split()
            if name.startswith("_") or not name.isidentifier() or is_hidden:
                continue
            is_method = isinstance(statement, Function)
            members[name] = (
                _function(statement, text, owner) if is_method else _variable(name, statement, text)
            )
    signature = outline = node.name
    if node.name in CONSTRUCTED:
        if parameters.args:
            typed, plain = _parameters(parameters, is_method=True)
        else:
            fields = inspect.signature(cls).parameters.values()
            typed = plain = ", ".join(
                field.name + ("" if field.default is field.empty else "=...")
                for field in fields
                if field.name in members
            )
        signature = f"{node.name}({typed})"
        outline = f"{node.name}({plain})"
    return Definition(node.name, f"class {signature}", outline, doc, tuple(members.values()))


def _function(node: Function, doc: str, owner: str = "") -> Definition:
    returned = _annotation(node.returns)
    decorators = {ast.unparse(decorator).rpartition(".")[2] for decorator in node.decorator_list}
    if decorators & {"property", "cached_property"}:
        return Definition(node.name, f"{node.name}: {returned}", node.name, doc)
    is_method = bool(owner) and "staticmethod" not in decorators
    typed, plain = _parameters(node.args, is_method=is_method)
    prefix = "async " if isinstance(node, ast.AsyncFunctionDef) else ""
    if decorators & {"contextmanager", "asynccontextmanager"}:
        manager = "AsyncContextManager" if prefix else "ContextManager"
        prefix, returned = "", f"{manager}[{returned.partition('[')[2]}"
    signature = f"{prefix}{'' if owner else 'def '}{node.name}({typed}) -> {returned}"
    return Definition(node.name, signature, f"{node.name}({plain})", doc)


def _parameters(arguments: ast.arguments, *, is_method: bool) -> tuple[str, str]:
    """Return the parameters of a function with types and defaults, and without them."""
    public = copy.deepcopy(arguments)
    if is_method:
        del (public.posonlyargs or public.args)[0]
    parameters = [node for node in ast.walk(public) if isinstance(node, ast.arg)]
    for parameter in parameters:
        parameter.annotation = parameter.annotation and ast.Name(_annotation(parameter.annotation))
    typed = re.sub(r"(: [^=]+?)=", r"\1 = ", ast.unparse(public))
    for parameter in parameters:
        parameter.annotation = None
    public.defaults = [ast.Constant(...) for _default in public.defaults]
    public.kw_defaults = [default and ast.Constant(...) for default in public.kw_defaults]
    return typed, ast.unparse(public)


def _variable(name: str, node: ast.stmt, doc: str) -> Definition:
    """Describe a field or constant. Its value is shown unless a call computes it."""
    signature = name
    if (annotation := _annotation(getattr(node, "annotation", None))) not in {"", "Final"}:
        signature += f": {annotation}"
    if node.value and not any(isinstance(child, ast.Call) for child in ast.walk(node.value)):
        signature += f" = {ast.unparse(node.value)}"
    return Definition(name, signature, name, doc)


def _annotation(node: ast.expr | None) -> str:
    if node is None:
        return ""
    text = node.value if isinstance(node, ast.Constant) and node.value else ast.unparse(node)
    return text if "Literal" in text else text.replace("'", "")


if __name__ == "__main__":
    print("\n".join(public_names()))
