"""Hosting as a part of the host's own peer: how it starts, runs and ends.

A host runs a peer for each of its members, who use it in a browser through the host's site.
``Host`` owns the pieces, and the API methods (``service.py``) and the site reach them through it:

    terms       the host's limits and end date; hosting is on while their file exists
    addresses   the site's public, Wi-Fi and former addresses; links lead to the *main* one
    roster      the members and their peers
    admission   requests to join, which come by *posters*: printed links to the site
    hold        the pause in signing while the owner has a question to answer
    journal     copies new messages to the backup disk between two backups

Hosting ends in two steps. On the announced day the members' peers stop, but nothing is deleted, so
a wrong clock loses no data. Once no member's folder is left, ``check`` turns hosting off.

A step inside ``postponed.attempt`` logs an ApiError instead of raising it.
"""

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
from lichen.features.hosting.site.unknown_callers import UnknownCallerSlots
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
"""At every so many checks, about hourly, the shared blobs that no peer has are deleted."""
NO_ADDRESS = (
    N_("Phones have no address for your computer."),
    N_("For this Wi-Fi, run: lichen host start --wifi. For a public address, see its --help."),
)
"""The message and hint for a host without any address."""
_HostSite = later("lichen.features.hosting.site.router:HostSite")


class Host(Part):
    """The hosting of one peer."""

    def __init__(self, service: Service) -> None:
        super().__init__(service)
        self.service = service
        self.name = ""
        """The owner's name on the site, which any visitor can see."""
        self._name_for_members = ""
        """The owner's name in their private circles, which members' peers use if there is one."""
        self._directory = service.home.directory
        self._shared_blobs = self._directory / FOLDER / "blobs"
        """The folder through which the peers in this process store each blob only once."""
        self.terms = self._read_terms()
        self.hold = Hold.of(service)
        self._uptime = OwnUptime(service, self.hold)
        shared = Shared(
            host=service,
            links=HostLinks(service),
            hold=self.hold,
            terms_for=self._terms_for,
            has_ended=self.has_ended,
        )
        self.roster = Roster(shared)
        self.admission = Admission(service, self.roster, self.require_seat)
        self.journal = JournalKeeper(
            service, self.roster, lambda: (self.terms, self.addresses.origin)
        )
        self.standbys = StandbySyncs(service)
        self.pairings = Pairings()
        self.unknown_callers = UnknownCallerSlots()
        """Limits the unknown computers from which a restored host takes lost messages back."""
        self.collector = QuietCollector()
        self._is_online = True
        service.machine_listeners.append(self._on_machine_event)

    @cached_property
    def addresses(self) -> Addresses:
        """Where members find the site."""
        # The web application is imported and built at the first request.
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
        return self._is_online and any(site.status().is_open for site in sites)

    def note_absence(self) -> bool:
        """Stop signing for members who may have used their recovery words elsewhere meanwhile.

        Return whether that is saved for all of them.
        """
        # A list, since ``all`` would skip the members after one who cannot be saved.
        outcomes = [member.note_absence() for member in self.roster.members.values()]
        return all(outcomes)

    def wake_members(self) -> None:
        """Tell the members' pages and background work that the hold has changed."""
        self._uptime.extend()
        for member in self.roster.members.values():
            member.wake()

    async def start(self) -> None:
        """Open the site and the members' peers, if hosting is on and they do not run yet."""
        if self._loops.is_running or self._context.is_brief:  # brief: for one command only
            return
        if not (HOSTS_MEMBERS and Home(self._directory).is_host):
            return
        if self.service.home.is_retired:  # the host has moved to another computer
            return
        prepare_for_members()
        postpone_collections()
        share_disk(self.service, self._shared_blobs)
        await asyncio.to_thread(records.delete_incomplete, self._directory)
        await self._read_name()
        self.hold.members = self
        await self.hold.check()  # an absence must be noticed before the members' peers start
        self._start_loops()
        await self.addresses.start()
        await self.hold.check()  # notes that phones can connect now
        self._uptime.extend()

    def _start_loops(self) -> None:
        for name, title, watch in (
            ("host", N_("Hosting"), self._watch),
            ("admission", N_("Requests to join"), self.admission.watch),
            ("journal", N_("Automatic backups"), self.journal.watch),
            ("kept-files", N_("Pictures"), self.roster.files.watch),
            ("backup-failure", N_("Automatic backups"), BackupFailure.of(self.service).watch),
        ):
            # An empty context, so that they inherit nothing, such as a time zone, from the request
            # that turns hosting on.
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
        """Start again after ``close``, with what a restore of members has put on disk."""
        del self.addresses  # the cached property reads the files again
        self.pairings = Pairings()
        self.terms = self._read_terms()
        self.hold.load()
        if self.hold.record.removals:  # this question is asked after a restore
            self._uptime.note_restore()
        self.roster.scan()
        await self.start()

    async def turn_on(self, change: Callable[[], Awaitable[None]] | None) -> None:
        """Begin to host, or go on. Raises ApiError.

        ``change`` alters ``addresses`` once the checks have passed. With None, they stay as they
        are.
        """
        refuse_on_phone()
        if not HOSTS_MEMBERS:
            raise ApiError("refused", N_("Hosting needs Linux or macOS."))
        if not await own_name(self.service):
            message = N_("Members must know whose computer this is. Give yourself a name first.")
            raise ApiError("refused", message, N_("Run: {command}", command="lichen name me NAME"))
        await self._read_name()
        old_host = host_of(self.addresses.origin)
        if change is not None:
            await change()
        self.change_terms()  # saving the terms is what turns hosting on
        if old_host != host_of(self.addresses.origin):
            self._note_new_address(old_host)
        await self.start()
        with self._context.postponed.attempt("renew-links"):  # each check tries again
            await self._renew_links()

    async def note_visit(self, origin: str, headers: Mapping[str, str]) -> None:
        """Note that a request has arrived. It can make its address the main one."""
        if not self.addresses.is_first_visit(origin, headers):
            return
        old_host = host_of(self.addresses.origin)
        self.addresses.note_reached()
        if old_host != host_of(self.addresses.origin):
            with self._context.postponed.attempt("renew-links"), automatic():
                self._note_new_address(old_host)
                await self._renew_links()

    def _note_new_address(self, old_host: str) -> None:
        """Note that the main address has changed, and which host name each member's phones know.

        ``public_since_s`` begins the time in which phones can bring their session from the Wi-Fi.
        """
        if self.website.origin:
            self.change_terms(public_since_s=time.time())
        for member in self.roster.all():
            # Phones that have not followed an earlier change still know the name before that.
            known_host = member.record.former_host or old_host
            is_main = known_host == host_of(self.addresses.origin)
            member.change(former_host="" if is_main else known_host)

    async def _renew_links(self) -> None:
        """Publish the host's link again in each circle where it names another origin."""
        origin = self.addresses.origin
        for circle in await self.admission.agreed():
            if origin and circle.hosts[self.service.keyring.id].origin != origin:
                await self.admission.agree(circle.id, origin)

    def awaited_origins(self) -> list[str]:
        """Return the other addresses from which members' phones can still come to the main one.

        A local address, such as the Wi-Fi's, counts only for a limited time, since its cookies can
        be stolen.
        """
        is_in_time = time.time() < self.terms.public_since_s + limits.CARRY_S_MAX
        known_hosts = {member.record.former_host for member in self.roster.members.values()}
        return [
            site.origin
            for site in self.addresses.others()
            if site.is_open and host_of(site.origin) in known_hosts
            if is_in_time or not self.addresses.local_host(site.origin)
        ]

    def require_origin(self) -> str:
        """Return the main origin, for a link. Raises ApiError if there is none."""
        if not self.addresses.origin:
            raise ApiError("refused", *NO_ADDRESS)
        return self.addresses.origin

    async def end(self, ends_s: float) -> None:
        """Announce that hosting ends at ``ends_s``, and withdraw from all posters.

        Without members, hosting is turned off at once. Raises ApiError.
        """
        agreed = await self.admission.agreed()
        poster_ids = {
            *self.terms.withdrawn,
            *(circle.poster.id for circle in agreed if circle.poster),
        }
        # ``cancel_end`` revives the withdrawn posters. Consents are the open links to move here.
        self.change_terms(ends_s=ends_s, withdrawn=tuple(poster_ids), consents=())
        for circle in agreed:
            with suppress(ApiError):  # the site refuses requests in any case
                await self.admission.withdraw(circle.id)
        await self.check()

    async def cancel_end(self) -> None:
        """Cancel the announced end, so that printed posters work again. Raises ApiError."""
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
        """Return whether the announced end has come, so that members' peers must stop."""
        return self.terms.ends_s is not None and time.time() >= self.terms.ends_s

    def require_seat(self) -> None:
        """Raise ApiError unless one more person can be hosted."""
        hint = N_("Please tell {host}.", host=self.name)
        if self.terms.ends_s is not None:
            raise ApiError("refused", N_("{host} takes no new members.", host=self.name))
        if self.roster.seats_taken() >= self.terms.members_max or not self.has_disk_space():
            message = N_("{host}'s computer has no room for more people.", host=self.name)
            raise ApiError("limit", message, hint)

    def has_disk_space(self) -> bool:
        """Return whether the disk has more free space than is reserved for messages."""
        return self.service.store.blobs.has_room(0)

    async def check(self) -> None:
        """Do the periodic work. Turn hosting off once an end is announced and nobody is left."""
        await self.hold.check()
        self._uptime.extend()
        await self._read_name()
        self.roster.follow()
        self.standbys.check()
        await self.roster.delete_finished()
        # ``automatic`` marks it as background work, which waits for the owner after a restore.
        with self._context.postponed.attempt("renew-links"), automatic():
            await self._renew_links()
        has_folders = self.roster.members or self.roster.unreadable
        if self.terms.ends_s is not None and not has_folders:
            with self._context.postponed.attempt("end-hosting", OSError):
                await self.addresses.forget()
                await asyncio.to_thread(sweep_shared_blobs, self._shared_blobs)
                remove_file(self._directory / TERMS_FILE)
                self.terms = Terms()
                self.hold.forget()
                self._uptime.forget()

    async def _watch(self) -> None:
        for number in count(1):
            await self.check()
            if number % SWEEP_CHECKS == 0:
                await asyncio.to_thread(sweep_shared_blobs, self._shared_blobs)
            self.collector.check()
            await asyncio.sleep(limits.CHECK_S)

    def _read_terms(self) -> Terms:
        try:
            return records.read_terms(self._directory)
        except ApiError:  # hosting is off, or the file is damaged and members must stay hosted
            return Terms()

    async def _read_name(self) -> None:
        """Update the owner's names. Without one, ``name`` stays or is the start of their id."""
        with self._context.postponed.attempt("read-name"):
            own_id = self.service.keyring.id
            # This reads the views as they are. Waiting for them would start their indexing.
            face = (await asyncio.to_thread(faces, self.service.store, own_id, [own_id]))[own_id]
            peer = self.service.peer_for("")
            name = face.public_name or (await asyncio.to_thread(peer.asked_names)).get(own_id)
            circle_names = (await asyncio.to_thread(peer.given_names)).get(own_id)
            self._name_for_members = circle_names[0] if circle_names else ""
            self.name = clean_line(name or self.name, ASKED_NAME_CHARACTERS_MAX)
        self.name = self.name or self.service.keyring.id[:9]

    def _terms_for(self, member_name: str) -> Hosted:
        """Return the settings with which a member's peer runs here."""
        return Hosted(
            host=self.service.keyring.id,
            host_name=self._name_for_members or self.name,
            name=member_name,
            quota_bytes=self.terms.quota_bytes,
            shared_blobs=self._shared_blobs,
        )


def hosted_site(service: Service) -> HostedSite:
    """Return the main address of a host, and whether a room lends it the name."""
    addresses = Host.of(service).addresses
    return HostedSite(addresses.origin, is_lent=bool(addresses.public.address.name))


async def withdraw_from_posters(service: Service) -> None:
    """Withdraw from all posters before the owner moves to a new identity.

    Afterwards, the key that has agreed to them signs nothing more.
    """
    admission = Host.of(service).admission
    for circle in await admission.agreed():
        await admission.withdraw(circle.id)
