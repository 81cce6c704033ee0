"""Hosting as a part of the host's peer: its terms, its addresses, and its start and end."""

import asyncio
import contextvars
import time
from collections.abc import Awaitable, Callable, Mapping
from contextlib import suppress
from functools import cached_property, partial
from itertools import count

from msgspec.structs import replace

from lichen.features.hosting import FOLDER, limits, records
from lichen.features.hosting.addresses import Addresses, host_of
from lichen.features.hosting.admission import Admission
from lichen.features.hosting.garbage import QuietCollector, postpone_collections
from lichen.features.hosting.hold import Hold
from lichen.features.hosting.journal.keeper import JournalKeeper
from lichen.features.hosting.member import Shared
from lichen.features.hosting.pairings import Pairings
from lichen.features.hosting.phone_refusal import refuse_on_phone
from lichen.features.hosting.records import Terms
from lichen.features.hosting.roster import Roster
from lichen.features.hosting.site.unknown_callers import Places
from lichen.features.hosting.standby.syncs import StandbySyncs
from lichen.features.hosting.uptime import OwnUptime
from lichen.features.https.website import Website
from lichen.features.invites.join import own_name
from lichen.features.recovery.backup_failure import BackupFailure
from lichen.feed.circles import ASKED_NAME_CHARACTERS_MAX
from lichen.gossip import events
from lichen.node.errors import ApiError
from lichen.node.later import later
from lichen.node.runtime.automatic import automatic
from lichen.node.runtime.feature import Part
from lichen.node.runtime.feature_hooks import HostedSite
from lichen.node.runtime.home import TERMS_FILE, Home, Hosted
from lichen.node.runtime.host_link import HostLinks
from lichen.node.runtime.members import prepare_for_members, share_disk
from lichen.node.runtime.service import Service
from lichen.people.faces import faces
from lichen.store.shared_blobs import sweep_shared_blobs
from lichen.system.features import HOSTS_MEMBERS
from lichen.system.files import remove_file
from lichen.text.lines import clean_line
from lichen.words import N_

SWEEP_CHECKS = 60
"""Shared blobs that nobody has are deleted at every so many checks."""
NO_ADDRESS = (
    N_("Phones have no address for your computer."),
    N_("For this Wi-Fi, run: lichen host start --wifi. For a public address, see its --help."),
)
_HostSite = later("lichen.features.hosting.site.router:HostSite")


class Host(Part):
    """The hosting of one peer."""

    def __init__(self, service: Service) -> None:
        super().__init__(service)
        self.service = service
        self.name = ""
        self._name_for_members = ""
        """The name in the owner's private circles. Anybody who visits the site can see ``name``."""
        self._directory = service.home.directory
        self._blobs = self._directory / FOLDER / "blobs"
        self.terms = self._read_terms()
        self.hold = Hold.of(service)
        self._uptime = OwnUptime(service, self.hold)
        self.roster = Roster(
            Shared(service, HostLinks(service), self.hold, self._terms_for, self.has_ended)
        )
        self.admission = Admission(service, self.roster, self.require_seat)
        self.journal = JournalKeeper(
            service, self.roster, lambda: (self.terms, self.addresses.origin)
        )
        self.standbys = StandbySyncs(service)
        self.pairings = Pairings()
        self.unknown_callers = Places()
        self.collector = QuietCollector()
        self._is_online = True
        service.machine_listeners.append(self._on_machine_event)

    @cached_property
    def addresses(self) -> Addresses:
        """Where members find the site."""
        site = later(lambda: _HostSite(self))
        return Addresses(self.service, lambda origin: partial(site.serve, origin))

    @property
    def website(self) -> Website:
        """The site at the public address."""
        return self.addresses.public

    @property
    def needs_public_address(self) -> bool:
        """Whether hosting goes on, but only on the Wi-Fi."""
        return self.addresses.has_only_wifi and self.terms.ends_s is None

    def on_network_change(self) -> None:
        """Check whether this is still the neighbours' Wi-Fi."""
        self.addresses.wifi.on_network_change()

    def _on_machine_event(self, event: events.Event) -> None:
        if isinstance(event, events.NetworkChanged):
            self._is_online = event.is_online

    def is_reachable(self) -> bool:
        """Return whether phones can connect, as far as this computer can tell."""
        sites = (self.addresses, *self.addresses.others())
        return self._is_online and any(each.status().is_open for each in sites)

    def note_absence(self) -> bool:
        """Stop signing for those who could have gone elsewhere. Return whether that is saved."""
        outcomes = [each.note_absence() for each in self.roster.members.values()]
        return all(outcomes)

    def wake_members(self) -> None:
        """Tell the members' pages and background work that the hold has changed."""
        self._uptime.extend()
        for each in self.roster.members.values():
            each.wake()

    async def start(self) -> None:
        """Open the site and the members' peers, unless the peer runs for one command only."""
        if (
            self._loops.is_running
            or self._context.is_brief
            or not (HOSTS_MEMBERS and Home(self._directory).is_host)
        ):
            return
        if self.service.home.is_retired:
            return
        prepare_for_members()
        postpone_collections()
        share_disk(self.service, self._blobs)
        await asyncio.to_thread(records.delete_incomplete, self._directory)
        await self._read_name()
        self.hold.members = self
        await self.hold.check()
        self._start_loops()
        await self.addresses.start()
        await self.hold.check()
        self._uptime.extend()

    def _start_loops(self) -> None:
        for name, title, watch in (
            ("host", N_("Hosting"), self._watch),
            ("admission", N_("Requests to join"), self.admission.watch),
            ("journal", N_("Automatic backups"), self.journal.watch),
            ("kept-files", N_("Pictures"), self.roster.files.watch),
            ("backup-failure", N_("Automatic backups"), BackupFailure.of(self.service).watch),
        ):
            # They must inherit nothing from the request that turns hosting on.
            self._loops.start_once(name, title, watch, context=contextvars.Context())

    async def close(self) -> None:
        """Close the site, and then the members' peers."""
        was_running = self._loops.is_running
        await super().close()
        self.hold.members = None
        self.hold.save()
        if was_running:
            self._uptime.extend(is_lazy=False)
        await self.addresses.aclose()
        if was_running:
            await self.journal.finish()
        await self.roster.close()

    async def reopen(self) -> None:
        """Start again after ``close``, with what is on disk now."""
        del self.addresses
        self.pairings = Pairings()
        self.terms = self._read_terms()
        self.hold.load()
        if self.hold.record.removals:  # which is asked after a restore
            self._uptime.note_restore()
        self.roster.scan()
        await self.start()

    async def turn_on(self, change: Callable[[], Awaitable[None]] | None) -> None:
        """Begin to host, or go on, after a change of ``addresses``. Raises ApiError."""
        refuse_on_phone()
        if not HOSTS_MEMBERS:
            raise ApiError("refused", N_("Hosting needs Linux or macOS."))
        if not await own_name(self.service):
            words = N_("Members must know whose computer this is. Give yourself a name first.")
            raise ApiError("refused", words, N_("Run: {command}", command="lichen name me NAME"))
        await self._read_name()
        before = host_of(self.addresses.origin)
        if change is not None:
            await change()
        self.change_terms()
        if before != host_of(self.addresses.origin):
            self._note_new_address(before)
        await self.start()
        with self._context.postponed.attempt("renew-links"):  # each check tries again
            await self._renew_links()

    async def note_visit(self, origin: str, headers: Mapping[str, str]) -> None:
        """Note that a request has arrived. It can make its address the main one."""
        if not self.addresses.is_first_visit(origin, headers):
            return
        before = host_of(self.addresses.origin)
        self.addresses.note_reached()
        if before != host_of(self.addresses.origin):
            with self._context.postponed.attempt("renew-links"), automatic():
                self._note_new_address(before)
                await self._renew_links()

    def _note_new_address(self, before: str) -> None:
        """Begin the time in which phones come along, and note which address they know."""
        if self.website.origin:
            self.change_terms(public_since_s=time.time())
        for each in self.roster.all():
            known = each.record.former_host or before
            each.change(former_host="" if known == host_of(self.addresses.origin) else known)

    async def _renew_links(self) -> None:
        """Let the posters that lead here name the main address."""
        origin = self.addresses.origin
        for circle in await self.admission.agreed():
            if origin and circle.hosts[self.service.keyring.id].origin != origin:
                await self.admission.agree(circle.id, origin)

    def awaited_origins(self) -> list[str]:
        """Return the other addresses from which members' phones can still come to the main one."""
        is_in_time = time.time() < self.terms.public_since_s + limits.CARRY_S_MAX
        known = {each.record.former_host for each in self.roster.members.values()}
        return [
            each.origin
            for each in self.addresses.others()
            if each.is_open and host_of(each.origin) in known
            if is_in_time or not self.addresses.local_host(each.origin)
        ]

    def require_origin(self) -> str:
        """Return the main origin, for a link. Raises ApiError if there is none."""
        if not self.addresses.origin:
            raise ApiError("refused", *NO_ADDRESS)
        return self.addresses.origin

    async def end(self, ends_s: float) -> None:
        """Announce the end of hosting. Without members, it ends now. Raises ApiError."""
        agreed = await self.admission.agreed()
        posters = {*self.terms.withdrawn, *(each.poster.id for each in agreed if each.poster)}
        self.change_terms(ends_s=ends_s, withdrawn=tuple(posters), consents=())
        for circle in agreed:
            with suppress(ApiError):  # the site refuses requests in any case
                await self.admission.withdraw(circle.id)
        await self.check()

    async def go_on(self) -> None:
        """Take the notice back, so that printed posters work again. Raises ApiError."""
        self.change_terms(ends_s=None)
        for circle in await asyncio.to_thread(self.service.peer_for("").circles.joined):
            if circle.poster and circle.poster.id in self.terms.withdrawn:
                await self.admission.agree(circle.id, self.require_origin())
        self.change_terms(withdrawn=())

    def change_terms(self, **changes: object) -> None:
        """Save changes of the terms, and apply them. Raises ApiError."""
        terms = replace(self.terms, **changes)
        records.save_terms(self._directory, terms)
        self.terms = terms
        self.roster.follow()

    def has_ended(self) -> bool:
        """Return whether the notice has run out. Nothing is lost by that, if a clock is wrong."""
        return self.terms.ends_s is not None and time.time() >= self.terms.ends_s

    def require_seat(self) -> None:
        """Raise ApiError unless one more person can be hosted."""
        hint = N_("Please tell {host}.", host=self.name)
        if self.terms.ends_s is not None:
            raise ApiError("refused", N_("{host} takes no new members.", host=self.name))
        if self.roster.seats_taken() >= self.terms.members_max or not self.has_disk_space():
            words = N_("{host}'s computer has no room for more people.", host=self.name)
            raise ApiError("limit", words, hint)

    def has_disk_space(self) -> bool:
        """Return whether more than the reserve for messages is free."""
        return self.service.store.blobs.has_room(0)

    async def check(self) -> None:
        """Follow the clock, delete what is finished, and turn off after the last member."""
        await self.hold.check()
        self._uptime.extend()
        await self._read_name()
        self.roster.follow()
        self.standbys.check()
        await self.roster.delete_finished()
        with self._context.postponed.attempt("renew-links"), automatic():
            await self._renew_links()
        if self.terms.ends_s is not None and not (self.roster.members or self.roster.unreadable):
            with self._context.postponed.attempt("end-hosting", OSError):
                await self.addresses.forget()
                await asyncio.to_thread(sweep_shared_blobs, self._blobs)
                remove_file(self._directory / TERMS_FILE)
                self.terms = Terms()
                self.hold.forget()
                self._uptime.forget()

    async def _watch(self) -> None:
        for number in count(1):
            await self.check()
            if number % SWEEP_CHECKS == 0:
                await asyncio.to_thread(sweep_shared_blobs, self._blobs)
            self.collector.check()
            await asyncio.sleep(limits.CHECK_S)

    def _read_terms(self) -> Terms:
        try:
            return records.read_terms(self._directory)
        except ApiError:  # if the file is damaged, members stay hosted
            return Terms()

    async def _read_name(self) -> None:
        with self._context.postponed.attempt("read-name"):
            own = self.service.keyring.id  # without waiting for the views, which would fold them
            face = (await asyncio.to_thread(faces, self.service.store, own, [own]))[own]
            peer = self.service.peer_for("")
            name = face.public_name or (await asyncio.to_thread(peer.asked_names)).get(own)
            given = (await asyncio.to_thread(peer.given_names)).get(own)
            self._name_for_members = given[0] if given else ""
            self.name = clean_line(name or self.name, ASKED_NAME_CHARACTERS_MAX)
        self.name = self.name or self.service.keyring.id[:9]

    def _terms_for(self, name: str) -> Hosted:
        host_name = self._name_for_members or self.name
        return Hosted(self.service.keyring.id, host_name, name, self.terms.quota_bytes, self._blobs)


def hosted_site(service: Service) -> HostedSite:
    """Return the main address of a host."""
    addresses = Host.of(service).addresses
    return HostedSite(addresses.origin, is_lent=bool(addresses.public.address.name))


async def withdraw_from_posters(service: Service) -> None:
    """Tell the circles that their posters lead nowhere, while the old key can still say so."""
    admission = Host.of(service).admission
    for circle in await admission.agreed():
        await admission.withdraw(circle.id)
