"""What a running command holds: its output, its settings, its way to the peer.

The running peer is called over its local socket; when none runs, the data directory is opened
without a network. Either way the same methods answer.
"""

import os
import sys
from collections.abc import AsyncIterator, Callable, Mapping
from contextlib import AbstractAsyncContextManager, asynccontextmanager
from string import Formatter
from typing import TYPE_CHECKING

from lichen.cli.output import Output, json_line
from lichen.cli.settings import LAN_MODES, LAN_WORDS, START, Plain, plain
from lichen.cli.words import WORDS, _
from lichen.feed.canonical import JsonValue
from lichen.node.errors import ApiError
from lichen.node.logs import log

if TYPE_CHECKING:
    from lichen.api.client import Client
    from lichen.api.maintenance_client import MaintenanceClient
    from lichen.node.home import Home, Settings


class Session:
    """One run of one command."""

    __slots__ = ("_files", "_values", "out")

    def __init__(self, out: Output, values: Mapping[str, object]) -> None:
        self.out = out
        self._values = values
        self._files: dict[Home, dict[str, object]] = {}

    @property
    def home(self) -> "Home":
        """Return the data directory."""
        from lichen.node.home import find_home  # noqa: PLC0415 (slow, and not for --help)

        home = self._values["home"]
        return find_home(os.fspath(home) if isinstance(home, str | os.PathLike) else None)

    @property
    def named_home(self) -> list[str]:
        """Return the words that choose the same data directory again, none for the usual one."""
        home = self._values["home"]
        return [] if home is None else ["--home", os.fspath(str(home))]

    @property
    def settings(self) -> "Settings":
        """Return what is set for this run; what is not set is left to the peer."""
        return self.settings_in(self.home)

    def configured(
        self, home: "Home", warn: Callable[[str], None] | None = None
    ) -> Mapping[str, object]:
        """Return what the config file of a data directory sets. Raises ApiError."""
        from lichen.cli.config import read_config  # noqa: PLC0415 (slow, and not for --help)

        if home not in self._files:
            self._files[home] = read_config(home.directory, warn or self._warn)
        return self._files[home]

    def _warn(self, words: str) -> None:
        """Warn also with ``--json``: a misspelt proxy must not go unnoticed."""
        if self.out.is_json:
            print(json_line({"warning": words}).decode(), end="", file=sys.stderr)  # noqa: T201
        self.out.warning(words)

    def given(self, home: "Home | None" = None) -> dict[str, object]:
        """Return by name what flags, variables and the config file set. Raises ApiError."""
        values = {name: value for name, value in self._values.items() if value is not None}
        return {**self.configured(home or self.home), **values}

    def reconfigure(self, name: str, value: Plain) -> None:
        """Change a setting in the config file if it is there, so that no start undoes a choice."""
        from lichen.cli.config import change_config  # noqa: PLC0415 (slow, and not for --help)

        if value is not None:
            change_config(self.home.directory, {name: value}, adds=False)

    def keep_choice(self, name: str, value: JsonValue) -> None:
        """Do the same for what a running peer saves, as told by the web app or a program."""
        if any(name == each.name for each in START):
            try:
                self.reconfigure(name, LAN_WORDS[str(value)] if name == "lan" else plain(value))
            except ApiError as error:
                words = _("The next start may undo this change of {name}.").format(name=name)
                self._warn(f"{words} {error.told(WORDS)[0]}")

    def settings_in(self, home: "Home") -> "Settings":
        """Return what is set for a run in a data directory. Raises ApiError."""
        import msgspec  # noqa: PLC0415 (slow, and not for --help)

        from lichen.node.home import Settings  # noqa: PLC0415

        known = set(Settings.__struct_fields__)
        given = self.given(home)
        given |= {
            "lan": LAN_MODES.get(str(given.get("lan"))),
            "is_metered": given.get("metered"),
            "uses_pubs": given.get("pubs"),
        }
        return msgspec.convert({key: given[key] for key in given.keys() & known}, Settings)

    @asynccontextmanager
    async def client(self) -> AsyncIterator["Client"]:
        """Connect to the peer, or open its data directory."""
        from lichen.api.client import ReadOnlyClient  # noqa: PLC0415 (slow, and not for --help)

        async with connect(self.home, self.settings) as client:
            if isinstance(client, ReadOnlyClient) and self.out.is_error_tty:
                client.tell = lambda phrase: self.out.words(WORDS.tell(phrase))
            yield client

    async def call(self, method: str, *args: JsonValue) -> JsonValue:
        """Connect for one call, and return its answer. Raises ApiError."""
        async with self.client() as client:
            return await client.call(method, *args)

    def keeper(self, *, heals: bool = False) -> AbstractAsyncContextManager["MaintenanceClient"]:
        """Connect to the peer, or keep its data directory without opening it as a peer does."""
        from lichen.api.maintenance_client import open_maintenance  # noqa: PLC0415 (slow, and not for --help)

        log_to_stderr("warning")
        return open_maintenance(self.home, self.settings, heals=heals)


@asynccontextmanager
async def connect(home: "Home", settings: "Settings") -> AsyncIterator["Client"]:
    """Yield a client of the peer that lives in ``home``. Raises ApiError."""
    from lichen.api.socket_client import running_peer  # noqa: PLC0415 (slow, and not for --help)

    log_to_stderr("warning")
    async with running_peer(home) as running:
        if running is not None:
            yield running
            return
    from lichen.api.client import open_client  # noqa: PLC0415
    from lichen.apps import all_apps  # noqa: PLC0415 (slower, and only if no peer runs)

    async with open_client(home, settings, all_apps()) as client:
        yield client


log_to_stderr = log.to_stderr


def member(value: JsonValue, *path: str) -> JsonValue:
    """Return a member of nested objects, None where there is none."""
    for key in path:
        value = value.get(key) if isinstance(value, dict) else None
    return value


def text_member(value: JsonValue, *path: str) -> str:
    """Return a member that is a text, else an empty one."""
    found = member(value, *path)
    return found if isinstance(found, str) else ""


def number_member(value: JsonValue, *path: str) -> float:
    """Return a member that is a number, else 0."""
    found = member(value, *path)
    return found if isinstance(found, int | float) and not isinstance(found, bool) else 0


def list_member(value: JsonValue, *path: str) -> list[JsonValue]:
    """Return a member that is a list, else an empty one."""
    found = member(value, *path)
    return found if isinstance(found, list) else []


def count_member(value: JsonValue, *path: str) -> str:
    """Return a member that is a count, as people read it."""
    return WORDS.number(int(number_member(value, *path)))


def with_counts(words: str, record: JsonValue, **others: object) -> str:
    """Fill each placeholder with the count of that name in a record, or from ``others``."""
    names = filter(None, (name for _, name, _, _ in Formatter().parse(words)))
    return words.format_map({name: count_member(record, name) for name in names} | others)
