"""Checking a data folder: structure, chain, signatures, proofs of forks, blobs.

The check only reads, so it works both on an unused folder and next to a running peer. It is a
generator of ``Progress``, so the caller can pause or abandon it. Findings are in ``report``.
"""

import hashlib
from collections.abc import Iterator, Mapping
from concurrent.futures import Future
from contextlib import closing, suppress
from pathlib import Path

import apsw

from lichen.feed.formats import FeedFormat
from lichen.feed.identity import parse_secret_file
from lichen.feed.message import FeedId, Message, Reason, prove_fork
from lichen.feed.refs import blob_key_bytes, is_feed_id, msg_key_bytes
from lichen.store.binding import LOG_FILE, is_binding
from lichen.store.blobs import BLOBS_FOLDER, find_blobs
from lichen.store.errors import DAMAGED, StoreError, opening, reason_of
from lichen.store.ingest.decision import verify_text
from lichen.store.local import LOCAL_SCHEMA, Local, LogEnd
from lichen.store.log.writer import is_possible
from lichen.store.maintenance.files import (
    LOCAL_FILE,
    SCHEMAS,
    SECRET_FILE,
    open_for_inspection,
    refuse_newer_files,
    structure_errors,
)
from lichen.store.maintenance.report import Damage, Depth, Progress, Report
from lichen.store.maintenance.validator import ValidatedRow, Validator
from lichen.store.maintenance.walk import SLICE_ROWS, UNREADABLE, Unread, last_number, places, walk
from lichen.store.schema import Readers, is_absent
from lichen.store.verification.signatures import SignatureThreads
from lichen.words import N_, phrase_of

DAMAGES_MAX = 1_000
"""Damages that are listed; more are only counted."""
BLOBS_PER_PROGRESS = 20
"""Blobs hashed between two progress reports: at most 100 MiB with the usual size limit."""

_MISSING = N_("this message is missing")
_UNREADABLE = N_("this message cannot be read from the disk")
_OTHER_KEY = N_("the log has this message under the id of another one")
_OTHER_PLACE = N_("the log has this message at the position of another one")
_NO_FEED_ID = N_("there are messages of a feed that has no id")
_OTHER_TEXT = N_("the text is not in the format of a message")


class Check:
    """One check of one directory."""

    def __init__(
        self,
        directory: Path,
        formats: Mapping[str, FeedFormat],
        threads: SignatureThreads,
        depth: Depth,
        *,
        has_blobs: bool = False,
        rows_max: int = SLICE_ROWS,
    ) -> None:
        self.report = Report(depth)
        self._directory = directory
        self._formats = formats
        self._threads = threads
        self._has_blobs = has_blobs
        self._rows_max = rows_max
        self._feeds: dict[int, tuple[FeedId, str]] = {}
        """Id and format of each feed, by its number."""
        self._named: set[FeedId] = set()

    def run(self) -> Iterator[Progress]:
        """Check everything, yielding progress. Raises ``NewerFormat``."""
        refuse_newer_files(self._directory)
        yield from self._structure()
        path = self._directory / LOG_FILE
        if is_absent(path):
            self._found(Damage("log", N_("it is empty now")))
        else:
            with closing(open_for_inspection(path)) as db:
                try:
                    yield from self._log(db, path)
                except UNREADABLE as error:
                    self._found(Damage("log", phrase_of(reason_of(error))))
        if self._has_blobs:
            yield from self._hash_blobs()

    def _structure(self) -> Iterator[Progress]:
        is_quick = self.report.depth is Depth.QUICK
        for number, (name, schema) in enumerate(SCHEMAS.items()):
            yield Progress("structure", number, len(SCHEMAS))
            path = self._directory / name
            errors = structure_errors(path, schema, is_quick=is_quick)
            if name == LOCAL_FILE and not errors:
                errors = _local_errors(path)
            for error in errors:
                self._found(Damage(schema.name, error))
        yield Progress("structure", len(SCHEMAS), len(SCHEMAS))

    def _log(self, db: apsw.Connection, path: Path) -> Iterator[Progress]:
        for number, feed, name in db.execute("SELECT feed_no, feed, format FROM feeds"):
            self._feeds[number] = (FeedId(feed), name)
        self.report.feeds = len(self._feeds)
        with suppress(*UNREADABLE):  # already reported by the structure check
            # A deleted feed keeps its number.
            self.report.feeds = db.execute(
                "SELECT count(*) FROM feeds WHERE EXISTS"
                " (SELECT 1 FROM messages WHERE messages.feed_no = feeds.feed_no)"
            ).get
        with suppress(*UNREADABLE):
            self._facts(db, path)
        if self.report.depth is Depth.QUICK:
            self._gaps(db)
        else:
            yield from self._validate_messages(db, path)
            yield from self._prove_forks(db)

    def _facts(self, db: apsw.Connection, path: Path) -> None:
        """Check that the log's metadata is plausible."""
        for feed, name in self._feeds.values():
            if not is_feed_id(feed) or name not in self._formats:
                self._found(Damage("log", _NO_FEED_ID))
        facts = dict(db.execute("SELECT name, value FROM meta"))
        keys = (facts.get("network_key"), facts.get("hmac_key"))
        if keys != (None, None) and not is_binding(*keys):
            self._found(Damage("log", N_("it does not record which network it belongs to")))
        if self._has_wrong_owner(facts.get("own"), {feed for feed, _ in self._feeds.values()}):
            self._found(Damage("log", N_("it does not record whose it is")))
        count: int = db.execute("SELECT count(*) FROM messages INDEXED BY messages_by_feed").get
        last = last_number(db, path)
        cut_no = facts.get("last_no", 0)
        if not isinstance(cut_no, int) or not is_possible(last, count, cut_no):
            self._found(Damage("log", N_("a message has a number that was never assigned")))

    def _has_wrong_owner(self, own: object, feeds: set[FeedId]) -> bool:
        """Return whether the log names an unknown owner but holds the secret file's feed."""
        if own is None or (isinstance(own, bytes) and own.decode("utf-8", "replace") in feeds):
            return False
        try:
            secret = (self._directory / SECRET_FILE).read_bytes()
            return parse_secret_file(secret).id in feeds
        except OSError, ValueError:
            return False

    def _gaps(self, db: apsw.Connection) -> None:
        """Find gaps in feeds from the index alone."""
        for feed_no, count, first, last in db.execute(
            "SELECT feed_no, count(*), min(sequence), max(sequence)"
            " FROM messages INDEXED BY messages_by_feed GROUP BY feed_no"
        ):
            self.report.messages += count
            if feed_no not in self._feeds:
                self._found(Damage("log", _NO_FEED_ID))
            elif first != 1 or count != last:
                missing = _first_missing(db, feed_no)
                self._feed_damage(self._feeds[feed_no][0], missing, _MISSING)

    def _validate_messages(self, db: apsw.Connection, path: Path) -> Iterator[Progress]:
        names = {no: name for no, (_, name) in self._feeds.items()}
        validator = Validator(self._formats, names, self._threads)
        checks_signatures = self.report.depth is Depth.FULL
        last = last_number(db, path)
        unread: list[Unread] = []
        for rows in walk(db, last, self._rows_max):
            if isinstance(rows, Unread):
                unread.append(rows)
                continue
            for validated in validator.validate(rows, checks_signatures=checks_signatures):
                self._note(validated, validator)
            self.report.messages += len(rows)
            self.report.signatures = validator.signatures
            yield Progress("messages", rows[-1][0], last)
        if unread:
            self._note_unread(places(db, unread))
        self._note_shorter(db, validator, last)
        if not checks_signatures:
            for head in validator.bad_heads():
                self._feed_damage(head.author, head.sequence, phrase_of(Reason.SIGNATURE.value))
        self.report.signatures = validator.signatures
        yield Progress("messages", last, last)

    def _note(self, validated: ValidatedRow, validator: Validator) -> None:
        """Record a message that is invalid or disagrees with the log's columns."""
        _, feed_no, sequence, key, _, data = validated.row
        feed = self._feeds[feed_no][0] if feed_no in self._feeds else validated.author
        message = validated.message
        if feed is None:
            self._found(Damage("log", _NO_FEED_ID))
        elif feed_no not in self._feeds:
            self._feed_damage(feed, sequence, _OTHER_PLACE)
        elif message is not None:
            if (message.author, message.sequence) != (feed, sequence):
                self._feed_damage(feed, sequence, _OTHER_PLACE)
            elif msg_key_bytes(message.key) != key:
                self._feed_damage(feed, sequence, _OTHER_KEY)
            elif message.data != data:
                self._feed_damage(feed, sequence, _OTHER_TEXT)
        elif validated.reason is Reason.SEQUENCE_GAP and validated.author == feed:
            self._feed_damage(feed, validator.ended.get(feed, sequence), _MISSING)
        elif validated.reason is not None and validated.reason is not Reason.DEPENDS:
            self._feed_damage(feed, sequence, phrase_of(validated.reason.value))

    def _note_unread(self, first_unread: Mapping[int, int]) -> None:
        if not first_unread:
            self._found(Damage("log", N_("some messages can be neither read nor identified")))
        for feed_no, sequence in first_unread.items():
            if feed_no in self._feeds:
                feed, _ = self._feeds[feed_no]
                self._drop(feed)  # this explains the gap reported after it
                self._feed_damage(feed, sequence, _UNREADABLE)

    def _note_shorter(self, db: apsw.Connection, validator: Validator, last: int) -> None:
        """Find feeds whose last messages exist only in the index."""
        for feed_no, (feed, _) in self._feeds.items():
            newest = db.execute(
                "SELECT max(sequence) FROM messages INDEXED BY messages_by_feed"
                " WHERE feed_no = ? AND received_no <= ?",
                (feed_no, last),
            ).get
            state = validator.state(feed)
            held = 0 if state is None else state.sequence
            if isinstance(newest, int) and newest > held and feed not in validator.ended:
                self._feed_damage(feed, held + 1, _MISSING)

    def _prove_forks(self, db: apsw.Connection) -> Iterator[Progress]:
        total: int = db.execute("SELECT count(*) FROM forks").get
        for feed_no, *halves in db.execute(
            "SELECT feed_no, first_key, first_data, second_key, second_data FROM forks"
        ):
            feed, name = self._feeds.get(feed_no, (None, ""))
            if not is_fork_proved(halves, self._formats.get(name), feed):
                self._found(Damage("fork", N_("the proof of the fork is invalid"), feed))
            self.report.forks += 1
            if self.report.forks % SLICE_ROWS == 0:
                yield Progress("forks", self.report.forks, total)

    def _hash_blobs(self) -> Iterator[Progress]:
        folder = self._directory / BLOBS_FOLDER
        blob_files = list(find_blobs(folder))
        for number, (blob, path, _) in enumerate(blob_files):
            if number % BLOBS_PER_PROGRESS == 0:
                yield Progress("blobs", number, len(blob_files))
            try:
                with path.open("rb") as file:
                    is_whole = hashlib.file_digest(file, "sha256").digest() == blob_key_bytes(blob)
            except FileNotFoundError:
                continue  # deleted meanwhile
            except OSError:
                is_whole = False
            self.report.blobs += 1
            if not is_whole:
                reason = N_("the content of the file does not match this blob")
                self._found(Damage("blob", reason, blob=blob))
        yield Progress("blobs", len(blob_files), len(blob_files))

    def _feed_damage(self, feed: FeedId, sequence: int, reason: str) -> None:
        """Record only the first damage of a feed."""
        if feed not in self._named:
            self._named.add(feed)
            self._found(Damage("feed", reason, feed, sequence))

    def _drop(self, feed: FeedId) -> None:
        self._named.discard(feed)
        damages = self.report.damages
        self.report.damages = [
            damage for damage in damages if damage.place != "feed" or damage.feed != feed
        ]

    def _found(self, damage: Damage) -> None:
        if len(self.report.damages) < DAMAGES_MAX:
            self.report.damages.append(damage)
        else:
            self.report.omitted += 1


def is_fork_proved(
    halves: list[bytes], feed_format: FeedFormat | None, feed: FeedId | None
) -> bool:
    """Return whether key and text of two messages prove that a feed is forked."""
    if feed_format is None or not all(isinstance(half, bytes) for half in halves):
        return False
    messages: list[Message] = []
    for key, data in (halves[:2], halves[2:]):
        message = verify_text(data, feed_format)
        if not isinstance(message, Message) or msg_key_bytes(message.key) != key:
            return False
        messages.append(message)
    return messages[0].author == feed and prove_fork(*messages) is not None


def _local_errors(path: Path) -> list[str]:
    """Return why a peer could not load local.db. Older formats are not checked."""
    if not path.exists():
        return []
    with closing(open_for_inspection(path)) as db:
        if db.pragma("user_version") != LOCAL_SCHEMA.version:
            return []
        try:
            with opening(path):
                # A check writes nothing.
                Local(db, Readers(path), lambda _job: Future(), lambda: LogEnd(0, ""))
        except StoreError:
            return [phrase_of(DAMAGED)]
    return []


def _first_missing(db: apsw.Connection, feed_no: int) -> int:
    expected = 1
    for (sequence,) in db.execute(
        "SELECT sequence FROM messages INDEXED BY messages_by_feed"
        " WHERE feed_no = ? ORDER BY sequence",
        (feed_no,),
    ):
        if sequence != expected:
            break
        expected += 1
    return expected
