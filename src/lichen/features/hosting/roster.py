"""All members of a host: makes, finds and deletes their folders."""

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
        """Held while a member is added or deleted."""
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
        self._tell_peer()

    def all(self) -> list[Member]:
        """Return the members by name, without those who have withdrawn their request."""
        listed = (each for each in self.members.values() if not each.is_withdrawn)
        return sorted(listed, key=lambda each: each.record.name.casefold())

    def with_feed(self, feed: FeedId) -> Member | None:
        """Return the member who has an id."""
        return next((each for each in self.members.values() if each.record.feed == feed), None)

    async def read_circles(self) -> None:
        """Take over the names that members have corrected, and note who is a steward."""
        with suppress(ApiError), store_errors():
            circles = self._host.peer_for("").circles
            names = await asyncio.to_thread(circles.names)
            stewards = {each.steward for each in await asyncio.to_thread(circles.joined)}
            for each in self.all():
                each.is_steward = each.record.feed in stewards
                name = clean_line(names.get(each.record.feed, ""), ASKED_NAME_CHARACTERS_MAX)
                if name and each.service is not None:
                    each.change(name=name)

    async def named(self, text: str) -> Member:
        """Return the member with an id, a feed id, a name or a first name. Raises ApiError."""
        await self.read_circles()
        text = text.strip()
        everybody = self.all()
        names = [(each.record.name, each) for each in everybody]
        words = [(word, each) for name, each in names for word in name.split()]
        bare = text.removeprefix("@")
        start = "@" + bare.removesuffix("…")
        by_id = [e for e in everybody if len(start) > 4 and e.record.feed.startswith(start)]
        by_name = named_as(text, names) or named_as(bare, names) or named_as(bare, words)
        found = (
            [each for each in everybody if text in (each.folder.name, each.record.feed)]
            or (by_id if text.startswith("@") else [])
            or [*dict.fromkeys(by_id + by_name)]  # a name like another's id is ambiguous
            or [each for each in everybody if len(text) >= 4 and each.folder.name.startswith(text)]
        )
        hint = N_("See: lichen host members")
        if not found:
            raise ApiError("not-found", N_("You host nobody with this name."), hint)
        if len(found) > 1:
            ask_for_id = N_("Several members or requests have this name. Give the id.")
            raise ApiError("usage", ask_for_id, hint)
        return found[0]

    def usual_zone(self) -> Zone | None:
        """Return the zone of most members if this machine has been left in UTC, as servers are."""
        if machine_zone().name not in ("UTC", "Etc/UTC"):
            return None
        peers = (each.service for each in self.all() if each.record.state == "active")
        zones = Counter(filter(None, (each.context.zone.chosen() for each in peers if each)))
        return max(zones, key=zones.__getitem__, default=None)

    def seats_taken(self) -> int:
        """Return how many are hosted, or wait for admission."""
        return sum(
            each.record.state in ("asking", "active") and not _is_refused(each.record)
            for each in self.members.values()
        )

    def follow(self) -> None:
        """Start and stop the peers, as records and terms say."""
        self._tell_peer()
        for each in self.members.values():
            each.follow()

    async def close(self) -> None:
        """Stop all peers, and forget them."""
        await asyncio.gather(*(each.close() for each in self.members.values()))
        self.members = {}

    async def add(
        self, key: Identity | None, zone: str, describe: Callable[[Identity], MemberRecord]
    ) -> Member:
        """Make a folder with a new key, or a guarded one with a given key. Raises ApiError."""
        folder = records.incomplete_folder(self._host.home.directory)
        try:
            record = describe(await self._prepare(folder, key, zone))
            member = Member(self._shared, records.complete_folder(folder, record), record)
        except OSError as error:
            raise cannot_write(folder.parent, error) from error
        finally:
            remove_folder(folder)
        self.members[member.folder.name] = member
        return member

    async def _prepare(self, folder: Path, key: Identity | None, zone: str) -> Identity:
        """Create the databases without going online. From now on, a copy is noticed."""
        service = member_service(self._host, folder, self._shared.terms_for(""))
        service.gate.register(Unchecked())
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
        """Delete the folder of somebody whose peer does not run. Raises ApiError."""
        if member.record.state not in ("asking", "left"):
            words = N_("{name} has not left this host.", name=member.record.name)
            raise ApiError("refused", words, N_("Remove them first."))
        await self.files.take_over(member.folder)
        if self.members.pop(member.folder.name, None) is not None:
            try:
                await member.close()
                await asyncio.to_thread(records.delete_folder, member.folder)
            finally:
                self.scan()

    async def delete_finished(self) -> None:
        """Delete those who have written elsewhere, and old refused or withdrawn requests."""
        async with self.lock:
            for each in [*self.members.values()]:
                with self._host.context.postponed.attempt(f"delete-member {each.folder.name}"):
                    if self._is_finished(each):
                        await self.delete(each)

    def _is_finished(self, member: Member) -> bool:
        record = member.record
        if _is_refused(record):
            is_old = time.time() > record.since_s + limits.REFUSED_S_MAX
            return is_old or (member.is_withdrawn and self._shared.has_ended())
        # It may be the thief who has moved out and written elsewhere.
        return not record.is_stolen and self._has_moved(record)

    def _has_moved(self, record: MemberRecord) -> bool:
        log = self._host.store.log
        if record.state != "left" or log.audited(record.feed) <= record.last_sequence:
            return False
        if not record.is_unconfirmed:
            return True
        # After a restore, a message that arrives late may have been written here.
        return self.written_s(record.feed, log.audited(record.feed)) > record.since_s

    def written_s(self, feed: FeedId, sequence: int) -> float:
        """Return the time that a message claims, or 0 if the host lacks it."""
        stored = self._host.store.log.at(feed, sequence)
        match stored and parse_json(stored.signed.data):
            case {"timestamp": int(claimed_ms) | float(claimed_ms)}:
                return claimed_ms / 1000
        return 0

    def _on_overtaken(self, feed: FeedId) -> None:
        if member := self.with_feed(feed):
            member.require_confirmation()

    def _tell_peer(self) -> None:
        admitted = [each.record for each in self.members.values() if each.record.state != "asking"]
        moved_out = [each.feed for each in admitted if each.state == "left"]
        self._shared.links.set_members([each.feed for each in admitted], moved_out)


def _is_refused(record: MemberRecord) -> bool:
    return record.state == "asking" and record.ask is not None and record.ask.is_refused
