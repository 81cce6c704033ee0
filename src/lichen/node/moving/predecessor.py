"""The program that published with this key before, and what publishing has to wait for.

Its log may hold own messages that no peer has. So nothing is published while that program runs, or
before its log was read to the end; if the log has changed since, the rest is read first.
"""

import asyncio
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING

import msgspec

from lichen.feed.identity import SecretError, parse_secret_file
from lichen.feed.message import FeedId, MsgId
from lichen.node.app import to_json
from lichen.node.errors import ApiError, store_faults
from lichen.node.logs import log
from lichen.node.moving.folder import log_stamps, without_server
from lichen.store.blobs import has_javascript_log
from lichen.words import N_, Phrase

if TYPE_CHECKING:
    from lichen.node.service import Service

SETTING = "predecessor"


class Predecessor(msgspec.Struct):
    """What is known of the old folder; a setting in ``local.db``."""

    folder: str
    read_to: dict[str, tuple[int, str]] = {}
    """For each log the place where reading goes on, and a hash of the bytes before it."""
    stamps: dict[str, str] = {}
    """Of the logs when they were read to their end."""
    newest: MsgId | None = None
    """Of our log at that time. If it is lost, so may be messages that were read."""
    own_sequence: int = 0
    """Of the newest own message in the logs, valid or not."""
    differs_from: int = 0
    """The sequence from which the own feed there is not the one here; 0 if they agree."""
    is_complete: bool = False
    """Blobs, addresses and settings were taken as well."""
    has_published: bool = False

    def is_read(self, service: "Service") -> bool:
        """Tell whether the logs have nothing new."""
        return self.stamps == log_stamps(Path(self.folder)) and self.is_kept(service)

    def is_kept(self, service: "Service") -> bool:
        """Tell whether our log still has what was read."""
        return self.newest is None or service.store.log.get(self.newest) is not None

    async def save(self, service: "Service", *, is_durable: bool = False) -> None:
        """Write it down; only a durable write is waited for. Raises ApiError."""
        written = service.store.local.set_setting(SETTING, to_json(self), is_durable=is_durable)
        if is_durable:
            with store_faults():
                await asyncio.wrap_future(written)


def find_predecessor(service: "Service") -> Predecessor | None:
    """Return the folder that was imported, or the own one if a JavaScript peer has used it."""
    saved, directory = service.store.local.setting(SETTING), service.home.directory
    if saved is not None:
        return msgspec.convert(saved, Predecessor)
    return Predecessor(str(directory.resolve())) if has_javascript_log(directory) else None


def owner_of(folder: Path) -> FeedId | None:
    """Return whose secret is in a folder."""
    with suppress(OSError, SecretError):
        return parse_secret_file((folder / "secret").read_bytes()).id
    return None


def fork_warning(service: "Service") -> Phrase | None:
    """Return what a person must know before the first message; None afterwards."""
    before = service.predecessor
    if before is None or before.has_published or not has_javascript_log(Path(before.folder)):
        return None
    return N_(
        "Once you publish with Lichen, never start ssb-server or another SSB app on {path} again. "
        "It would lack your new messages and split (fork) your feed for good.",
        path=before.folder,
    )


async def catch_up(service: "Service", before: Predecessor) -> None:
    """Return when every own message of the old folder is here. Raises ApiError."""
    folder, own = Path(before.folder), service.keyring.id
    async with service.alone(SETTING):
        if not has_javascript_log(folder) or owner_of(folder) not in (own, None):
            return
        with without_server(folder), store_faults():
            if not before.is_read(service):
                from lichen.node.moving.messages import Reading  # noqa: PLC0415 (rarely needed)

                async for _ in Reading(service, before).read_folder():
                    pass
    if not before.differs_from and service.store.log.received(own) < before.own_sequence:
        raise ApiError(
            "refused",
            N_(
                "Your feed in {path} goes up to message {sequence}, but not all of it could be "
                "imported.",
                path=folder,
                sequence=before.own_sequence,
            ),
            N_(
                "Connect to a peer that has your feed. If none ever had it, move the folders "
                "flume and db2 away."
            ),
        )
    if words := fork_warning(service):
        log.warning("first-message", words=str(words))
