"""The git repositories whose owner moves, and handing them to the new key before it is in use.

Only a repository's owner can change its maintainers, and after a move to a new identity the old key
signs nothing. So ``move.py`` first publishes, with the old key, a *hand-over* that makes the new
key the owner. Git is an app, whose methods are called by name, within this process.

A hand-over is final, so the new key is on disk (``NEXT_SECRET``) before the first one is signed. If
the move is then interrupted, the next one takes that key. Any other would leave the repositories
with an owner whose key nobody has.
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
"""The file with the key of a move that has handed repositories over, and is not finished."""
LISTED_MAX = 1_000


class _Listed(msgspec.Struct, frozen=True):
    """The part of ``git.list`` that a move needs."""

    id: MsgId
    name: str
    recps: list[str]
    """The readers of a private repository: people's ids, or a group's. Empty if it is public."""


async def owned(service: "Service", old: FeedId, *, is_cut: bool) -> list[MoveRepository]:
    """Return the repositories that ``old`` owns, or has handed over in an interrupted move.

    ``is_cut`` says that the owner disowns the end of the old feed. A message there may be a thief's
    list of maintainers, so no hand-over is offered then.
    """
    can_sign = old == service.keyring.id and may_publish(service) and not is_cut

    def is_open_group(reader: str) -> bool:
        # Fixed readers cannot include the new key, and a group that was left takes no message.
        group = None if is_feed_id(reader) else service.groups.get(reader)
        return group is not None and not group.is_left

    still_owned = [
        MoveRepository(
            repository.id,
            repository.name,
            is_offered=can_sign and all(map(is_open_group, repository.recps)),
            is_in_circle=not all(map(is_feed_id, repository.recps)),
        )
        for repository in await _owned_by(service, old)
    ]
    # The saved key belongs to a move from the present identity, and not from a lost one.
    next_key = await asyncio.to_thread(_read_next, service) if old == service.keyring.id else None
    if next_key is None:
        return still_owned
    return still_owned + [
        MoveRepository(
            repository.id, repository.name, is_in_circle=bool(repository.recps), is_handed_over=True
        )
        for repository in await _owned_by(service, next_key.id)
    ]


async def _owned_by(service: "Service", owner: FeedId) -> list[_Listed]:
    request: JsonValue = {"owner": owner, "limit": LISTED_MAX}
    records = [record async for record in OfflineClient(service).source("git.list", request)]
    return msgspec.convert(records, list[_Listed])


def due_hand_overs(
    repositories: Sequence[MoveRepository], chosen: Sequence[str], *, has_claim: bool
) -> list[str]:
    """Return the ids in ``chosen`` that are not handed over yet.

    Raises ApiError if one is not offered, or if the move has no *claim*, the public message that
    names the old identity. A hand-over would link the two identities anyway.
    """
    done = {repository.id for repository in repositories if repository.is_handed_over}
    offered = {repository.id for repository in repositories if repository.is_offered}
    due = [repo_id for repo_id in dict.fromkeys(chosen) if repo_id not in done]
    if not offered.issuperset(due):
        raise ApiError("refused", texts.NOT_OFFERED, texts.LOOK_AGAIN)
    if due and not has_claim:
        raise ApiError("refused", texts.NEEDS_CLAIM)
    return due


async def has_next_key(service: "Service") -> bool:
    """Return whether an interrupted move has saved a key, which may own repositories."""
    return await asyncio.to_thread(_read_next, service) is not None


async def interrupted_key(
    service: "Service", repositories: Sequence[MoveRepository]
) -> Identity | None:
    """Return the key that owns repositories since an interrupted move, if there is one."""
    is_needed = any(repository.is_handed_over for repository in repositories)
    return await asyncio.to_thread(_read_next, service) if is_needed else None


async def hand_over_repositories(
    service: "Service", repositories: Sequence[MoveRepository], due: Sequence[str], new: Identity
) -> list[MoveRepository]:
    """Hand the ids in ``due`` to ``new``; return the repositories after that. Raises ApiError.

    It then waits briefly until connected peers have the hand-overs.
    """
    # After an interrupted move, the file has this key already. Writing it again would delete it for
    # a moment.
    if due and not any(repository.is_handed_over for repository in repositories):
        with store_errors():
            await asyncio.to_thread(_write_next, _next_secret_path(service), new)
    names = {str(repository.id): repository.name for repository in repositories}
    for repo_id in due:
        # "leave": the old key does not stay a maintainer. "anyway": the new key has no messages
        # yet, and is in no circle, for which it would be refused.
        request: JsonValue = {"repo": repo_id, "to": new.id, "leave": True, "anyway": True}
        try:
            await OfflineClient(service).call("git.handOver", request)
        except ApiError as error:
            raise texts.not_moved(names[repo_id] or repo_id, error) from error
    if due:
        await wait_at_most(DELIVERY_S_MAX, delivered(service))
    return [
        replace(
            repository,
            is_offered=False,
            is_handed_over=repository.is_handed_over or repository.id in due,
        )
        for repository in repositories
    ]


def forget_next(service: "Service") -> None:
    """Remove the saved key, once the change of identity is committed."""
    with suppress(OSError):  # ``_read_next`` ignores a key that has been used
        remove_file(_next_secret_path(service))


def _next_secret_path(service: "Service") -> Path:
    return service.home.directory / NEXT_SECRET


def _read_next(service: "Service") -> Identity | None:
    """Return the saved key; None if it is missing or damaged, or its move has finished."""
    with suppress(FileNotFoundError, ValueError):
        identity = parse_secret_file(_next_secret_path(service).read_text())
        return None if identity.id in service.keyring.own_ids else identity
    return None


def _write_next(path: Path, new: Identity) -> None:
    with writing():
        remove_file(path)
        with new_file(path, 0o400) as file:
            file.write(encode_secret_file(new).encode())
        flush_folder(path.parent)
