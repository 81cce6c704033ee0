"""Moving to a new identity: the preview, and the step that publishes exactly that.

With the old key, a new one is made and the peer restarts with it. Without the old key, the present
identity is the new one, and takes over what it has not decided itself.
"""

import asyncio
import math
import os
import time
from base64 import b64decode, b64encode
from collections.abc import Iterator
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING

import msgspec
from msgspec.structs import replace
from nacl.exceptions import CryptoError

from lichen.features.invites import friend_links, own_requests
from lichen.features.recovery import move_repositories as repositories
from lichen.features.recovery import move_texts as texts
from lichen.features.recovery.api.move import (
    Move,
    MoveEntry,
    MoveHosting,
    MovePreview,
    MoveResult,
    MoveTask,
    PreviewMove,
)
from lichen.features.recovery.handover import hand_over
from lichen.features.recovery.move_circles import hand_over_circles, may_publish, stewarded
from lichen.features.recovery.move_entries import Content, Decisions, encode_fact
from lichen.feed.canonical import JsonValue, encode_compact
from lichen.feed.empty_objects import without_empty_objects
from lichen.feed.formats import ContentError, FeedFormat
from lichen.feed.formats.sealing import SEAL_BYTES, seal_content
from lichen.feed.identity import Identity, generate_identity
from lichen.feed.message import FeedId, FeedState
from lichen.feed.moves import encode_move
from lichen.feed.pasted import clean_pasted, feed_in
from lichen.feed.refs import is_feed_id, msg_id_from_bytes
from lichen.node.errors import ApiError, store_errors
from lichen.node.interface.page import digest_of
from lichen.node.interface.paths import segment_of
from lichen.node.interface.processes import HAS_SHELL
from lichen.node.invites import pending_circles, rooms
from lichen.node.migration import predecessor
from lichen.node.recovery import earlier_keys, move_state
from lichen.node.recovery.move_state import Plan
from lichen.node.runtime import receipts
from lichen.node.runtime.context import UNSIGNED_NAME, Context
from lichen.node.runtime.feature import used_features
from lichen.node.runtime.home import refuse_retired
from lichen.node.runtime.keyring import box_for
from lichen.node.values import to_json
from lichen.people.moves import successions
from lichen.people.network import MOVE_FACT, network_of
from lichen.words import N_

if TYPE_CHECKING:
    from lichen.node.runtime.service import Service

RESULT = "move"
"""The setting with the last move, and the name of the lock that a move holds."""
_PURPOSE = b"lichen key for the last move"
_DROPPED = (
    friend_links.SETTING,
    own_requests.SETTING,
    pending_circles.SETTING,
    predecessor.SETTING,
    receipts.SETTING,
    receipts.COMPARED,
    move_state.LOST,
    "web_backup",
)
"""The settings that are true only of the old identity."""
_MIRROR = "mirror.choices"
_LATE_PLACE = FeedState(9_999_999, msg_id_from_bytes(bytes(32)))
"""A place in a feed at which a message is at least as long as at any real one."""


async def preview_move(service: "Service", request: PreviewMove | Move) -> MovePreview:
    """Return what a move would take over, and start to fetch a lost feed. Raises ApiError."""
    refuse_retired(service.home)
    context = service.context
    keyring = service.keyring
    log = service.store.log
    old = _seek(service, request.lost) if request.lost else keyring.id
    last = min(log.audited(old), keyring.earlier.get(old, log.received(old)))
    last = last if request.sequence is None else min(last, request.sequence)
    until_ms = math.inf if request.as_of_ms is None else request.as_of_ms
    own = Decisions(keyring.id)
    with store_errors():
        state = await asyncio.to_thread(Decisions(old).read, context, last, until_ms)
        if old != keyring.id:
            await asyncio.to_thread(own.read, context, log.received(keyring.id))
        await service.peer_for("").private.folded()
        await context.folded()
        ignored = log.audited(old) - state.sequence
        circles = await stewarded(service, old, is_cut=_is_cut(request, ignored))
        ties = await service.feed_limit.ties_of(old)
        owned = []
        if HAS_SHELL and any(tie.kind == "repository" for tie in ties):
            owned = await repositories.owned(service, old, is_cut=_is_cut(request, ignored))
    entries = [
        entry
        for key, entry in reversed(state.entries.items())
        if entry and key not in own.entries
        if key[0] != "contact" or entry.subject not in (old, keyring.id, *keyring.earlier)
    ]
    tasks = [MoveTask(tie.kind, str(tie.label), tie.name, tie.path, tie.people) for tie in ties]
    return MovePreview(
        old,
        is_lost=old != keyring.id,
        is_guarded=service.shell.is_guarded and service.store.pause is None,
        is_claimed=await _is_claimed(service, old),
        sequence=state.sequence,
        at_ms=state.at_ms,
        ignored=ignored,
        digest=digest_of([old, *(each.content_for(old) for each in entries)]),
        entries=entries,
        tasks=[*tasks, *_own_tasks(service, state)],
        circles=circles,
        hosting=_hosting(service) if old == keyring.id else None,
        repositories=owned,
        unsettled=[to_json(each.to_json()) for tie in ties for each in tie.unsettled],
    )


def _hosting(service: "Service") -> MoveHosting | None:
    for feature in used_features(service):
        if feature.hosted_site is not None:
            site = feature.hosted_site(service)
            return MoveHosting(site.origin, is_lent=site.is_lent)
    return None


def _is_cut(request: PreviewMove | Move, ignored: int) -> bool:
    """Return whether the old feed ends with messages that the owner disowns."""
    return request.as_of_ms is not None and ignored > 0


def _seek(service: "Service", typed: str) -> FeedId:
    text = clean_pasted(typed)
    lost = feed_in(text) or text
    if not is_feed_id(lost) or lost == service.keyring.id:
        raise ApiError(
            "usage",
            N_("This is not the id of another identity."),
            N_("A friend can copy it from your old profile. It begins with @."),
        )
    if service.store.local.setting(move_state.LOST) != lost:
        service.store.local.set_setting(move_state.LOST, lost)
        move_state.seek_lost_feed(service.context)
    return lost


def _own_tasks(service: "Service", state: Decisions) -> Iterator[MoveTask]:
    """Yield the tasks that belong to no app: servers, radio, rooms, devices and programs."""
    for pub, host in state.pubs.items():
        if (contact := state.entries.get(("contact", pub))) and contact.kind == "follow":
            yield MoveTask("server", str(N_("Server")), host, "/network")
    if state.allows_radio:
        yield MoveTask("radio", str(N_("Your messages on air")), "", "/network/radio")
    if state.feed != service.keyring.id:
        return
    for room in service.rooms.joined.values():
        name = ", ".join([room.name or room.host, *room.aliases.values()])
        yield MoveTask("room", str(N_("Room")), name, f"/network/room/{segment_of(room.id)}")
    for device in service.devices.all():
        yield MoveTask("device", str(N_("Device")), device.name, "/settings/devices")
    if service.settings.ssb_folder or service.store.local.setting("web_script_tokens"):
        name = service.settings.ssb_folder or ""
        yield MoveTask("programs", str(N_("Access for programs")), name, "/settings/data")


async def move(service: "Service", request: Move) -> MoveResult:
    """Do what a preview showed; the peer restarts if the old key is its own. Raises ApiError."""
    async with service.lock(RESULT):
        preview = await preview_move(service, request)
        if preview.digest != request.digest:
            raise ApiError(
                "refused", N_("Something has changed since the preview."), texts.LOOK_AGAIN
            )
        entries = preview.without(request.without)[::-1]
        due = repositories.due_hand_overs(
            preview.repositories, request.repositories, has_claim=request.claim
        )
        if request.heirs or due:
            await _check_entries(service, entries)
        if due:  # for the claim, which would otherwise stop the move after the hand-overs
            service.public_network.require_consent()
        circles = await hand_over_circles(service, preview.circles, request.heirs)
        if not preview.is_lost and may_publish(service):
            for feature in used_features(service):
                if feature.before_move is not None:
                    await feature.before_move(service)
        step = _take_over
        if not preview.is_lost:
            new = await repositories.interrupted_key(service, preview.repositories)
            new = new or generate_identity(os.urandom(32))
            owned = await repositories.hand_over_repositories(
                service, preview.repositories, due, new
            )
            preview = replace(preview, repositories=owned)
            step = partial(_change_key, new)
        # The new identity could not decrypt minutes that were written during this step.
        async with service.peer_for("").circles.lock:
            with store_errors():
                return await step(service, request, replace(preview, circles=circles), entries)


async def _check_entries(service: "Service", entries: list[MoveEntry]) -> None:
    """Raise ApiError if an entry would stop the move, before anything is handed over."""
    trial = generate_identity(os.urandom(32))
    contents = {each.id: each.content_for(trial.id) for each in entries}
    await asyncio.to_thread(_seal, service.format, trial, contents, int(time.time() * 1000))


async def _change_key(
    new: Identity, service: "Service", request: Move, preview: MovePreview, entries: list[MoveEntry]
) -> MoveResult:
    keyring = service.keyring
    local = service.store.local
    now_ms = float(int(time.time() * 1000))
    claim = encode_move(keyring.identity, new.id)
    result = MoveResult(
        keyring.id, new.id, now_ms, request.claim, claim, preview.tasks, preview.circles
    )
    result = replace(result, repositories=preview.repositories)
    is_cut = _is_cut(request, preview.ignored)
    last = preview.sequence if is_cut else service.store.log.received(keyring.id)
    keys = earlier_keys.earlier_settings(keyring, new, last)
    contents = {"claim": claim} if request.claim else {}
    contents |= {each.id: each.content_for(new.id) for each in entries}
    facts = [(earlier_keys.KIND, "", keys[earlier_keys.SETTING]), _acceptance(result)]
    for kind, name, value in facts:
        contents[kind] = {**encode_fact(kind, name, value), "recps": [new.id]}
    if not all(each.get("recps") for each in contents.values()):
        service.public_network.require_consent()
    sealed = await asyncio.to_thread(_seal, service.format, new, contents, now_ms)
    joined = [replace(room, aliases={}) for room in service.rooms.joined.values()]
    settings: dict[str, JsonValue] = {
        **dict.fromkeys(_DROPPED),
        **keys,
        rooms.SETTING: to_json(joined),
        move_state.PLAN: to_json(Plan(new.id, now_ms, sealed)),
        RESULT: _seal_result(result, new),
    }
    private_name = service.peer_for("").asked_names().get(keyring.id)
    if private_name and not service.public_network.is_on():  # no entry has it
        settings[UNSIGNED_NAME] = {new.id: private_name}
    if may_publish(service):
        settings[move_state.OFFERED] = [keyring.id, *move_state.offered_feeds(service.context)]
    if isinstance(mirror := local.setting(_MIRROR), dict):  # its list was not in the preview
        settings[_MIRROR] = {**mirror, "is_daily": False}
    await hand_over(service, new, is_new=True, settings=settings)
    repositories.forget_next(service)
    return result


def _acceptance(result: MoveResult) -> tuple[str, str, JsonValue]:
    """Return the fact by which the owner's pages know the old identity as their own."""
    return MOVE_FACT, f"{result.old} {result.new}", {"state": "accepted"}


def _seal(
    form: FeedFormat, new: Identity, contents: dict[str, Content], now_ms: float
) -> list[str]:
    """Return the texts to sign. Each is tried, since a refused one would keep the peer closed."""
    sealed = []
    for name, content in contents.items():
        try:
            plain = encode_compact(without_empty_objects(content)).encode()
            text = seal_content(plain, new.id, os.urandom(SEAL_BYTES))
            form.create(text, new, _LATE_PLACE, now_ms + 0.001)
        except ContentError as error:
            words = N_("The entry {name} cannot be published again.", name=name)
            raise ApiError("invalid", words, N_("Leave it out.")) from error
        sealed.append(text.decode())
    return sealed


async def _take_over(
    service: "Service", request: Move, preview: MovePreview, entries: list[MoveEntry]
) -> MoveResult:
    if not preview.sequence:
        raise ApiError("not-found", texts.NOT_HERE, texts.HOW_TO_FETCH)
    own = service.keyring.id
    old = preview.old
    result = saved_move(service.context)
    if result is None or result.old != old:
        result = MoveResult(
            old, own, time.time() * 1000, False, encode_move(old, own), preview.tasks
        )
    result = replace(result, circles=preview.circles, repositories=preview.repositories)
    claims = [result.claim] if request.claim and not preview.is_claimed else []
    await service.publish([*claims, *(each.content_for(own) for each in entries)])
    await service.peer_for("").private.facts.set(*_acceptance(result))
    local = service.store.local
    sealed = _seal_result(result, service.keyring.identity)
    local.set_setting(move_state.LOST, None)
    await asyncio.wrap_future(local.set_setting(RESULT, sealed, is_durable=True))
    return replace(result, is_claimed=request.claim or preview.is_claimed)


def _seal_result(result: MoveResult, new: Identity) -> JsonValue:
    """Return the value of ``RESULT``. It is encrypted, since it names private groups."""
    return b64encode(box_for(new, _PURPOSE).encrypt(msgspec.json.encode(result))).decode()


def saved_move(context: Context) -> MoveResult | None:
    """Return the move that led to this identity, if any, as it was saved then."""
    saved = context.store.local.setting(RESULT)
    with suppress(CryptoError, ValueError):  # none, or of another identity
        plain = box_for(context.keyring.identity, _PURPOSE).decrypt(b64decode(str(saved)))
        return msgspec.json.decode(plain, type=MoveResult)
    return None


async def last_move(service: "Service") -> MoveResult | None:
    """Return the move that led to this identity, if any. Raises ApiError."""
    result = saved_move(service.context)
    return result and replace(result, is_claimed=await _is_claimed(service, result.old))


async def publish_claim(service: "Service") -> MoveResult:
    """Publish the claim of the last move, if it was left out or withdrawn. Raises ApiError."""
    async with service.lock(RESULT):
        if (result := await last_move(service)) is None:
            raise ApiError("not-found", N_("This identity does not come from a move."))
        if not result.is_claimed:
            await service.publish([result.claim])
        return replace(result, is_claimed=True)


async def _is_claimed(service: "Service", old: FeedId) -> bool:
    peer = service.peer_for("")
    with store_errors():
        await peer.folded()
        network = await asyncio.to_thread(network_of, peer, peer.id)
        found = await asyncio.to_thread(
            successions, service.store, network, [old], with_new=peer.id
        )
    return any(claim.key and claim.new == peer.id for each in found for claim in each.claims)
