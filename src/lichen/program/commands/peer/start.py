"""``start``: run the peer and print its events."""

import asyncio
import gc
import importlib
import os
import sys
from collections.abc import AsyncIterator, Iterator, Sequence
from contextlib import asynccontextmanager, contextmanager, nullcontext, redirect_stderr, suppress
from functools import partial
from typing import TYPE_CHECKING, cast

import click
import msgspec

from lichen.cli import settings
from lichen.cli.command import command
from lichen.cli.exits import Exit
from lichen.cli.notices import warn_if_paused
from lichen.cli.output import Output, OutputClosed, json_line, text_line
from lichen.cli.session import Session, log_to_stderr, warn_if_retired, warn_of_new_identity
from lichen.cli.stderr import NonBlockingStderr
from lichen.cli.tree import broken_commands
from lichen.cli.words import WORDS, _
from lichen.feed.canonical import JsonValue
from lichen.node.errors import ApiError
from lichen.node.runtime.autostart import Autostart, declare_local_network
from lichen.node.runtime.declared_settings import WEB
from lichen.node.runtime.home import refuse_retired
from lichen.node.values import to_json
from lichen.program.commands.peer.events import EventPrinter
from lichen.program.commands.peer.progress import print_progress
from lichen.system import features, shell
from lichen.system.desktop.session import open_file
from lichen.system.sockets import duplicate

if TYPE_CHECKING:
    from lichen.node.runtime.service import Service
    from lichen.system.loopback import Listener

ANSWER_S_MAX = 5


@command(
    "start",
    examples=(
        "lichen start",
        "lichen start --home /tmp/second --port 8010",
        "lichen start --port 0 --json        # any free port; the first line says which",
        "lichen start --lan                  # let peers on the local network see you",
        "lichen start --as-ssb-server        # for the programs that use ~/.ssb",
    ),
    sets=settings.START,
)
@click.option(
    "--as-ssb-server",
    is_flag=True,
    help=_("Take the place of ssb-server: import ~/.ssb and serve the programs that use it."),
)
@click.option("--open", "is_opened", is_flag=True, help=_("Open the web app in the browser."))
@click.option("--verbose", "-v", is_flag=True, help=_("Also print the log output of the program."))
def start_command(session: Session, *, as_ssb_server: bool, is_opened: bool, verbose: bool) -> int:
    """Run the peer: accept and keep connections and exchange messages, until Ctrl-C.

    Creates a data folder and an identity if there are none. Other lichen commands talk to the
    running peer. Ctrl-C or SIGTERM stops it cleanly (exit code 0).
    """
    if session.home.is_retired:
        return _stay_stopped(session)
    # Without a menu entry, this command is all that the owner knows to get back to the web app.
    if is_opened and not features.HAS_DESKTOP and asyncio.run(_open_if_running(session)):
        return Exit.DONE
    with _without_collection():
        from lichen.apps import all_apps  # noqa: PLC0415 (slow, and not for --help)
        from lichen.daemon import run_service  # noqa: PLC0415
        from lichen.store.blobs import has_javascript_log  # noqa: PLC0415

        apps = all_apps()
    folder = None
    autostart = Autostart(session.home.directory, as_ssb_server, partial(_save_flags, session))
    declare_local_network(session.home.directory)
    if as_ssb_server or has_javascript_log(session.home.directory):
        from lichen.features.migration.commands.ssb_folder import migrate_before_start  # noqa: PLC0415

        session, folder = asyncio.run(migrate_before_start(session, as_ssb_server))
    setting_values = session.given()
    run = _Run(
        session, cast("int | None", setting_values.get("web_port")), autostart, is_opened=is_opened
    )
    for missing in apps.left_out:
        session.out.warning(f"{WORDS.translate(missing.words)}\n{WORDS.translate(missing.remedy)}")
    for error in broken_commands():
        session.out.warning(error)
    if session.home.server_kind == "pub":
        template = _("This runs the pub's identity as an ordinary peer. To run the pub: {command}")
        session.out.alert(template.format(command=session.home.start_command))
    peer_settings = msgspec.structs.replace(
        session.settings, has_lan=True, has_pubs=True, ssb_folder=folder
    )
    try:
        with redirect_stderr(NonBlockingStderr(sys.stderr)):
            log_to_stderr("info" if verbose else "warning", is_json=session.out.is_json)
            code = run_service(
                session.home,
                peer_settings,
                apps,
                announce=run.printer.announce,
                on_ready=run.ready,
                frontend=run.frontend if setting_values.get(WEB.name, WEB.default) else nullcontext,
                on_wait=lambda phrase: session.out.info(WORDS.translate(phrase)),
            )
    except ApiError as error:
        if error.slug == Exit.LOCKED.slug:
            error.hint = asyncio.run(_hint_for_holder(session)) or error.hint
        raise
    warn_if_retired(session.out, session.home)
    return code


async def _open_if_running(session: Session) -> bool:
    """Open the web app of a peer that runs already; return False if none does. Raises ApiError."""
    from lichen.api.socket_client import is_running  # noqa: PLC0415 (slow, and not for --help)
    from lichen.program.commands.peer.browser import open_web_app  # noqa: PLC0415 (only on a phone)

    if not await is_running(session.home):
        return False
    await open_web_app(session)
    return True


def _stay_stopped(session: Session) -> int:
    """Say that the peer has moved. A service manager would repeat a start that fails."""
    from lichen.daemon import notify_ready  # noqa: PLC0415 (slow, and not for --help)
    from lichen.system.desktop.services import LASTING_VARIABLE  # noqa: PLC0415

    if os.environ.keys().isdisjoint(("NOTIFY_SOCKET", LASTING_VARIABLE)):
        refuse_retired(session.home)
    warn_if_retired(session.out, session.home)
    notify_ready()
    return Exit.DONE


@contextmanager
def _without_collection() -> Iterator[None]:
    """Keep the garbage collector away from modules, now and later: they are never freed."""
    gc.disable()
    try:
        yield
        gc.freeze()
    finally:
        gc.enable()


async def _hint_for_holder(session: Session) -> str:
    """Return what to do if a peer holds the data folder, and warn if it needs a restart."""
    from lichen.api.socket_client import running_peer  # noqa: PLC0415 (slow, and not for --help)
    from lichen.cli.web_client import has_web_app  # noqa: PLC0415 (rarely needed)

    try:
        async with (
            asyncio.timeout(ANSWER_S_MAX),
            running_peer(session.home) as peer,
            session.checking(peer),
        ):
            if peer is not None and await has_web_app(peer):
                template = _("Lichen is already running. To use it in your browser: {command}")
                return template.format(command=shell.join(["lichen", "open", *session.named_home]))
    except ApiError as error:
        session.out.alert(" ".join(error.translate(WORDS)))
    except TimeoutError:
        pass
    return ""


def _save_flags(session: Session) -> None:
    """Write a run's flags and variables to the config file, except those that the peer saves."""
    from lichen.api.saved_settings import SAVED  # noqa: PLC0415 (slow, and not for --help)
    from lichen.cli.config import change_config  # noqa: PLC0415

    configured = session.configured(session.home)  # as at the start; the file may be newer
    flags = {
        name: settings.plain(value)
        for name, value in session.given().items()
        if name not in {"home", *SAVED} and value != configured.get(name)
    }
    change_config(session.home.directory, flags)


class _Run:
    """One run of ``start``. A restart replaces the service in the course of a run."""

    def __init__(
        self, session: Session, web_port: int | None, autostart: Autostart, *, is_opened: bool
    ) -> None:
        self.printer = EventPrinter(session.out)
        self._out = session.out
        self._save_to_config = session.save_to_config
        self._web_port = web_port
        self._listener: Listener | None = None
        self._autostart = autostart
        self._is_opened = is_opened
        self._is_brief = is_opened
        self._printing: list[asyncio.Task[None]] = []

    def ready(self, service: "Service") -> None:
        """Start printing events, and keep the config file in step with saved settings."""
        service.store.local.on_setting = self._save_to_config
        service.autostart = self._autostart
        for task in self._printing:
            task.cancel()
        self._printing = [asyncio.get_running_loop().create_task(self._print_events(service))]
        if not (self._out.is_json or self._out.is_quiet):
            self._printing.append(asyncio.create_task(self._print_progress(service)))

    async def _print_progress(self, service: "Service") -> None:
        with suppress(OutputClosed):
            await print_progress(self._out, service)

    async def _print_events(self, service: "Service") -> None:
        from lichen.api.client import OfflineClient  # noqa: PLC0415 (slow, and not for --help)

        try:
            await _introduce(self._out, service, is_brief=self._is_brief)
            await self.printer.run(OfflineClient(service))
        except OutputClosed:
            # The reader has gone, but the peer keeps running.
            self.printer.close()

    @asynccontextmanager
    async def frontend(self, service: "Service") -> AsyncIterator[None]:
        """Run the web app alongside the peer, and print its address."""
        loop = asyncio.get_running_loop()
        out = self._out
        # Import in a thread, so that the peer goes on serving meanwhile.
        web = await asyncio.to_thread(importlib.import_module, "lichen.program.web_server")
        listener, self._listener = self._listener, None
        async with web.open_web(service, self._web_port, listener) as server:
            self._web_port = server.port  # open pages reconnect to the same port
            record = {"topic": "web", "origin": server.origin}
            text = f"{_('Web app'):<14} {server.origin}"
            line = json_line(record) if out.is_json else text_line(text)
            self._printing.append(loop.create_task(_write_line(out, line)))
            if not self._is_opened:
                out.info(_("To sign in your browser: lichen open"))
            else:
                self._is_opened = False
                link = server.open_link()
                if not await asyncio.to_thread(open_file, link.file, link.url):
                    out.warning(
                        _("No browser could be opened. This link works once, for a minute:")
                    )
                    out.warning(link.url)
            yield
            if service.gate.is_handing_over:  # the browser's next request waits for the new peer
                self._listener = duplicate(server.listener)


async def _write_line(out: Output, line: bytes) -> None:
    with suppress(OutputClosed):
        await out.write_async(line)


async def _introduce(out: Output, service: "Service", *, is_brief: bool) -> None:
    if service.sharing_warning:
        out.alert(" ".join(map(WORDS.translate, service.sharing_warning)))
    if service.predecessors.known or service.settings.ssb_folder:
        from lichen.features.migration.commands.ssb_folder import warn_at_start  # noqa: PLC0415 (slow)

        warn_at_start(out, service)
    pause = None
    if service.store.pause is not None:
        from lichen.api.requests.health import Pause  # noqa: PLC0415 (rarely needed)

        pause = Pause.of(service.store.pause)
        warn_if_paused(out, pause)
    addresses = service.listeners.addresses() if service.listeners is not None else []
    if out.is_json:
        started: dict[str, JsonValue] = {
            "topic": "started",
            "id": service.keyring.id,
            "addresses": list(addresses),
            "directory": str(service.home.directory),
            "isNewIdentity": service.is_new_identity,
            "lan": service.lan.mode,
            "proxy": service.route.proxy_address,
            "ssbFolder": service.settings.ssb_folder,
            "paused": to_json(pause),
        }
        await out.write_async(json_line(started))
        return
    if service.is_new_identity:
        warn_of_new_identity(out, service.home)
    await _describe(out, service, addresses, is_brief=is_brief)


async def _describe(
    out: Output, service: "Service", addresses: Sequence[str], *, is_brief: bool
) -> None:
    """Print where the peer runs. ``is_brief`` leaves keys and commands to the web app."""
    rows: list[tuple[str, str]] = []
    if not is_brief:
        rows += [(_("You are"), service.keyring.id)]
        rows += [(_("Reachable at"), address) for address in addresses[:1]]
        rows += [(_("or at"), address) for address in addresses[1:]]
    if service.route.proxy_address:
        rows.append((_("Proxy"), service.route.proxy_address))
    rows.append((_("Data in"), str(service.home.directory)))
    if service.settings.ssb_folder:
        rows.append(("ssb-server", service.settings.ssb_folder))
    for name, value in rows:
        await out.write_async(text_line(f"{name:<14} {value}"))
    if not service.is_clean_start:
        out.info(_("The last run did not shut down cleanly; all data was checked."))
    if is_brief:
        out.info(_("Press Ctrl-C to stop."))
        return
    if service.route.proxy_address:
        out.info(_("While a proxy is set, you are not announced on the local network."))
    elif not service.lan.is_chosen and service.lan.allows_beeps:
        out.info(_("On the local network, only the members of your private circles recognise you."))
    elif not service.lan.is_chosen:
        out.info(
            _(
                "You can see peers on the local network, but they cannot see you. To let your "
                "private circles find you: lichen lan circles"
            )
        )
    out.info(
        _("Press Ctrl-C to stop. In another terminal: lichen post, lichen connect, lichen follow")
    )
