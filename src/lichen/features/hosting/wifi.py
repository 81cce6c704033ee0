"""The members' site at this computer's private address, with Lichen's own certificate.

It listens only on the network for which it was turned on:

    open      this is that network
    moved     it is, but the computer has got another address there
    unknown   the computer has the same address on a network that may be another
    away      the computer is on other networks, or on none
    failed    it is that network, but the port or the certificate cannot be used
"""

import asyncio
import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Literal

import msgspec
from msgspec.structs import replace
from starlette.types import ASGIApp

from lichen.features.hosting import limits, networks
from lichen.features.hosting.networks import LocalNetwork
from lichen.features.https.address import host_header
from lichen.features.https.api import SiteAddress, SiteStatus
from lichen.features.https.files import read_json, read_validity, save, save_json
from lichen.features.https.website import Site, SiteSettings, site_status
from lichen.node.errors import ApiError, cannot_write
from lichen.node.later import later
from lichen.node.runtime.loops import Loops
from lichen.node.runtime.service import Service
from lichen.node.tasks import wait_at_most
from lichen.system.files import flush_folder, remove_file
from lichen.words import N_

PORTS = range(8993, 9003)
"""The first free one is taken. The web app, a room and paired devices have the three before."""
_make_certificate = later("lichen.features.devices.listener.certificate:make_certificate")

State = Literal["open", "moved", "unknown", "away", "failed"]
PROBLEMS: dict[str, tuple[str, str]] = {
    "moved": (
        N_("Your computer has a new address on the Wi-Fi, so posters and phones do not find it."),
        N_("To use the new address: lichen host start --wifi"),
    ),
    "unknown": (
        N_("This may be another Wi-Fi than your neighbours', so Lichen lets no phone in here."),
        N_("If it is theirs: lichen host start --wifi"),
    ),
    "away": (
        N_("Your computer is not on your neighbours' Wi-Fi, so phones there do not reach it."),
        N_("Connect to that Wi-Fi again. To host on this one instead: lichen host start --wifi"),
    ),
}
_HOW_TO_TRUST = N_("If it is your neighbours' Wi-Fi: lichen host trust-wifi")


class _Settings(msgspec.Struct, frozen=True):
    """The address, and the marks of the networks on which the owner has turned it on."""

    host: str
    port: int
    marks: tuple[str, ...]
    trusted_route: str = ""

    def knows(self, network: LocalNetwork) -> bool:
        """Return whether a network counts as the neighbours'. Its mark decides, if it has one."""
        if network.mark:
            return network.mark in self.marks
        return bool(network.route) and network.route == self.trusted_route


def judge(saved: _Settings, found: Sequence[LocalNetwork], *, has_stayed: bool) -> State:
    """Return the state on some networks. ``has_stayed``: no change since the site was open."""
    here = next((each for each in found if each.host == saved.host), None)
    if here is not None and (saved.knows(here) or (has_stayed and not here.mark)):
        return "open"
    if any(map(saved.knows, found)):
        return "moved"
    return "away" if here is None else "unknown"


class WifiSite:
    """Opens and closes the site as the computer's networks change. Its files are in ``folder``."""

    def __init__(self, service: Service, folder: Path, make_app: Callable[[str], ASGIApp]) -> None:
        self.state: State = "away"
        self._service = service
        self._folder = folder
        self._make_app = make_app
        self._file = folder / "address.json"
        self._saved = read_json(self._file, _Settings)
        self._site: Site | None = None
        self._error: ApiError | None = None
        self._has_stayed = False
        self._is_checked = False
        """Until then, ``state`` says nothing about the network."""
        self._route = ""
        """That of the network on which the computer had the site's address at the last check."""
        self._changed = asyncio.Event()
        self._loops = Loops(service.context.loops)
        self._lock = asyncio.Lock()

    @property
    def origin(self) -> str:
        """Return the origin, or "" if the site is off."""
        return f"https://{host_header(self._saved.host, self._saved.port)}" if self._saved else ""

    @property
    def is_open(self) -> bool:
        """Return whether the site accepts visitors."""
        return self._site is not None and self._site.is_open

    @property
    def trusted_route(self) -> str:
        """Return the route that the owner trusts, or ""."""
        return self._saved.trusted_route if self._saved else ""

    @property
    def route_to_trust(self) -> str:
        """Return the present route if nothing else identifies the network, unless it is trusted."""
        return self._route if self._saved and self._route != self.trusted_route else ""

    def warning(self) -> ApiError | None:
        """Return a warning if the open site will not recognise its network after a restart."""
        # A router that was identified before may just be silent for a moment.
        if self._saved is None or self._saved.marks or not (self.is_open and self.route_to_trust):
            return None
        words = N_("Lichen cannot recognise this Wi-Fi, so it lets no phone in after a restart.")
        return ApiError("unreachable", words, _HOW_TO_TRUST)

    def status(self) -> SiteStatus:
        """Return the state of the site."""
        problem = self._error
        if self._saved and self._is_checked and self.state in PROBLEMS:
            words, hint = PROBLEMS[self.state]
            can_trust = self.state == "unknown" and self.route_to_trust
            problem = ApiError("unreachable", words, _HOW_TO_TRUST if can_trust else hint)
        return site_status(self.origin, self.is_open, problem)

    async def start(self) -> None:
        """Open the site if it is on and this is its network, and keep checking that."""
        if self._saved is not None and not self._loops.is_running:
            await self.check()
            self._loops.start_once("wifi", N_("Hosting"), self._watch)

    async def turn_on(self, interface: str, port: int) -> None:
        """Open the site on the present network. Raises ApiError, and then changes nothing."""
        async with self._lock:
            network = self._choose(await asyncio.to_thread(networks.find_networks), interface)
            try:
                self._saved = await self._move(network, port)
            except ApiError:
                await self._close()
                await self._check()
                raise
            self._has_stayed = True
            self._route = network.route
            self._error = None
            self.state = "open"
        await self.start()

    async def trust(self, route: str) -> None:
        """Recognise the present network by its route; "" ends that. Raises ApiError."""
        async with self._lock:
            await self._check()  # the network may have changed since the owner was asked
            if route not in ("", self.route_to_trust, self.trusted_route):
                raise ApiError("refused", N_("The network has changed. Check it again."))
            if self._saved is None or route == self.trusted_route:
                return
            saved = replace(self._saved, trusted_route=route)
            save_json(self._file, saved)
            self._saved = saved
            self._has_stayed = False  # the site may be open only because of the earlier trust
            await self._check()

    async def forget(self) -> None:
        """Close the site and delete its address, but not its certificate. Raises ApiError."""
        try:
            if self._file.exists():
                remove_file(self._file)
                flush_folder(self._folder)
        except OSError as error:
            raise cannot_write(self._folder, error) from error
        await self.aclose()
        self._saved = None
        self._error = None

    async def aclose(self) -> None:
        """Close the site and its connections."""
        async with self._lock:
            await self._loops.close()
            await self._close()

    def on_network_change(self) -> None:
        """Check the network at once."""
        self._has_stayed = False
        self._changed.set()

    async def check(self) -> None:
        """Open or close the site, as the present networks require."""
        async with self._lock:
            await self._check()

    async def wait_for_first_check(self) -> None:
        """Return once the check has ended with which the site starts, if that is under way."""
        if not self._is_checked:
            async with self._lock:
                pass

    async def _watch(self) -> None:
        while True:
            await wait_at_most(limits.NETWORK_CHECK_S, self._changed.wait())
            self._changed.clear()
            try:
                await self.check()
            except Exception:
                self._changed.set()  # the site must not stay open on another network
                raise

    async def _check(self) -> None:
        if (saved := self._saved) is None:
            return
        found = await asyncio.to_thread(networks.find_networks)
        state = judge(saved, found, has_stayed=self._has_stayed)
        self._has_stayed = state == "open"
        self._route = next((each.route for each in found if each.host == saved.host), "")
        self._error = None
        if state != "open":
            await self._close()
        elif not self.is_open:
            try:
                await self._open(saved.host, saved.port)
            except ApiError as error:
                self._error = error
                state = "failed"
        self.state = state
        self._is_checked = True

    def _choose(self, found: Sequence[LocalNetwork], interface: str) -> LocalNetwork:
        """Return the network with an address, or else the one that is known, or the first."""
        saved = self._saved or _Settings("", 0, ())
        usable = [each for each in found if interface in ("", each.host)]
        if usable:
            return max(usable, key=lambda each: (each.host == saved.host, saved.knows(each)))
        if interface:
            words = N_("{host} is not this computer's address on a Wi-Fi.", host=interface)
            raise ApiError("usage", words)
        hint = N_("Connect to the Wi-Fi that your neighbours will use. It needs no internet.")
        raise ApiError("unreachable", N_("This computer is on no Wi-Fi or home network."), hint)

    async def _move(self, network: LocalNetwork, port: int) -> _Settings:
        """Listen on a network, and save that. The same address keeps its port, for the posters."""
        before = self._saved or _Settings("", 0, ())
        is_same = before.host == network.host
        ports = [port or before.port] if port or is_same else PORTS
        port = await self._open_first(network.host, ports)
        kept = before if is_same or before.knows(network) else _Settings("", 0, ())
        marks = [*dict.fromkeys(filter(None, (network.mark, *kept.marks)))]
        saved = _Settings(
            network.host, port, tuple(marks[: limits.ROUTERS_MAX]), kept.trusted_route
        )
        save_json(self._file, saved)
        return saved

    async def _open_first(self, host: str, ports: Sequence[int]) -> int:
        """Open the site on the first port that is free, and return that. Raises ApiError."""
        for port in ports[:-1]:
            with suppress(ApiError):
                await self._open(host, port)
                return port
        await self._open(host, ports[-1])
        return ports[-1]

    async def _open(self, host: str, port: int) -> None:
        await self._close()
        certificate = await asyncio.to_thread(self._own_certificate)
        address = SiteAddress(host_header(host, port), interface=host, certificate=str(certificate))
        site = Site(self._service, self._folder, SiteSettings(address, host, port))
        await site.open(self._make_app)
        self._site = site

    async def _close(self) -> None:
        site = self._site
        self._site = None
        if site is not None:
            await site.close()

    def _own_certificate(self) -> Path:
        """Return the certificate's file. It is kept, since browsers warn again about a new one."""
        file = self._folder / "own.pem"
        validity = read_validity(file)
        if validity is None or validity.expires_s <= time.time():
            save(file, _make_certificate(time.time()))
        return file
