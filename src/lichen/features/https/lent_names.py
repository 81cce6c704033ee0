"""Names that rooms lend to this peer, and the connections to them; see ``feed.lent_names``.

A room is a relay server. It can lend a member a name under its domain, such as
``ana.room.example``, whose first part is the *label*. A peer at home thus has a public site without
opening a port. ``website.py`` borrows and saves the name, and ``entrances.py`` listens to it.

The peer's connection to the room is the *carrier*, on which it keeps a stream open. For each
browser that connects to the name, the room sends a *ticket* with a secret. The peer dials the room
again and sends that secret, and the room joins the two connections. TLS ends here, not at the room.
"""

import asyncio
import socket
from collections.abc import Callable
from contextlib import ExitStack, suppress
from typing import TYPE_CHECKING

import msgspec

from lichen.feed.addresses import is_host, parse_net_address
from lichen.feed.lent_names import BORROW, FEATURE, SERVE, SERVING, Loan, Refusal, Ticket, is_label
from lichen.feed.message import FeedId
from lichen.gossip.connections.attendance import Presence
from lichen.node.errors import ApiError
from lichen.node.invites.errors import quoted, room_errors
from lichen.node.invites.rooms import JoinedRoom
from lichen.node.logs import log
from lichen.node.net.links import Link
from lichen.node.net.relays import RefusalError
from lichen.node.net.transports.route import open_any
from lichen.node.runtime.feature import Part
from lichen.node.runtime.loops import start_job
from lichen.node.tasks import wait_at_most
from lichen.wire.events import CallEnded, CallKind, ItemsReceived, MuxrpcEvent
from lichen.words import N_

if TYPE_CHECKING:
    from lichen.node.runtime.service import Service

DIALS_MAX = 384  # dials at once for one name: as many tickets as a room keeps open
RETRY_S = 30.0  # after the room has ended a stream: its operator may have admitted us again
PAUSE_S = 0.2  # between two streams of tickets, whatever ended the first, so the loop cannot spin

Accept = Callable[[socket.socket, str], None]
"""Takes over a non-blocking socket whose next bytes are a TLS greeting, with the visitor's IP."""

_ASK_TO_LEND = N_("A room's operator turns this on with --lend-names, in a current Lichen.")
_REFUSALS: dict[str, tuple[str, str, str]] = {
    Refusal.NOT_LENDING: ("refused", N_("This room does not lend names."), _ASK_TO_LEND),
    Refusal.NOT_MEMBER: (
        "refused",
        N_("This room lends names only to its members."),
        N_("Join the room first, with an invite."),
    ),
    Refusal.INVALID: (
        "usage",
        N_("This name cannot be part of a web address."),
        N_("Use 1 to 63 letters from a to z, digits and single hyphens between them."),
    ),
    Refusal.TAKEN: (
        "refused",
        N_("In this room, that name belongs to somebody else."),
        N_("Choose another name."),
    ),
    Refusal.TOO_MANY: (
        "limit",
        N_("This room lends you no further name."),
        N_("Use a name that you already have, or ask the room's operator."),
    ),
}
"""The slug, message and hint of the ApiError for each refusal of a room."""


class LentName(msgspec.Struct, frozen=True):
    """A name that ``room`` has lent. Browsers reach it at ``https://HOST:PORT``."""

    room: FeedId
    host: str
    port: int


class LentNames(Part):
    """Borrows names, and receives their connections. The caller saves the names."""

    def __init__(self, service: "Service") -> None:
        super().__init__(service)
        self._service = service
        self._listeners: dict[LentName, _Listener] = {}

    async def borrow(self, room: str, label: str) -> LentName:
        """Borrow a name for good, or confirm one that this peer has. Raises ApiError.

        ``room`` is the name, host or id of a joined room. Empty means the one that lends names.
        """
        label = label.strip().lower()
        rooms = self._service.rooms
        if not is_label(label):
            raise ApiError(*_REFUSALS[Refusal.INVALID])
        lender = rooms.find(room) if room else await self._find_lender()
        if not await self._lends(lender):
            raise ApiError(*_REFUSALS[Refusal.NOT_LENDING])
        with room_errors(""):
            try:
                answer = await self._context.shell.relays.ask(lender.id, BORROW, label)
            except RefusalError as error:
                if str(error) not in _REFUSALS:
                    raise  # ``room_errors`` makes an ApiError that quotes the room
                raise ApiError(*_REFUSALS[str(error)]) from error
        return _parse_answer(lender.id, label, answer)

    async def _lends(self, room: JoinedRoom) -> bool:
        """Connect to a room, and return whether it lends names. Raises ApiError."""
        await self._service.rooms.enter(room)
        return FEATURE in (self._context.shell.core.room(room.id).metadata.features or ())

    async def _find_lender(self) -> JoinedRoom:
        """Return the only joined room that lends names. Raises ApiError for none or several."""
        joined = list(self._service.rooms.joined.values())
        answers = await asyncio.gather(*map(self._lends, joined), return_exceptions=True)
        lenders = [room for room, answer in zip(joined, answers, strict=True) if answer is True]
        if len(lenders) > 1:
            hint = N_("Name one by its id. lichen rooms list shows them.")
            raise ApiError("usage", N_("Several of your rooms lend names."), hint)
        if lenders:
            return lenders[0]
        for answer in answers:
            if isinstance(answer, BaseException):  # a room that cannot be reached may be the lender
                raise answer
        hint = _ASK_TO_LEND if joined else N_("Join the room first, with an invite.")
        raise ApiError("not-found", N_("You are in no room that lends names."), hint)

    def listen(self, name: LentName, accept: Accept) -> None:
        """Pass the connections to a name to ``accept``, whenever its room is connected.

        A second call for the name only replaces ``accept``, and keeps the stream of tickets.
        """
        if name in self._listeners:
            self._listeners[name].accept = accept
        else:
            self._listeners[name] = _Listener(self._service, name, accept)

    def unlisten(self, name: LentName) -> None:
        """Take no more connections to a name. It remains this peer's."""
        if name in self._listeners:
            self._listeners.pop(name).cancel()

    def is_reachable(self, name: LentName) -> bool:
        """Return whether the room forwards the connections to a name now."""
        return name in self._listeners and self._listeners[name].is_reachable

    async def close(self) -> None:
        """Take no more connections."""
        tasks = [task for listener in self._listeners.values() for task in listener.cancel()]
        self._listeners.clear()
        await asyncio.gather(*tasks, return_exceptions=True)


def _parse_answer(room: FeedId, label: str, answer: object) -> LentName:
    """Return the name in a room's answer. Raises ApiError unless it begins with the label.

    The room chooses the domain and port, but must not give the site another name than the owner
    chose.
    """
    with suppress(msgspec.ValidationError):
        loan = msgspec.convert(answer, Loan)
        if loan.host.startswith(f"{label}.") and is_host(loan.host):
            return LentName(room, loan.host.lower(), loan.port)
    raise ApiError("invalid", N_("The room did not answer with the name that you asked for."))


class _Listener:
    """Keeps a stream of tickets open for one name, and dials the room for each ticket."""

    def __init__(self, service: "Service", name: LentName, accept: Accept) -> None:
        self.accept = accept
        self.is_reachable = False
        """The room has confirmed the present stream with ``SERVING``, and so sends tickets."""
        self._service = service
        self._name = name
        self._dials: set[asyncio.Task[None]] = set()
        self._listening = service.context.loops.start(
            "lent-name", N_("Access from phones"), self._listen_forever
        )

    def cancel(self) -> list[asyncio.Task[None]]:
        """Cancel all tasks, and return them."""
        self.is_reachable = False
        tasks = [self._listening, *self._dials]
        for task in tasks:
            task.cancel()
        return tasks

    def _is_in_room(self) -> bool:
        return self._service.shell.core.room(self._name.room).presence is Presence.PRESENT

    async def _listen_forever(self) -> None:
        while True:
            await self._service.hub.until(self._is_in_room)
            with suppress(ConnectionError):  # the carrier has been lost meanwhile
                await self._listen()
            await asyncio.sleep(PAUSE_S)

    async def _listen(self) -> None:
        """Take the tickets of one stream until it ends, and then wait before the next one."""
        service = self._service
        name = self._name
        is_over = asyncio.Event()
        loan = msgspec.to_builtins(Loan(name.host, name.port))
        call = service.shell.relays.open(name.room, SERVE, CallKind.SOURCE, loan)

        # Any event but items ends the stream. None means that the carrier is lost.
        def on_event(event: MuxrpcEvent | None) -> None:
            if isinstance(event, ItemsReceived):
                for item in event.items:
                    self._take(item, call.carrier)
                return
            if isinstance(event, CallEnded):
                log.info("name-not-served", name=name.host, words=quoted(event.error))
            is_over.set()

        call.on_event = on_event
        try:
            await is_over.wait()
        finally:
            self.is_reachable = False
            call.drop()
        # If the connection is still there, the room has refused, and asking again at once would not
        # help. After a lost connection there is no need to wait.
        await wait_at_most(RETRY_S, service.hub.until(lambda: call.carrier.is_lost))

    def _take(self, item: bytes, carrier: Link) -> None:
        """Handle an item of the stream: first ``SERVING``, then tickets.

        A ticket beyond ``DIALS_MAX`` is dropped.
        """
        if item == SERVING:
            self.is_reachable = True
        elif self.is_reachable and len(self._dials) < DIALS_MAX:
            task = start_job("lent-name-dial", self._dial(item, carrier))
            self._dials.add(task)
            task.add_done_callback(self._dials.discard)

    async def _dial(self, item: bytes, carrier: Link) -> None:
        """Dial the room with a ticket's secret, and pass the socket on.

        A failure is only logged.
        """
        with ExitStack() as unless_accepted:
            try:
                ticket = msgspec.json.decode(item, type=Ticket)
                targets = await self._service.route.find(*self._room_host_and_port(carrier))
                sock = unless_accepted.enter_context(await open_any(targets))
                await asyncio.get_running_loop().sock_sendall(sock, ticket.secret)
            except (OSError, ValueError, RecursionError, ApiError) as error:
                log.info("ticket-not-used", name=self._name.host, words=quoted(error))
                return
            self.accept(sock, ticket.ip)
            unless_accepted.pop_all()  # the socket belongs to ``accept``, and must stay open

    def _room_host_and_port(self, carrier: Link) -> tuple[str, int]:
        """Return the host and port at which this peer dials the room.

        A ticket names no address, so the room cannot direct this peer anywhere else.
        """
        address = parse_net_address(self._service.rooms.find(self._name.room).address)
        # The carrier's other end is where the room listens only if this peer dialled it directly.
        # If the room dialled (not ``is_client``), that end has a temporary outgoing port. With a
        # proxy, it is the proxy itself. In both cases the saved address is used.
        is_direct = carrier.is_client and self._service.route.proxy_for(address.host) is None
        if is_direct and carrier.host:  # the carrier's IP needs no look-up, and is known to work
            return carrier.host, carrier.transport.get_extra_info("peername")[1]
        return address.host, address.port
