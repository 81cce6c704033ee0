"""Restricted forms of ``Peer``, the object through which an app sees the running peer.

A script with a token can ask for the data of a page (``twins.py``), for a repository (``git.py``),
or call a method (``api.py``). The app's code then runs as it does for a person, but with one of
these peers, so it need not know about scripts:

    ScriptPeer         for a token with the scope ``read-private``, or a signed-in browser
    PublicScriptPeer   for any other; it also hides private messages, groups and private blocks

Both have no drafts, and change neither read marks nor *notes*, the small values that apps store on
this computer. So a script's request marks nothing as read for the *owner*, whose key the peer
holds. Publishing is not restricted here: a method whose scope allows that publishes through such a
peer.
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
    """An empty set of drafts that ignores changes. It has no database, unlike its base class."""

    __slots__ = ()

    def __init__(self) -> None:
        self._drafts = {}

    def save(self, place: str, text: str, now_ms: float) -> Future[None]:
        return _done()


class _WithoutDrafts(PrivateMessages):
    """The owner's private messages, without the drafts of private messages."""

    __slots__ = ()

    @property
    def drafts(self) -> PrivateDrafts:
        return PrivateDrafts(self._context.keyring, _NoDrafts())


class _Sealed(_WithoutDrafts):
    """Private messages as a public token gets them.

    Looking up one gives None, as for a message that the owner cannot decrypt, so a public page that
    meets one still works. Whatever needs the index of private messages raises ApiError.
    """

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
        views = [view.name for view in app.views]
        private_views = [view.name for view in app.private_views]
        super().__init__(service, app.name, views, private_views)

    def _open_private(self, views: Collection[str]) -> PrivateMessages:
        return _WithoutDrafts(self._service.context, views, self._service.private_path)

    def apps(self) -> list[tuple[App, Peer]]:
        """Return each app with a peer that is restricted like this one.

        Pages call the hooks of other apps with these peers, which must not see more.
        """
        return [(app, type(self)(self._service, app)) for app in self._service.apps]

    @property
    def drafts(self) -> Drafts:
        """No drafts."""
        return _NoDrafts()

    def has_public_network(self) -> bool:
        """Return True: turning off the setting "Public network" changes nothing for scripts."""
        return True

    def mark_read(self, thread: MsgId, received_no: int) -> Future[None]:
        """Do nothing."""
        return _done()

    def set_note(self, name: str, value: JsonValue) -> None:
        """Do nothing."""


class PublicScriptPeer(ScriptPeer):
    """The peer of an app for a token that may read only public data."""

    __slots__ = ()

    @property
    def private(self) -> PrivateMessages:
        """Return private messages that never decrypt. Reading their tables raises ApiError."""
        return _Sealed(self._service.context)

    @property
    def groups(self) -> Groups:
        """Raise ApiError, since all groups are private."""
        refuse_private()

    def relations(self) -> Mapping[FeedId, int]:
        """Return whom the owner follows and blocks in public."""
        network = read_network(self, self.id)
        return dict.fromkeys(network.follows, FOLLOWS) | dict.fromkeys(network.blocks, BLOCKS)

    def relation(self, feed: FeedId) -> int | None:
        """Return the owner's public relation to a feed: ``FOLLOWS``, ``BLOCKS`` or None."""
        return self.relations().get(feed)

    def _fellows(self) -> tuple[Collection[FeedId], ...]:
        # ``Peer.known`` adds these members of the owner's circles and groups to the followed
        # people. That would reveal who is in a private group.
        return ()


def _done() -> Future[None]:
    """Return a finished future, for a write that is skipped."""
    done: Future[None] = Future()
    done.set_result(None)
    return done
