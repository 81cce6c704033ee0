"""A public HTTPS site that keeps itself open and its certificate fresh.

The features ``hosting`` and ``devices`` give a ``Website`` their ASGI application. It saves the
owner's address, and has one ``Site`` for the present settings. A change of address tries a new
``Site``, and returns to the old one if that fails.

An address is the owner's domain, or a name that a room (a relay server) lends and forwards. The
certificate is the owner's or is ordered from an authority; behind a reverse proxy there is none. A
site listens before it has a certificate, since the authority checks the name by connecting.

A problem with a site never stops the peer: it is reported, and the site tries again.

A site's *origin* is ``https://HOST[:PORT]``. An ApiError has a kind (``slug``), a message, and a
hint that says what to do. A host runs the peers of other people, who reach them at its site.
"""

import asyncio
import os
from collections.abc import Callable
from contextlib import AsyncExitStack
from functools import partial
from pathlib import Path

import msgspec
from starlette.types import ASGIApp

from lichen.features.https.address import LOOPBACK, check_address, host_header, parse_domain
from lichen.features.https.api import SiteAddress, SiteStatus
from lichen.features.https.certificate import SiteCertificate, not_renewed, require_acme
from lichen.features.https.entrances import Entrances, Port, VirtualHost
from lichen.features.https.files import Validity, read_json, save_json
from lichen.features.https.guard import SiteGuard
from lichen.features.https.lent_names import LentName, LentNames
from lichen.node.errors import ApiError, cannot_write, stopped_error
from lichen.node.logs import log
from lichen.node.runtime.loops import Loops
from lichen.node.runtime.service import Service
from lichen.node.values import phrase_json
from lichen.system.files import flush_folder, remove_file
from lichen.web import limits
from lichen.web.listeners import HttpServer
from lichen.words import N_

CHECK_S = 30.0
"""The pause between attempts to open the site, and between checks of its certificate."""
ROOM_S_MAX = 10.0
"""How long a room gets to begin forwarding, before it is asked why it does not."""
ROOM_POLL_S = 0.1


class SiteSettings(msgspec.Struct, frozen=True):
    """An address, with the host and port that browsers use."""

    address: SiteAddress
    host: str
    port: int
    lent: LentName | None = None
    """The borrowed name; None for the owner's domain."""

    @property
    def origin(self) -> str:
        """The address as browsers write it."""
        return f"https://{host_header(self.host, self.port)}"


class Site:
    """A site with one set of settings."""

    def __init__(
        self, service: Service, folder: Path, settings: SiteSettings, foreign_form: str = ""
    ) -> None:
        """``foreign_form`` is a path that accepts forms from other origins; see ``SiteGuard``."""
        self.settings = settings
        self.certificate = SiteCertificate(
            service.http_client, folder, settings.address, settings.host
        )
        self.error: ApiError | None = None
        """Why the last check failed; None after a success."""
        self._service = service
        self._foreign_form = foreign_form
        self._stack: AsyncExitStack | None = None
        """Closing it stops the listening. None while the site does not listen."""

    @property
    def is_reachable(self) -> bool:
        """Whether the room forwards visitors to a lent name. True for a domain."""
        lent = self.settings.lent
        return lent is None or LentNames.of(self._service).is_reachable(lent)

    @property
    def is_open(self) -> bool:
        """Whether it accepts visitors, with a certificate that has not expired."""
        is_certified = self.settings.address.is_proxied or self.certificate.is_valid
        return self._stack is not None and is_certified and self.is_reachable

    async def open(self, make_app: Callable[[str], ASGIApp]) -> None:
        """Read the certificate, and listen unless that is done already. Raises ApiError."""
        origin = self.settings.origin
        is_proxied = self.settings.address.is_proxied
        if not is_proxied:
            await self.certificate.load()
        if self._stack is None:
            app = SiteGuard(make_app(origin), origin, self._foreign_form)
            # Behind a proxy the entrance has its own server. This one meets visitors directly, who
            # could forge a proxy's headers.
            http = HttpServer(app, trusts_proxy=False, idle_s_max=limits.SITE_IDLE_S_MAX)
            host = VirtualHost(app, http, self.certificate)
            stack = AsyncExitStack()
            entrances = Entrances.of(self._service)
            await stack.enter_async_context(
                entrances.serve(self._entrance(), self.settings.host, host)
            )
            self._stack = stack

    async def complete(self, *, is_asked: bool) -> None:
        """After ``open``: wait for the room, and order a certificate if due. Raises ApiError.

        ``is_asked``: the owner has just set the address, so Lichen's pause after failures is
        skipped.
        """
        # The authority checks a lent name through the room, so an earlier order would fail.
        if self.settings.lent is not None:
            await self._wait_for_room(self.settings.lent)
        await self.certificate.ask_authority()
        if self.certificate.is_due:
            await self.certificate.renew(is_asked=is_asked)

    async def _wait_for_room(self, lent: LentName) -> None:
        for _ in range(round(ROOM_S_MAX / ROOM_POLL_S)):
            if self.is_reachable:
                return
            await asyncio.sleep(ROOM_POLL_S)
        # Borrowing the name again raises the room's reason, or shows that its domain or port has
        # changed.
        current = await LentNames.of(self._service).borrow(lent.room, self.settings.address.name)
        if current != lent:
            message = N_("The room has a new address.")
            raise ApiError("unreachable", message, N_("Set the address again."))
        if not self.is_reachable:
            raise _not_forwarded(lent.host)

    def _entrance(self) -> Port | LentName:
        """Return where the site's connections arrive."""
        address = self.settings.address
        if address.is_proxied:
            return Port(LOOPBACK, address.port, is_plain=True)
        interface = address.interface or self._service.settings.host
        return self.settings.lent or Port(interface, address.port or self.settings.port)

    async def close(self) -> None:
        """Stop listening, and close the connections."""
        stack, self._stack = self._stack, None
        if stack is not None:
            await stack.aclose()

    def note(self, error: ApiError) -> None:
        """Keep an error. Log it only if it is new, since the checks repeat it."""
        if self.error is None or self.error.message != error.message:
            log.warning("site-problem", reason=str(error.message))
        self.error = error


class Website:
    """A site whose settings and keys are in ``folder``.

    ``make_app`` takes the site's origin, and returns the application to serve there.
    """

    def __init__(
        self,
        service: Service,
        folder: Path,
        make_app: Callable[[str], ASGIApp],
        *,
        name: str = "site",
        foreign_form: str = "",
    ) -> None:
        """``name`` names the settings file, so that sites can share a folder and its certificates.

        ``foreign_form`` is a path that accepts forms from other origins; see ``SiteGuard``.
        """
        self._service = service
        self._folder = folder
        self._make_app = make_app
        self._foreign_form = foreign_form
        self._file = folder / f"{name}.json"
        saved = read_json(self._file, SiteSettings)
        self._site = Site(service, folder, saved, foreign_form) if saved else None
        self._loops = Loops(service.context.loops)
        self._change: asyncio.Task[None] | None = None
        """The latest change of address. It is a task so that ``aclose`` can cancel it."""
        self._lock = asyncio.Lock()

    @property
    def origin(self) -> str:
        """Return the origin, or "" if the site is not configured."""
        return self._site.settings.origin if self._site else ""

    @property
    def host(self) -> str:
        """Return the host name of the origin, or "" if the site is not configured."""
        return self._site.settings.host if self._site else ""

    @property
    def address(self) -> SiteAddress:
        """Return the saved address, or an empty one."""
        return self._site.settings.address if self._site else SiteAddress()

    @property
    def is_open(self) -> bool:
        """Return whether the site accepts visitors."""
        return self._site is not None and self._site.is_open

    @property
    def has_wrong_name(self) -> bool:
        """Return whether the certificate is for another name, so that browsers warn."""
        return self._site is not None and self._site.certificate.name_error is not None

    @property
    def problem(self) -> ApiError | None:
        """Return why the site is not open, or what is wrong with its certificate; else None."""
        site = self._site
        if site is None:  # not configured, unless there is a file that could not be read
            message = N_("The settings in {path} cannot be read.", path=self._file)
            if os.path.lexists(self._file):
                return ApiError("damaged", message, N_("Set the address again."))
            return None
        if not site.is_reachable:
            return site.error or _not_forwarded(site.settings.host)
        # A site can be open and have a problem, such as a failed renewal.
        if site.certificate.is_valid or not self.address.uses_authority:
            return site.error or site.certificate.name_error
        # A certificate has to be ordered, and there is none yet, or it has expired.
        error = site.error or not_renewed()
        if site.certificate.validity is None:
            return error
        message = N_("The certificate has expired, so browsers warn. {why}", why=error.message)
        return ApiError(error.slug, message, error.hint)

    def status(self) -> SiteStatus:
        """Return the state of the site."""
        validity = self._site.certificate.validity if self._site else None
        return site_status(self.origin, self.is_open, self.problem, validity)

    def copy_settings(self, name: str) -> None:
        """Save the settings, if there are any, for a ``Website`` called ``name``. Raises ApiError.

        A host thus keeps its former address open after a change.
        """
        if self._site is not None:
            save_json(self._folder / f"{name}.json", self._site.settings)

    async def start(self) -> None:
        """Open the site if it is configured. Whatever needs the network runs in the background."""
        async with self._lock:
            await self._resume()

    async def configure(self, address: SiteAddress) -> None:
        """Move to an address, with a certificate. Raises ApiError, and then keeps the old one."""
        address = check_address(address)
        async with self._lock:
            change = self._change = asyncio.create_task(self._move(address))
            try:
                await change
            except asyncio.CancelledError:
                if self._change is None:  # ``aclose`` has cancelled the change, not the caller
                    raise stopped_error() from None
                raise
            finally:
                await self._resume()  # the new site, or after a failure the old one

    async def aclose(self) -> None:
        """Close the site and its connections, and end an order that is under way."""
        # Before taking the lock, which ``configure`` holds for as long as its order takes.
        change, self._change = self._change, None
        if change is not None:
            change.cancel()
        async with self._lock:
            await self._pause()

    async def forget(self) -> None:
        """Close the site and delete its settings, but not its certificates. Raises ApiError.

        So the same address needs no new order if it is set again in time.
        """
        async with self._lock:
            try:
                if self._file.exists():
                    remove_file(self._file)
                    flush_folder(self._folder)  # so that a power cut does not bring the site back
            except OSError as error:
                raise cannot_write(self._folder, error) from error
            await self._pause()
            self._site = None

    async def _move(self, address: SiteAddress) -> None:
        """Open a site at an address, and save it once it works. The caller must ``_resume``."""
        if address.uses_authority:
            await require_acme()
        settings = await self._settings_for(address)
        site = self._site
        if site is None or site.settings != settings:
            site = Site(self._service, self._folder, settings, self._foreign_form)
        await self._pause()  # the new site may need the old one's port or name
        try:
            await site.open(self._make_app)
            await site.complete(is_asked=True)
            save_json(self._file, settings)
        except BaseException:  # also a cancellation, which must not leave the new site listening
            await site.close()
            raise
        self._site = site
        site.error = None

    async def _settings_for(self, address: SiteAddress) -> SiteSettings:
        if address.domain:
            return SiteSettings(address, *parse_domain(address.domain))
        lent = await LentNames.of(self._service).borrow(address.room, address.name)
        return SiteSettings(address, lent.host, lent.port, lent)

    async def _resume(self) -> None:
        """Open the site without using the network, and start its periodic checks.

        So the caller waits for neither a room nor an authority. That is left to the checks.
        """
        if self._site is not None and not self._loops.is_running:
            await self._check(self._site, may_order=False)
            self._loops.start(
                "certificate", N_("Access from phones"), partial(self._watch, self._site)
            )

    async def _pause(self) -> None:
        """Stop the periodic checks, and close the site. ``_resume`` undoes that."""
        await self._loops.close()
        if self._site is not None:
            await self._site.close()

    async def _watch(self, site: Site) -> None:
        while True:
            await self._check(site, may_order=True)
            await asyncio.sleep(CHECK_S)

    async def _check(self, site: Site, *, may_order: bool) -> None:
        """Open a site if needed, and record the outcome in its ``error``.

        Only with ``may_order`` does it wait for the room or contact the authority.
        """
        try:
            await site.open(self._make_app)
            if may_order:
                await site.complete(is_asked=False)
        except ApiError as error:
            site.note(error)
        else:
            site.error = None


def site_status(
    origin: str, is_open: bool, problem: ApiError | None, validity: Validity | None = None
) -> SiteStatus:
    """Return the state of a site as a result of the API. A host's Wi-Fi site uses it too."""
    return SiteStatus(
        origin=origin,
        is_open=is_open,
        expires_s=int(validity.expires_s) if validity else None,
        problem=str(problem.message) if problem else None,
        remedy=str(problem.hint) if problem else None,
        problem_phrase=phrase_json(problem.message) if problem else None,
        remedy_phrase=phrase_json(problem.hint) if problem else None,
    )


def _not_forwarded(host: str) -> ApiError:
    return ApiError(
        "unreachable",
        N_("The room does not forward visitors to {host} now.", host=host),
        N_("Check your network connection, or ask the room's operator."),
    )
