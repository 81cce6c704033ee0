"""The keys of the owner's earlier identities, which keep their private messages readable.

In a *move*, the owner changes to a new identity, for example after a theft. The old keys then only
decrypt, and never sign. Each is kept with the last sequence that the owner wrote with it, since a
thief may write later messages.

They are stored encrypted under the present key: in local.db, so that every backup has them, and in
a *fact* (a private message to oneself), so that they return with the own feed. Only the keyring
decrypts them. ``node/private/memberships.py`` loads them at the start, and calls
``EarlierKeys.catch_up`` whenever it catches up with the owner's groups.
"""

import asyncio
from contextlib import closing
from math import inf
from pathlib import Path
from typing import Final

import apsw
import msgspec

from lichen.feed.canonical import JsonValue
from lichen.feed.identity import Identity, SecretError, parse_secret_file
from lichen.feed.message import FeedId
from lichen.gossip.events import FeedsSought
from lichen.node.private.messages import PrivateMessages
from lichen.node.recovery.move_state import OFFERED, offered_feeds
from lichen.node.runtime.context import Context
from lichen.node.runtime.keyring import Keyring
from lichen.store.errors import StoreError
from lichen.store.maintenance.files import LOCAL_FILE, SECRET_FILE
from lichen.store.schema import open_to_read
from lichen.store.views.private import PRIVATE_FILE

SETTING: Final = "earlier keys"
"""The setting with the encrypted keys, and the name under which old feeds are fetched."""
KIND: Final = "lichen-earlier-keys"
"""The kind of the fact that a move publishes. Its name is empty, its value that of the setting."""


def earlier_settings(keyring: Keyring, new: Identity, last_sequence: int) -> dict[str, JsonValue]:
    """Return the settings with which a new identity keeps all keys of a keyring.

    ``last_sequence`` is the last message that the owner wrote with the keyring's present key.
    """
    return {SETTING: keyring.seal_keys(new, last_sequence)}


def load_earlier_keys(context: Context) -> None:
    """Give the keyring the stored keys, before any message is decrypted."""
    context.keyring.add_earlier(context.store.local.setting(SETTING))


def read_earlier_ids(directory: Path) -> list[FeedId]:
    """Return the ids that a data folder has moved from; none if it is unreadable.

    It takes no lock, so the folder may be that of another running peer.
    """
    try:
        keyring = Keyring(parse_secret_file((directory / SECRET_FILE).read_bytes()), b"")
        with closing(open_to_read(directory / LOCAL_FILE)) as db:
            for (value,) in db.execute("SELECT value FROM settings WHERE name = ?", (SETTING,)):
                keyring.add_earlier(msgspec.json.decode(value))
    except OSError, SecretError, StoreError, apsw.Error, ValueError:
        return []
    return [*keyring.earlier]


class EarlierKeys:
    """Restores the keys and feeds of earlier identities in a folder that lacks them."""

    def __init__(self, context: Context) -> None:
        self._context = context
        self._private = PrivateMessages(context)
        self._seen_changes: int | None = None
        """The facts' count of changes at the last search for the keys."""
        self._sought: list[FeedId] = []
        """The earlier feeds that the core, which replicates, was last told to fetch."""
        self._offered: list[FeedId] = []
        """The earlier feeds that it was last told to serve."""

    async def catch_up(self) -> None:
        """Use the keys in the own feed, and have the old feeds replicated. Raises StoreError."""
        keyring = self._context.keyring
        store = self._context.store
        facts = self._private.facts
        # After a restore from the recovery words alone, the keys arrive later, with the own feed.
        if not keyring.earlier and (changes := facts.changes()) != self._seen_changes:
            sealed = facts.get(KIND, "")
            self._seen_changes = changes
            if keyring.add_earlier(sealed):
                # The new keys may decrypt any stored message, so the whole log is read again.
                numbers = range(1, store.log.last_no + 1)
                await asyncio.wrap_future(store.read_again(PRIVATE_FILE, numbers))
                # Saved last, so that the next start repeats all of this after a crash.
                store.local.set_setting(SETTING, sealed)
        sought = [feed for feed, last in keyring.earlier.items() if store.log.received(feed) < last]
        if sought != self._sought:
            self._sought = sought
            # Without a limit on size, and without telling strangers which feeds are wanted.
            quotas = dict.fromkeys(sought, inf)
            self._context.shell.deliver(FeedsSought(SETTING, quotas, inf, is_private=True))
        self._offer()

    def _offer(self) -> None:
        """Serve old feeds, since nobody else may have their last messages.

        Their quota is 0 bytes, so that this fetches no more of them.
        """
        if (offered := offered_feeds(self._context)) != self._offered:
            self._offered = offered
            self._context.shell.deliver(FeedsSought(OFFERED, dict.fromkeys(offered, 0), 0))
