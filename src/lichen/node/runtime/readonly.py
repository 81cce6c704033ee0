"""A read-only peer, for a data folder that another process has locked or nobody can write.

A command falls back on it (``api/client.py``) for a method that only reads, for example while
``lichen import`` holds the lock. It has no network, and answers queries like any other peer. The
store reads the log in place, and works on temporary copies of what it would have to change: see
``store/readonly.py``.
"""

import os
from collections.abc import Sequence
from contextlib import ExitStack, closing

from lichen.feed.formats.classic import ClassicFormat
from lichen.node.errors import no_data, store_errors
from lichen.node.interface.app import App, views_of
from lichen.node.migration.predecessor import Predecessors
from lichen.node.recovery.earlier_keys import load_earlier_keys
from lichen.node.runtime.home import Home, Settings, load_identity
from lichen.node.runtime.keyring import Keyring
from lichen.node.runtime.service import LocalApi, Service
from lichen.store.binding import Binding, read_binding, refuse_other
from lichen.store.errors import WrongIdentity
from lichen.store.maintenance.files import refuse_unfinished_restore
from lichen.store.readonly import ReadOnlyStore
from lichen.store.store import Store


class ReadOnlyService(Service):
    """A peer that answers queries and changes nothing in its data folder.

    ``is_writable`` is True if the folder is merely locked. Otherwise nobody can write to it, and
    the status reports that.
    """

    def __init__(
        self,
        home: Home,
        settings: Settings,
        apps: Sequence[App],
        api: LocalApi,
        *,
        is_writable: bool,
    ) -> None:
        super().__init__(home, settings, apps, api)
        self._is_writable = is_writable

    async def open(self, *, is_online: bool = False) -> None:
        """Open the directory for reading. ``is_online`` is ignored. Raises ApiError."""
        os.umask(0o077)  # only this user may read the temporary copies
        with store_errors(), ExitStack() as opened:
            self.store = self.context.store = opened.enter_context(closing(self._open_store()))
            self.predecessors = Predecessors(self.context)
            load_earlier_keys(self.context)
            await self._start_run(is_online=False)
            opened.pop_all()  # the store is closed here only if a step has failed

    def _open_store(self) -> Store:
        """Open the store, and set the format and the keyring.

        Unlike ``Service``, it creates neither a log nor an identity, and raises if one is missing.
        """
        directory = self.home.directory
        settings = self.settings
        refuse_unfinished_restore(directory)
        # The binding has the keys of the network to which the log belongs. The settings must not
        # name others.
        bound = read_binding(directory)
        identity = load_identity(self.home)
        if bound is None or identity is None:
            raise no_data(directory)
        network_key = settings.network_key or bound.network_key
        refuse_other(directory, bound, Binding(network_key, settings.hmac_key or bound.hmac_key))
        self.format = self.context.format = ClassicFormat(bound.hmac_key)
        store = ReadOnlyStore.look(
            directory, {"classic": self.format}, views_of(self.apps), is_writable=self._is_writable
        )
        own = store.own()
        if own is not None and own != identity.id:
            store.close()
            raise WrongIdentity(own, identity.id)
        self.keyring = self.context.keyring = Keyring(identity, network_key)
        return store
