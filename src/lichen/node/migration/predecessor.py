"""Tracks the programs that published with this key before, to prevent a fork.

A *predecessor* is the folder of a JavaScript peer, usually ``~/.ssb``, from which the owner's key
was imported. A feed *forks*, for good, if two different messages are signed with one sequence.

A predecessor's logs may have own messages that no peer has. So nothing is published while such a
program runs, or before its log has been read to the end. If the log has changed, the rest is read
first. The signing gate calls ``Predecessors.refresh`` for that before it publishes.

The folder may also be an outdated copy. That is left to the *guard*, which pauses publishing after
an import until two peers have confirmed the newest own message, or the owner has.
"""

import asyncio
from contextlib import suppress
from pathlib import Path

import msgspec

from lichen.feed.identity import SecretError, parse_secret_file
from lichen.feed.message import FeedId, MsgId
from lichen.node.errors import ApiError, store_errors
from lichen.node.logs import log
from lichen.node.migration.folder import log_stamps, without_server
from lichen.node.runtime.context import Context
from lichen.node.signing.rules import Reason, Request
from lichen.node.signing.source import Source
from lichen.node.values import to_json
from lichen.store.blobs import has_javascript_log
from lichen.store.errors import WrongNetwork
from lichen.words import N_, Phrase

SETTING = "predecessors"
"""The setting with the list of predecessors, and the name of the lock that an import holds."""
WAITING = N_(
    "Publishing is paused, also by programs: the imported folder could be an old copy, so "
    "Lichen first asks two peers for your messages. If you published only there, end the wait "
    "with lichen allow-publishing."
)
"""Programs show an error without its hint, so the remedy is part of the text."""


class Predecessor(msgspec.Struct):
    """What is known of an old folder; part of a setting in ``local.db``."""

    folder: str
    read_to: dict[str, tuple[int, str]] = {}
    """For each log, the offset at which to resume and a hash of the bytes before it."""
    stamps: dict[str, str] = {}
    """The ``log_stamps`` from when the logs were read to their end."""
    newest: MsgId | None = None
    """The newest message of our log after the last import; None before the first.

    If our log loses it, imported messages may be lost too.
    """
    own_sequence: int = 0
    """The sequence of the newest own message in the logs, valid or not."""
    differs_from: int = 0
    """The sequence from which the own feed there differs from ours; 0 if they agree."""
    is_complete: bool = False
    """Blobs, addresses and settings were imported as well."""
    has_published: bool = False
    """Lichen has published since the import, which ends the warning about this folder."""
    imported_ms: float = 0
    """When the logs were first read. Their messages keep their earlier times of receipt."""

    def is_read(self, context: Context) -> bool:
        """Return whether the logs have nothing new."""
        return self.stamps == log_stamps(Path(self.folder)) and self.is_kept(context)

    def is_kept(self, context: Context) -> bool:
        """Return whether our log still has what was imported."""
        return self.newest is None or context.store.log.get(self.newest) is not None


def owner_of(folder: Path) -> FeedId | None:
    """Return the feed id of the secret in a folder, or None."""
    with suppress(OSError, SecretError):
        return parse_secret_file((folder / "secret").read_bytes()).id
    return None


def fork_warning_for(folder: str) -> Phrase:
    """Return the warning for a folder that has the own secret."""
    return N_(
        "Once you publish with Lichen, never start ssb-server or another SSB app on {path} again. "
        "It would lack your new messages and split (fork) your feed for good.",
        path=folder,
    )


class Predecessors(Source):
    """The imported folders, and the own data folder if a JavaScript peer has used it.

    ``known`` has them by path.
    """

    def __init__(self, context: Context) -> None:
        self.context = context
        saved = context.store.local.setting(SETTING)
        predecessors = msgspec.convert(saved, list[Predecessor]) if saved else []
        if has_javascript_log(context.home.directory):
            # First, so that a saved entry for the same folder replaces this empty one.
            predecessors.insert(0, Predecessor(str(context.home.directory.resolve())))
        self.known = {predecessor.folder: predecessor for predecessor in predecessors}

    @property
    def imported_ms(self) -> float:
        """When the newest of these folders was first imported; 0 if none was."""
        return max((predecessor.imported_ms for predecessor in self.known.values()), default=0)

    async def save(self, *, is_durable: bool = False) -> None:
        """Save the list. With ``is_durable``, wait until it is on disk, or raise ApiError."""
        known = to_json([*self.known.values()])
        written = self.context.store.local.set_setting(SETTING, known, is_durable=is_durable)
        if is_durable:
            with store_errors():
                await asyncio.wrap_future(written)

    def fork_warning(self) -> Phrase | None:
        """Return the warning to show before the first message is published, else None."""
        for predecessor in self.known.values():
            if not predecessor.has_published and has_javascript_log(Path(predecessor.folder)):
                return fork_warning_for(predecessor.folder)
        return None

    async def note_published(self) -> None:
        """Record that a message was published here, which ends the fork warning."""
        for predecessor in self.known.values():
            if not predecessor.has_published:
                predecessor.has_published = True
                await self.save()

    def explain(self, reason: Reason, /) -> ApiError | None:
        """Return the error for the guard if this peer replaces an old server; else None.

        That is so while it serves the programs of an old folder, and has not published yet.
        """
        is_replacing = self.context.settings.ssb_folder and self.fork_warning()
        return ApiError("refused", WAITING) if reason is Reason.GUARDED and is_replacing else None

    async def refresh(self, request: Request) -> Request:
        """Import any own messages that only the old folders have. Raises ApiError."""
        for predecessor in [*self.known.values()]:
            await self._catch_up(predecessor)
        if warning := self.fork_warning():
            log.warning("first-message", words=str(warning))
        return request

    async def _catch_up(self, predecessor: Predecessor) -> None:
        """Read what is new in an old folder. Raises ApiError if publishing could fork the feed.

        That is so if its server runs, or if it has own messages that could not be imported.
        """
        folder = Path(predecessor.folder)
        own = self.context.keyring.id
        async with self.context.lock(SETTING):
            stamps = log_stamps(folder)
            owner = owner_of(folder)
            # Neither its secret nor any log can be read.
            is_inaccessible = owner is None and not any(stamps.values())
            # A folder without a readable secret may still have own messages in its logs.
            has_other_key = owner not in (own, None)
            if not stamps or is_inaccessible or has_other_key:
                return
            with without_server(folder), store_errors():
                if not predecessor.is_read(self.context):
                    from lichen.node.migration.config import read_config  # noqa: PLC0415 (rarely needed)
                    from lichen.node.migration.logs import LogImport  # noqa: PLC0415

                    try:
                        read_config(folder).refuse_other(self.context.home.directory)
                    except WrongNetwork:
                        return  # its messages must not reach this network
                    async for _ in LogImport(self, predecessor).read_folder():
                        pass
        # Messages of a branch that differs from ours were left out on purpose, so none is awaited.
        if (
            not predecessor.differs_from
            and self.context.store.log.received(own) < predecessor.own_sequence
        ):
            raise ApiError(
                "refused",
                N_(
                    "Your feed in {path} goes up to message {sequence}, but not all of it could be "
                    "imported.",
                    path=folder,
                    sequence=predecessor.own_sequence,
                ),
                N_(
                    "Connect to a peer that has your feed. If none ever had it, move the folders "
                    "flume and db2 away."
                ),
            )
