"""The muxrpc methods of a room. Specs: ssb-room, Rooms 2, SSB HTTP Authentication.

``room.createInvite`` and ``room.storeLink`` are Lichen's own; ``room.metadata`` lists their
features for those who may call them. So is ``room.openDoors``, which a peer simply tries.
``feed.lent_names`` describes two more.
"""

import time
from collections.abc import Callable
from typing import TYPE_CHECKING, Any, NamedTuple

import msgspec

from lichen.feed import lent_names, short_links
from lichen.feed.refs import is_feed_id
from lichen.gossip.exchange.ping import PingCall
from lichen.gossip.payloads import first_option
from lichen.node.errors import ApiError
from lichen.node.net.tunnels import TOO_SLOW, End
from lichen.rooms import limits
from lichen.rooms.policy import Mode
from lichen.rooms.relay.visitor import Visitor
from lichen.wire.events import CallKind, CallReceived, EndCall
from lichen.words import N_

if TYPE_CHECKING:
    from lichen.rooms.relay.room import Room


class Method(NamedTuple):
    """A method. ``serve`` opens its stream or returns its answer, possibly as a coroutine."""

    type: str
    """As the manifest names it."""
    serve: "Callable[[Room, Visitor, CallReceived], object]"
    is_costly: bool = False

    @property
    def kind(self) -> CallKind:
        """Return the kind of call on the wire."""
        return CallKind.ASYNC if self.type == "sync" else CallKind(self.type)


def now_ms() -> int:
    """Return the wall-clock time in milliseconds, as pings carry it."""
    return int(time.time() * 1000)


def _texts(event: CallReceived, count: int) -> list[str]:
    try:
        texts = msgspec.json.decode(event.args, type=list[str])
    except msgspec.MsgspecError, ValueError:
        texts = []
    if len(texts) != count:
        raise ApiError("usage", N_("expected {count} strings as arguments", count=count))
    return texts


def _manifest(*_call: object) -> object:
    manifest: dict[str, Any] = {}
    for name, method in METHODS.items():
        (manifest.setdefault(name[0], {}) if name[1:] else manifest)[name[-1]] = method.type
    return manifest


def _metadata(room: "Room", visitor: Visitor, _event: CallReceived) -> object:
    room.review(visitor.id)
    policy = room.db.settings.policy
    features = ["tunnel", "room2", "httpAuth", "httpInvite"]
    if policy.mode is Mode.OPEN:
        features.append("room1")
    if policy.mode is not Mode.RESTRICTED:
        features.append("alias")
    if policy.may_invite(room.db.members.role(visitor.id)):
        features += ["createInvite", short_links.FEATURE]
    if room.forwarder.is_lending:
        features.append(lent_names.FEATURE)
    return {"name": room.db.settings.name, "membership": visitor.is_member, "features": features}


def _is_room(room: "Room", *_call: object) -> object:
    return {"name": room.db.settings.name, "description": room.db.settings.policy.description}


def _use_open_code(room: "Room", *_call: object) -> bool:
    if room.db.settings.policy.mode is not Mode.OPEN:
        raise ApiError("refused", N_("this room is not open: ask a member for an invite"))
    return True


def _announce(room: "Room", visitor: Visitor, event: CallReceived) -> bool:
    room.attendants.announce(visitor, is_here=event.name[-1] == "announce")
    return True


def _subscribe(room: "Room", visitor: Visitor, event: CallReceived) -> None:
    room.attendants.subscribe(visitor, event)


def _connect(room: "Room", visitor: Visitor, event: CallReceived) -> None:
    feed = first_option(event.args).get("target")
    if not is_feed_id(feed):
        raise ApiError("usage", N_("the target is not a feed id"))
    target = room.visitors.get(feed)
    if target is None or target is visitor or not target.is_member or target.has_left:
        raise ApiError("unreachable", N_("could not connect to: {feed}", feed=feed))
    if target.is_full:
        visitor.perform(EndCall(event.call, TOO_SLOW))
    elif _has_too_many(visitor, target, room.db.settings.policy.tunnels):
        visitor.perform(EndCall(event.call, "too many tunnels"))
    else:
        # The origin is taken from the handshake, not from the call.
        options = {"portal": room.site.id, "target": target.id, "origin": visitor.id}
        call = target.call("tunnel.connect", CallKind.DUPLEX, options)
        room.tunnels.join(End(visitor, event.call), End(target, call))


def _has_too_many(origin: Visitor, target: Visitor, tunnels_max: int) -> bool:
    called = [end.other.party for end in origin.ends.values() if end.call < 0]
    if len(called) >= tunnels_max or called.count(target) >= limits.PAIR_TUNNELS_MAX:
        return True
    if origin.is_member:
        return False
    strangers = sum(not end.other.party.is_member for end in target.ends.values())
    return strangers >= limits.STRANGER_TUNNELS_MAX


def _ping(_room: "Room", visitor: Visitor, event: CallReceived) -> None:
    if visitor.ball is not None:
        visitor.perform(EndCall(visitor.ball.call))
    visitor.ball = PingCall(event.call, first_option(event.args).get("timeout"))
    visitor.serves_at = None


async def _register_alias(room: "Room", visitor: Visitor, event: CallReceived) -> str:
    name, signature = _texts(event, 2)
    await room.db.write(room.db.aliases.register, name, visitor.id, signature)
    return f"{room.site.url}/{name}"


async def _revoke_alias(room: "Room", visitor: Visitor, event: CallReceived) -> bool:
    await room.db.write(room.db.aliases.revoke, _texts(event, 1)[0], visitor.id)
    return True


def _list_aliases(room: "Room", visitor: Visitor, event: CallReceived) -> list[str]:
    (feed,) = _texts(event, 1)
    if not visitor.is_member or not is_feed_id(feed):
        return []
    return [alias.name for alias in room.db.aliases.all(feed) if room.db.aliases.find(alias.name)]


async def _create_invite(room: "Room", visitor: Visitor, _event: CallReceived) -> str:
    return room.site.invite_link(await room.db.write(room.db.invites.create, visitor.id))


async def _store_link(room: "Room", visitor: Visitor, event: CallReceived) -> str:
    try:
        key, box, days = msgspec.json.decode(event.args, type=tuple[str, str, int])
    except msgspec.MsgspecError, ValueError:
        key = ""
        box = ""
        days = 0
    await room.db.write(room.db.links.store, visitor.id, key, box, days)
    return room.site.url


def _open_helpers(_room: "Room", visitor: Visitor, event: CallReceived) -> bool:
    if len(event.args) > limits.HELPER_PROOFS_BYTES_MAX:
        return False
    proofs = first_option(event.args).items()
    visitor.helper_proofs = {
        tag: proof for tag, proof in proofs if is_feed_id(tag) and isinstance(proof, str)
    }
    return True


async def _borrow_name(room: "Room", visitor: Visitor, event: CallReceived) -> object:
    return msgspec.to_builtins(await room.forwarder.lend(_texts(event, 1)[0], visitor.id))


def _serve_name(room: "Room", visitor: Visitor, event: CallReceived) -> None:
    try:
        (loan,) = msgspec.json.decode(event.args, type=tuple[lent_names.Loan])
    except (msgspec.MsgspecError, ValueError, RecursionError) as error:
        raise ApiError("usage", lent_names.Refusal.INVALID) from error
    room.forwarder.serve(loan, visitor, event.call)


def _send_solution(room: "Room", visitor: Visitor, event: CallReceived) -> bool:
    return visitor.is_member and room.challenges.solve(visitor.id, *_texts(event, 3))


async def _sign_out(room: "Room", visitor: Visitor, _event: CallReceived) -> bool:
    room.challenges.withdraw(visitor.id)
    await room.db.write(room.db.sessions.end_all, visitor.id)
    return True


METHODS: dict[tuple[str, ...], Method] = {
    ("manifest",): Method("sync", _manifest),
    ("whoami",): Method("sync", lambda room, *_call: {"id": room.site.id}),
    ("gossip", "ping"): Method("duplex", _ping),
    ("invite", "use"): Method("async", _use_open_code),
    ("tunnel", "isRoom"): Method("async", _is_room),
    ("tunnel", "ping"): Method("sync", lambda *_call: now_ms()),
    ("tunnel", "announce"): Method("sync", _announce, is_costly=True),
    ("tunnel", "leave"): Method("sync", _announce),
    ("tunnel", "endpoints"): Method("source", _subscribe, is_costly=True),
    ("tunnel", "connect"): Method("duplex", _connect, is_costly=True),
    ("room", "metadata"): Method("async", _metadata, is_costly=True),
    ("room", "attendants"): Method("source", _subscribe, is_costly=True),
    ("room", "registerAlias"): Method("async", _register_alias, is_costly=True),
    ("room", "revokeAlias"): Method("async", _revoke_alias, is_costly=True),
    ("room", "listAliases"): Method("async", _list_aliases, is_costly=True),
    ("room", "createInvite"): Method("async", _create_invite, is_costly=True),
    ("room", "storeLink"): Method("async", _store_link, is_costly=True),
    ("room", "openDoors"): Method("async", _open_helpers, is_costly=True),
    lent_names.BORROW: Method("async", _borrow_name, is_costly=True),
    lent_names.SERVE: Method("source", _serve_name, is_costly=True),
    ("httpAuth", "sendSolution"): Method("async", _send_solution, is_costly=True),
    ("httpAuth", "invalidateAllSolutions"): Method("async", _sign_out, is_costly=True),
}
