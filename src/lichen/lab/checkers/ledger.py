"""What the checkers record: every message of every author, and how often each check has run."""

from collections import Counter
from collections.abc import Iterable

from lichen.feed.message import ChainedMessage, FeedId, RawMessage
from lichen.lab.world.formats import LabFormat
from lichen.lab.world.peers import LabPeer


class Ledger:
    """The ground truth: messages as they are published, in each branch of a feed."""

    __slots__ = ("_format", "_known", "versions")

    def __init__(self, feed_format: LabFormat) -> None:
        self._format = feed_format
        self.versions: dict[FeedId, list[list[bytes]]] = {}
        self._known: set[bytes] = set()

    def write(self, peer: LabPeer, sequence: int, data: bytes, branch: int) -> bool:
        """Record a message; return False if the author wrote another with that sequence."""
        versions = self.versions.setdefault(peer.id, [])
        while len(versions) <= branch:
            versions.append([])
        version = versions[branch]
        self._known.add(data)
        if sequence == len(version) + 1:
            version.append(data)
        return version[sequence - 1 : sequence] == [data]

    def is_known(self, data: bytes) -> bool:
        """Return whether a message was written by its author."""
        return data in self._known

    def has_id(self, feed: FeedId, data: bytes) -> bool:
        """Return whether a text has the id of the author's message with that sequence."""
        message = self._chain(data)
        return message is not None and any(
            (written := self._chain(version[message.sequence - 1])) is not None
            and written.key == message.key
            for version in self.versions.get(feed, ())
            if len(version) >= message.sequence
        )

    def _chain(self, data: bytes) -> ChainedMessage | None:
        raw = self._format.parse(data)
        chained = self._format.chain_alone(raw) if isinstance(raw, RawMessage) else raw
        return chained if isinstance(chained, ChainedMessage) else None

    def is_forked(self, feed: FeedId) -> bool:
        """Return whether a feed was written in more than one version."""
        return len(self.versions.get(feed, ())) > 1

    def length(self, feed: FeedId) -> int:
        """Return how many messages an author has written."""
        return max(map(len, self.versions.get(feed, ())), default=0)

    def is_prefix(self, feed: FeedId, held: list[bytes]) -> bool:
        """Return whether messages are a prefix of one branch of a feed."""
        if self.is_forked(feed):
            return self._is_chain(held)
        versions = self.versions.get(feed, ())
        return any(version[: len(held)] == held for version in versions)

    def _is_chain(self, held: list[bytes]) -> bool:
        previous = None
        for data in held:
            chained = self._chain(data)
            if chained is None or data not in self._known or chained.previous != previous:
                return False
            previous = chained.key
        return True


class InvariantError(Exception):
    """An invariant was violated. ``check`` names the checker that found it."""

    def __init__(self, check: str, message: str) -> None:
        super().__init__(f"{check}: {message}")
        self.check = check


class Tally:
    """How often each check has run. One that never had anything to check proves nothing."""

    __slots__ = ("counts",)

    def __init__(self) -> None:
        self.counts: Counter[str] = Counter()

    def hold(self, check: str, claim: bool, message: str) -> None:
        """Count a check, and raise ``InvariantError`` unless the claim holds."""
        self.counts[check] += 1
        if not claim:
            raise InvariantError(check, message)

    def add(self, other: Tally) -> None:
        """Add the counts of another run."""
        self.counts.update(other.counts)

    def idle(self, checks: Iterable[str]) -> list[str]:
        """Return the checks that have never run."""
        return [check for check in checks if not self.counts[check]]

    def fault(self, checks: Iterable[str]) -> str | None:
        """Return a sentence that lists the checks that never ran, or None."""
        idle = self.idle(checks)
        if not idle:
            return None
        return f"These checkers never had anything to check, so the run proves nothing: {idle}."
