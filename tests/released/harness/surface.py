"""Describe Python names and commands, and compare them with a saved description.

surface.py describe NAMES...   print the description of names, each ``module:name``
surface.py check               read descriptions, and print what is different today
surface.py import              read module paths, and print those that fail
surface.py commands            print the commands with their options and arguments
surface.py synonyms            print the command that each synonym means
"""

import inspect
import json
import pkgutil
import sys
from collections.abc import Iterator
from contextlib import suppress
from importlib import import_module
from inspect import Parameter
from typing import Any
from unittest.mock import patch

import click
import msgspec

EITHER = Parameter.POSITIONAL_OR_KEYWORD


def signature_of(function: Any) -> inspect.Signature:
    try:
        return inspect.signature(function)
    except NameError:  # a struct with a type that is imported for type checkers only
        fields = function.__struct_fields__
        defaults = function.__struct_defaults__
        optional = {
            name
            for name, default in zip(reversed(fields), reversed(defaults), strict=False)
            if default is not msgspec.NODEFAULT
        }
        return inspect.Signature(
            Parameter(
                name,
                EITHER if name in function.__match_args__ else Parameter.KEYWORD_ONLY,
                default=None if name in optional else Parameter.empty,
            )
            for name in fields
        )


def parameters_of(function: Any) -> list[tuple[str, str, bool]] | None:
    """Return name, kind and whether it is required; None for what cannot be called."""
    with suppress(TypeError, ValueError):
        return [
            (parameter.name, parameter.kind.name, parameter.default is parameter.empty)
            for parameter in signature_of(function).parameters.values()
        ]
    return None


def describe(subject: Any) -> dict[str, Any]:
    """Return the parameters of a thing, under the empty name, and of its public members."""
    kind = subject if isinstance(subject, type) else type(subject)
    foreign = [base for base in kind.__mro__ if not base.__module__.startswith("lichen.")]
    inherited = {name for base in foreign for name in dir(base)}
    members = {"": parameters_of(subject)}
    for name in dir(subject) if kind not in foreign else ():
        if not name.startswith("_") and name not in inherited:
            members[name] = parameters_of(getattr(subject, name, None))
    return members


def check(label: str, subject: Any, saved: dict[str, Any]) -> Iterator[str]:
    for name, parameters in saved.items():
        full_name = f"{label}.{name}" if name else label
        if name and not hasattr(subject, name):
            yield f"{full_name} is missing"
        elif parameters is not None:
            try:
                check_parameters(getattr(subject, name) if name else subject, parameters)
            except TypeError as error:
                yield f"{full_name}: {error}"


def check_parameters(function: Any, saved: list[tuple[str, str, bool]]) -> None:
    """Raise TypeError unless every old way to call a function fits its signature."""
    signature = signature_of(function)

    def names(*kinds: Any, only_required: bool = False) -> list[str]:
        wanted = {kind.name for kind in kinds}
        return [
            name
            for name, kind, is_required in saved
            if kind in wanted and (is_required or not only_required)
        ]

    by_position = Parameter.POSITIONAL_ONLY
    by_keyword = Parameter.KEYWORD_ONLY
    for only_required in (False, True):
        for positional_kinds, keyword_kinds in (
            ((by_position, EITHER), (by_keyword,)),
            ((by_position,), (EITHER, by_keyword)),
        ):
            args = names(*positional_kinds, only_required=only_required)
            keywords = dict.fromkeys(names(*keyword_kinds, only_required=only_required))
            bound = signature.bind(*args, **keywords).arguments
            for name, parameter in signature.parameters.items():
                if name in args and parameter.kind == EITHER and bound.get(name) != name:
                    raise TypeError(f"{name} has another position")
    for kind in (Parameter.VAR_POSITIONAL, Parameter.VAR_KEYWORD):
        if names(kind) and all(
            parameter.kind != kind for parameter in signature.parameters.values()
        ):
            raise TypeError(f"takes no {kind.description} arguments")


def check_names(saved: dict[str, Any]) -> Iterator[str]:
    for name, members in saved.items():
        try:
            subject = pkgutil.resolve_name(name)
        except (ImportError, AttributeError) as error:
            yield f"{name}: {error}"
        else:
            yield from check(name, subject, members)


def check_modules(paths: list[str]) -> Iterator[str]:
    for path in paths:
        try:
            import_module(path)
        except ImportError as error:
            yield f"{path}: {error}"


def root_command() -> click.Command:
    from lichen.cli.main import main  # noqa: PLC0415 (other programs must not load it)

    with (
        patch.object(click.Command, "main", autospec=True) as run,
        patch.object(sys, "argv", ["lichen", "--help"]),
        suppress(SystemExit),
    ):
        main()
    return run.call_args.args[0]


def commands() -> dict[str, Any]:
    return {path: describe_command(command) for path, command in walk("lichen", root_command())}


def synonyms() -> dict[str, str]:
    return {
        f"{path} {synonym}": f"{path} {name}"
        for path, command in walk("lichen", root_command())
        for synonym, name in getattr(command, "synonyms", {}).items()
    }


def describe_command(command: click.Command) -> dict[str, Any]:
    options = {}
    arguments = []
    for parameter in command.params:
        choices = dict.fromkeys(getattr(parameter.type, "choices", ()), True)
        form = {"required": parameter.required, "count": parameter.nargs, "choices": choices}
        if isinstance(parameter, click.Option):
            form |= {"flag": parameter.is_flag or parameter.count, "repeats": parameter.multiple}
            options |= dict.fromkeys([*parameter.opts, *parameter.secondary_opts], form)
        else:
            arguments.append(form)
    return {"options": options, "arguments": dict(enumerate(arguments))}


def walk(path: str, command: click.Command) -> Iterator[tuple[str, click.Command]]:
    yield path, command
    if isinstance(command, click.Group):
        context = click.Context(command)
        for name in (*command.list_commands(context), *getattr(command, "synonyms", ())):
            yield from walk(f"{path} {name}", command.get_command(context, name))


if __name__ == "__main__":
    actions = {
        "describe": lambda: {name: describe(pkgutil.resolve_name(name)) for name in sys.argv[2:]},
        "check": lambda: list(check_names(json.load(sys.stdin))),
        "import": lambda: list(check_modules(json.load(sys.stdin))),
        "commands": commands,
        "synonyms": synonyms,
    }
    json.dump(actions[sys.argv[1]](), sys.stdout)
