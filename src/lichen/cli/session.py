"""The context of a running command: its output, its settings and its access to the peer.

A running peer is called over its local socket. If none is running, the data folder is opened
offline. The same methods are available in both cases.
"""

import os
import sys
from collections.abc import AsyncIterator, Callable, Iterator, Mapping
from contextlib import asynccontextmanager, contextmanager
from typing import TYPE_CHECKING, cast

import msgspec

from lichen.cli.ids import resolve_id
from lichen.cli.output import Output
from lichen.cli.settings import LAN_MODES, LAN_WORDS, START, Plain, plain
from lichen.cli.words import WORDS, _
from lichen.feed.canonical import JsonValue
from lichen.node.errors import ApiError
from lichen.node.logs import log

if TYPE_CHECKING:
    from lichen.api.client import Client
    from lichen.node.interface.requests import Request
    from lichen.node.runtime.home import Home, Settings

UNANSWERED_S = 8.0
"""After this long without a first answer, a command says what it waits for."""


class Session:
    """The first argument of every command. ``out`` is its ``Output``."""

    __slots__ = ("_files", "_has_told_retirement", "_outdated", "_values", "out")

    is_live = True
    """``call`` may reach a running peer, so a request that is sent through it checks its paths."""

    def __init__(self, out: Output, values: Mapping[str, object]) -> None:
        self.out = out
        self._values = values
        self._files: dict[Home, dict[str, object]] = {}
        self._outdated: ApiError | None = None
        self._has_told_retirement = False

    @property
    def home(self) -> "Home":
        """Return the data folder."""
        from lichen.node.runtime.home import find_home  # noqa: PLC0415 (slow, and not for --help)

        home = self._values["home"]
        return find_home(os.fspath(home) if isinstance(home, str | os.PathLike) else None)

    @property
    def named_home(self) -> list[str]:
        """Return the arguments that select this data folder, or none for the default one."""
        home = self._values["home"]
        return [] if home is None else ["--home", os.fspath(str(home))]

    def choose_home(self, directory: str) -> None:
        """Use a data folder as if ``--home`` had named it."""
        self._values = {**self._values, "home": directory}

    @property
    def settings(self) -> "Settings":
        """Return the settings of this run. The peer chooses those that are unset."""
        return self.settings_in(self.home)

    def configured(
        self, home: "Home", warn: Callable[[str], None] | None = None
    ) -> Mapping[str, object]:
        """Return the settings in a data folder's config file. Raises ApiError."""
        from lichen.cli.config import read_config  # noqa: PLC0415 (slow, and not for --help)

        if home not in self._files:
            self._files[home] = read_config(home.directory, warn or self.out.alert)
        return self._files[home]

    def given(self, home: "Home | None" = None) -> dict[str, object]:
        """Return the settings from flags, variables and the config file. Raises ApiError."""
        values = {name: value for name, value in self._values.items() if value is not None}
        return {**self.configured(home or self.home), **values}

    def reconfigure(self, name: str, value: Plain) -> None:
        """Update a setting if it is in the config file, so that a restart does not undo it."""
        from lichen.cli.config import change_config  # noqa: PLC0415 (slow, and not for --help)

        if value is not None:
            change_config(self.home.directory, {name: value}, adds=False)

    def save_to_config(self, name: str, value: JsonValue) -> None:
        """Update the config file when the running peer saves a setting."""
        if any(name == setting.name for setting in START):
            try:
                self.reconfigure(name, LAN_WORDS[str(value)] if name == "lan" else plain(value))
            except ApiError as error:
                warning = _("The next start may undo this change of {name}.").format(name=name)
                self.out.alert(f"{warning} {error.translate(WORDS)[0]}")

    def settings_in(self, home: "Home") -> "Settings":
        """Return the settings for a run in a data folder. Raises ApiError."""
        from lichen.node.runtime.home import Settings  # noqa: PLC0415

        known = set(Settings.__struct_fields__)
        values = self.given(home)
        values |= {
            "lan": LAN_MODES.get(str(values.get("lan"))),
            "is_metered": values.get("metered"),
            "uses_pubs": values.get("pubs"),
        }
        return msgspec.convert({key: values[key] for key in values.keys() & known}, Settings)

    @asynccontextmanager
    async def client(self) -> "AsyncIterator[Client]":
        """Yield a client of the running peer, or else of the opened data folder."""
        from lichen.cli.notices import explaining_wait  # noqa: PLC0415 (not for --help)
        from lichen.cli.old_keys import WarningClient  # noqa: PLC0415

        was_retired = self.home.is_retired
        async with connect(self.home, self.settings) as client, self.checking(client):
            # Not ``isinstance(client, ReadOnlyClient)``: its module imports the whole peer.
            if hasattr(client, "on_wait") and self.out.is_error_tty:
                client.on_wait = lambda phrase: self.out.info(WORDS.translate(phrase))
            async with explaining_wait(self.out, client):
                yield cast("Client", WarningClient(self.out, self._attended(client)))
        # A command that was refused has said so already.
        if was_retired and not self._has_told_retirement:
            self._has_told_retirement = True
            warn_if_retired(self.out, self.home)

    def _attended(self, client: "Client") -> "Client":
        """Wrap the client in an ``AttendedClient`` if a person is at the terminal."""
        if not is_attended(self.out):
            return client
        from lichen.cli.attended import AttendedClient  # noqa: PLC0415 (not for scripts)

        return AttendedClient(self.out, client)

    async def call(self, method: str, *args: JsonValue) -> JsonValue:
        """Connect, make one call, and return its result. Raises ApiError."""
        async with self.client() as client:
            return await client.call(method, *args)

    async def ask[Result](self, request: "Request[Result]", **kinds: str) -> Result:
        """Connect, send one request, and return its result. Raises ApiError.

        ``kinds`` names the members that hold a typed name or a short id, as in ``id=FEED``. They
        are resolved first, unless they are None.
        """
        async with self.client() as client:
            for name, kind in kinds.items():
                if (typed := getattr(request, name)) is not None:
                    setattr(request, name, await resolve_id(client, typed, kind))
            return await request.call(client)

    @asynccontextmanager
    async def checking(self, client: object) -> AsyncIterator[None]:
        """Warn once if a client's peer needs a restart, and add that hint to the block's errors.

        Also say so if opening the client created an identity.
        """
        from lichen.api.socket_client import SocketClient  # noqa: PLC0415 (not for --help)
        from lichen.cli.outdated import explain, find_outdated, server_refusal  # noqa: PLC0415

        if getattr(client, "is_new_identity", False):
            warn_of_new_identity(self.out, self.home)
        if self._outdated is None and isinstance(client, SocketClient):
            with explaining_silence(self.out):
                self._outdated = await find_outdated(client, self.home)
            if self._outdated is not None:
                self.out.alert(" ".join(self._outdated.translate(WORDS)))
        try:
            yield
        except ApiError as error:
            if self._outdated is not None:
                explain(error, self._outdated)
            elif refusal := server_refusal(error, self.home):
                raise refusal from error
            raise


@asynccontextmanager
async def connect(home: "Home", settings: "Settings") -> "AsyncIterator[Client]":
    """Yield a client of the peer in ``home``. Raises ApiError."""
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


@contextmanager
def explaining_silence(out: Output) -> Iterator[None]:
    """Warn if the block, which makes the first call to a running peer, takes long.

    The system accepts connections for a process that is suspended, so connecting proves nothing.
    """
    import asyncio  # noqa: PLC0415 (not for --help)

    warning = _(
        "Waiting for the running Lichen, which does not answer. It may be busy or suspended."
    )
    timer = asyncio.get_running_loop().call_later(UNANSWERED_S, out.alert, warning)
    try:
        yield
    finally:
        timer.cancel()


log_to_stderr = log.to_stderr


def warn_if_retired(out: Output, home: "Home") -> None:
    """Say that the peer has moved to another computer, if it has."""
    from lichen.node.runtime.home import retirement_of  # noqa: PLC0415 (slow, and not for --help)

    if error := retirement_of(home):
        out.alert(" ".join(error.translate(WORDS)))


def not_running_words(session: Session) -> str:
    """Return the sentence that nothing runs on the data folder, with the command that starts it."""
    from lichen.system import shell  # noqa: PLC0415 (not for --help)

    kind = session.home.server_kind
    if kind is None:
        return _("No peer is running here. Next: lichen start")
    start = shell.join(["lichen", *session.named_home, kind, "start"])
    return _("The server is not running.") + " " + _("Next: {command}").format(command=start)


def warn_of_new_identity(out: Output, home: "Home") -> None:
    """Say that an identity was created, also to scripts: the folder may have been mistyped."""
    out.alert(_("Created a new identity in {path}").format(path=home.secret))


def is_attended(out: Output) -> bool:
    """Return whether a person is at the terminal, and can be asked."""
    return bool(out.is_error_tty and not out.is_json and sys.stdin and sys.stdin.isatty())
