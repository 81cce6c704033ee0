"""The data folder of a peer (``Home``), its secret file, and the settings of a run.

One directory holds everything: the secret, the log and its views, the lock and the local socket,
through which commands reach the running peer. ``Service`` calls the ``refuse_…`` functions before
it opens a folder, and then ``open_identity``.

Two different messages at one position of a feed end it for good (a *fork*). Most rules here prevent
that: a folder belongs to one identity, a secret is never replaced, and a key that was made
elsewhere is *guarded*, which blocks publishing until other peers confirm that its feed is complete.

Marker files tell special folders apart. A *host* runs the peers of *hosted members*, each in a
folder of its own. A host that moves to another computer leaves a *retired* folder behind. A *pub*
is a server that stores feeds, and a *room* is one that only relays connections.
"""

import base64
import hashlib
import os
import stat
from collections.abc import Callable
from contextvars import ContextVar
from pathlib import Path
from typing import TYPE_CHECKING, Literal

import msgspec

from lichen.feed.identity import (
    Identity,
    SecretError,
    encode_secret_file,
    generate_identity,
    parse_secret_file,
)
from lichen.feed.message import FeedId
from lichen.node.errors import ApiError, store_errors
from lichen.node.runtime import declared_settings as declared
from lichen.store.errors import DISK_FULL, reason_of
from lichen.store.server_files import PUB_FILE, server_file_in
from lichen.system import drives, shell, sockets
from lichen.system.files import flush_folder, make_folder, new_file, place_file, remove_file
from lichen.system.permissions import (
    is_exposed,
    is_own,
    restrict,
    restricting_command,
    supports_permissions,
    user_id,
)
from lichen.words import N_, phrase_of

if TYPE_CHECKING:
    from lichen.store.store import Store

MAIN_NETWORK_KEY_BASE64 = declared.NETWORK_KEY.default
PORT_DEFAULT = declared.PORT.default
HOPS_MAX = declared.HOPS_MAX
HOPS_DEFAULT = declared.HOPS.default
BLOB_LIMIT_DEFAULT = declared.BLOB_LIMIT.default
BLOB_LIMIT_MAX = declared.BLOB_LIMIT_MAX
# The path of a Unix socket can have 108 bytes on Linux, 104 elsewhere.
SOCKET_PATH_BYTES_MAX = 100
_TEMPORARY_SUFFIX = ".new"
MEMBER_FILE = "member.json"
"""Marks the data folder of a hosted member."""
TERMS_FILE = "hosting/terms.json"
"""Marks the data folder of a host."""
RETIRED_FILE = "retired"
"""Marks the data folder of a host that moves away. It is empty until the last backup is made."""
PAIR_WITH_NEW = N_(
    "To use Lichen from this computer, run “lichen devices pair” on the new one, and open its link "
    "in your browser here."
)
ONION_KEY_FILE = "onion.key"
"""The file with the key of the peer's Tor address."""
SESSIONS_SETTING = "web_sessions"
"""The setting with the sessions of the browsers that are signed in."""
COOKIE_SETTING = "web_cookie_id"
"""The setting with the id that names the session cookie, if that is not the own id.

It has the earlier identity after a change of identity, so that browsers stay signed in.
"""
NEW_IDENTITY = "identity-being-made"
"""The setting that names a new identity until the log is bound to it.

It is saved before the secret, and proves that nobody else can have published with that key.
"""
OPENING_REFUSAL: ContextVar[ApiError | None] = ContextVar("opening_refusal", default=None)
"""Set for a command that may only call a running peer, and so must never create an identity.

The demo sets it, because its peers may end before a command connects.
"""


class Hosted(msgspec.Struct, frozen=True):
    """The terms on which a peer runs in the process of another person, its host."""

    host: FeedId
    host_name: str
    name: str
    """The name with which the member joined. It is published only encrypted."""
    quota_bytes: int
    """The limit for what the member writes and uploads."""
    shared_blobs: Path
    """The folder through which the members' equal blobs share disk space."""


class Settings(msgspec.Struct, frozen=True):
    """The settings of one run. None means the saved value, or else the default.

    "Saved" below means that a given value is written to local.db, and so holds for later runs too.
    """

    port: int = PORT_DEFAULT
    host: str = ""
    """Interface to listen on; empty: all."""
    network_key: bytes | None = None
    """Separates one Scuttlebutt network from another. None means that of the data folder."""
    hmac_key: bytes | None = None
    """An additional key for signatures, which some networks use. None means that of the folder."""
    hops: int | None = None
    """Up to how many follows away feeds are replicated; saved."""
    verify: Literal["chain", "all"] = declared.VERIFY.default
    """Which signatures are verified on receipt.

    ``chain`` leaves those that can wait to a background audit, and ``all`` leaves none.
    """
    has_lan: bool = False
    """Open the sockets for the local network. Only set for a peer that the user starts."""
    lan: str | None = None
    """``announce``, ``circles``, ``listen`` or ``off``; saved."""
    ws_port: int | None = None
    """The port for WebSocket connections; None for none."""
    proxy: str | None = None
    """The address of a SOCKS5 proxy, ``tor`` or ``off``; saved."""
    allows_loopback: bool = msgspec.field(
        default_factory=lambda: os.environ.get("LICHEN_ALLOW_LOOPBACK") == "1"
    )
    """Invites and ``pub`` messages may lead to this machine; for tests."""
    is_metered: bool | None = None
    """Dial fewer neighbours; saved."""
    has_pubs: bool = False
    """Read addresses from ``pub`` messages. Only set for a peer that the user starts."""
    uses_pubs: bool | None = None
    """Dial those addresses; saved."""
    ssb_folder: str | None = None
    """The folder in which programs find this peer as their ssb-server."""
    tell_strangers: bool | None = None
    """Disclose wanted and stored blobs and group members to every peer; saved."""
    blob_limit: int = BLOB_LIMIT_DEFAULT
    """Blobs of this many MiB or more are neither added nor fetched."""
    hosted: Hosted | None = None
    """Set if this is the peer of a hosted member."""


class Home(msgspec.Struct, frozen=True):
    """The data folder of one peer."""

    directory: Path

    @property
    def secret(self) -> Path:
        """Return the path of the secret file."""
        return self.directory / "secret"

    @property
    def is_host(self) -> bool:
        """Return whether hosting is on. Other peers import none of its code."""
        return os.path.exists(self.directory / TERMS_FILE)  # noqa: PTH110 (never raises)

    @property
    def server_kind(self) -> Literal["pub", "room"] | None:
        """Return the kind of server whose folder this is; None for a person's folder."""
        name = server_file_in(self.directory)
        if name is None:
            return None
        return "pub" if name == PUB_FILE else "room"

    @property
    def start_command(self) -> str:
        """Return the command line that starts the peer, room or pub of this folder."""
        kind = [self.server_kind] if self.server_kind else []
        return shell.join(["lichen", "--home", str(self.directory), *kind, "start"])

    @property
    def has_secret(self) -> bool:
        """Return whether the secret file exists."""
        return os.path.exists(self.secret)  # noqa: PTH110 (never raises)

    @property
    def is_retired(self) -> bool:
        """Return whether this folder must never sign or go online again."""
        return os.path.exists(self.directory / RETIRED_FILE)  # noqa: PTH110 (never raises)

    @property
    def socket(self) -> Path:
        """Return the path of the local socket, inside the directory if possible.

        It is in a private folder below /tmp if that path is too long, or on a file system without
        permissions (FAT), which cannot hold sockets. Without Unix sockets, it is a file that names
        a port (``node/net/local.py``).
        """
        inside = self.directory / "run" / "lichen.socket"
        is_short = len(os.fsencode(inside)) <= SOCKET_PATH_BYTES_MAX
        if not sockets.HAS_UNIX_SOCKETS or (is_short and supports_permissions(self.directory)):
            return inside
        # Each data folder gets its own socket, which commands find by the same digest.
        digest = hashlib.sha256(os.fsencode(self.directory)).hexdigest()[:16]
        return sockets.short_folder() / f"lichen-{user_id()}" / f"{digest}.socket"


def find_home(flag: str | None = None) -> Home:
    """Return the data folder: the flag, else ``LICHEN_HOME``, else the platform's default."""
    chosen = flag or os.environ.get("LICHEN_HOME")
    path = Path(chosen).expanduser() if chosen else drives.data_folder()
    return Home(path.absolute())


def make_private_directory(path: Path) -> None:
    """Create a directory that only this user can read, or restrict an existing one.

    Raises ApiError if it cannot be made, belongs to another user, or is a symbolic link.
    """
    try:
        make_folder(path)
        is_ours = stat.S_ISDIR(path.lstat().st_mode) and is_own(path)
        if is_ours and is_exposed(path):
            restrict(path)
    except OSError as error:
        reason = reason_of(error)
        raise ApiError(
            "limit" if reason == DISK_FULL else "refused",
            N_("The folder {path} cannot be used: {words}.", path=path, words=phrase_of(reason)),
            N_("Choose another one with --home."),
        ) from error
    if not is_ours and path.is_symlink():
        raise ApiError(
            "refused",
            N_("{path} is a symbolic link, which Lichen does not follow here.", path=path),
            N_("Choose the folder itself with --home."),
        )
    if not is_ours:
        hint = N_("Move it away, or choose another place with --home.")
        if os.path.exists(Home(path).secret):  # noqa: PTH110 (never raises)
            hint = N_("Run the command as the user who owns it, for example with sudo -u.")
        raise ApiError("refused", N_("{path} is not a folder of your own.", path=path), hint)


def refuse_opening() -> None:
    """Raise the ``OPENING_REFUSAL``, if one is set."""
    if error := OPENING_REFUSAL.get():
        raise error


def refuse_member(home: Home) -> None:
    """Raise ApiError for a hosted member's directory. Only the host knows whether it may sign."""
    if os.path.exists(home.directory / MEMBER_FILE):  # noqa: PTH110 (never raises)
        message = N_("{path} belongs to a hosted member.", path=home.directory)
        raise ApiError("refused", message, N_("Choose another one with --home."))


class NotForServer(ApiError):  # noqa: N818 (the name states the problem)
    """The error for a peer's command in the folder of a room or a pub. No retry can help."""


def not_for_room() -> NotForServer:
    """Return the error for a command that needs a log, in the folder of a room, which has none."""
    return NotForServer(
        "refused",
        N_("This is the folder of a room, which does not have this command."),
        N_("Use “lichen room status” or “lichen health”. For more, see: lichen room --help"),
    )


def refuse_room(home: Home) -> None:
    """Raise ``NotForServer`` for the folder of a room, so that no log is created there.

    Releases up to 0.5.0 did create one. It may hold messages, and so it still opens.
    """
    has_log = os.path.exists(home.directory / "log.db")  # noqa: PTH110 (never raises)
    if home.server_kind == "room" and not has_log:
        raise not_for_room()


def retirement_of(home: Home) -> ApiError | None:
    """Return the error that says what has become of a retired folder; None for any other."""
    try:
        has_last_backup = (home.directory / RETIRED_FILE).stat().st_size > 0
    except OSError:
        return None
    if has_last_backup:
        message = N_("This Lichen has moved to another computer, and sends nothing from here.")
        return ApiError("refused", message, PAIR_WITH_NEW)
    message = N_("This Lichen has stopped for good, but its last backup is not finished.")
    return ApiError("refused", message, N_("Run: {command}", command="lichen host move"))


def refuse_retired(home: Home) -> None:
    """Raise ApiError for a retired folder."""
    if error := retirement_of(home):
        raise error


def sharing_warning(home: Home) -> tuple[str, str] | None:
    """Return a warning and its remedy if other computers may write to the data folder, or None."""
    if service := drives.syncing_service(home.directory):
        warning = N_(
            "Your data is in a folder that {service} copies to other computers. That can damage "
            "it, and split your messages into two versions for good.",
            service=service,
        )
    elif drives.file_system(home.directory) in drives.NETWORK_KINDS:
        warning = N_(
            "Your data is on a network drive. That can damage it, and split your messages into "
            "two versions for good."
        )
    else:
        return None
    remedy = N_(
        "Stop Lichen, and move the folder {path} to a place that only this computer uses. "
        "Encrypted backups are safe anywhere.",
        path=home.directory,
    )
    return warning, remedy


def load_identity(home: Home) -> Identity | None:
    """Read the secret file; return None if there is none. Raises ApiError if it is unusable."""
    try:
        data = home.secret.read_bytes()
        is_readable_by_others = is_exposed(home.secret)
    except FileNotFoundError:
        return None
    except OSError as error:
        raise ApiError(
            "wrong-key",
            N_("The secret file {path} cannot be read: {words}.", path=home.secret, words=error),
            N_("Make it readable for you, or replace it with a copy."),
        ) from error
    # On a file system without permissions (FAT), the user could do nothing about it.
    if is_readable_by_others and supports_permissions(home.secret):
        raise ApiError(
            "refused",
            N_("The secret file {path} can be read by other users.", path=home.secret),
            N_("Run: {command}", command=shell.join(restricting_command(home.secret))),
        )
    try:
        return parse_secret_file(data)
    except SecretError as error:
        raise ApiError(
            "wrong-key",
            N_(
                "The secret file {path} is damaged: {reason}",
                path=home.secret,
                reason=phrase_of(str(error)),
            ),
            N_(
                "Restore it from a copy; with a new identity, you would be another person to "
                "everyone."
            ),
        ) from error


def draw_identity() -> Identity:
    """Return a new, random identity."""
    return generate_identity(os.urandom(32))


def open_identity(
    home: Home, store: "Store", draw: Callable[[], Identity] = draw_identity
) -> tuple[Identity, bool]:
    """Load or create the identity and bind the log to it; also return whether it is new.

    ``draw`` makes the identity if the folder has none. Raises ApiError or ``StoreError``.
    """
    remove_temporary(home)
    identity = load_identity(home)
    is_new = False
    if identity is None and (own := store.own()) is not None:
        raise ApiError(
            "no-identity",
            N_(
                "The secret file {path} is missing, but this folder contains the log of {feed}.",
                path=home.secret,
                feed=own,
            ),
            N_("Restore the secret from a copy; a new identity needs another folder (--home)."),
        )
    if identity is None:
        # The setting comes first. After a crash before the log is bound, the next start can then
        # tell this key from an imported one, and need not guard it.
        identity = draw()
        is_new = True
        store.local.set_setting(NEW_IDENTITY, identity.id, is_durable=True).result()
        write_secret(home, identity)
    elif store.own() is None and store.local.setting(NEW_IDENTITY) != identity.id:
        # An imported key: its newest messages may be missing here, so publishing has to wait.
        store.local.save_guard(is_guarded=True).result()
    store.bind_own(identity.id)
    if store.local.setting(NEW_IDENTITY) is not None:
        store.local.set_setting(NEW_IDENTITY, None)
    return identity, is_new


def write_secret(home: Home, identity: Identity) -> None:
    """Write the secret file atomically with mode 0400, never replacing an existing one."""
    from lichen.store.maintenance.files import refuse_unfinished_restore  # noqa: PLC0415 (slow)

    refuse_opening()
    with store_errors():
        refuse_unfinished_restore(home.directory)
    if home.secret.exists():
        raise identity_exists(home)
    temporary = home.secret.with_name(f"secret.{os.getpid()}{_TEMPORARY_SUFFIX}")
    remove_file(temporary)
    with new_file(temporary, 0o400) as file:
        file.write(encode_secret_file(identity).encode())
    try:
        # Unlike a rename, this fails if another process has written a secret meanwhile.
        place_file(temporary, home.secret)
    except FileExistsError as error:
        raise identity_exists(home) from error
    finally:
        remove_file(temporary)
    flush_folder(home.directory)


def remove_temporary(home: Home) -> None:
    """Remove the temporary files of a process that crashed while writing the secret."""
    for temporary in home.directory.glob(f"secret.*{_TEMPORARY_SUFFIX}"):
        writer_pid = temporary.name.split(".")[1]
        import psutil  # noqa: PLC0415 (slow, and only after a crash)

        # A process that still runs may be writing its file right now.
        if writer_pid.isdigit() and not psutil.pid_exists(int(writer_pid)):
            remove_file(temporary)


def identity_exists(home: Home) -> ApiError:
    """Return the error that refuses a second identity."""
    return ApiError(
        "refused",
        N_("An identity already exists in {path}.", path=home.secret),
        N_("Use another folder with --home for a second one."),
    )


def network_key_default() -> bytes:
    """Return the key of the main Secure Scuttlebutt network."""
    return base64.b64decode(MAIN_NETWORK_KEY_BASE64)
