"""One member of a host: their saved record, and the peer that runs as the record says.

A member has only a browser. The host keeps their key, and runs their peer in its own process, with
one connection to the host's peer. The ``Roster`` holds the ``Member`` objects. A record's state is:

    asking    they wait to be admitted to a circle, and no peer runs
    active    it runs; it signs unless the member or the host's owner has a question to answer
    leaving   it runs without signing, until the host's peer has every own message
    left      it never runs again

Two different messages with one sequence fork a feed for good, and a member can take their key
elsewhere with their recovery *words*. So ``Member`` tells the peer's signing gate when to refuse:

    unconfirmed   the folder may lack own messages; the member has to confirm the newest one
    left alone    the host was away; the member has to say whether they used their words
    hold          the host's owner has to answer a question, as after a restore (``hold.py``)
    minutes       the host has newer records of who is in a circle (``minutes.py``)

Each change is on disk before it has an effect, so a killed host continues where it was. Only those
that make signing safer also apply while the disk is full.
"""

import asyncio
import contextvars
import time
from collections.abc import Callable
from contextlib import AsyncExitStack, ExitStack, suppress
from functools import partial
from pathlib import Path

import msgspec
from msgspec.structs import replace

from lichen.api.pause import lift_guard
from lichen.api.requests.health import LiftGuard
from lichen.api.sessions import LOCAL_API
from lichen.features.hosting import limits, minutes, records, wording
from lichen.features.hosting.hold import Hold
from lichen.features.hosting.moving_away import when_moved_away
from lichen.features.hosting.records import MemberRecord
from lichen.features.invites.posters.host import enter_admitted, has_entered
from lichen.feed.identity import Identity
from lichen.feed.message import MsgId
from lichen.node.errors import ApiError, store_errors
from lichen.node.interface.app import App
from lichen.node.logs import log
from lichen.node.neighbours.sites import note_moved_out
from lichen.node.recovery.checked_words import CHECKED, is_checked
from lichen.node.runtime.apps import are_built_in, run_app_work
from lichen.node.runtime.catch_up import LOOK_S, Progress
from lichen.node.runtime.home import Home, Hosted, Settings, load_identity
from lichen.node.runtime.host_link import HostLinks
from lichen.node.runtime.loops import Loops
from lichen.node.runtime.service import Service
from lichen.node.signing.rules import OF_MEMBER, Facts, Reason, Request, why_not_sign
from lichen.node.signing.source import Source
from lichen.node.tasks import wait_at_most
from lichen.store.binding import read_binding
from lichen.store.errors import StoreError
from lichen.words import N_

APPS = frozenset(
    {"social", "private", "groups", "circles", "activity", "gatherings"}
    | {"articles", "bookmarks", "moderation", "market"}
)
"""The apps of members. None of them runs a program for a hosted peer."""
MEMBER_API = replace(
    LOCAL_API,
    features=[
        feature if feature.name == "invites" else feature.only_views()
        for feature in LOCAL_API.features
    ],
)
"""The API of a member's peer, in which all features but invites are off.

The others use files, ports or devices of the host's computer. Their views stay for the pages.
"""
WITHDRAWN = "withdrawn"
"""The state of a request to join that its sender has given up.

Like a refused one, it takes no *seat*: it does not count towards the host's limit of members.
"""


def member_apps(host: Service) -> list[App]:
    """Return those of the host's apps that members have."""
    return [app for app in host.apps if app.name in APPS and are_built_in([app])]


def member_service(host: Service, folder: Path, hosted: Hosted) -> Service:
    """Return the unopened peer of a member, on the host's network."""
    with store_errors():
        binding = read_binding(host.home.directory)
    assert binding is not None, "the host's peer is open"
    settings = Settings(
        network_key=binding.network_key,
        hmac_key=binding.hmac_key,
        hops=1,
        allows_loopback=False,
        blob_limit=host.settings.blob_limit,
        hosted=hosted,
    )
    service = Service(Home(folder), settings, member_apps(host), MEMBER_API)
    service.context.root_home = host.home
    service.context.loops.report_to(host.context.loops, folder.name)
    return service


class Shared(msgspec.Struct, frozen=True):
    """What all members of a host use."""

    host: Service
    links: HostLinks
    """The connections between the members' peers and the host's."""
    hold: Hold
    terms_for: Callable[[str], Hosted]
    """Returns the current settings for the peer of a member with a name."""
    has_ended: Callable[[], bool]
    """Returns whether the announced end of hosting has come."""
    opening: asyncio.Lock = msgspec.field(default_factory=asyncio.Lock)
    """Peers open one after the other, since that blocks the event loop."""
    first_syncs: asyncio.Semaphore = msgspec.field(
        default_factory=lambda: asyncio.Semaphore(limits.FIRST_SYNCS_MAX)
    )
    """Limits how many newcomers fetch their circle at once, which slows everybody's pages."""


class Unchecked(Source):
    """Keeps a member's peer from signing between its opening and ``_is_in_doubt``.

    Background work begins with the opening, but the check needs the open folder.
    """

    is_checked = False

    def add_facts(self, facts: Facts) -> Facts:
        """Count an unchecked folder as unconfirmed."""
        return facts if self.is_checked else replace(facts, is_unconfirmed=True)


class Member(Source):
    """A member's folder, record and sessions, and their peer while it serves pages."""

    def __init__(self, shared: Shared, folder: Path, record: MemberRecord) -> None:
        self.folder = folder
        self.record = record
        self.sessions = records.sessions_in(folder)
        self.service: Service | None = None
        """The peer while it serves pages: not while it opens, enters a circle or hands over."""
        self.fault: ApiError | None = None
        """Why the peer has stopped although it should run. Only for the host to read."""
        self.is_steward = False
        self.lacks_seat = False
        """The steward has admitted them after a refusal, but the host has no seat for them."""
        self.progress = Progress()
        """How far the peer is with the messages of the circle that it enters."""
        self.on_stop = ExitStack()
        """Callbacks for when the peer stops serving pages. The site closes its pages with one."""
        self._shared = shared
        self._loops = Loops(shared.host.context.loops, member=folder.name)
        self._changed = asyncio.Event()
        self._is_closed = False
        self._is_saved = True
        """False after ``_change_even_if_unsaved`` has failed to write the record."""

    @property
    def should_run(self) -> bool:
        """Whether the record asks for a running peer."""
        is_served = self.record.state == "active" and not self._shared.has_ended()
        return not self._is_closed and (is_served or self.record.state == "leaving")

    @property
    def is_entering(self) -> bool:
        """Whether they are admitted to a circle that their peer has yet to fetch and join.

        Joining takes a signature, so this is False while the member may sign nothing.
        """
        ask = self.record.ask
        # ``OF_MEMBER`` has the reasons that come from hosting, and stop all of a member's signing.
        return ask is not None and ask.state == "admitted" and self.reason() not in OF_MEMBER

    @property
    def is_withdrawn(self) -> bool:
        """Whether the key is kept only in case the steward has admitted it already."""
        return self.record.ask is not None and self.record.ask.state == WITHDRAWN

    def identity(self) -> Identity:
        """Read the member's key. Raises ApiError."""
        if (identity := load_identity(Home(self.folder))) is None:
            path = Home(self.folder).secret
            raise ApiError("damaged", N_("{path} is missing or damaged.", path=path))
        return identity

    @property
    def needs_address(self) -> bool:
        """Whether the member has to be told the host's main address, to which its links lead.

        That is so if they need the site, but no phone of theirs is signed in at that address.
        """
        return records.needs_address(self.record, self.sessions)

    def used_bytes(self) -> int:
        """Return the size of what the member has written and uploaded."""
        if self.service is not None:
            with suppress(StoreError):
                return self.service.quota.used_bytes()
        return self.record.used_bytes

    def next_change(self) -> asyncio.Event:
        """Return an event for the next change of the record, or start or stop of the peer."""
        return self._changed

    def change(self, **changes: object) -> None:
        """Save changes of the record's fields, and then start or stop the peer to match.

        Raises ApiError, and then changes nothing. After ``close``, it does nothing.
        """
        if "state" in changes:
            changes["since_s"] = time.time()
        record = replace(self.record, **changes)
        if record != self.record and not self._is_closed:
            records.save_record(self.folder, record)
            self._set_record(record)
            self.follow()

    def follow(self) -> None:
        """Start, stop or reopen the peer, as the record and the host's terms say."""
        if self.should_run:
            # The task gets an empty context. Otherwise it would inherit the caller's context
            # variables: a request's time zone, or the flag that marks background work.
            self._loops.start_once("peer", N_("Hosting"), self._run, context=contextvars.Context())
        self._notify()

    def move_out(self, *, is_removed: bool = False, has_moved_away: bool = False) -> None:
        """End an active member's publishing for good, and begin to hand over. Raises ApiError.

        ``is_removed``: the host ends it. ``has_moved_away``: they have left their last circle.
        """
        if self.record.state == "active":
            self.change(
                state="leaving", is_removed=is_removed, has_moved_away=has_moved_away, ask=None
            )

    def withdraw_request(self) -> None:
        """Give up the request of somebody who has not been admitted, also on a full disk."""
        if self.record.state == "asking" and (ask := self.record.ask):
            self._change_even_if_unsaved(
                ask=replace(ask, state=WITHDRAWN), since_s=time.time(), sign_in=None
            )
            self._notify()

    def note_theft(self) -> None:
        """Note that the key is stolen: sign every browser out, and void the sign-in link.

        Ending a session also ends what belongs to it: a code for adding a browser, a ticket for
        changing to another address, open streams and notifications. The record comes last, so that
        a host that is killed halfway does this again. Raises ApiError.
        """
        for session in self.sessions.all():
            self.sessions.revoke(session)
        self._change_even_if_unsaved(is_stolen=True, sign_in=None)

    def note_words_shown(self) -> None:
        """Note that the member may have their words from now on. A full disk does not stop them."""
        self._change_even_if_unsaved(has_seen_words=True)

    def note_absence(self) -> bool:
        """Stop signing if the member could have used their words while the host was away.

        Return False if that could not be saved.
        """
        record = self.record
        if record.state != "active" or not (record.has_seen_words or record.has_words):
            return True
        return self._change_even_if_unsaved(was_left_alone=True)

    async def answer_absence(self, *, has_used_words: bool) -> None:
        """Take the member's answer to whether they used their words meanwhile. Raises ApiError.

        After a yes, they still have to confirm their newest message.
        """
        # This ends the absence. Otherwise the next check would ask again.
        await self._shared.hold.check(is_visited=True)
        is_unconfirmed = self.record.is_unconfirmed or has_used_words
        self.change(was_left_alone=False, is_unconfirmed=is_unconfirmed)

    def _change_even_if_unsaved(self, **changes: object) -> bool:
        """Apply changes of the record even on a full disk, and return whether it is saved."""
        record = replace(self.record, **changes)
        if (record != self.record or not self._is_saved) and not self._is_closed:
            self._set_record(record)
            self._is_saved = False
            with self._shared.host.context.postponed.attempt(f"save-member {self.folder.name}"):
                records.save_record(self.folder, record)
                self._is_saved = True
        return self._is_saved

    def wake(self) -> None:
        """Tell waiting pages and background work that the member's right to sign has changed."""
        if self.service is not None:
            self.service.hub.log_grew()  # the signal that background work waits for
            self.service.hub.notify("signing")  # open pages follow notices
            self._notify()

    def _set_record(self, record: MemberRecord) -> None:
        reason_before = self.reason()
        self.record = record
        if self.reason() is not reason_before:
            self.wake()

    def note_words(self) -> None:
        """Note that the member has shown to have their words. Raises ApiError."""
        self.change(has_words=True)
        if self.service is not None:
            self._copy_has_words(self.service)

    def _copy_has_words(self, service: Service) -> None:
        """Copy ``has_words`` from the record into the peer's settings, which its pages read."""
        if self.record.has_words and not is_checked(service.store.local, self.record.feed):
            service.store.local.set_setting(CHECKED, self.record.feed)

    def is_behind(self) -> bool:
        """Return whether the running peer lacks own messages that are known to exist."""
        assert self.service is not None, "only its pages ask"
        feed = self.record.feed
        own_sequence = self.service.store.log.received(self.record.feed)
        # Whoever has joined a circle has published, so an empty feed is incomplete.
        if own_sequence == 0 and self.record.ask is None:
            return True
        is_more_claimed = bool(self.service.shell.core.own_feed.unmet)  # by another peer
        return is_more_claimed or self._shared.host.store.log.received(feed) > own_sequence

    def require_confirmation(self) -> None:
        """Stop signing, since the host has got a message of this key that was signed elsewhere."""
        if not self.record.is_unconfirmed:
            self._change_even_if_unsaved(is_unconfirmed=True, is_used_elsewhere=True)

    async def awaited(self) -> ApiError | None:
        """Return what has to happen at the host before the member can confirm or write, or None."""
        host = self._shared.host
        if self.add_facts(Facts()).awaits_answer:
            return self.explain(Reason.AWAITS_HOST)
        if not self.record.is_unconfirmed:
            return None
        # A restored host may lack messages itself, and the member gets theirs from it.
        host_facts = host.gate.facts()
        if host_facts.is_guarded or host_facts.awaits_owner:
            message = N_(
                "{host} has to confirm first, on their own computer.", host=self._host_name
            )
            return ApiError("refused", message, N_("Please tell {host}.", host=self._host_name))
        if self.service is not None and await minutes.lacks_minutes(self.service, host):
            return ApiError("refused", wording.LACKS_MINUTES)
        return None

    async def confirm(self) -> None:
        """Allow publishing, since the member says that the peer has their newest message.

        Raises ApiError if something is awaited, or own messages are known to be missing.
        """
        await self._shared.hold.check(is_visited=True)
        if awaited := await self.awaited():
            raise awaited
        not_arrived = ApiError("refused", N_("Some of your messages have not arrived yet."))
        if (service := self.service) is None or self.is_behind():
            raise not_arrived
        confirmed_sequence = service.store.log.received(self.record.feed)
        await lift_guard(service, LiftGuard())
        # Lifting the store's guard against signing waits for the disk, so a message from
        # elsewhere can have arrived meanwhile, which the member has not confirmed.
        if self.service is not service or self.is_behind():
            raise not_arrived
        if service.store.log.received(self.record.feed) != confirmed_sequence:
            raise not_arrived
        # A restored record may be older than the first showing of the words.
        self.change(
            is_unconfirmed=False, is_used_elsewhere=False, was_left_alone=False, has_seen_words=True
        )

    async def close(self) -> None:
        """Stop the peer, and change nothing more."""
        with suppress(ApiError):
            self.change(used_bytes=self.used_bytes())
        self._is_closed = True
        self._notify()
        await self._loops.finish()

    def _notify(self) -> None:
        """Wake whoever waits on ``next_change``."""
        self._changed.set()
        self._changed = asyncio.Event()

    # Signing

    def add_facts(self, facts: Facts) -> Facts:
        """Add what the record and the host's hold say."""
        return replace(
            self._shared.hold.facts_for(self.record.feed, facts),
            is_member=True,
            is_moving_out=self.record.state != "active",
            is_unconfirmed=facts.is_unconfirmed or self.record.is_unconfirmed,
            was_left_alone=self.record.was_left_alone,
        )

    async def refresh(self, request: Request) -> Request:
        """Before a message is signed, wait for the host's minutes, and notice an absence."""
        # Until the peer serves pages, it may have no connection over which minutes could arrive.
        if service := self.service:
            minutes_state = await minutes.wait_for_minutes(service, self._shared.host)
            request = replace(request, minutes=minutes_state)
        await self._shared.hold.check()
        return request

    def explain(self, reason: Reason, /) -> ApiError | None:
        """Return what the member is told about a refusal; None if it does not come from hosting."""
        hold = self._shared.hold
        if reason is Reason.AWAITS_HOST:
            name = self._host_name
            return wording.members_wait(hold.question, name, is_affirmed=hold.is_affirmed)
        # While the host's question is open, members get ``AWAITS_HOST``. The one exception is a
        # steward whose removal of somebody is missing from the restored backup. They may sign that
        # removal again, and get ``OPEN_QUESTION`` for other messages.
        if reason is Reason.OPEN_QUESTION:
            return wording.steward_repeats(self._host_name)
        texts = wording.MEMBER_REFUSALS.get(reason)
        return ApiError("refused", *texts) if texts else None

    def reason(self) -> Reason | None:
        """Return why record or hold keep the member from signing, or None. It needs no peer."""
        return why_not_sign(self.add_facts(Facts()), Request())

    def notice(self) -> ApiError | None:
        """Return what the member's pages say about ``reason``, or None if there is none."""
        reason = self.reason()
        return self.explain(reason) if reason else None

    @property
    def _host_name(self) -> str:
        return self._shared.terms_for("").host_name

    # The peer

    async def _run(self) -> None:
        """Run the peer for as long as it should run, and open it again after an ApiError."""
        while self.should_run:
            try:
                with store_errors():
                    await self._run_once()
                continue
            except ApiError as error:
                log.warning("member-stopped", member=self.folder.name, reason=error.slug)
                self.fault = error
            except Exception:
                self.fault = ApiError("failed", N_("This is a bug in Lichen."))
                self._notify()
                raise  # ``Loops`` logs it, and calls this again
            if self.fault.slug == "damaged" and self.record.state == "leaving":
                # Nothing more can be handed over, and they must be able to leave with their key.
                with suppress(ApiError):
                    self._end(0, is_unconfirmed=True)
            self._notify()
            if self.should_run:
                await wait_at_most(limits.RETRY_S, self._changed.wait())

    async def _run_once(self) -> None:
        """Open the peer, run it until it has to stop, and close it."""
        self.identity()  # raises if the key is missing, for which opening would make a new one
        shared = self._shared
        service = member_service(shared.host, self.folder, shared.terms_for(self.record.name))
        service.devices = self.sessions
        folder_check = Unchecked()
        service.gate.register(folder_check)
        service.gate.register(self)
        # ``in_turn`` marks the work as this member's, so that members share the threads fairly.
        with service.context.zone.applied(), service.in_turn():
            async with shared.opening:
                if not self.should_run:  # it may have changed during the wait for the lock
                    return
                await service.open(is_online=True)
            try:
                if _is_in_doubt(service, shared.host):
                    self.change(is_unconfirmed=True)
                folder_check.is_checked = True
                service.hub.log_grew()  # work that began with the opening may sign now
                last_sequence = await self._serve(service)
            finally:
                await service.close()
        if last_sequence is not None:
            self._end(last_sequence)

    async def _serve(self, service: Service) -> int | None:
        """Run an open peer until it has to stop or reopen.

        If the member is leaving and has handed over, return their last sequence; otherwise None.
        """
        self._copy_has_words(service)
        self.fault = None
        await service.listen()
        if self.is_entering:
            async with AsyncExitStack() as turn:
                await turn.enter_async_context(self._shared.first_syncs)
                await self._enter_circle(service, turn)
        async with (
            self._shared.links.connect(service),
            run_app_work(service),
            when_moved_away(service, partial(self.move_out, has_moved_away=True)),
        ):
            self.service = service
            self.wake()
            with self.on_stop:
                try:
                    # After an admission to another circle, the peer reopens and enters that above.
                    while self._can_go_on(service) and not self.is_entering:
                        await self._changed.wait()
                    with suppress(ApiError):  # it is only shown in the list
                        self.change(used_bytes=self.used_bytes())
                finally:
                    self.service = None
            if self.record.state == "leaving" and not self._is_closed:
                return await self._hand_over(service)
        return None

    def _can_go_on(self, service: Service) -> bool:
        """Return whether the member is active, and the open peer has the host's present terms."""
        # The member's name is not compared: a corrected one is in their own feed.
        terms = service.settings.hosted
        has_same_terms = terms is not None and terms == self._shared.terms_for(terms.name)
        return self.should_run and self.record.state == "active" and has_same_terms

    async def _enter_circle(self, service: Service, turn: AsyncExitStack) -> None:
        """Have the peer fetch and join the circle that has admitted it, and update ``progress``.

        ``turn`` holds a place among the first syncs, which a slow one gives up. If messages stop
        coming, this returns after a while, and the peer goes on joining in the background.
        """
        ask = self.record.ask
        turn_ends_at = time.monotonic() + limits.FIRST_SYNC_S_MAX
        gives_up_at = turn_ends_at
        if ask is None or not self._can_go_on(service):
            return
        # With the group's key known before the messages arrive, each is decrypted once.
        await enter_admitted(service, self._shared.host, ask.circle, ask.request, ask.place)
        await minutes.expect_circle(service, self._shared.host, ask.circle)
        catch_up = service.context.catch_up
        async with self._shared.links.connect(service):
            while self._can_go_on(service):
                if time.monotonic() >= turn_ends_at:
                    await turn.aclose()
                next_check = service.circle_feeds.next_check()
                if catch_up.check() and (progress := catch_up.progress):
                    # The progress shown must not go back when more work turns up.
                    share = max(progress.share, self.progress.share)
                    self.progress = replace(progress, share=share)
                    gives_up_at = max(gives_up_at, time.monotonic() + limits.JOIN_S_MAX)
                elif time.monotonic() >= gives_up_at or await _has_joined(service, ask.circle):
                    break
                await wait_at_most(LOOK_S, next_check.wait())
        self.change(ask=None)
        self.progress = Progress()

    async def _hand_over(self, service: Service) -> int | None:
        """Wait until the host's peer has all own messages, and return the last sequence.

        Return None if the member is closed first. Raises ApiError if it takes too long.
        """
        await service.gate.wait_written()
        note_moved_out(service.context)  # for the computer that restores their backup
        # A feed that is in doubt is not passed on, so waiting is no use. The backup has it.
        is_withheld = service.shell.is_guarded or service.store.log.is_forked(self.record.feed)
        gives_up_at = time.monotonic() + limits.HANDOVER_S_MAX
        holding = asyncio.create_task(self._shared.links.holds_all(service))
        try:
            # One second at a time, to notice ``close``. The shield keeps the task alive.
            while not (is_withheld or await wait_at_most(1.0, asyncio.shield(holding))):
                if self._is_closed:
                    return None
                if time.monotonic() > gives_up_at:
                    raise ApiError("failed", N_("Their last messages could not be handed over."))
        finally:
            holding.cancel()
        return service.store.log.received(self.record.feed)

    def _end(self, last: int, **changes: object) -> None:
        """Record that the member has left, and where their feed ended then.

        The roster deletes the folder once another computer has continued the feed beyond that.
        """
        sequence_at_host = self._shared.host.store.log.received(self.record.feed)
        self.change(state="left", last_sequence=max(last, sequence_at_host), **changes)
        self._shared.links.note_moved_out(self.record.feed)
        self.fault = None


async def _has_joined(service: Service, circle: MsgId) -> bool:
    """Return whether a peer has joined a circle, and Home no longer lists it as awaited."""
    is_pending = any(pending.id == circle for pending in service.peer_for("").circles.pending())
    return not is_pending and await has_entered(service, circle)


def _is_in_doubt(service: Service, host: Service) -> bool:
    """Return whether a folder was restored, copied or made from words, or lacks own messages."""
    own_id = service.keyring.id
    own_log = service.store.log
    if host.store.log.received(own_id) > own_log.received(own_id):
        return True
    # The gate is also in doubt if the feed has forked. That does not count here: a folder in doubt
    # makes the member confirm their newest message, which would not end the pause after a fork.
    return not own_log.is_forked(own_id) and service.gate.facts().is_in_doubt
