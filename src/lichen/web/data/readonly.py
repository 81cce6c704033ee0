"""Read-only views of the peer, for pages that answer a script.

The page runs as it does for a person, but read marks and notes are not changed, and there are no
drafts. Private messages, groups and private blocks are visible only to a token that may read them.
So no page needs to know about scripts. Neither does a method that has a scope of its own, which
gets such a peer too, and can still publish through it.
"""

from collections.abc import Collection, Mapping
from concurrent.futures import Future
from typing import NoReturn

from lichen.api.tokens import READ_PRIVATE
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId, MsgId
from lichen.node.errors import ApiError
from lichen.node.interface.app import App
from lichen.node.interface.peer import Peer
from lichen.node.private.drafts import PrivateDrafts
from lichen.node.private.groups import Groups
from lichen.node.private.messages import Opened, PrivateMessages
from lichen.node.runtime.service import Service
from lichen.people.network import BLOCKS, FOLLOWS, read_network
from lichen.store.drafts import Drafts
from lichen.words import N_


def refuse_private() -> NoReturn:
    """Raise the error for a token that may read only public data."""
    raise ApiError(
        "refused",
        N_("This token may not read private data."),
        N_("Create another one: lichen token create NAME --scope {scope}", scope=READ_PRIVATE),
    )


class _NoDrafts(Drafts):
    """An empty set of drafts that ignores changes."""

    __slots__ = ()

    def __init__(self) -> None:
        self._drafts = {}

    def save(self, place: str, text: str, now_ms: float) -> Future[None]:
        return _done()


class _WithoutDrafts(PrivateMessages):
    __slots__ = ()

    @property
    def drafts(self) -> PrivateDrafts:
        return PrivateDrafts(self._context.keyring, _NoDrafts())


class _Sealed(_WithoutDrafts):
    __slots__ = ()

    def get(self, key: MsgId) -> Opened | None:
        return None

    def get_silenced(self, key: MsgId) -> Opened | None:
        return None

    def _tables(self) -> NoReturn:
        refuse_private()


class ScriptPeer(Peer):
    """The peer of an app for a token that may read private data."""

    __slots__ = ()

    def __init__(self, service: Service, app: App) -> None:
        views, private_views = ([v.name for v in each] for each in (app.views, app.private_views))
        super().__init__(service, app.name, views, private_views)

    def _open_private(self, views: Collection[str]) -> PrivateMessages:
        return _WithoutDrafts(self._service.context, views, self._service.private_path)

    def apps(self) -> list[tuple[App, Peer]]:
        """Return each app with a peer that is restricted like this one."""
        return [(app, type(self)(self._service, app)) for app in self._service.apps]

    @property
    def drafts(self) -> Drafts:
        """No drafts."""
        return _NoDrafts()

    def has_public_network(self) -> bool:
        """Return True: the setting changes nothing for scripts."""
        return True

    def mark_read(self, thread: MsgId, received_no: int) -> Future[None]:
        """Do nothing."""
        return _done()

    def set_note(self, name: str, value: JsonValue) -> None:
        """Do nothing."""


class PublicScriptPeer(ScriptPeer):
    """The peer of an app for any other token."""

    __slots__ = ()

    @property
    def private(self) -> PrivateMessages:
        """Return private messages that never decrypt. Reading their tables raises ApiError."""
        return _Sealed(self._service.context)

    @property
    def groups(self) -> Groups:
        """Raise ApiError."""
        refuse_private()

    def relations(self) -> Mapping[FeedId, int]:
        """Return whom the owner follows and blocks in public."""
        network = read_network(self, self.id)
        return dict.fromkeys(network.follows, FOLLOWS) | dict.fromkeys(network.blocks, BLOCKS)

    def relation(self, feed: FeedId) -> int | None:
        """Return the owner's public relation to one feed."""
        return self.relations().get(feed)

    def _fellows(self) -> tuple[Collection[FeedId], ...]:
        return ()  # some are members of private groups


def _done() -> Future[None]:
    done: Future[None] = Future()
    done.set_result(None)
    return done
