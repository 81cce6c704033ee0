"""Moving to a new identity: the preview, and the step that publishes exactly that.

After a fork, a theft or the loss of the key, the owner continues with another identity. That
publishes again the old one's *entries*: its latest profile, follows, blocks and private notes
(``move_entries.py``). It can also publish a *claim*, which names the old identity, so that friends
can accept the move. What cannot be taken over is listed as *tasks*.

There are two cases:

- The old key is the peer's. ``_change_key`` makes the new identity's first messages, and saves them
  as a *plan* together with the new key. The peer restarts, and publishes the plan as it opens.
- The old key is *lost*. The present identity is the new one, and fetches the old feed from other
  peers. ``_take_over`` publishes the public entries that it has not decided itself.

A move cannot be undone, so it must do what the owner saw: it computes the preview again, and
compares the digests. After a theft, the owner *disowns* the old feed's messages after a time
(``as_of_ms``). Circles and git repositories are *handed over* before the key changes, because only
the old key can sign that. ``service/move.py`` offers these functions as API methods.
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
"""The setting with the last ``MoveResult``, and the name of the lock that a move holds."""
_PURPOSE = b"lichen key for the last move"
"""The label with which the key that encrypts ``RESULT`` is derived from the identity."""
_DROPPED_SETTINGS = (
    friend_links.SETTING,
    own_requests.SETTING,
    pending_circles.SETTING,
    predecessor.SETTING,
    receipts.SETTING,
    receipts.COMPARED,
    move_state.LOST,
    "web_backup",
)
"""The settings that are true only of the old identity, and that a move deletes."""
_MIRROR = "mirror.choices"
"""The setting of the app ``mirror``, which can publish a list of feeds each day."""
_LATE_POSITION = FeedState(9_999_999, msg_id_from_bytes(bytes(32)))
"""A position in a feed at which a message is at least as long as at any real one."""


async def preview_move(service: "Service", request: PreviewMove | Move) -> MovePreview:
    """Return what a move would take over, and start to fetch a lost feed. Raises ApiError."""
    refuse_retired(service.home)
    context = service.context
    keyring = service.keyring
    log = service.store.log
    old_id = _seek_lost_feed(service, request.lost) if request.lost else keyring.id
    # Only messages with verified signatures count. Of an identity that the owner has moved from
    # before, the messages after that move are not the owner's.
    last_sequence = min(log.audited(old_id), keyring.earlier.get(old_id, log.received(old_id)))
    if request.sequence is not None:
        last_sequence = min(last_sequence, request.sequence)
    until_ms = math.inf if request.as_of_ms is None else request.as_of_ms
    new_decisions = Decisions(keyring.id)
    with store_errors():
        old_decisions = await asyncio.to_thread(
            Decisions(old_id).read, context, last_sequence, until_ms
        )
        if old_id != keyring.id:
            await asyncio.to_thread(new_decisions.read, context, log.received(keyring.id))
        # Circles and ties are read from the views, so wait until those have the newest messages.
        await service.peer_for("").private.folded()
        await context.folded()
        ignored_count = log.audited(old_id) - old_decisions.sequence
        circles = await stewarded(service, old_id, is_cut=_is_cut(request, ignored_count))
        ties = await service.feed_limit.ties_of(old_id)
        owned_repositories = []
        has_repositories = any(tie.kind == "repository" for tie in ties)
        # Git hosting needs a shell. A repository that an interrupted move has handed over is no
        # tie, unless the old identity created it or pushed to it.
        if HAS_SHELL and (has_repositories or await repositories.has_next_key(service)):
            owned_repositories = await repositories.owned(
                service, old_id, is_cut=_is_cut(request, ignored_count)
            )
    own_ids = (old_id, keyring.id, *keyring.earlier)
    entries = [
        entry
        for (topic, subject), entry in reversed(old_decisions.entries.items())
        if entry  # None if it was taken back
        if (topic, subject) not in new_decisions.entries
        if topic != "contact" or entry.subject not in own_ids  # no follow or block of oneself
    ]
    # A tie is something in an app that depends on the old feed, such as a circle or a repository.
    tasks = [MoveTask(tie.kind, str(tie.label), tie.name, tie.path, tie.people) for tie in ties]
    return MovePreview(
        old_id,
        is_lost=old_id != keyring.id,
        is_guarded=service.shell.is_guarded and service.store.pause is None,
        is_claimed=await _is_claimed(service, old_id),
        sequence=old_decisions.sequence,
        at_ms=old_decisions.at_ms,
        ignored=ignored_count,
        digest=digest_of([old_id, *(entry.content_for(old_id) for entry in entries)]),
        entries=entries,
        tasks=[*tasks, *_own_tasks(service, old_decisions)],
        circles=circles,
        hosting=_hosting(service) if old_id == keyring.id else None,
        repositories=owned_repositories,
        unsettled=[to_json(sentence.to_json()) for tie in ties for sentence in tie.unsettled],
    )


def _hosting(service: "Service") -> MoveHosting | None:
    """Return the site at which the owner hosts members; None if they are no host."""
    for feature in used_features(service):
        if feature.hosted_site is not None:
            site = feature.hosted_site(service)
            return MoveHosting(site.origin, is_lent=site.is_lent)
    return None


def _is_cut(request: PreviewMove | Move, ignored_count: int) -> bool:
    """Return whether the old feed ends with messages that the owner disowns.

    Without ``as_of_ms``, none is disowned, even if some came after the preview's ``sequence``.
    """
    return request.as_of_ms is not None and ignored_count > 0


def _seek_lost_feed(service: "Service", typed: str) -> FeedId:
    """Return the lost id that the owner has typed, and begin to fetch its feed.

    The id is saved, so that fetching goes on after a restart. Raises ApiError.
    """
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


def _own_tasks(service: "Service", decisions: Decisions) -> Iterator[MoveTask]:
    """Yield the tasks that belong to no app: servers, radio, rooms, devices and programs."""
    for pub, host in decisions.pubs.items():
        if (contact := decisions.entries.get(("contact", pub))) and contact.kind == "follow":
            yield MoveTask("server", str(N_("Server")), host, "/network")
    if decisions.allows_radio:
        yield MoveTask("radio", str(N_("Your messages on air")), "", "/network/radio")
    # The rest is read from this data folder, which says nothing about a lost identity.
    if decisions.feed != service.keyring.id:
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
        # The preview lists the newest first, and they are published in their original order.
        entries = preview.without(request.without)[::-1]
        due_repositories = repositories.due_hand_overs(
            preview.repositories, request.repositories, has_claim=request.claim
        )
        if request.heirs or due_repositories:
            await _check_entries(service, entries)
        # A hand-over of a repository needs the claim, which is public. If the owner must agree to
        # that, they are asked now, and not after the hand-overs, which cannot be taken back.
        if due_repositories:
            service.public_network.require_consent()
        circles = await hand_over_circles(service, preview.circles, request.heirs)
        # The features' last messages with the old key: a host withdraws from posters.
        if not preview.is_lost and may_publish(service):
            for feature in used_features(service):
                if feature.before_move is not None:
                    await feature.before_move(service)
        step = _take_over
        if not preview.is_lost:
            # An interrupted move may have handed repositories to a key already, which must be used.
            new_identity = await repositories.interrupted_key(service, preview.repositories)
            new_identity = new_identity or generate_identity(os.urandom(32))
            owned = await repositories.hand_over_repositories(
                service, preview.repositories, due_repositories, new_identity
            )
            preview = replace(preview, repositories=owned)
            step = partial(_change_key, new_identity)
        # The lock stops a steward's peer from writing a circle's minutes during this step. The
        # new identity decrypts old messages only up to a saved sequence, and could not read them.
        async with service.peer_for("").circles.lock:
            with store_errors():
                return await step(service, request, replace(preview, circles=circles), entries)


async def _check_entries(service: "Service", entries: list[MoveEntry]) -> None:
    """Raise ApiError if an entry would stop the move, before anything is handed over.

    The new key is not chosen yet, so a throwaway one signs the trial messages.
    """
    trial = generate_identity(os.urandom(32))
    contents = {entry.id: entry.content_for(trial.id) for entry in entries}
    await asyncio.to_thread(
        _seal_contents, service.format, trial, contents, int(time.time() * 1000)
    )


async def _change_key(
    new: Identity, service: "Service", request: Move, preview: MovePreview, entries: list[MoveEntry]
) -> MoveResult:
    """Save the key ``new`` with the plan of its first messages, and restart. Raises ApiError."""
    keyring = service.keyring
    local = service.store.local
    now_ms = float(int(time.time() * 1000))
    # The old key signs the claim even if it is left out, since it can sign nothing later.
    claim = encode_move(keyring.identity, new.id)
    result = MoveResult(
        old=keyring.id,
        new=new.id,
        at_ms=now_ms,
        is_claimed=request.claim,
        claim=claim,
        tasks=preview.tasks,
        circles=preview.circles,
        repositories=preview.repositories,
    )
    is_cut = _is_cut(request, preview.ignored)
    # The new identity keeps the old key, to decrypt. Of the old feed, it opens the messages up to
    # this one: normally all, including the hand-overs that followed the preview.
    last_sequence = preview.sequence if is_cut else service.store.log.received(keyring.id)
    key_settings = earlier_keys.earlier_settings(keyring, new, last_sequence)
    contents = {"claim": claim} if request.claim else {}
    contents |= {entry.id: entry.content_for(new.id) for entry in entries}
    # Facts are private notes to oneself. The old keys are one too, so that the new key alone,
    # without a backup, brings back the old private messages.
    facts = [(earlier_keys.KIND, "", key_settings[earlier_keys.SETTING]), _acceptance(result)]
    for kind, name, value in facts:
        contents[kind] = {**encode_fact(kind, name, value), "recps": [new.id]}
    if not all(content.get("recps") for content in contents.values()):  # some are public
        service.public_network.require_consent()
    sealed = await asyncio.to_thread(_seal_contents, service.format, new, contents, now_ms)
    # An alias in a room belongs to the old id.
    joined_rooms = [replace(room, aliases={}) for room in service.rooms.joined.values()]
    settings: dict[str, JsonValue] = {
        **dict.fromkeys(_DROPPED_SETTINGS),
        **key_settings,
        rooms.SETTING: to_json(joined_rooms),
        move_state.PLAN: to_json(Plan(new.id, now_ms, sealed)),
        RESULT: _seal_result(result, new),
    }
    private_name = service.peer_for("").asked_names().get(keyring.id)
    # The owner may have given their name only in their circles, and then no entry has it.
    if private_name and not service.public_network.is_on():
        settings[UNSIGNED_NAME] = {new.id: private_name}
    # Go on serving the old feed, whose last messages may not have reached anybody yet.
    if may_publish(service):
        settings[move_state.OFFERED] = [keyring.id, *move_state.offered_feeds(service.context)]
    # The mirror's list was not in the preview, so the new identity must not publish it by itself.
    if isinstance(mirror := local.setting(_MIRROR), dict):
        settings[_MIRROR] = {**mirror, "is_daily": False}
    await hand_over(service, new, is_new=True, settings=settings)
    repositories.forget_next(service)
    return result


def _acceptance(result: MoveResult) -> tuple[str, str, JsonValue]:
    """Return the fact by which the owner's pages know the old identity as their own.

    It is the kind, name and value of the note that accepts this move.
    """
    return MOVE_FACT, f"{result.old} {result.new}", {"state": "accepted"}


def _seal_contents(
    feed_format: FeedFormat, new: Identity, contents: dict[str, Content], now_ms: float
) -> list[str]:
    """Return the JSON texts to sign, with the private ones encrypted. Raises ApiError.

    Each is signed on trial, since the peer does not open while its plan cannot be published. The
    keys of ``contents`` only name an entry in the error.
    """
    sealed = []
    for name, content in contents.items():
        try:
            plain = encode_compact(without_empty_objects(content)).encode()
            text = seal_content(plain, new.id, os.urandom(SEAL_BYTES))
            # Later messages of one millisecond get a fraction in their timestamp, which is longer.
            feed_format.create(text, new, _LATE_POSITION, now_ms + 0.001)
        except ContentError as error:
            message = N_("The entry {name} cannot be published again.", name=name)
            raise ApiError("invalid", message, N_("Leave it out.")) from error
        sealed.append(text.decode())
    return sealed


async def _take_over(
    service: "Service", request: Move, preview: MovePreview, entries: list[MoveEntry]
) -> MoveResult:
    """Publish the entries of a lost identity with the present key. Raises ApiError."""
    if not preview.sequence:
        raise ApiError("not-found", texts.NOT_HERE, texts.HOW_TO_FETCH)
    own_id = service.keyring.id
    old_id = preview.old
    result = saved_move(service.context)
    # The owner repeats this step if more of the old feed arrives, and it is still the same move.
    if result is None or result.old != old_id:
        result = MoveResult(
            old=old_id,
            new=own_id,
            at_ms=time.time() * 1000,
            is_claimed=False,
            claim=encode_move(old_id, own_id),  # unsigned, since the old key is lost
            tasks=preview.tasks,
        )
    result = replace(result, circles=preview.circles, repositories=preview.repositories)
    claims = [result.claim] if request.claim and not preview.is_claimed else []
    await service.publish([*claims, *(entry.content_for(own_id) for entry in entries)])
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
    with suppress(CryptoError, ValueError):  # no move is saved, or one of another identity
        plain = box_for(context.keyring.identity, _PURPOSE).decrypt(b64decode(str(saved)))
        return msgspec.json.decode(plain, type=MoveResult)
    return None


async def last_move(service: "Service") -> MoveResult | None:
    """Return the move that led to this identity, if any. Raises ApiError.

    ``is_claimed`` is read afresh, since the claim can be published or withdrawn later.
    """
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


async def _is_claimed(service: "Service", old_id: FeedId) -> bool:
    """Return whether the present identity has a published claim to succeed ``old_id``."""
    peer = service.peer_for("")
    with store_errors():
        await peer.folded()
        network = await asyncio.to_thread(network_of, peer, peer.id)
        old_successions = await asyncio.to_thread(
            successions, service.store, network, [old_id], with_new=peer.id
        )
    # An accepted move is listed without a ``key`` if its claim was left out or withdrawn.
    return any(
        claim.key and claim.new == peer.id
        for succession in old_successions
        for claim in succession.claims
    )
