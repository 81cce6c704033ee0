"""The steward's side of open invitations: broadcasts them, and takes their requests.

For ten minutes, the peer of a private circle's steward broadcasts an *invitation* with its port and
a random seed. A newcomer dials with the key of that seed, as a *guest*, and calls ``invite.use``:

1. with a *commitment*, the hash of a random nonce. The answer is an ``Offer`` with our own nonce.
2. with that nonce and a signed *request*, which has the six digits that follow from both nonces. It
   is recorded as a private message to the owner, and repeated until the owner has decided.

The two people compare the digits, which neither can choose. The owner answers requests in the same
list as those of posters, and ``Helper`` tells the newcomer the result.

An invitation is open only in memory, and only on the networks on which the owner opened it. So it
ends with a restart or a move to another Wi-Fi, but outlasts a short loss of the connection. Its key
is saved, so that a newcomer who has asked in time can fetch the answer later.
"""

import asyncio
import os
import time
from contextlib import suppress
from dataclasses import dataclass, field
from secrets import token_hex

import msgspec

from lichen.appkit.indexing import has_own_minutes
from lichen.features.invites.friend_links import REFUSALS, FriendLinks
from lichen.features.invites.nearby.exchange import Offer
from lichen.features.invites.posters.helper import Helper, HelperReply
from lichen.feed import posters
from lichen.feed.circles import MEMBERS_MAX, Circle
from lichen.feed.invites import LinkedCircle
from lichen.feed.message import FeedId, MsgId
from lichen.feed.posters import SignedRequest
from lichen.feed.short_links import code_of, commitment_to
from lichen.node.errors import ApiError, store_errors
from lichen.node.invites.guests import Options
from lichen.node.invites.nearby import shown_name
from lichen.node.invites.pending_circles import Refusal
from lichen.node.net.lan import OFF, Lan
from lichen.node.net.own_addresses import Network
from lichen.node.runtime.automatic import automatic
from lichen.node.runtime.feature import Part
from lichen.node.runtime.service import Service
from lichen.system.clocks import since_boot_s
from lichen.wire.invitations import SEED_BYTES, Invitation, encode_invitation
from lichen.words import N_

OPEN_S = 600.0
REPEAT_S = 2.0
"""The pause between two broadcasts of an invitation."""
GAP_S_MAX = 20.0
"""How long a network may be gone before an invitation gives it up.

After a longer gap, the same address could be one on another Wi-Fi.
"""
ATTEMPTS_MAX = 100
"""The most commitments to one invitation.

Each is one guess at the digits, and leads to one request at most.
"""
KEYS_SETTING = "invitation-keys"
KEYS_MAX = 100
"""How many of the latest invitations keep their key, so that newcomers can fetch an answer."""
_COMMITMENT_CHARACTERS = 64


@dataclass(kw_only=True, repr=False)
class OpenInvitation:
    """An invitation that is being broadcast. It has no ``repr``, since it holds secrets."""

    key: FeedId
    """The public key of the invitation's seed."""
    circle: LinkedCircle
    datagram: bytes
    networks: dict[Network, float]
    """The networks on which the invitation may be sent, each with the time when this computer was
    last there. That is by ``since_boot_s``, which goes on during sleep.
    """
    until_s: float
    """The invitation's end in Unix time. That clock goes on while the computer sleeps."""
    monotonic_until_s: float
    """The same end on the monotonic clock, which nobody can set back."""
    nonces: dict[tuple[FeedId, str], str] = field(default_factory=dict[tuple[FeedId, str], str])
    """The own nonce for each feed and commitment; empty once its request is recorded.

    The digits depend on the feed, so a newcomer who could change that later could choose them.
    """

    @property
    def is_full(self) -> bool:
        """Whether it takes no further commitment."""
        return len(self.nonces) >= ATTEMPTS_MAX

    @property
    def is_over(self) -> bool:
        """Whether its time has passed."""
        return time.time() >= self.until_s or time.monotonic() >= self.monotonic_until_s

    def update_networks(self, present: list[Network], now_s: float) -> None:
        """Give up each network that has been gone for too long, or that another has replaced.

        ``present`` has the networks that the computer is on now. One that is present is given up
        too if it was last seen too long ago, as after sleep. No network is ever added.
        """
        has_new_network = any(network not in self.networks for network in present)
        for network, seen_s in [*self.networks.items()]:
            is_gone = network not in present
            if now_s - seen_s > GAP_S_MAX or (is_gone and has_new_network):
                del self.networks[network]
            elif not is_gone:
                self.networks[network] = now_s


class OpenInvitations(Part):
    """The owner's invitations, at most one for each circle (``guests.Host``)."""

    def __init__(self, service: Service) -> None:
        super().__init__(service)
        self._service = service
        self._peer = service.peer_for("")
        self._helper = Helper.of(service)
        self._open: dict[MsgId, OpenInvitation] = {}
        service.invitation_board.own = self._open  # the same dict, from which pages read
        self._circle_ids: dict[FeedId, MsgId] = {}
        """The circle of each open or ended invitation, by its key."""
        with suppress(msgspec.ValidationError):  # never set
            saved = self._context.store.local.setting(KEYS_SETTING)
            self._circle_ids = msgspec.convert(saved, dict[FeedId, MsgId])
        # With this, the helper keeps taking its steps, such as sending keys, even without a poster.
        self._helper.has_invitations = bool(self._circle_ids)
        FriendLinks.of(service).guests.invitations = self

    # The owner

    def get(self, circle_id: MsgId) -> OpenInvitation | None:
        """Return the open invitation to a circle, if there is one."""
        invitation = self._open.get(circle_id)
        return None if invitation is None or invitation.is_over else invitation

    async def open(self, circle: LinkedCircle, name: str) -> None:
        """Begin to broadcast an invitation under the owner's ``name``. Raises ApiError.

        An invitation that is open on the present networks and takes requests stays as it is, and is
        not extended. Any other is replaced by one with a new seed.
        """
        async with self._context.lock(KEYS_SETTING):
            networks = self._require_networks()
            current = self.get(circle.id)
            if current and not current.is_full and current.networks.keys() == set(networks):
                return
            seed = os.urandom(SEED_BYTES)
            key = self._context.keyring.for_invite(seed).id
            await self._save_key(key, circle.id)
            # After a restore, background work signs nothing unless the owner has asked for it.
            self._context.shell.automatic.allow_link(key)
            port = self._context.port
            claim = Invitation(
                steward=self._peer.id,
                port=port,
                seed=seed,
                name=shown_name(name),
                title=shown_name(circle.name),
            )
            invitation = OpenInvitation(
                key=key,
                circle=circle,
                datagram=encode_invitation(claim),
                networks=dict.fromkeys(networks, since_boot_s()),
                until_s=time.time() + OPEN_S,
                monotonic_until_s=time.monotonic() + OPEN_S,
            )
            if not self._send(invitation, networks):
                raise self._cannot_send()
            self._open[circle.id] = invitation
        self.keep_running("open-invitations", N_("Invitations"), self._repeat)

    def end(self, circle_id: MsgId) -> None:
        """Stop broadcasting and taking requests. Those that have arrived stay."""
        self._open.pop(circle_id, None)

    def _require_lan(self) -> Lan:
        """Return the local network. Raises ApiError with the reason if nothing may be sent there.

        That the owner has chosen to stay hidden there is no reason, since they ask for this
        broadcast.
        """
        lan = self._service.local_network
        if lan is None:
            raise ApiError("refused", N_("This Lichen does not use the local network."))
        if self._context.route.proxy is not None:
            message = N_("While a proxy is set, Lichen does not join through the local network.")
            raise ApiError("refused", message, N_("Check the proxy: lichen proxy"))
        if self._service.lan.mode == OFF:
            message = N_("The local network is turned off.")
            raise ApiError(
                "refused", message, N_("Turn it on in Settings, or with: lichen lan circles")
            )
        if not lan.circle_port.is_open:
            raise self._cannot_send()
        return lan

    def _require_networks(self) -> list[Network]:
        """Return the networks to broadcast on. Raises ApiError with the reason if there is none."""
        if networks := self._require_lan().networks():
            return networks
        hint = N_("Connect to the Wi-Fi that your neighbours will use. It needs no internet.")
        raise ApiError("unreachable", N_("Your Lichen cannot be reached on a local network."), hint)

    def _cannot_send(self) -> ApiError:
        problem = next(iter(self._service.lan.problems), "")
        return ApiError("unreachable", N_("The invitation could not be sent."), problem)

    async def _save_key(self, key: FeedId, circle_id: MsgId) -> None:
        """Save which circle the key of a new invitation is for. Raises ApiError."""
        circle_ids = dict([*self._circle_ids.items(), (key, circle_id)][-KEYS_MAX:])
        with store_errors():
            value = msgspec.to_builtins(circle_ids)
            saved = self._context.store.local.set_setting(KEYS_SETTING, value, is_durable=True)
            await asyncio.wrap_future(saved)
        self._circle_ids = circle_ids
        self._helper.has_invitations = True

    async def _repeat(self) -> None:
        while self._open:
            await asyncio.sleep(REPEAT_S)
            await self.broadcast()

    async def broadcast(self) -> None:
        """Send each invitation once more, or end it.

        An invitation ends when its time is over, when the owner has ceased to be the steward, when
        nothing may be sent on the local network, or when none of its networks is left.
        """
        for circle_id in [*self._open]:
            circle = await asyncio.to_thread(self._peer.circles.get, circle_id)
            invitation = self.get(circle_id)
            is_steward = circle is not None and circle.steward == self._peer.id
            if not (invitation and is_steward and self._send_again(invitation)):
                self.end(circle_id)

    def _send_again(self, invitation: OpenInvitation) -> bool:
        """Broadcast on the networks that are there now; return whether the invitation goes on."""
        try:
            present = self._require_lan().networks()
        except ApiError:
            return False
        invitation.update_networks(present, since_boot_s())
        self._send(invitation, [network for network in present if network in invitation.networks])
        return bool(invitation.networks)

    def _send(self, invitation: OpenInvitation, networks: list[Network]) -> bool:
        """Broadcast once, and return whether that has worked on some network."""
        lan = self._service.local_network
        assert lan is not None, "only a peer with a local network has networks"
        # A list, so that ``any`` does not stop at the first network that works.
        were_sent = [
            lan.circle_port.broadcast(invitation.datagram, network) for network in networks
        ]
        return any(were_sent)

    # Guests

    def expects(self, key: FeedId) -> bool:
        """Return whether a key is that of an open or ended invitation."""
        return key in self._circle_ids

    async def use(self, key: FeedId, feed: FeedId, options: Options) -> bytes:
        """Serve a guest's ``invite.use``, and return the answer as JSON. Raises ApiError.

        ``key`` is the one that the guest has dialled with, and ``feed`` the id that they claim. A
        commitment is answered with an ``Offer``, and a signed request with its state.
        """
        if "signature" not in options:
            return msgspec.json.encode(self._offer(key, feed, options.get("commitment")))
        request = posters.parse_nearby_request(key, options)
        if request is None:
            raise ApiError("refused", REFUSALS["refused"])
        try:
            with store_errors(), automatic(key):
                return msgspec.json.encode(await self._reply(request, options))
        except ApiError as error:  # its text is only for the owner
            raise ApiError("failed", REFUSALS["failed"]) from error

    def _open_with_key(self, key: FeedId) -> OpenInvitation | None:
        """Return the invitation with a key, if it is still open."""
        invitations = (invitation for invitation in self._open.values() if not invitation.is_over)
        return next((invitation for invitation in invitations if invitation.key == key), None)

    def _offer(self, key: FeedId, feed: FeedId, commitment: object) -> Offer:
        """Answer a commitment with a nonce.

        Until the invitation is full, the same feed and commitment get the same nonce again, or an
        empty one once their request is recorded.
        """
        if not isinstance(commitment, str) or len(commitment) != _COMMITMENT_CHARACTERS:
            raise ApiError("refused", REFUSALS["refused"])
        invitation = self._open_with_key(key)
        if invitation is None:
            return Offer(refusal="revoked")
        if invitation.is_full:
            return Offer(refusal="full")
        return Offer(
            invitation.nonces.setdefault((feed, commitment), token_hex(16)), invitation.circle
        )

    async def _reply(self, request: SignedRequest, options: Options) -> HelperReply:
        """Record a request if it is new, or withdraw it; and return its state.

        The option ``wants`` is ``withdrawal`` if the newcomer takes the request back, or ``news``
        if the answer may be held back for a while, until the owner has decided. ``request.poster``
        is the key of the invitation.
        """
        circles = self._peer.circles
        # The lock under which the requests of posters are recorded, too.
        async with self._context.lock("helper"):
            is_indexed = await has_own_minutes(self._peer)
            circle_id = self._circle_ids.get(request.poster, "")
            circle = await asyncio.to_thread(circles.get, circle_id)
            # Until the own feed is indexed, a request that is recorded already could be overlooked.
            if circle is None or not is_indexed:
                raise ApiError("failed", REFUSALS["failed"])
            if options.get("wants") == "withdrawal":
                if await asyncio.to_thread(self._is_waiting, circle, request):
                    record = posters.encode_withdrawn(request, circle)
                    await self._peer.private.publish(record, [self._peer.id])
                return HelperReply("revoked")
            is_known = await asyncio.to_thread(self._is_known, circle, request)
            if not is_known:
                refusal = await self._take(circle, request, options.get("nonce"))
                if refusal:
                    return HelperReply(refusal)
        return await self._helper.report(circle, request, waits=options.get("wants") == "news")

    def _is_known(self, circle: Circle, request: SignedRequest) -> bool:
        """Return whether a request is in the owner's list, or needs no decision.

        No decision is needed for a member, or for somebody who is blocked or can never get the
        circle's key. This reads the database, so call it in a thread.
        """
        if request.feed in circle.members or self._peer.circles.is_barred(circle, request.feed):
            return True
        return self._is_waiting(circle, request)

    def _is_waiting(self, circle: Circle, request: SignedRequest) -> bool:
        """Return whether a request is in the owner's list, even as a declined one.

        It reads the database, so call it in a thread.
        """
        recorded = self._peer.circles.forwarded(circle)
        waiting = posters.open_requests(circle, recorded, time.time() * 1000)
        return request.feed in waiting and waiting[request.feed].request == request

    async def _take(self, circle: Circle, request: SignedRequest, nonce: object) -> Refusal | None:
        """Record a new request, and return None; or return why it is refused.

        The invitation must still be open, and the request's digits must follow from a commitment of
        the same feed that has not led to a request yet.
        """
        invitation = self._open_with_key(request.poster)
        if invitation is None or circle.steward != self._peer.id or not isinstance(nonce, str):
            return "revoked"
        attempt = request.feed, commitment_to(nonce)
        own_nonce = invitation.nonces.get(attempt)
        if not own_nonce or request.code != code_of(self._peer.id, request.feed, own_nonce, nonce):
            return "revoked"
        if len(circle.members) >= MEMBERS_MAX:
            return "full"
        await self._peer.private.publish(posters.encode_forwarded(request, circle), [self._peer.id])
        invitation.nonces[attempt] = ""
        return None
