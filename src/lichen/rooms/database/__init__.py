"""A server's database: settings, members, bans, aliases, names, invites, links, notices, sessions.

Peers' calls, pages and commands all go through these classes, so each rule exists once. A refusal
raises ApiError with a message for the user.
"""

import asyncio
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager
from pathlib import Path

import platformdirs

from lichen.node.errors import ApiError, store_errors
from lichen.node.migration.folder import in_use
from lichen.node.runtime.home import Home, make_private_directory, refuse_member
from lichen.rooms.database.invites import Invites
from lichen.rooms.database.links import Links
from lichen.rooms.database.members import Aliases, Members
from lichen.rooms.database.names import Names
from lichen.rooms.database.sessions import Sessions
from lichen.rooms.database.settings import Notices, ServerSettings, never_started
from lichen.rooms.database.sqlite import Database
from lichen.rooms.database.unlogged import Unlogged
from lichen.rooms.database.unpublished import Unpublished
from lichen.rooms.reserve import draw_on_reserve
from lichen.rooms.site import ROOM
from lichen.store.lock import is_locked
from lichen.store.maintenance.files import RESTORED_FILE, refuse_unfinished_restore
from lichen.words import N_


class ServerDatabase:
    """The tables of one server."""

    def __init__(self, path: Path) -> None:
        self._directory = path.parent
        self._db = db = Database(path)
        self._writer = ThreadPoolExecutor(max_workers=1, thread_name_prefix="database")
        self.settings = ServerSettings(db)
        self.unpublished = Unpublished(db, self.settings)
        self.members = Members(db, self.settings, self.unpublished)
        self.aliases = Aliases(db, self.settings, self.members)
        self.names = Names(db, self.settings, self.members)
        self.invites = Invites(db, self.settings, self.members)
        self.links = Links(db, self.settings, self.members)
        self.notices = Notices(db)
        self.sessions = Sessions(db)
        self.unlogged = Unlogged(db)

    @property
    def version(self) -> int:
        """Return a number that changes when another thread or process has written."""
        return self._db.version

    def transaction(self) -> AbstractContextManager[None]:
        """Run a block that changes several tables in one transaction."""
        return self._db.transaction()

    def make_space(self) -> None:
        """Let the next change work on a pub's full disk. Only for the steps before a deletion."""
        draw_on_reserve(self._directory)

    async def write[**Given, Result](
        self, change: Callable[Given, Result], *args: Given.args, **named: Given.kwargs
    ) -> Result:
        """Run a function in the writer thread, and return its result."""
        return await asyncio.wrap_future(self._writer.submit(change, *args, **named))

    def close(self) -> None:
        """Finish pending writes and close the file."""
        self._writer.shutdown()
        self._db.close()


def default_home(kind: str) -> Home:
    """Return the default folder of a room or pub, next to that of a peer."""
    return Home(platformdirs.user_data_path(f"lichen-{kind}"))


def open_database(
    home: Home, kind: str, *, may_create: bool = False, takes_over: bool = False
) -> ServerDatabase:
    """Open a server's database.

    Refuses the folder of a peer or of another kind of server, unless a pub ``takes_over``.
    """
    path = home.directory / f"{kind}.db"
    with store_errors():
        refuse_unfinished_restore(home.directory)
    try:
        db_files = [file for file in home.directory.iterdir() if file.suffix == ".db"]
    except FileNotFoundError:
        db_files = []
    except OSError as error:
        message = N_(
            "The folder {path} cannot be used: {words}.", path=home.directory, words=error.strerror
        )
        raise ApiError("refused", message, N_("Choose another one with --home.")) from error
    if path not in db_files:
        if db_files:
            _check_takeover(home, kind, may_create=may_create, is_wanted=takes_over)
        if not may_create:
            raise never_started()
    # Check an existing folder too: files created by root would lock the server out.
    make_private_directory(home.directory)
    return ServerDatabase(path)


def _check_takeover(home: Home, kind: str, *, may_create: bool, is_wanted: bool) -> None:
    """Raise ApiError unless a pub may take over a folder that something else has used."""
    refuse_member(home)
    message = _describe_owner(home)
    elsewhere = N_("Choose another one with --home.")
    if kind == ROOM or home.is_host or home.is_retired:
        raise ApiError("refused", message, elsewhere)
    if is_wanted:
        if is_locked(home.directory):
            raise in_use(home.directory)
        return
    # Up to version 0.5.0, the backup of a pub looks like that of a peer.
    if home.server_kind is None and (home.directory / RESTORED_FILE).exists():
        message = N_("{path} was restored from a backup without pub.db.", path=home.directory)
        hint = N_(
            "If it is a pub's, put your copy of that file there. Without one, add --anyway to "
            "“lichen pub start”."
        )
        raise ApiError("refused", message, hint)
    takeover = N_(
        "To make this identity a pub, add --anyway to “lichen pub start”. For a new identity, "
        "choose another folder with --home."
    )
    # Only somebody who sets up a pub may want this. Others have mistyped the kind or the folder.
    raise ApiError("refused", message, takeover if may_create else elsewhere)


def _describe_owner(home: Home) -> str:
    match home.server_kind:
        case "room":
            return N_("{path} is the folder of a room.", path=home.directory)
        case "pub":
            return N_("{path} is the folder of a pub.", path=home.directory)
        case None:
            return N_("{path} belongs to a peer or to another server.", path=home.directory)
