"""The registry of commands and message renderers, from the program, the features and all apps.

They are imported only until a command is found. Finding installed apps is slow, so it happens
only for ``--help``, a name that an app may have taken, or an unknown message type.
"""

import importlib
import re
from collections.abc import Iterator
from functools import cache
from typing import NamedTuple

from lichen.apps import PACKAGES, app_packages
from lichen.cli.app import Commands
from lichen.cli.words import _
from lichen.feed.foreign import FOREIGN_TYPES
from lichen.node.errors import ApiError
from lichen.words import add_locale

OURS = "lichen.program"
"""The package of the program's own commands, which are declared like those of an app.

It is also the ``Location.app`` of the features' commands.
"""
LAST = ("poster", "room", "pub", "backup", "restore", "allow-publishing", "blob")
"""The help lists these commands after those of the features."""


class NameTakenError(ValueError):
    """Two apps define the same command, or render the same message type."""


class Location(NamedTuple):
    """The module and name of an app's command or renderer."""

    app: str
    module: str
    name: str

    @property
    def is_built_in(self) -> bool:
        """Return whether the command or renderer comes with Lichen."""
        return self.app in {OURS, *PACKAGES}

    def load(self) -> object:
        """Import the object. Raises ApiError if that fails for an installed app."""
        try:
            return getattr(importlib.import_module(self.module), self.name)
        except Exception as error:
            if self.is_built_in:
                raise

            raise ApiError("failed", _describe_error(self.app, error)) from error


class Tree:
    """Commands with their help by section, and message renderers by type.

    ``errors`` says by package why its commands are missing.
    """

    __slots__ = ("commands", "errors", "lines", "sections")

    def __init__(self) -> None:
        self.sections: dict[str, dict[str, str]] = {}
        self.commands: dict[str, Location] = {}
        self.lines: dict[str, Location] = {}
        self.errors: dict[str, str] = {}

    @property
    def summaries(self) -> dict[str, str]:
        """Return each command's line of help, in the order of the sections."""
        return {name: part[name] for part in self.sections.values() for name in part}

    def add(self, app: str) -> None:
        """Register an app's commands and renderers: all of them, or none if this raises."""
        holder = f"{app}.commands"
        try:
            module = importlib.import_module(holder)
        except ModuleNotFoundError as error:
            if error.name == holder:
                return
            raise
        self._add(app, module.__package__ or app, module.COMMANDS)

    def add_features(self) -> None:
        """Register the commands of the features."""
        from lichen.features import load_features  # noqa: PLC0415 (not for every command)

        for feature in load_features():
            sections = {
                _(title): {
                    name: (module, _(summary)) for name, (module, summary) in section.items()
                }
                for title, section in feature.commands.items()
            }
            self._add(OURS, f"lichen.features.{feature.name}", Commands(sections))
        for listed in self.sections.values():
            for name in LAST:
                if name in listed:
                    listed[name] = listed.pop(name)

    def _add(self, app: str, base: str, declared: Commands) -> None:
        commands = {
            name: _place(app, base, inner, f"{name}_command")
            for section in declared.sections.values()
            for name, (inner, _summary) in section.items()
        }
        lines = {
            name: _place(app, base, inner, f"{name}_line") for name, inner in declared.lines.items()
        }
        _refuse_taken(commands, self.commands, _("{app} has a command {name}, too"))
        taken_lines = {
            name: location for name, location in self.lines.items() if name not in FOREIGN_TYPES
        }
        _refuse_taken(lines, taken_lines, _("{app} tells messages of type {name}, too"))
        self.commands |= commands
        self.lines |= lines
        self._add_help(declared)

    def _add_help(self, declared: Commands) -> None:
        last = next(reversed(self.sections), None)
        for title, section in declared.sections.items():
            texts = {name: summary for name, (_inner, summary) in section.items()}
            first = {name: texts[name] for name in declared.first if name in texts}
            self.sections[title] = first | self.sections.get(title, {}) | texts
        if last is not None:
            # The catch-all section stays last, after those that apps add.
            self.sections[last] = self.sections.pop(last)


@cache
def _place(app: str, base: str, module: str, name: str) -> Location:
    return Location(app, f"{base}.{module}", re.sub(r"\W", "_", name))


def _refuse_taken(new: dict[str, Location], known: dict[str, Location], template: str) -> None:
    for name in new:
        if name in known:
            raise NameTakenError(template.format(app=known[name].app, name=name))


def _describe_error(app: str, error: Exception) -> str:
    from lichen.apps.installed import can_load  # noqa: PLC0415 (not for every command)

    reason = str(error) if isinstance(error, NameTakenError) else f"{type(error).__name__}: {error}"
    if can_load(app):
        template = _("The app {package} runs, but has commands that cannot be loaded: {reason}")
    else:
        template = _("The app {package} is left out, for it cannot be loaded: {reason}")
    return template.format(package=app, reason=reason)


@cache
def built_in_tree() -> Tree:
    """Return the tree of built-in apps. ``whole_tree`` extends it in place."""
    tree = Tree()
    tree.add(OURS)
    tree.add_features()
    for app in PACKAGES:
        tree.add(app)
    return tree


@cache
def whole_tree() -> Tree:
    """Return the tree with installed apps included."""
    from lichen.apps.installed import folder_of  # noqa: PLC0415 (not for every command)

    tree = built_in_tree()
    for app in app_packages():
        if app in PACKAGES:
            continue
        try:
            # An app's help texts are translated when they are imported.
            add_locale(folder_of(app) / "locale")
            tree.add(app)
        except Exception as error:  # noqa: BLE001 (third-party code can fail in any way)
            tree.errors[app] = _describe_error(app, error)
    return tree


def broken_commands() -> list[str]:
    """Import all commands of the installed apps that load, and return the errors."""
    from lichen.apps.installed import can_load  # noqa: PLC0415 (not for every command)

    running = [app for app in app_packages() if app not in PACKAGES and can_load(app)]
    if not running:
        return []
    tree = whole_tree()
    errors = dict(tree.errors)
    for location in (*tree.commands.values(), *tree.lines.values()):
        if location.app in running:
            try:
                location.load()
            except ApiError as error:
                errors[location.app] = error.message
    return [errors[app] for app in running if app in errors]


def find_command(name: str) -> Location | None:
    """Return the location of a command, or None if there is none with this name."""
    namesake_app = f"lichen.apps.{name}"
    # The first app has the commands that are used most, such as ``post`` and ``home``.
    for tree in _growing_trees(namesake_app if namesake_app in PACKAGES else PACKAGES[0]):
        if name in tree.commands:
            return tree.commands[name]
    return None


def _growing_trees(likely_app: str) -> Iterator[Tree]:
    tree = Tree()
    tree.add(OURS)
    yield tree
    tree.add(likely_app)
    yield tree
    tree.add_features()
    yield tree
    for app in PACKAGES:
        if app != likely_app:
            tree.add(app)
            yield tree
    yield whole_tree()


def find_line(type_name: str) -> Location | None:
    """Return the location of a message type's renderer, or None if no app has one."""
    built_in = None if type_name in FOREIGN_TYPES else built_in_tree().lines.get(type_name)
    return built_in or whole_tree().lines.get(type_name)
