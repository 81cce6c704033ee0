"""``ApiError``: an error that the user or a local program can act on.

Its *slug* is a fixed word for programs, and also sets the exit code of a command, as documented in
``lichen help exit-codes``. Its texts are usually *phrases*: English marked with ``N_``, which is
translated only when it is shown, since the peer does not know its reader's language.

A running peer sends an error to a command as a name, an English text (``words``) and the phrases
(``details``). ``parse_error`` puts it together again. The other functions convert the errors of the
store, and word the errors that several packages raise.
"""

import json
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

import orjson

from lichen.store import errors
from lichen.system import features
from lichen.text.file_names import portable_name
from lichen.words import N_, N_many, Phrase, Words, parse_phrase

EXIT_CODES: dict[str, int] = {
    "failed": 1,
    "usage": 2,
    "partly-done": 3,
    "not-found": 4,
    "unreachable": 5,
    "refused": 6,
    "invalid": 8,
    "limit": 9,
    "no-identity": 10,
    "locked": 11,
    "wrong-key": 12,
    "not-installed": 13,
    "damaged": 14,
}
"""The exit code for each slug."""


class ApiError(Exception):
    """An expected failure: ``slug`` is for programs, ``message`` and ``hint`` are for the user.

    Raise it from a method or page with a slug such as ``usage``, ``not-found``, ``refused`` or
    ``limit``. Mark both texts with ``N_``, so that they are translated for their reader; a plain
    string is shown as it is.
    """

    def __init__(self, slug: str, message: str, hint: str = "") -> None:
        super().__init__(message)
        self.slug = slug
        self.message = message
        self.hint = hint

    @property
    def exit_code(self) -> int:
        """Return the exit code of a command that fails with this error."""
        return EXIT_CODES.get(self.slug, 1)

    def translate(self, words: Words) -> tuple[str, str]:
        """Return the message and the hint in the language of ``words``."""
        return words.translate(self.message), words.translate(self.hint)

    @property
    def details(self) -> bytes:
        """Return the untranslated phrases as JSON, so that a client can translate them."""
        texts = {"message": self.message, "hint": self.hint}
        phrases = {key: text.to_json() for key, text in texts.items() if isinstance(text, Phrase)}
        # A path that is not UTF-8 has lone surrogates, which clients cannot read.
        return json.dumps(phrases, ensure_ascii=False).encode("utf-8", "replace")

    @property
    def words(self) -> str:
        """Return the message and the hint as one English text, the hint on its own line."""
        return f"{self.message}\n{self.hint}" if self.hint else self.message


class ServerError(ApiError):
    """An error that is sent with the ``name`` and ``text`` that ssb-server uses for it.

    ssb-server is the JavaScript peer whose methods Lichen also offers, and whose callers expect
    these errors. For Lichen's own commands, ``parse_error`` restores slug, message and hint from
    the details.
    """

    def __init__(self, error: ApiError, name: str, text: str = "") -> None:
        super().__init__(error.slug, error.message, error.hint)
        self.name = name
        self.text = text or error.words

    @property
    def details(self) -> bytes:
        """Return the phrases and the slug as JSON text."""
        return orjson.dumps({**orjson.loads(super().details), "slug": self.slug})


_STORE_SLUGS: dict[type[errors.StoreError], str] = {
    errors.DataDirLocked: "locked",
    errors.WrongNetwork: "wrong-key",
    errors.WrongIdentity: "wrong-key",
    errors.ContentRefused: "invalid",
    errors.DraftRefused: "limit",
    errors.OwnFeedForked: "invalid",
    errors.OwnFeedUnaudited: "refused",
    errors.PublishGuarded: "refused",
    errors.DataDirCopied: "refused",
    errors.RestoreUnfinished: "refused",
    errors.BlobMissing: "not-found",
    errors.BlobRefused: "limit",
    errors.BackupRefused: "refused",
    errors.BackupDamaged: "damaged",
    errors.BackupOfOtherKey: "wrong-key",
    errors.NotWritable: "refused",
    errors.Unreadable: "damaged",
}
"""The slug for each exact class of a store's error. Any other is ``failed``."""


_REASON_SLUGS: dict[str, str] = {
    errors.DISK_FULL: "limit",
    errors.READ_ONLY: "refused",
    **dict.fromkeys(errors.DAMAGES, "damaged"),
}
"""The slug for a failed read or write, by its ``reason``."""


def too_long(excess: int, hint: str) -> ApiError:
    """Return the error for a text that has about ``excess`` characters too many."""
    message = N_many(
        "This is about {n} character too long.", "This is about {n} characters too long.", excess
    )
    return ApiError("invalid", message, hint)


def from_store_error(error: errors.StoreError) -> ApiError:
    """Convert a ``StoreError`` to an ApiError."""
    # The store's message names a content in a batch, of which whoever fills in a form knows
    # nothing. ``excess`` is set if the content was too long.
    if isinstance(error, errors.ContentRefused) and error.excess:
        return too_long(error.excess, N_("Shorten the text, and try again."))
    slug = _STORE_SLUGS.get(type(error), "failed")
    if isinstance(error, errors.StoreWriteFailed | errors.StoreReadFailed):
        slug = _REASON_SLUGS.get(error.reason, slug)
    return ApiError(slug, error.message, error.hint)


@contextmanager
def store_errors() -> Iterator[None]:
    """Re-raise a ``StoreError`` as an ApiError."""
    try:
        yield
    except errors.StoreError as error:
        raise from_store_error(error) from error


def no_file(path: Path, hint: str = "") -> ApiError:
    """Return the error for a missing file."""
    return ApiError("not-found", N_("There is no file {path}.", path=path), hint)


def no_data(directory: Path) -> ApiError:
    """Return the error for a folder that is not a data folder."""
    message = N_("There is no data in {path}.", path=directory)
    return ApiError("no-identity", message, N_("Choose the folder with --home."))


def cannot_read(path: Path, error: OSError, hint: str = "") -> ApiError:
    """Return the error for a file that cannot be read."""
    message = N_("{path} cannot be read: {words}.", path=path, words=error.strerror)
    return ApiError(
        "not-found" if isinstance(error, FileNotFoundError) else "failed", message, hint
    )


def refuse_reserved_name(path: Path) -> None:
    """Raise ApiError on Windows for a file name that means something special there.

    A new file of that name would be a device, or a hidden part of another file.
    """
    allowed = portable_name(path.name)
    if features.RESERVES_NAMES and allowed != path.name:
        message = N_("Windows does not allow the file name {name}.", name=path.name)
        raise ApiError("usage", message, N_("Choose another, such as {name}.", name=allowed))


def cannot_write(path: Path, error: OSError, slug: str = "failed") -> ApiError:
    """Return the error for a path that cannot be written."""
    message = N_("{path} cannot be written: {words}.", path=path, words=error.strerror)
    return ApiError(slug, message, N_("Choose another place, or free up disk space."))


def parse_error(name: str, words: str, details: bytes = b"") -> ApiError:
    """Rebuild an ApiError from the error object that a running peer sent.

    ``name`` is the slug, unless ``details`` have one, as those of a ``ServerError`` do. An unknown
    slug becomes ``failed``. Without readable ``details``, the texts are the English ones in
    ``words``.
    """
    message, _, hint = words.partition("\n")
    decoded = None
    with suppress(orjson.JSONDecodeError):
        decoded = orjson.loads(details or b"{}")
    phrases = decoded if isinstance(decoded, dict) else {}
    slug = str(phrases.get("slug", name))
    return ApiError(
        slug if slug in EXIT_CODES else "failed",
        parse_phrase(phrases.get("message")) or message,
        parse_phrase(phrases.get("hint")) or hint,
    )


def is_missing_method(error: ApiError) -> bool:
    """Return whether a running peer has answered that it does not have the called method."""
    # This is muxrpc's standard text, which has no slug of its own.
    return error.message.endswith("is not in list of allowed methods")


def stopped_error() -> ApiError:
    """Return the error for a call whose peer has stopped."""
    return ApiError("unreachable", N_("The peer has stopped."), N_("Start it again."))
