"""The addresses at which members reach a host. All of them lead to the same site.

    public   a lasting name
    wifi     the computer's private address, alone or beside the public one
    former   earlier public names, until the host closes them

Posters and links lead to the main address: the public one, or without it the Wi-Fi's. A name from
Tailscale Funnel can stay unknown for hours, so it becomes the main one at its first outside visit.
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
"""The path to which the host's other addresses send a form, to carry a browser over."""


class Addresses:
    """The sites of one host. ``make_app`` is given the origin of each."""

    def __init__(self, service: Service, make_app: Callable[[str], ASGIApp]) -> None:
        folder = service.home.directory / FOLDER
        self._service = service
        self._make_app = make_app
        self._sites = folder / "site"
        self.public = Website(service, self._sites, make_app, foreign_form=ARRIVAL)
        self.wifi = WifiSite(service, folder / "wifi", make_app)
        self.former: list[Website] = []
        self.proved: tuple[str, float] = ("", 0)
        """The origin whose proof was last opened from the internet, and when. It is not saved."""
        self._reached = ""
        with suppress(OSError):
            self._reached = (self._sites / REACHED_FILE).read_text("latin-1")

    @property
    def origin(self) -> str:
        """Return the main origin, or "" if there is none."""
        return self._interim_origin() or self.public.origin or self.wifi.origin

    def _interim_origin(self) -> str:
        """Return the origin that stays the main one while a name from Funnel is untried, or ""."""
        if not (funnel.is_funnel_name(self.public.host) and self.is_untried):
            return ""
        is_kept = any(each.origin == self._reached for each in self.former)
        return self._reached if is_kept else self.wifi.origin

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
        """Return the sites beside the public one."""
        has_both = self.wifi.origin and self.public.origin
        return [self.wifi, *self.former] if has_both else [*self.former]

    def local_host(self, origin: str) -> str:
        """Return the IP address of an origin at which others can pose as this host, or else ""."""
        sites = (self.public, *self.former)
        is_proxied = any(each.origin == origin and each.address.is_proxied for each in sites)
        return "" if is_proxied else local_host(origin)

    def onward(self, origin: str) -> str:
        """Return the public origin if the visitors of another one should go there, or else ""."""
        to = self.public.origin
        is_ready = self.public.is_open and not (self.is_untried or self.public.has_wrong_name)
        return to if to != origin and is_ready and not self.local_host(to) else ""

    @property
    def is_untried(self) -> bool:
        """Return whether neither an authority nor a visitor has reached the public address."""
        return not self.public.address.uses_authority and self._reached != self.public.origin

    def is_first_visit(self, origin: str, headers: Mapping[str, str]) -> bool:
        """Return whether a request is the first to show that the public address leads here."""
        is_awaited = origin == self.public.origin and self.is_untried
        return is_awaited and not funnel.is_from_own_account(self.public.host, headers)

    def note_reached(self) -> None:
        """Note that the public address leads here."""
        self._reached = self.public.origin
        with suppress(ApiError):  # then the first visit after a restart counts
            save(self._sites / REACHED_FILE, self._reached.encode())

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
        """Close all sites for good. Raises ApiError."""
        for each in (*self.others(), self.public, self.wifi):
            await each.forget()
        self.former = []

    async def set_public(self, address: SiteAddress) -> None:
        """Move to a public address, and keep the one before it open. Raises ApiError."""
        if address.domain and address.uses_authority and local_host(_origin_of(address.domain)):
            words = N_("{host} is an address on your own network.", host=address.domain.strip())
            raise ApiError("usage", words, N_("To host there: lichen host start --wifi"))
        check_address(address)
        if self.public.is_open and self.public.address.uses_authority:
            self.note_reached()  # by the authority
        digest = hashlib.sha256(self.public.host.encode()).hexdigest()
        if not self._interim_origin():  # otherwise no poster or phone was ever sent there
            self.public.copy_settings(FORMER + digest[:16])
        await self._close_former()  # the new address may need the name or the port of one
        try:
            await self.public.configure(address)
        finally:
            await self._open_former()

    async def close(self, typed: str) -> None:
        """Close one address for good. Raises ApiError."""
        site = self.find(typed)
        is_main = site.origin == self.origin or site is self.public
        if is_main and not (site is self.public and self.wifi.origin):
            words = N_("Posters lead to this address. Choose another one first.")
            raise ApiError("refused", words, N_("To stop hosting: lichen host end"))
        await site.forget()
        self.former = [each for each in self.former if each is not site]

    def find(self, typed: str) -> Website | WifiSite:
        """Return the site with an origin or host name, or ``wifi``. Raises ApiError."""
        is_wifi = typed.strip().casefold().replace("-", "") == "wifi"
        wanted = host_of(self.wifi.origin if is_wifi else _origin_of(typed))
        sites: list[Website | WifiSite] = [self.public, self.wifi, *self.former]
        for each in sites:
            if each.origin and host_of(each.origin) == wanted:
                return each
        words = N_("This is none of your addresses.")
        raise ApiError("not-found", words, N_("See: lichen host status"))

    async def _open_former(self) -> None:
        await self._close_former()
        for file in sorted(self._sites.glob(f"{FORMER}*.json")):
            site = Website(self._service, self._sites, self._make_app, name=file.stem)
            if site.host == self.public.host:  # the change has failed, or was taken back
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
