"""Start a room or a pub with its website, and run it until a signal or ``lichen stop``."""

import asyncio
import os
import socket
from collections.abc import AsyncIterator, Callable, Mapping
from contextlib import AsyncExitStack, ExitStack, aclosing, asynccontextmanager, closing
from functools import partial
from urllib.parse import urlsplit

import msgspec

from lichen.feed.addresses import is_ip, is_onion_host, join_host
from lichen.feed.identity import generate_identity
from lichen.feed.message import FeedId
from lichen.node.errors import ApiError, store_errors
from lichen.node.runtime.home import (
    Home,
    Settings,
    load_identity,
    network_key_default,
    refuse_retired,
    write_secret,
)
from lichen.node.runtime.keyring import Keyring
from lichen.rooms import limits
from lichen.rooms.database import ServerDatabase, open_database
from lichen.rooms.database.settings import never_started
from lichen.rooms.lending.https_port import HttpsPort
from lichen.rooms.lending.pipe import Pipe
from lichen.rooms.lending.reverse_proxy import ReverseProxy
from lichen.rooms.monitor import Monitor
from lichen.rooms.relay.room import Room
from lichen.rooms.reserve import release_reserve
from lichen.rooms.room_socket import serve_commands
from lichen.rooms.server import Server
from lichen.rooms.site import ROOM, Site, parse_place, parse_url
from lichen.rooms.website.application import Website
from lichen.store.errors import opening
from lichen.store.lock import DirectoryLock
from lichen.system.signals import on_stop_request
from lichen.web.listeners import Certificate, WebListener, listen
from lichen.words import N_

WEB_PORT_DEFAULT = 8991
"""Behind a reverse proxy; 8990 is the web app of a peer."""


class Options(msgspec.Struct, frozen=True):
    """The options of this run. ``url`` and ``address`` are saved together."""

    url: str | None = None
    address: str | None = None
    web_host: str | None = None
    web_port: int | None = None
    certificate: str | None = None
    key: str | None = None
    metrics_token: str | None = None
    lend_names: bool = False
    pass_to: int | None = None
    """The local port of the reverse proxy that serves the names that are not lent."""


OnReady = Callable[[ServerDatabase, str, str], None]
"""Gets the database, the origin of the website and the server's ``wait_notice``."""


def run_server(
    kind: str,
    home: Home,
    settings: Settings,
    options: Options,
    changes: Mapping[str, object],
    on_ready: OnReady,
) -> None:
    """Serve until SIGINT or SIGTERM. ``changes`` update the policy. Raises ApiError."""
    os.umask(0o077)
    url = options.url and parse_url(options.url)
    if kind != ROOM and home.server_kind == kind:
        release_reserve(home.directory)
    with closing(open_database(home, kind, may_create=bool(url))) as db:
        run = _Run(kind, db, msgspec.structs.replace(options, url=url), changes, on_ready)
        with store_errors():
            if kind == ROOM:
                asyncio.run(_run_room(run, home, settings))
            else:
                _run_pub(run, home, settings)


class _Run:
    """The startup steps that rooms and pubs share, once they hold their folder and listen."""

    def __init__(
        self,
        kind: str,
        db: ServerDatabase,
        options: Options,
        changes: Mapping[str, object],
        ready: OnReady,
    ) -> None:
        self.db = db
        self.lends_names = options.lend_names
        self._kind = kind
        self._options = options
        self._changes = changes
        self._on_ready = ready
        self._url = options.url or db.settings.get("url")
        if not self._url:
            raise never_started()
        self._address = options.address or ("" if options.url else db.settings.get("address"))
        if options.key and not options.certificate:
            raise ApiError("usage", N_("--key needs --certificate."))
        _check_lending(options, self._url)
        self._certificate = (
            Certificate(options.certificate, options.key) if options.certificate else None
        )

    def save_site(self, own: FeedId, port: int) -> None:
        """Save the policy changes and the server's public addresses.

        A start that changes nothing writes nothing, so that it works on a full disk.
        """
        host = urlsplit(self._url).hostname or ""
        public_port = None
        if self._address:
            host, public_port = parse_place(self._address)
        settings = self.db.settings
        site = Site(self._kind, own, self._url, host, public_port or port)
        is_new = not settings.get("site")
        if is_new or settings.policy.changed(self._changes) != settings.policy:
            settings.change(self._changes)
        self._changes = {}
        if is_new or site != settings.site or self._address != settings.get("address"):
            settings.put("url", self._url)
            settings.put("address", self._address)
            settings.put("site", site)

    def _listen_for_website(self) -> socket.socket:
        options = self._options
        url = urlsplit(self._url)
        if self._certificate is not None:
            host = ""
            port = url.port or 443
        else:
            host = "127.0.0.1"
            port = (url.scheme == "http" and url.port) or WEB_PORT_DEFAULT
        port = port if options.web_port is None else options.web_port
        return listen(options.web_host or host, port, "--web-port")

    @asynccontextmanager
    async def website(self, server: Server) -> AsyncIterator[None]:
        """Serve the website while the block runs."""
        with self._listen_for_website() as listener:
            site = Website(server, self._options.metrics_token)
            web = WebListener(listener, site.asgi, self._certificate, loops=server.loops)
            async with aclosing(web):
                self._on_ready(self.db, web.origin, server.wait_notice)
                yield

    @asynccontextmanager
    async def website_and_names(self, room: Room, host: str) -> AsyncIterator[None]:
        """Serve the website and the lent names at one public port while the block runs."""
        async with AsyncExitStack() as stack:
            if self._options.pass_to:
                port = urlsplit(self._url).port or 443
                listener = stack.enter_context(listen(host, port, "--url"))
                proxy = ReverseProxy(self._options.pass_to)
                stack.push_async_callback(HttpsPort(listener, room, proxy.serve).aclose)
                await stack.enter_async_context(self.website(room))
            else:
                listener = stack.enter_context(self._listen_for_website())
                site = Website(room, self._options.metrics_token)
                web = WebListener(None, site.asgi, self._certificate)
                stack.push_async_callback(web.aclose)
                stack.push_async_callback(
                    HttpsPort(listener, room, partial(_hand_over, web)).aclose
                )
                origin = f"https://{join_host(*listener.getsockname()[:2])}"
                self._on_ready(self.db, origin, room.wait_notice)
            yield


async def _hand_over(web: WebListener, pipe: Pipe) -> None:
    web.accept(pipe.browser.dup(), pipe.ip)


def _check_lending(options: Options, url: str) -> None:
    if not options.lend_names:
        if options.pass_to:
            raise ApiError("usage", N_("--pass-to needs --lend-names."))
        return
    parts = urlsplit(url)
    host = parts.hostname or ""
    if parts.scheme != "https" or is_ip(host) or is_onion_host(host):
        raise ApiError("usage", N_("To lend names, --url must be a public domain with HTTPS."))
    if bool(options.certificate) == bool(options.pass_to) or options.pass_to == (parts.port or 443):
        raise ApiError(
            "usage",
            N_("To lend names, the room itself must listen on the port of --url."),
            N_("Either give --certificate, or move your reverse proxy to the port of --pass-to."),
        )


async def _run_room(run: _Run, home: Home, settings: Settings) -> None:
    # Once glibc has freed a block this large, it reuses smaller ones instead of mapping new pages
    # for each read of a socket.
    bytes(2 << 20)
    loop = asyncio.get_running_loop()
    is_over = asyncio.Event()
    on_stop_request(is_over.set)
    with ExitStack() as stack:
        stack.callback(DirectoryLock(home.directory).release)
        keyring = _open_keyring(run.db, home, settings)
        listener = stack.enter_context(listen(settings.host, settings.port, "--port"))
        run.save_site(keyring.id, listener.getsockname()[1])
        async with aclosing(Room(run.db, keyring, lends_names=run.lends_names)) as room:
            await Monitor(room, home.directory).start()
            backlog = limits.HANDSHAKES_MAX
            with closing(await loop.create_server(room.welcome, sock=listener, backlog=backlog)):
                async with (
                    serve_commands(room, home, keyring.identity, stop=is_over.set),
                    run.website_and_names(room, settings.host)
                    if run.lends_names
                    else run.website(room),
                ):
                    await is_over.wait()


def _open_keyring(db: ServerDatabase, home: Home, settings: Settings) -> Keyring:
    refuse_retired(home)
    identity = load_identity(home)
    if db.settings.get("site") and (identity is None or identity.id != db.settings.site.id):
        raise ApiError(
            "wrong-key",
            N_("The secret file {path} is missing or is not that of this room.", path=home.secret),
            N_("Restore the secret from a copy; a new identity needs another folder (--home)."),
        )
    if identity is None:
        identity = generate_identity(os.urandom(32))
        with opening(home.secret):
            write_secret(home, identity)
    if settings.network_key and settings.network_key.hex() != db.settings.get("network"):
        db.settings.put("network", settings.network_key.hex())
    return Keyring(identity, bytes.fromhex(db.settings.get("network")) or network_key_default())


def _run_pub(run: _Run, home: Home, settings: Settings) -> None:
    from lichen.daemon import run_service  # noqa: PLC0415 (a room needs no store)
    from lichen.node.runtime.service import Service  # noqa: PLC0415
    from lichen.rooms.pub import Pub  # noqa: PLC0415
    from lichen.rooms.pub_methods import add_methods  # noqa: PLC0415

    @asynccontextmanager
    async def frontend(service: Service) -> AsyncIterator[None]:
        assert service.listeners is not None, "it is listening"
        run.save_site(service.keyring.id, service.listeners.port)
        async with aclosing(Pub(run.db, service)) as pub:
            add_methods(service, pub)
            await Monitor(pub, home.directory, holds_reserve=True).start()
            async with run.website(pub):
                yield

    run_service(home, settings, (), announce=lambda _notice: None, frontend=frontend)
