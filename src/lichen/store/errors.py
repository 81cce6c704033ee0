"""The errors of the store.

``message`` is one sentence for a person, and ``hint`` the next step, if any. Both are translatable
phrases. Rejected messages are not errors but values (``lichen.feed.message.Rejected``).
"""

# ruff: noqa: N818 (each name says what is the case)

import errno
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import apsw
import msgspec

from lichen.feed.message import BlobId, FeedId
from lichen.system import shell
from lichen.words import N_, Phrase, phrase_of

ONLY_COPY = N_("this is the only copy")
THIS_BRANCH = N_("continue this branch")
"""What the owner types to end a pause of publishing."""


class StoreError(Exception):
    """A failure of the store, with a ``message`` and the next step in ``hint``."""

    def __init__(self, message: str, hint: str = "") -> None:
        super().__init__(message)
        self.message = message
        self.hint = hint


class DataDirLocked(StoreError):
    """Another process holds the data folder; ``pid`` is its process, None if not readable."""

    def __init__(self, directory: Path, pid: int | None) -> None:
        holder = N_("another process") if pid is None else N_("process {pid}", pid=str(pid))
        super().__init__(
            N_("The folder {path} is in use by {who}.", path=directory, who=holder),
            N_("Stop that process first, or use another folder."),
        )
        self.pid = pid


class NewerFormat(StoreError):
    """A file was written by a later version of this program."""

    def __init__(self, path: Path, version: int, known: int) -> None:
        super().__init__(
            N_(
                "{path} has data format {found}, but this version only supports formats up to "
                "{known}.",
                path=path,
                found=str(version),
                known=str(known),
            ),
            N_("Install the newer version again; older ones never change such a file."),
        )


class WrongNetwork(StoreError):
    """The data folder belongs to another network key or HMAC key."""

    def __init__(self, directory: Path, what: str) -> None:
        super().__init__(
            N_(
                "The folder {path} belongs to a network with another {what}.",
                path=directory,
                what=what,
            ),
            N_("Start with the key it was made with, or use another folder for this network."),
        )


class WrongIdentity(StoreError):
    """The log belongs to another identity than the secret file."""

    def __init__(self, bound: FeedId, given: FeedId) -> None:
        super().__init__(
            N_(
                "This folder contains the log of {bound}, but the secret file is that of {given}.",
                bound=bound,
                given=given,
            ),
            N_("Put the right secret file back, or use another folder for this identity."),
        )
        self.bound = bound


class Unreadable(StoreError):
    """A file that cannot be rebuilt is damaged, or is not one of our databases."""

    def __init__(self, path: Path, reason: str) -> None:
        super().__init__(
            N_("{path} cannot be read: {words}.", path=path, words=reason),
            N_(
                "Run lichen fsck --heal, which keeps what can be read and fetches the rest "
                "from peers again; or restore a backup into a new folder: lichen restore"
            ),
        )


class NotWritable(StoreError):
    """The folder or a file in it cannot be written at all: permissions, a read-only disk."""

    def __init__(self, path: Path, reason: str) -> None:
        super().__init__(
            N_("{path} cannot be written: {words}.", path=path, words=phrase_of(reason)),
            N_(
                "Make it writable for you (check its owner, its permissions and the disk), or "
                "choose another folder with --home. Nothing in it is damaged."
            ),
        )


class StoreWriteFailed(StoreError):
    """A write failed completely; ``reason`` says why in a few words, e.g. ``disk full``."""

    def __init__(self, reason: str, hint: str = "") -> None:
        super().__init__(N_("Nothing was written: {reason}.", reason=reason), hint)
        self.reason = reason

    def given_up(self) -> StoreWriteFailed:
        """Return this error with the hint for a write that will not be retried."""
        hint = N_("Free up disk space, then try again.")
        return StoreWriteFailed(self.reason, hint if self.hint == FREE_SPACE_HINT else self.hint)


class NotSaved(StoreWriteFailed):
    """A local change is in effect, but only in memory until it can be written."""

    def __init__(self, cause: StoreWriteFailed) -> None:
        message = N_(
            "The change is in effect, but not saved: {reason}. It is lost if the peer stops now.",
            reason=cause.reason,
        )
        StoreError.__init__(self, message, cause.hint)
        self.reason = cause.reason


class StoreReadFailed(StoreError):
    """Something could not be read back from disk."""

    def __init__(self, reason: str) -> None:
        super().__init__(
            N_("The data on disk cannot be read: {reason}.", reason=phrase_of(reason)),
            REPAIR_HINT if reason in DAMAGES else "",
        )
        self.reason = reason


class StoreClosed(StoreError):
    """The store is closed or closing and takes no more work."""

    def __init__(self) -> None:
        super().__init__(N_("The store is closed."))


class PublishGuarded(StoreError):
    """Publishing waits until peers were asked for the own feed."""

    def __init__(self) -> None:
        super().__init__(
            N_(
                "Publishing is paused: your secret key may have been used elsewhere, and a "
                "message written now could split your messages into two versions for good."
            ),
            N_("Connect to at least two people who know you, or allow publishing explicitly."),
        )


class OwnFeedUnaudited(StoreError):
    """Own messages in the log are still unaudited, so none can be published after them."""

    def __init__(self) -> None:
        super().__init__(
            N_("Publishing is paused: your messages from elsewhere are still being checked."),
            N_("Try again in a moment."),
        )


class PublishPaused(StoreError):
    """Nothing is published until the owner decides; ``reason`` is ``copy`` or ``fork``."""

    reason: str


class DataDirCopied(PublishPaused):
    """The data folder is a copy of one that may still be in use."""

    reason = "copy"

    def __init__(self, directory: Path) -> None:
        super().__init__(
            N_(
                "Publishing is paused: this data folder is a copy. Publishing from two copies "
                "would split your messages into two versions for good."
            ),
            N_(
                "If the other folder is never used again and you published nothing there after "
                "copying, run: {command}",
                command=_allowing(ONLY_COPY, directory),
            ),
        )


class OwnFeedForked(PublishPaused):
    """Two messages with the owner's signature cannot both be part of the own feed."""

    reason = "fork"

    def __init__(self, directory: Path, sequence: int) -> None:
        super().__init__(
            N_(
                "Publishing is paused: your messages have split. Your identity was also used in "
                "another place, and there are two different versions of your message {sequence}. "
                "Computers that have the other version accept nothing more from this one.",
                sequence=str(sequence),
            ),
            N_(
                "Stop using the other copy. Then move to a new identity ({move}), or, if most "
                "people have this version, run: {command}",
                move=f"lichen identity move --home {shell.quote(str(directory))}",
                command=_allowing(THIS_BRANCH, directory),
            ),
        )


def _allowing(sentence: str, directory: Path) -> str:
    """Return the command that ends a pause of publishing.

    The command names the data folder, since there are two copies.
    """
    return f'lichen allow-publishing "{sentence}" --home {shell.quote(str(directory))}'


class RestoreUnfinished(StoreError):
    """A restore into the data folder is running, or was interrupted."""

    def __init__(self, directory: Path) -> None:
        super().__init__(
            N_("Restoring a backup into {path} has not finished.", path=directory),
            N_("Run the same lichen restore command again. To give it up, delete the folder."),
        )


class ContentRefused(StoreError):
    """One content of a batch cannot be published, so none of the batch was.

    ``excess`` is about how many characters it has too many, if that is the reason.
    """

    def __init__(self, index: int, words: str, excess: int = 0) -> None:
        super().__init__(
            N_(
                "Content {number} cannot be published: {reason}.",
                number=str(index + 1),
                reason=words if isinstance(words, Phrase) else phrase_of(words),
            )
        )
        self.index = index
        self.words = words
        self.excess = excess


class ForeignTable(StoreError):
    """An app asked for a table that belongs to another one."""

    def __init__(self, table: str) -> None:
        super().__init__(N_("An app may not read the table {name} of another app.", name=table))


class DraftRefused(StoreError):
    """A draft is too long to be stored."""

    def __init__(self, bytes_max: int) -> None:
        super().__init__(
            N_(
                "This text is too long for a draft: the limit is {most} bytes.",
                most=bytes_max,
            ),
            N_("Copy it to a file, and write it in several parts."),
        )


class BlobMissing(StoreError):
    """A blob is not stored, or its file was corrupt and has been deleted."""

    def __init__(self, blob: BlobId) -> None:
        super().__init__(N_("The blob {id} is not available here.", id=blob))


class BlobRefused(StoreError):
    """Data is too large, or does not match the expected blob id."""


class BackupRefused(StoreError):
    """A backup cannot be made in, or restored from, this place."""


class BackupDamaged(BackupRefused):
    """A backup has changed since it was written; ``message`` can name a more exact cause."""

    def __init__(self, path: Path, message: str = "") -> None:
        super().__init__(
            message
            or N_("The backup is damaged: {path} has changed since it was written.", path=path),
            N_("Nothing was restored. Use another backup."),
        )


class BackupOfOtherKey(BackupRefused):
    """An encrypted backup was made by another identity than the given one."""

    def __init__(self, path: Path, given: FeedId) -> None:
        super().__init__(
            N_("No backup in {path} belongs to the identity {id}.", path=path, id=given),
            N_("Use the recovery words of the identity that made the backup."),
        )


DISK_FULL = N_("disk full")
DAMAGED = N_("the database is damaged")
NO_DATABASE = N_("it is not a database")
DISK_ERROR = N_("the disk reports an input or output error")
DAMAGES = frozenset({DAMAGED, NO_DATABASE, DISK_ERROR})
"""Reasons that persist until a repair."""
REPAIR_HINT = N_(
    "Repair it with: lichen fsck --heal. This keeps all valid data; a running Lichen pauses "
    "meanwhile, and resumes afterwards."
)
READ_ONLY = N_("the disk or the file is read-only")
NO_LOCKS = N_("this disk has no file locks or no shared memory, and a database needs both")
"""Some network file systems lack file locks or shared memory."""
_LOCK_ERRORS = frozenset({
    apsw.SQLITE_IOERR_LOCK, apsw.SQLITE_IOERR_SHMLOCK, apsw.SQLITE_IOERR_SHMMAP,
    apsw.SQLITE_IOERR_SHMOPEN,
})  # fmt: skip
_FULL_ERRNOS = frozenset({errno.ENOSPC, errno.EDQUOT})
_UNWRITABLE_ERRNOS = frozenset({errno.EROFS, errno.EACCES, errno.EPERM})
_UNWRITABLE = (apsw.ReadOnlyError, apsw.CantOpenError, apsw.PermissionsError)
FREE_SPACE_HINT = N_("Free up disk space; what is waiting will be tried again.")
_REASONS: tuple[tuple[type[Exception], str], ...] = (
    (apsw.FullError, DISK_FULL),
    (apsw.ReadOnlyError, READ_ONLY),
    (apsw.CantOpenError, N_("a file cannot be opened")),
    (apsw.PermissionsError, N_("access is not permitted")),
    (apsw.BusyError, N_("another program is using the database")),
    (apsw.LockedError, N_("another program is using the database")),
    (apsw.CorruptError, DAMAGED),
    (apsw.NotADBError, NO_DATABASE),
    (apsw.NoMemError, N_("out of memory")),
    (MemoryError, N_("out of memory")),
    (apsw.IOError, DISK_ERROR),
)


def reason_of(error: Exception) -> str:
    """Return a short description of a database or system error."""
    if isinstance(error, UnicodeDecodeError | msgspec.MsgspecError):
        return DAMAGED  # a stored text is corrupt
    extended = getattr(error, "extendedresult", 0)
    if extended == apsw.SQLITE_IOERR_SHMSIZE:
        return DISK_FULL  # no space for the index of a write-ahead log
    if extended in _LOCK_ERRORS or (isinstance(error, OSError) and error.errno == errno.ENOLCK):
        return NO_LOCKS
    for kind, reason in _REASONS:
        if isinstance(error, kind):
            return reason
    if isinstance(error, OSError) and error.errno in _FULL_ERRNOS:
        return DISK_FULL
    if isinstance(error, OSError) and error.errno == errno.EROFS:
        return READ_ONLY
    if isinstance(error, OSError) and error.strerror:
        return error.strerror.lower()
    return str(error) or type(error).__name__


@contextmanager
def reading() -> Iterator[None]:
    """Turn database errors into ``StoreReadFailed``."""
    try:
        yield
    except apsw.ConnectionClosedError as error:
        raise StoreClosed from error
    except (apsw.Error, UnicodeDecodeError) as error:
        raise StoreReadFailed(reason_of(error)) from error


def opening_error(path: Path, error: Exception) -> StoreError:
    """Convert an error from opening a file to a ``StoreError``."""
    reason = reason_of(error)
    if reason == DISK_FULL:
        hint = N_("Free up space on the disk of {path}, and start again.", path=path)
        return StoreWriteFailed(reason, hint)
    is_forbidden = isinstance(error, OSError) and error.errno in _UNWRITABLE_ERRNOS
    if is_forbidden or reason == NO_LOCKS or isinstance(error, _UNWRITABLE):
        return NotWritable(path, reason)
    return Unreadable(path, phrase_of(reason))


@contextmanager
def opening(path: Path) -> Iterator[None]:
    """Turn errors from opening into ``Unreadable``, ``NotWritable`` or ``StoreWriteFailed``."""
    try:
        yield
    except (apsw.Error, OSError, UnicodeDecodeError, msgspec.MsgspecError) as error:
        raise opening_error(path, error) from error
    except StoreReadFailed as error:
        raise Unreadable(path, phrase_of(error.reason)) from error


@contextmanager
def writing() -> Iterator[None]:
    """Turn database and system errors into ``StoreWriteFailed``."""
    try:
        yield
    except (apsw.Error, OSError, UnicodeDecodeError) as error:
        reason = reason_of(error)
        hint = ""
        if reason == DISK_FULL:
            hint = FREE_SPACE_HINT
        elif reason in DAMAGES:
            hint = REPAIR_HINT
        raise StoreWriteFailed(reason, hint) from error
    except StoreReadFailed as error:
        raise StoreWriteFailed(error.reason) from error
