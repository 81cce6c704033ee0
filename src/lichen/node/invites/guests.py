"""Serves guests: connections made with the key of an invite, which may only call ``invite.use``.

An invite contains the seed of a key pair. Whoever uses it connects with that key instead of their
own, and names their real feed in the call. The protocol is that of ssb-invite, whose clients may
also ask for the ``manifest`` of methods.

The shell, which owns the peer's sockets, asks ``Guests.expects`` about a connecting key, and hands
the link (the connection) over if the key is an invite's. So a guest never reaches the core, which
replicates, and learns no feed or clock.

Three kinds of issuer answer the call, each as a ``Host``: that of the owner's friend links or of a
pub's invites; that of *posters*, which are reusable links for asking to join a circle; and that of
*open invitations*, which a circle's steward broadcasts on a local network.
"""

import asyncio
from collections.abc import Mapping
from typing import Protocol

from lichen.feed.message import FeedId
from lichen.feed.refs import is_feed_id
from lichen.gossip.payloads import first_option
from lichen.node.errors import ApiError
from lichen.node.net.links import Link, LinkOwner
from lichen.node.net.listening import Deadline
from lichen.node.runtime import limits
from lichen.wire.events import Answer, BodyType, CallKind, CallReceived, EndCall, MuxrpcEvent
from lichen.wire.packets import missing_method

INVITE_USE = ("invite", "use")
_MANIFEST = b'{"manifest":"sync","invite":{"use":"async"}}'
Options = Mapping[str, object]
"""The argument of ``invite.use``."""


class Host(Protocol):
    """The issuer of invites."""

    def expects(self, key: FeedId) -> bool:
        """Return whether a key belongs to an invite, even a used or expired one."""

    async def use(self, key: FeedId, feed: FeedId, options: Options, /) -> bytes:
        """Redeem the invite with this ``key`` for the guest's ``feed``; return a JSON answer.

        Raises ApiError, whose message is sent to the guest.
        """


class Guests(LinkOwner):
    """Owns the links of guests."""

    def __init__(self, host: Host) -> None:
        """``host`` issues the own invites. The features set the other two issuers later."""
        self.host = host
        self.helper: Host | None = None
        """Answers for posters. A helper is a member of a circle who takes its requests to join."""
        self.invitations: Host | None = None
        """Answers for open invitations."""
        self._links: dict[Link, Deadline] = {}
        """The open links, each with the timer that closes it."""
        self._uses: dict[Link, asyncio.Task[None]] = {}
        """The running call of ``invite.use`` of each link; at most one at a time."""

    def expects(self, key: FeedId) -> bool:
        """Return whether a key belongs to an invite, a poster or an open invitation."""
        return self._host_of(key).expects(key)

    def _host_of(self, key: FeedId) -> Host:
        """Return the issuer that answers for a key; ``host`` if none expects the key."""
        if self.invitations is not None and self.invitations.expects(key):
            return self.invitations
        # An own invite comes before a poster: a steward can name any key as that of a poster.
        if self.helper is not None and self.helper.expects(key) and not self.host.expects(key):
            return self.helper
        return self.host

    def identified(self, link: Link, peer: FeedId) -> bool:
        """Admit a guest unless too many are connected with the same invite."""
        # Many people use one poster or open invitation at the same time.
        is_for_many = self._host_of(peer) is not self.host
        limit = limits.GUESTS_PER_POSTER_MAX if is_for_many else limits.GUESTS_PER_INVITE_MAX
        # A guest who has hung up counts until the call is served.
        return sum(other.peer == peer for other in {*self._links, *self._uses}) < limit

    def ready(self, link: Link) -> None:
        """Take over a link. Close it after ``GUEST_S_MAX``, which suffices for its one call."""
        link.owner = self
        self._links[link] = Deadline.after(limits.GUEST_S_MAX, lambda: link.close("idle"))

    def received(self, link: Link, event: MuxrpcEvent) -> None:
        """Serve ``manifest`` or ``invite.use``, and refuse any other call as unknown.

        A stream is refused whatever its name, and so is a second ``invite.use`` while one runs.
        """
        if not isinstance(event, CallReceived):
            return
        name = event.name if event.kind is CallKind.ASYNC else ()
        options = first_option(event.args)
        feed = options.get("feed")
        if name == ("manifest",):
            link.perform(Answer(event.call, BodyType.JSON, _MANIFEST))
        elif name != INVITE_USE or link in self._uses:
            link.perform(EndCall(event.call, missing_method(event.name)))
        elif not is_feed_id(feed):
            link.perform(EndCall(event.call, "feed to follow is missing"))
        else:
            self._uses[link] = asyncio.create_task(self._use(link, event.call, feed, options))

    async def _use(self, link: Link, call: int, feed: FeedId, options: Options) -> None:
        assert link.peer is not None, "a handshake ends with a peer"
        try:
            answer = await self._host_of(link.peer).use(link.peer, feed, options)
            link.perform(Answer(call, BodyType.JSON, answer))
        except ApiError as error:
            link.perform(EndCall(call, str(error.message)))
        finally:
            del self._uses[link]
        # This task answers outside of the link's handling of received events.
        link.flush()

    def lost(self, link: Link, reason: str) -> None:
        """Forget a closed link. Its call of ``invite.use``, if one runs, is not cancelled."""
        self._links.pop(link).cancel()

    async def close(self) -> None:
        """Close all links, and wait for the uses in progress."""
        for link in list(self._links):
            link.abort("stopping")
        await asyncio.gather(*self._uses.values())
