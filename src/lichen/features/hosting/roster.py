"""All members of a host: makes, finds and deletes their folders.

A member is somebody whose key the host keeps, in a data folder of their own. The state in their
record goes from "asking" (to join a circle) through "active" and "leaving" to "left". ``Host`` owns
the roster, ``Admission`` adds to it, and each ``Member`` runs its own peer.

The folder may have the only copy of a key, so the roster deletes one by itself in just two cases:
the request was refused or withdrawn, or the person has left and has since written elsewhere.
"""

import asyncio
import time
from collections import Counter
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

from lichen.features.hosting import limits, records
from lichen.features.hosting.kept_files import KeptFiles
from lichen.features.hosting.member import Member, Shared, Unchecked, member_service
from lichen.features.hosting.records import MemberRecord
from lichen.feed.canonical import parse_json
from lichen.feed.circles import ASKED_NAME_CHARACTERS_MAX
from lichen.feed.identity import Identity
from lichen.feed.message import FeedId
from lichen.node.errors import ApiError, cannot_write, store_errors
from lichen.node.runtime.home import make_private_directory, write_secret
from lichen.node.times.zones import Zone, machine_zone
from lichen.people.rules import named_as
from lichen.system.files import remove_folder
from lichen.text.lines import clean_line
from lichen.words import N_


class Roster:
    """The members by the name of their folder."""

    def __init__(self, shared: Shared) -> None:
        self.members: dict[str, Member] = {}
        self.unreadable: dict[Path, ApiError] = {}
        """The folders without a usable record. They are neither opened nor deleted."""
        self.lock = asyncio.Lock()
        """Callers hold it around ``add`` or ``delete`` and the checks that come before.

        One such check is whether the host has room for another member.
        """
        self._shared = shared
        self._host = shared.host
        self.files = KeptFiles(shared.host, self)
        shared.links.on_overtaken = self._on_overtaken
        self.scan()

    def scan(self) -> None:
        """Read the records of the folders that are not known yet."""
        self.unreadable = {}
        for folder in records.member_folders(self._host.home.directory):
            try:
                if folder.name not in self.members:
                    record = records.read_record(folder)
                    self.members[folder.name] = Member(self._shared, folder, record)
            except ApiError as error:
                self.unreadable[folder] = error
        self._tell_host_peer()

    def all(self) -> list[Member]:
        """Return the members sorted by name, without those who have withdrawn their request."""
        listed = (member for member in self.members.values() if not member.is_withdrawn)
        return sorted(listed, key=lambda member: member.record.name.casefold())

    def with_feed(self, feed: FeedId) -> Member | None:
        """Return the member with a feed id, even after a withdrawn request, or None."""
        return next(
            (member for member in self.members.values() if member.record.feed == feed), None
        )

    async def read_circles(self) -> None:
        """Copy the names that members have corrected in their circles, and note the stewards."""
        with suppress(ApiError), store_errors():
            circles = self._host.peer_for("").circles
            names = await asyncio.to_thread(circles.names)
            stewards = {circle.steward for circle in await asyncio.to_thread(circles.joined)}
            for member in self.all():
                member.is_steward = member.record.feed in stewards
                name = clean_line(names.get(member.record.feed, ""), ASKED_NAME_CHARACTERS_MAX)
                if name and member.service is not None:
                    member.change(name=name)

    async def named(self, text: str) -> Member:
        """Return the one member whom a typed text means. Raises ApiError for none or several.

        The text is a person's name or one word of it, or the whole or the start of a feed id or
        of a folder's name.
        """
        await self.read_circles()
        matches = _matching(text.strip(), self.all())
        hint = N_("See: lichen host members")
        if not matches:
            if await self._lacks_account(text.strip()):
                raise ApiError(
                    "not-found",
                    N_("This person was hosted on this computer, but their account is not here."),
                    N_("They must join again, unless a backup has it: lichen host restore FOLDER"),
                )
            raise ApiError("not-found", N_("You host nobody with this name."), hint)
        if len(matches) > 1:
            ask_for_id = N_("Several members or requests have this name. Give the id.")
            raise ApiError("usage", ask_for_id, hint)
        return matches[0]

    async def _lacks_account(self, text: str) -> bool:
        """Return whether a typed text means somebody whom only the circles list at this host.

        Such a person has joined after the restored backup, or their folder is gone.
        """
        host = self._host.peer_for("")
        with suppress(ApiError), store_errors():
            joined = await asyncio.to_thread(host.circles.joined)
            listed = (await asyncio.to_thread(host.circles.computers, joined)).get(host.id, [])
            names = await asyncio.to_thread(host.circles.names)
            absent = [feed for feed in listed if feed != host.id and not self.with_feed(feed)]
            words = [(word, feed) for feed in absent for word in names.get(feed, "").split()]
            whole_names = [(names.get(feed, ""), feed) for feed in absent]
            return text in absent or bool(named_as(text, whole_names + words))
        return False

    def usual_zone(self) -> Zone | None:
        """Return the time zone of most members, for a browser that hides its own.

        Return None if no member has one, or if this machine has been given a zone. Servers are
        often left in UTC.
        """
        if machine_zone().name not in ("UTC", "Etc/UTC"):
            return None
        peers = (member.service for member in self.all() if member.record.state == "active")
        zones = Counter(filter(None, (peer.context.zone.chosen() for peer in peers if peer)))
        return max(zones, key=zones.__getitem__, default=None)

    def seats_taken(self) -> int:
        """Return how many are hosted, or wait for admission."""
        return sum(
            member.record.state in ("asking", "active") and not _is_refused(member.record)
            for member in self.members.values()
        )

    def follow(self) -> None:
        """Start and stop the peers, as records and terms say."""
        self._tell_host_peer()
        for member in self.members.values():
            member.follow()

    async def close(self) -> None:
        """Stop all peers, and forget them."""
        await asyncio.gather(*(member.close() for member in self.members.values()))
        self.members = {}

    async def add(
        self, key: Identity | None, zone: str, make_record: Callable[[Identity], MemberRecord]
    ) -> Member:
        """Make a member's folder, with a new key if ``key`` is None. Raises ApiError.

        A given key has signed elsewhere, so its store starts guarded against signing. ``zone`` is
        the member's time zone. The peer is not started.
        """
        folder = records.incomplete_folder(self._host.home.directory)
        try:
            record = make_record(await self._prepare(folder, key, zone))
            member = Member(self._shared, records.complete_folder(folder, record), record)
        except OSError as error:
            raise cannot_write(folder.parent, error) from error
        finally:
            remove_folder(folder)  # after a success it has been renamed
        self.members[member.folder.name] = member
        return member

    async def _prepare(self, folder: Path, key: Identity | None, zone: str) -> Identity:
        """Create the databases without going online, and return the folder's key.

        The first opening records the folder as the original (``store/origin.py``), so that a copy
        that is made later can be told from it.
        """
        service = member_service(self._host, folder, self._shared.terms_for(""))
        service.gate.register(Unchecked())  # so that it signs nothing meanwhile
        if key is not None:
            make_private_directory(folder)
            write_secret(service.home, key)
        await service.open()
        try:
            service.context.zone.adopt(zone)
        finally:
            with store_errors():
                await service.close()
        return service.keyring.identity

    async def delete(self, member: Member) -> None:
        """Delete the folder of somebody who has left or was never admitted. Raises ApiError."""
        if member.record.state not in ("asking", "left"):
            message = N_("{name} has not left this host.", name=member.record.name)
            raise ApiError("refused", message, N_("Remove them first."))
        await self.files.take_over(member.folder)  # their circles still need their uploads
        if self.members.pop(member.folder.name, None) is not None:
            try:
                await member.close()
                await asyncio.to_thread(records.delete_folder, member.folder)
            finally:
                self.scan()  # lists the member again if the folder could not be deleted

    async def delete_finished(self) -> None:
        """Delete those who have written elsewhere, and old refused or withdrawn requests."""
        async with self.lock:
            for member in [*self.members.values()]:
                with self._host.context.postponed.attempt(f"delete-member {member.folder.name}"):
                    if self._is_finished(member):
                        await self.delete(member)

    def _is_finished(self, member: Member) -> bool:
        record = member.record
        if _is_refused(record):
            is_old = time.time() > record.since_s + limits.REFUSED_S_MAX
            return is_old or (member.is_withdrawn and self._shared.has_ended())
        # It may be the thief who has moved out and written elsewhere.
        return not record.is_stolen and self._has_moved(record)

    def _has_moved(self, record: MemberRecord) -> bool:
        """Return whether somebody who has left has since published from another computer.

        That proves that they have their key. Only audited messages count, whose signatures have
        been verified.
        """
        log = self._host.store.log
        if record.state != "left" or log.audited(record.feed) <= record.last_sequence:
            return False
        if not record.is_unconfirmed:
            return True
        # After a restore, a message that arrives late may have been written here.
        return self.written_s(record.feed, log.audited(record.feed)) > record.since_s

    def written_s(self, feed: FeedId, sequence: int) -> float:
        """Return the Unix time that a message claims, or 0 if the host lacks it or it has none."""
        stored = self._host.store.log.at(feed, sequence)
        match stored and parse_json(stored.signed.data):
            case {"timestamp": int(claimed_ms) | float(claimed_ms)}:
                return claimed_ms / 1000
        return 0

    def _on_overtaken(self, feed: FeedId) -> None:
        """React to a message of a member's key that their own peer lacks: it signs elsewhere."""
        if member := self.with_feed(feed):
            member.require_confirmation()

    def _tell_host_peer(self) -> None:
        """Tell the host's peer whose feeds to replicate, and which of those members have left."""
        admitted = [
            member.record for member in self.members.values() if member.record.state != "asking"
        ]
        moved_out = [record.feed for record in admitted if record.state == "left"]
        self._shared.links.set_members([record.feed for record in admitted], moved_out)


def _matching(text: str, members: list[Member]) -> list[Member]:
    """Return the members whom a text can mean, by the first rule that matches anybody."""
    names = [(member.record.name, member) for member in members]
    name_words = [(word, member) for name, member in names for word in name.split()]
    bare = text.removeprefix("@")
    id_prefix = "@" + bare.removesuffix("…")  # as shortened ids are shown
    # The start of an id or of a folder's name needs at least four characters.
    by_id = [
        member
        for member in members
        if len(id_prefix) > 4 and member.record.feed.startswith(id_prefix)
    ]
    by_name = named_as(text, names) or named_as(bare, names) or named_as(bare, name_words)
    if exact := [member for member in members if text in (member.folder.name, member.record.feed)]:
        return exact
    if by_id and text.startswith("@"):
        return by_id
    if by_id or by_name:  # a name that is like another member's id is ambiguous
        return [*dict.fromkeys(by_id + by_name)]
    return [member for member in members if len(text) >= 4 and member.folder.name.startswith(text)]


def _is_refused(record: MemberRecord) -> bool:
    """Return whether somebody's request for their first circle was refused or withdrawn."""
    return record.state == "asking" and record.ask is not None and record.ask.is_refused
