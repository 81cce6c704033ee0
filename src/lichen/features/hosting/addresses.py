"""The web addresses at which members' phones reach their host. All serve the same pages.

    public   a lasting name
    wifi     the computer's private address, alone or beside the public one
    former   earlier public names, which stay open until the host closes them, since printed
             posters and signed-in phones still use them

An *origin* is an address as browsers write it, ``https://HOST[:PORT]``. Links and posters (the
printed links for joining a circle) lead to the *main* address: the public one, or without it the
Wi-Fi's.

A public address is *untried* until a visit shows that it leads here. Until then, nobody is sent on
to it from another address. One whose certificate Lichen obtains from an authority, such as Let's
Encrypt, never counts as untried, since it is not open without that certificate. A name
from Tailscale Funnel can stay unknown for hours, so it does not even replace the main address
before its first visit from the internet.

``Host`` owns the ``Addresses``, and updates posters and members' records when the main one changes.
"""

import hashlib
from collections.abc import Callable, Mapping
from contextlib import suppress

from starlette.types import ASGIApp

from lichen.features.hosting import FOLDER, funnel
from lichen.features.hosting.records import FORMER, REACHED_FILE
from lichen.features.hosting.wifi import WifiSite
from lichen.features.https.address import check_address, parse_domain
from lichen.features.https.api import SiteAddress, SiteStatus
from lichen.features.https.files import save
from lichen.features.https.website import Website
from lichen.feed.hosts import local_host
from lichen.node.errors import ApiError
from lichen.node.runtime.service import Service
from lichen.words import N_

ARRIVAL = "/arrive"
"""The path at the public address that accepts a form from the host's other addresses.

The form has a ticket, with which a browser stays signed in when it changes address.
"""


class Addresses:
    """The sites of one host. ``make_app`` returns the web application for a site's origin."""

    def __init__(self, service: Service, make_app: Callable[[str], ASGIApp]) -> None:
        folder = service.home.directory / FOLDER
        self._service = service
        self._make_app = make_app
        self._sites = folder / "site"
        self.public = Website(service, self._sites, make_app, foreign_form=ARRIVAL)
        self.wifi = WifiSite(service, folder / "wifi", make_app)
        self.former: list[Website] = []
        self.proved: tuple[str, float] = ("", 0)
        """The origin whose test page was last opened from the internet, and when. Not saved."""
        self._reached_origin = ""
        """The last public origin that is known to have led here, or ""."""
        with suppress(OSError):
            self._reached_origin = (self._sites / REACHED_FILE).read_text("latin-1")

    @property
    def origin(self) -> str:
        """Return the main origin, or "" if there is none."""
        return self._interim_origin() or self.public.origin or self.wifi.origin

    def _interim_origin(self) -> str:
        """Return the origin that stays the main one while a name from Funnel is untried, or "".

        That is the last one that was reached, if it is among the former ones, or else the Wi-Fi's.
        """
        if not (funnel.is_funnel_name(self.public.host) and self.is_untried):
            return ""
        is_among_former = any(site.origin == self._reached_origin for site in self.former)
        return self._reached_origin if is_among_former else self.wifi.origin

    def status(self) -> SiteStatus:
        """Return the state of the public site, or without it of the Wi-Fi's."""
        return self.wifi.status() if self.has_only_wifi else self.public.status()

    @property
    def is_usable(self) -> bool:
        """Return whether the main site is open, and has no certificate for another name."""
        return self.status().is_open and not self.public.has_wrong_name

    @property
    def has_only_wifi(self) -> bool:
        """Return whether phones must be on the host's Wi-Fi."""
        return bool(self.wifi.origin) and not self.public.origin

    def others(self) -> list[Website | WifiSite]:
        """Return the former sites, and the Wi-Fi's if there is also a public one."""
        has_both = self.wifi.origin and self.public.origin
        return [self.wifi, *self.former] if has_both else [*self.former]

    def local_host(self, origin: str) -> str:
        """Return the IP address of a *local* origin, or "" for any other origin.

        A local origin is a private IP address, where others on the network can pose as this host. A
        site behind a reverse proxy does not count as local.
        """
        sites = (self.public, *self.former)
        is_proxied = any(site.origin == origin and site.address.is_proxied for site in sites)
        return "" if is_proxied else local_host(origin)

    def onward(self, origin: str) -> str:
        """Return the public origin if visitors at ``origin`` should be sent there, or else ""."""
        public_origin = self.public.origin
        is_ready = self.public.is_open and not (self.is_untried or self.public.has_wrong_name)
        if public_origin != origin and is_ready and not self.local_host(public_origin):
            return public_origin
        return ""

    @property
    def is_untried(self) -> bool:
        """Return whether the public address uses no authority, and no visitor has reached it."""
        return not self.public.address.uses_authority and self._reached_origin != self.public.origin

    def is_first_visit(self, origin: str, headers: Mapping[str, str]) -> bool:
        """Return whether a request is the first to show that the public address leads here."""
        is_awaited = origin == self.public.origin and self.is_untried
        # Devices in the host's own Tailscale account reach the name even if nobody else can.
        return is_awaited and not funnel.is_from_own_account(self.public.host, headers)

    def note_reached(self) -> None:
        """Note that the public address leads here."""
        self._reached_origin = self.public.origin
        with suppress(ApiError):  # unsaved, it is untried again after a restart, until a visit
            save(self._sites / REACHED_FILE, self._reached_origin.encode())

    async def start(self) -> None:
        """Open all sites."""
        await self.public.start()
        await self.wifi.start()
        await self._open_former()

    async def aclose(self) -> None:
        """Close all sites."""
        await self.public.aclose()
        await self.wifi.aclose()
        await self._close_former()

    async def forget(self) -> None:
        """Close all sites, and delete their settings. Raises ApiError."""
        for site in (*self.others(), self.public, self.wifi):
            await site.forget()
        self.former = []

    async def set_public(self, address: SiteAddress) -> None:
        """Move to a public address, and keep the one before it as a former one. Raises ApiError."""
        if address.domain and address.uses_authority and local_host(_origin_of(address.domain)):
            message = N_("{host} is an address on your own network.", host=address.domain.strip())
            raise ApiError("usage", message, N_("To host there: lichen host start --wifi"))
        check_address(address)
        # The authority has reached the present address. ``_interim_origin`` needs to know that
        # once it is a former one.
        if self.public.is_open and self.public.address.uses_authority:
            self.note_reached()
        host_digest = hashlib.sha256(self.public.host.encode()).hexdigest()
        # With an interim origin, no poster or phone was ever sent to the present public address.
        if not self._interim_origin():
            self.public.copy_settings(FORMER + host_digest[:16])
        await self._close_former()  # the new address may need the name or the port of one
        try:
            await self.public.configure(address)
        finally:
            await self._open_former()

    async def close(self, typed: str) -> None:
        """Close the site that ``find`` returns, and delete its settings. Raises ApiError.

        The main address must stay, but the public one may go if the Wi-Fi's can take its place.
        """
        site = self.find(typed)
        is_main = site.origin == self.origin or site is self.public
        if is_main and not (site is self.public and self.wifi.origin):
            message = N_("Posters lead to this address. Choose another one first.")
            raise ApiError("refused", message, N_("To stop hosting: lichen host end"))
        await site.forget()
        self.former = [former for former in self.former if former is not site]

    def find(self, typed: str) -> Website | WifiSite:
        """Return the site for a typed origin, host name or the word "wifi". Raises ApiError."""
        is_wifi = typed.strip().casefold().replace("-", "") == "wifi"
        wanted_host = host_of(self.wifi.origin if is_wifi else _origin_of(typed))
        sites: list[Website | WifiSite] = [self.public, self.wifi, *self.former]
        for site in sites:
            if site.origin and host_of(site.origin) == wanted_host:
                return site
        message = N_("This is none of your addresses.")
        raise ApiError("not-found", message, N_("See: lichen host status"))

    async def _open_former(self) -> None:
        """Open a site for each settings file of a former address."""
        await self._close_former()
        for file in sorted(self._sites.glob(f"{FORMER}*.json")):
            site = Website(self._service, self._sites, self._make_app, name=file.stem)
            # The change of address has failed, or the host has gone back to this name.
            if site.host == self.public.host:
                with suppress(ApiError):
                    await site.forget()
            elif site.origin:
                self.former.append(site)
                await site.start()

    async def _close_former(self) -> None:
        while self.former:
            await self.former.pop().aclose()


def host_of(origin: str) -> str:
    """Return the host name of an origin. Browsers keep cookies by that, whatever the port."""
    return origin.removeprefix("https://").partition(":")[0]


def _origin_of(typed: str) -> str:
    return f"https://{parse_domain(typed)[0]}"
