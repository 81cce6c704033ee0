"""The git repositories whose owner moves, and handing them to the new key before it is in use.

A hand-over is final, so the new key is on disk before the first one is signed. If the move is then
interrupted, the next one takes that key.
"""

import asyncio
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING

import msgspec
from msgspec.structs import replace

from lichen.api.client import OfflineClient
from lichen.features.recovery import move_texts as texts
from lichen.features.recovery.api.move import MoveRepository
from lichen.features.recovery.move_circles import DELIVERY_S_MAX, delivered, may_publish
from lichen.feed.canonical import JsonValue
from lichen.feed.identity import Identity, encode_secret_file, parse_secret_file
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import is_feed_id
from lichen.node.errors import ApiError, store_errors
from lichen.node.tasks import wait_at_most
from lichen.store.errors import writing
from lichen.system.files import flush_folder, new_file, remove_file

if TYPE_CHECKING:
    from lichen.node.runtime.service import Service

NEXT_SECRET = "secret.next"  # noqa: S105 (a file name)
"""The key of a move that has handed repositories over, and is not finished."""
LISTED_MAX = 1_000


class _Listed(msgspec.Struct, frozen=True):
    """The part of ``git.list`` that a move needs."""

    id: MsgId
    name: str
    recps: list[str]


async def owned(service: "Service", old: FeedId, *, is_cut: bool) -> list[MoveRepository]:
    """Return the repositories that ``old`` owns, or has handed over in an interrupted move.

    A disowned message may be a thief's list, so nothing is offered if the feed ``is_cut``.
    """
    can_sign = old == service.keyring.id and may_publish(service) and not is_cut

    def is_open_group(reader: str) -> bool:
        # Fixed readers cannot include the new key, and a group that was left takes no message.
        group = None if is_feed_id(reader) else service.groups.get(reader)
        return group is not None and not group.is_left

    found = [
        MoveRepository(
            each.id,
            each.name,
            is_offered=can_sign and all(map(is_open_group, each.recps)),
            is_in_circle=not all(map(is_feed_id, each.recps)),
        )
        for each in await _owned_by(service, old)
    ]
    pending = await asyncio.to_thread(_read_next, service) if old == service.keyring.id else None
    return found + [
        MoveRepository(each.id, each.name, is_in_circle=bool(each.recps), is_handed_over=True)
        for each in (await _owned_by(service, pending.id) if pending else ())
    ]


async def _owned_by(service: "Service", owner: FeedId) -> list[_Listed]:
    request: JsonValue = {"owner": owner, "limit": LISTED_MAX}
    found = [each async for each in OfflineClient(service).source("git.list", request)]
    return msgspec.convert(found, list[_Listed])


def due_hand_overs(
    repositories: Sequence[MoveRepository], chosen: Sequence[str], *, has_claim: bool
) -> list[str]:
    """Return the chosen ones that have not happened. Raises ApiError if one is not offered."""
    done = {each.id for each in repositories if each.is_handed_over}
    offered = {each.id for each in repositories if each.is_offered}
    due = [key for key in dict.fromkeys(chosen) if key not in done]
    if not offered.issuperset(due):
        raise ApiError("refused", texts.NOT_OFFERED, texts.LOOK_AGAIN)
    if due and not has_claim:
        raise ApiError("refused", texts.NEEDS_CLAIM)
    return due


async def interrupted_key(
    service: "Service", repositories: Sequence[MoveRepository]
) -> Identity | None:
    """Return the key that owns repositories since an interrupted move, if there is one."""
    is_needed = any(each.is_handed_over for each in repositories)
    return await asyncio.to_thread(_read_next, service) if is_needed else None


async def hand_over_repositories(
    service: "Service", repositories: Sequence[MoveRepository], due: Sequence[str], new: Identity
) -> list[MoveRepository]:
    """Publish the hand-overs; return the repositories after them. Raises ApiError."""
    if due and not any(each.is_handed_over for each in repositories):
        with store_errors():
            await asyncio.to_thread(_write_next, _path(service), new)
    names = {str(each.id): each.name for each in repositories}
    for key in due:
        request: JsonValue = {"repo": key, "to": new.id, "leave": True, "anyway": True}
        try:
            await OfflineClient(service).call("git.handOver", request)
        except ApiError as error:
            raise texts.not_moved(names[key] or key, error) from error
    if due:
        await wait_at_most(DELIVERY_S_MAX, delivered(service))
    return [
        replace(each, is_offered=False, is_handed_over=each.is_handed_over or each.id in due)
        for each in repositories
    ]


def forget_next(service: "Service") -> None:
    """Remove the saved key, once the change of identity is committed."""
    with suppress(OSError):  # ``_read_next`` ignores a key that has been used
        remove_file(_path(service))


def _path(service: "Service") -> Path:
    return service.home.directory / NEXT_SECRET


def _read_next(service: "Service") -> Identity | None:
    with suppress(FileNotFoundError, ValueError):
        found = parse_secret_file(_path(service).read_text())
        return None if found.id in service.keyring.own_ids else found
    return None


def _write_next(path: Path, new: Identity) -> None:
    with writing():
        remove_file(path)
        with new_file(path, 0o400) as file:
            file.write(encode_secret_file(new).encode())
        flush_folder(path.parent)
