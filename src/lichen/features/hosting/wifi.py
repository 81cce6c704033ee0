"""A host's site for its members at this computer's private address, with Lichen's own certificate.

It lets neighbours' phones connect without the internet. A laptop travels, and strangers elsewhere
should not see the site, so it listens only on the network for which the owner has turned it on:

    open      this is that network
    moved     it is, but the computer has got another address there
    unknown   the computer has the same address on a network that may be another
    away      the computer is on other networks, or on none
    failed    it is that network, but the port or the certificate cannot be used

A network is recognised by its *mark*, usually the router's hardware address (``networks.py``). If
that cannot be read, there is only its *route*: interface, subnet and gateway. Many networks share a
route, so it counts only if the owner *trusts* it. ``Addresses`` owns the ``WifiSite``.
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
"""The message and hint for each state in which the site is closed because of the network."""
_HOW_TO_TRUST = N_("If it is your neighbours' Wi-Fi: lichen host trust-wifi")


class _Settings(msgspec.Struct, frozen=True):
    """The address, and the marks of the networks on which the owner has turned it on."""

    host: str
    port: int
    marks: tuple[str, ...]
    """The newest first. A Wi-Fi can have several routers, as a mesh or after a replacement."""
    trusted_route: str = ""

    def knows(self, network: LocalNetwork) -> bool:
        """Return whether a network counts as the neighbours'. Its mark decides, if it has one."""
        if network.mark:
            return network.mark in self.marks
        return bool(network.route) and network.route == self.trusted_route


def judge(saved: _Settings, present: Sequence[LocalNetwork], *, has_stayed: bool) -> State:
    """Return the site's state, given the networks that the computer is on. It is never "failed".

    ``has_stayed`` says that no change of network was noticed since the site was last open. Then a
    router that does not answer is taken to be the same.
    """
    # The network on which the computer has the site's address.
    matching = next((network for network in present if network.host == saved.host), None)
    if matching is not None and (saved.knows(matching) or (has_stayed and not matching.mark)):
        return "open"
    if any(map(saved.knows, present)):
        return "moved"
    return "away" if matching is None else "unknown"


class WifiSite:
    """Opens and closes the site as the computer's networks change. Its files are in ``folder``."""

    def __init__(self, service: Service, folder: Path, make_app: Callable[[str], ASGIApp]) -> None:
        self.state: State = "away"
        self._service = service
        self._folder = folder
        self._make_app = make_app
        self._file = folder / "address.json"
        self._saved = read_json(self._file, _Settings)
        """None while the site is turned off."""
        self._site: Site | None = None
        self._error: ApiError | None = None
        """Why the state is "failed"."""
        self._has_stayed = False
        """See ``judge``."""
        self._is_checked = False
        """False before the first check, while ``state`` says nothing about the network."""
        self._route = ""
        """The route of the network that has the site's address, if that network has no mark."""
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
        """Return the route that the owner could trust; "" if that is needless or already done."""
        return self._route if self._saved and self._route != self.trusted_route else ""

    def warning(self) -> ApiError | None:
        """Return a warning if the open site will not recognise its network after a restart."""
        # A router that was identified before may just be silent for a moment.
        if self._saved is None or self._saved.marks or not (self.is_open and self.route_to_trust):
            return None
        message = N_("Lichen cannot recognise this Wi-Fi, so it lets no phone in after a restart.")
        return ApiError("unreachable", message, _HOW_TO_TRUST)

    def status(self) -> SiteStatus:
        """Return the state of the site."""
        problem = self._error
        if self._saved and self._is_checked and self.state in PROBLEMS:
            message, hint = PROBLEMS[self.state]
            can_trust = self.state == "unknown" and self.route_to_trust
            problem = ApiError("unreachable", message, _HOW_TO_TRUST if can_trust else hint)
        return site_status(self.origin, self.is_open, problem)

    async def start(self) -> None:
        """Open the site if it is on and this is its network, and keep checking that."""
        if self._saved is not None and not self._loops.is_running:
            await self.check()
            self._loops.start_once("wifi", N_("Hosting"), self._watch)

    async def turn_on(self, interface: str, port: int) -> None:
        """Open the site on the present network. Raises ApiError, and then changes nothing.

        ``interface`` is one of the computer's IP addresses. With "" or port 0, Lichen chooses.
        """
        async with self._lock:
            network = self._choose(await asyncio.to_thread(networks.find_networks), interface)
            try:
                self._saved = await self._open_and_save(network, port)
            except ApiError:
                # Go back to the earlier address, if there is one.
                await self._close()
                await self._check()
                raise
            self._has_stayed = True
            self._route = network.route
            self._error = None
            self.state = "open"
        await self.start()

    async def trust(self, route: str) -> None:
        """Trust the present network's route, or with "" stop trusting any. Raises ApiError."""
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
        """Close the site and delete its address. Raises ApiError.

        The certificate stays, since browsers would warn again about a new one.
        """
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
            async with self._lock:  # a check holds it
                pass

    async def _watch(self) -> None:
        while True:
            await wait_at_most(limits.NETWORK_CHECK_S, self._changed.wait())
            self._changed.clear()
            try:
                await self.check()
            except Exception:
                # The site must not stay open on another network, so the restarted loop checks
                # at once.
                self._changed.set()
                raise

    async def _check(self) -> None:
        if (saved := self._saved) is None:
            return
        present = await asyncio.to_thread(networks.find_networks)
        state = judge(saved, present, has_stayed=self._has_stayed)
        self._has_stayed = state == "open"
        self._route = next((network.route for network in present if network.host == saved.host), "")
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

    def _choose(self, present: Sequence[LocalNetwork], interface: str) -> LocalNetwork:
        """Return the network on which the computer has the address ``interface``. Raises ApiError.

        With "", prefer the one with the site's present address, then a known one, then the first.
        """
        saved = self._saved or _Settings("", 0, ())
        usable = [network for network in present if interface in ("", network.host)]
        if usable:
            return max(
                usable, key=lambda network: (network.host == saved.host, saved.knows(network))
            )
        if interface:
            message = N_("{host} is not this computer's address on a Wi-Fi.", host=interface)
            raise ApiError("usage", message)
        hint = N_("Connect to the Wi-Fi that your neighbours will use. It needs no internet.")
        raise ApiError("unreachable", N_("This computer is on no Wi-Fi or home network."), hint)

    async def _open_and_save(self, network: LocalNetwork, port: int) -> _Settings:
        """Listen on a network, and save and return the new settings. Raises ApiError."""
        before = self._saved or _Settings("", 0, ())
        is_same_address = before.host == network.host
        ports: Sequence[int] = PORTS
        if port:
            ports = [port]
        elif is_same_address:
            ports = [before.port]  # printed posters name it
        port = await self._open_first(network.host, ports)
        # The earlier marks and trust are kept only for what seems to be the same Wi-Fi.
        inherited = before if is_same_address or before.knows(network) else _Settings("", 0, ())
        marks = [*dict.fromkeys(filter(None, (network.mark, *inherited.marks)))]
        saved = _Settings(
            network.host, port, tuple(marks[: limits.ROUTERS_MAX]), inherited.trusted_route
        )
        save_json(self._file, saved)
        return saved

    async def _open_first(self, host: str, ports: Sequence[int]) -> int:
        """Open the site on the first port that is free, and return that. Raises ApiError."""
        for port in ports[:-1]:
            with suppress(ApiError):
                await self._open(host, port)
                return port
        await self._open(host, ports[-1])  # this one's error is the one to report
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
        """Return the certificate's file. Raises ApiError.

        A new one is made only if it is unreadable or has expired, since browsers then warn again.
        """
        file = self._folder / "own.pem"
        validity = read_validity(file)
        if validity is None or validity.expires_s <= time.time():
            save(file, _make_certificate(time.time()))
        return file
