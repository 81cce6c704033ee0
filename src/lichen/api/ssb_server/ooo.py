"""Fetches one message without its feed ("out of order") from connected peers that run ssb-ooo.

The message is verified and returned, but not stored. This peer does not answer such requests.
"""

import asyncio
import time
from contextlib import ExitStack, suppress

import msgspec

from lichen.api.call import OwnCall
from lichen.api.methods import find_message
from lichen.api.ssb_server.calls import POLL_S_MAX, arguments, parse_count
from lichen.feed.message import FeedId, Message, MsgId, Rejected
from lichen.feed.refs import is_msg_id
from lichen.node.errors import ApiError, ServerError
from lichen.node.interface.app import Encoded, Item
from lichen.node.net.relays import RelayedCall
from lichen.node.net.runs import encode_for_program
from lichen.node.runtime.service import Service
from lichen.people.network import BLOCKS
from lichen.wire.events import BodyType, CallKind, ItemsReceived, MuxrpcEvent, SendItems
from lichen.words import N_

TIMEOUT_MS = 5_000
"""The default timeout, as in ssb-ooo."""
ITEMS_MAX = 100
"""Items read from one peer for one request; they include that peer's own requests."""

_decode_answers = msgspec.json.Decoder(dict[str, msgspec.Raw]).decode


async def get(call: OwnCall) -> Item:
    """Return a message from the log or from a peer: ``id``, or ``{id, timeout}`` in ms."""
    service = call.service
    (key,) = arguments(call, "id")
    timeout_ms = parse_count("timeout", call.options().get("timeout"), TIMEOUT_MS)
    if is_msg_id(key) and service.listeners is not None:
        try:
            async with asyncio.timeout(timeout_ms / 1000 or None):
                message = await _fetch(service, key)
        except TimeoutError:
            error = ApiError("not-found", N_("The message {id} is not available here.", id=key))
            server_text = f"ooo.get: took more than timeout:{timeout_ms}"
            raise ServerError(error, "Error", server_text) from None
        if message is not None:
            parts = (key.encode(), message.data, time.time() * 1000)
            return Encoded(b'{"key":"%b","value":%b,"timestamp":%d,"ooo":true}' % parts)
    encoded = encode_for_program(service.store.log, find_message(call, key))
    return Encoded(encoded[:-1] + b',"ooo":true}')


async def _fetch(service: Service, key: MsgId) -> Message | None:
    """Ask every peer that is or gets connected; return None once the log has the message."""
    answer: asyncio.Future[Message] = asyncio.get_running_loop().create_future()
    asked_peers: set[FeedId] = set()
    with ExitStack() as calls:
        while service.store.log.get(key) is None:
            for peer in {
                exchange.peer for exchange in service.shell.core.exchanges()
            } - asked_peers:
                asked_peers.add(peer)
                with suppress(ConnectionError):
                    calls.callback(_ask(service, peer, key, answer).drop)
            await asyncio.wait([answer], timeout=POLL_S_MAX)
            if answer.done():
                return answer.result()
    return None


def _ask(
    service: Service, peer: FeedId, key: MsgId, answer: asyncio.Future[Message]
) -> RelayedCall:
    call = service.shell.relays.open(peer, ("ooo", "stream"), CallKind.DUPLEX)
    items_left = ITEMS_MAX

    def receive(event: MuxrpcEvent | None) -> None:
        nonlocal items_left
        for item in event.items[:items_left] if isinstance(event, ItemsReceived) else ():
            items_left -= 1
            if not answer.done() and (message := parse_answer(service, key, item)):
                answer.set_result(message)

    call.on_event = receive
    call.send(SendItems(call.number, BodyType.JSON, (msgspec.json.encode({key: -1}),)))
    return call


def parse_answer(service: Service, key: MsgId, item: bytes) -> Message | None:
    """Return the message in an item, if it has the id, is signed, and its author is not blocked."""
    try:
        chained = service.format.chain_text(bytes(_decode_answers(item)[key]))
    except ValueError, KeyError, RecursionError:
        return None
    if isinstance(chained, Rejected) or chained.key != key:
        return None
    message = service.format.verify(chained)
    is_blocked = service.peer_for("").relation(chained.author) == BLOCKS
    return None if isinstance(message, Rejected) or is_blocked else message
