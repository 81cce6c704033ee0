"""The listener for devices, and the methods that set it up and pair a device.

A *paired device* is a browser elsewhere, such as the owner's phone, that may use the web app. The
*listener* is the HTTPS port that serves it the pages of ``application.py``.
``program/web_server.py`` creates the ``DeviceServer``, and adds its ``methods`` to the local API,
where commands and the settings page call them.

The listener is open only while a device is paired or being paired, and for a few minutes after
that, so that the open pages of a revoked device learn of it. A problem with it never stops the
peer: it is reported in the status, and opening is tried again.

A *public name* with a real certificate (``Website``, in requests "site") is a second way to the
same pages. It stays open, since its certificate needs that. The class ``Site`` is unrelated: it
holds the apps and the renderer, which the web app on loopback shares.

To pair, ``_pair`` makes a code. The device that enters it gets a *claim*, whose number it shows.
``_confirm`` with that number saves the device. There is one pairing at a time.
"""

import asyncio
import importlib
import socket
import time
from contextlib import AsyncExitStack, aclosing, suppress
from pathlib import Path
from typing import TYPE_CHECKING

import msgspec
from msgspec.structs import asdict, replace

from lichen.features.devices import api
from lichen.features.devices.listener.address import LOOPBACK, Address
from lichen.features.devices.listener.application import DeviceApplication, DeviceGuard
from lichen.features.devices.listener.pairing import CODE_CHARACTERS, Pairing, is_same, parse_code
from lichen.features.devices.service import device_row
from lichen.features.https.api import SiteAddress, SiteStatus
from lichen.node.errors import ApiError
from lichen.node.interface.methods import typed_methods
from lichen.node.logs import log
from lichen.node.runtime.loops import Loops
from lichen.node.runtime.service import Service
from lichen.node.values import phrase_json
from lichen.store.setting_text import encode_setting, parse_setting
from lichen.web import limits
from lichen.web.application import Site
from lichen.web.listeners import Certificate, WebListener, listen
from lichen.words import N_

if TYPE_CHECKING:
    from lichen.features.devices.listener.certificate import CertificateFacts
    from lichen.features.https.website import Website

PORT_DEFAULT = 8992
"""The port to try first if none is saved. 8991 belongs to the website of a room."""
CHECK_S = 30.0
"""The time between attempts to open the listener, and between checks of the certificate."""


class DeviceServer:
    """Opens and closes the listener as needed, and holds the pairing in progress."""

    def __init__(self, service: Service, site: Site) -> None:
        self._service = service
        self._devices = service.devices
        self._site = site
        self._settings_file = self._devices.folder / "listener.json"
        self._address = Address()
        with suppress(OSError, ValueError):  # a missing or damaged file leaves the defaults
            self._address = msgspec.convert(
                parse_setting(self._settings_file.read_text("utf-8")), Address
            )
        self._website_folder = self._devices.folder / "site"
        self._website: Website | None = None
        self._pairing: Pairing | None = None
        self._origins: list[str] = []
        self._certificate_facts: CertificateFacts | None = None
        self._problem: ApiError | None = None
        """Why the last attempt to open the listener, or to check its certificate, has failed."""
        self._listener: AsyncExitStack | None = None
        """Closes the listener and its socket. None while it is closed."""
        self._needed_at = 0.0
        """When the listener was last needed, on the monotonic clock."""
        self._loops = Loops(service.context.loops)
        self._lock = asyncio.Lock()
        """Keeps the background loop and the methods from opening and closing at the same time."""
        handlers = (
            DeviceServer._get_listener,
            DeviceServer._set_listener,
            DeviceServer._set_site,
            DeviceServer._pair,
            DeviceServer._confirm,
        )
        self.methods = typed_methods(handlers, lambda _call: self)

    def pairing(self) -> Pairing | None:
        """Return the pairing in progress, unless its time is over."""
        if self._pairing is not None and time.time() >= self._pairing.until_s:
            self._pairing = None
        return self._pairing

    async def start(self) -> None:
        """Open the listener if a device is paired, and the public name if there is one."""
        if any(self._website_folder.glob("site.json")):
            await self._load_website().start()
        if self._devices.all():
            await self._try_open()

    async def aclose(self) -> None:
        """Close the listener and its connections."""
        await self._loops.close()
        await self._close()
        if self._website is not None:
            await self._website.aclose()

    # The public name

    def _load_website(self) -> "Website":
        """Return the public name's server, which is created on first use."""
        from lichen.features.https.website import Website  # noqa: PLC0415 (few peers have one)

        if self._website is None:
            # With "lax", a link from another site or app arrives signed in.
            pages = DeviceApplication(self._site, self._devices, self.pairing, same_site="lax")
            self._website = Website(self._service, self._website_folder, lambda _origin: pages)
        return self._website

    def _site_status(self) -> SiteStatus:
        return self._website.status() if self._website else SiteStatus()

    # The listener

    async def _try_open(self) -> None:
        """Open the listener or note why that fails, and keep doing so while it is needed."""
        async with self._lock:
            self._needed_at = time.monotonic()
            try:
                await self._open(self._address)
                self._problem = None
            except ApiError as error:
                if self._problem is None:  # a lasting problem is logged once
                    log.warning("devices-listener", reason=str(error.message))
                self._problem = error
            self._loops.start_once(
                "devices", N_("Access from phones"), self._keep_open_while_needed
            )

    async def _keep_open_while_needed(self) -> None:
        """Retry and check the listener while it is needed. Close it some minutes later, and end."""
        while True:
            await asyncio.sleep(CHECK_S)
            if self.pairing() or self._devices.all():
                await self._try_open()
                continue
            async with self._lock:
                if time.monotonic() - self._needed_at >= limits.PAIRING_S_MAX:
                    await self._close()
                    self._problem = None
                    return

    async def _open(self, address: Address) -> None:
        """Check the certificate, and listen unless that is done already. Raises ApiError.

        The settings are saved only once they work, with the port that was bound, since devices keep
        it in their bookmarks.
        """
        certificate_file = await self._certificate_of(address)
        if self._listener is not None:
            return
        async with AsyncExitStack() as stack:
            certificate = (
                Certificate(str(certificate_file), address.key or None)
                if certificate_file
                else None
            )
            bound_socket = stack.enter_context(_bind(self._interface(address), address.port))
            address = replace(address, port=bound_socket.getsockname()[1])
            if address != self._address:
                self._devices.save(
                    self._settings_file, encode_setting(msgspec.to_builtins(address)).encode()
                )
            pages = DeviceApplication(self._site, self._devices, self.pairing)
            guard = DeviceGuard(pages, address)
            web = WebListener(
                bound_socket,
                guard,
                certificate,
                trusts_proxy=False,
                # At the limit, a new connection displaces a stranger's, so a device does not wait
                # behind a flood.
                queues=False,
                loops=self._service.context.loops,
                is_proxied=address.is_proxied,
            )
            await stack.enter_async_context(aclosing(web))
            self._address = address
            self._listener = stack.pop_all()  # all has worked, so the block must close nothing
        await self._find_origins()

    async def _close(self) -> None:
        if self._listener is not None:
            await self._listener.aclose()
            self._listener = None

    def _interface(self, address: Address) -> str:
        """Return the IP address to listen on; "" for all."""
        return LOOPBACK if address.is_proxied else address.host or self._service.settings.host

    async def _find_origins(self) -> None:
        # A peer that connects through a proxy, such as Tor, tells no name server anything. This is
        # not the reverse proxy of ``is_proxied``.
        is_direct = self._service.route.proxy is None
        interface = self._interface(self._address)
        self._origins = await self._address.origins(interface, may_look_up=is_direct)

    async def _certificate_of(self, address: Address) -> Path | None:
        """Return the certificate's file; None behind a reverse proxy, which provides HTTPS.

        Lichen's own certificate is made if it is missing or expired. If the owner's is, this
        raises ApiError. It also records the certificate's facts for the status.
        """
        self._certificate_facts = None
        if address.is_proxied:
            return None
        # Imported on first use, and in a thread, so that the import does not stall the event loop.
        certificates = await asyncio.to_thread(
            importlib.import_module, "lichen.features.devices.listener.certificate"
        )
        file = Path(address.certificate or self._devices.folder / "own.pem")
        now = time.time()
        facts = certificates.read_facts(file)
        if not address.certificate and (facts is None or facts.expires_s <= now):
            self._devices.save(file, certificates.make_certificate(now))
            facts = certificates.read_facts(file)
        self._certificate_facts = facts
        if facts is None:
            raise ApiError("usage", N_("{path} is missing or is no PEM certificate.", path=file))
        if facts.expires_s <= now:
            message = N_("The certificate {path} has expired.", path=file)
            raise ApiError("usage", message, N_("Renew it. Lichen notices the new file by itself."))
        return file

    # Methods

    async def _get_listener(self, _request: api.GetListener) -> api.ListenerStatus:
        return self._status()

    def _status(self) -> api.ListenerStatus:
        problem = self._problem
        pairing = self.pairing()
        site = self._site_status()
        origins = self._origins if self._listener else []
        if site.is_open:
            origins = [site.origin, *origins]
        return api.ListenerStatus(
            listener=self._address,
            is_open=self._listener is not None,
            origins=origins,
            fingerprint=self._certificate_facts.fingerprint if self._certificate_facts else None,
            problem=str(problem.message) if problem else None,
            phrase=phrase_json(problem.message) if problem else None,
            pairing=self._pairing_state(pairing, origins) if pairing else None,
            site=site,
            site_address=self._website.address if self._website else SiteAddress(),
        )

    def _pairing_state(self, pairing: Pairing, origins: list[str]) -> api.PairingState:
        claim = pairing.claim
        half = CODE_CHARACTERS // 2
        return api.PairingState(
            code=None if pairing.is_locked else f"{pairing.code[:half]}-{pairing.code[half:]}",
            links=[f"{origin}/pair?code={pairing.long_code}" for origin in origins],
            expires_at=pairing.until_s,
            name=claim.name if claim else None,
            number=claim.number if claim else None,
            is_contested=pairing.is_contested,
        )

    async def _set_listener(self, request: api.SetListener) -> api.ListenerStatus:
        """Replace the settings of the listener, unless the new ones do not work."""
        address = Address(**asdict(request)).checked()
        address = replace(address, port=address.port or self._address.port)
        try:
            async with self._lock:
                await self._close()
                await self._open(address)
        finally:
            # After an error, this opens it with the old settings. It also starts the loop that
            # closes it if no device needs it.
            await self._try_open()
        return self._status()

    async def _set_site(self, request: api.SetDeviceSite) -> api.ListenerStatus:
        if request.address is None:
            await self._load_website().forget()
        else:
            await self._load_website().configure(request.address)
        return self._status()

    async def _pair(self, _request: api.PairDevice) -> api.ListenerStatus:
        """Open the listener and make a code. An earlier code stops working."""
        if len(self._devices.all()) >= limits.DEVICES_MAX:
            message = N_("{n} devices are paired. Revoke one first.", n=limits.DEVICES_MAX)
            raise ApiError("limit", message)
        was_open = self._listener is not None
        await self._try_open()
        # With an open public name, the device can pair without the listener.
        if self._problem is not None and not self._site_status().is_open:
            raise self._problem
        if was_open:  # the computer may have a new address since it was opened
            await self._find_origins()
        self._pairing = Pairing(time.time())
        return self._status()

    async def _confirm(self, request: api.ConfirmDevice) -> api.DeviceRow | None:
        """Pair the device that shows a number, and return it. ``false`` ends the pairing."""
        if request.number is False:
            self._pairing = None
            return None
        pairing = self.pairing()
        claim = pairing.claim if pairing else None
        if claim is None or not is_same(parse_code(str(request.number)), claim.number):
            raise ApiError(
                "not-found",
                N_("No device with this number is waiting. A code works for five minutes."),
            )
        device = self._devices.add(claim.secret, claim.name, time.time())
        self._pairing = None
        return device_row(device)


def _bind(interface: str, port: int) -> socket.socket:
    """Listen on a port. For 0, use the default, or a free one if that is taken.

    A saved or chosen port is not replaced: if it is taken, this raises ApiError.
    """
    if not port:
        with suppress(ApiError):
            return listen(interface, PORT_DEFAULT, flag="port")
    return listen(interface, port, flag="port")
