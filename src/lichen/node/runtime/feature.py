"""The declaration of a feature of the peer, and the base class of its running parts.

A *feature*, such as invites, hosting or radio, is about the peer itself, whereas an app is about a
kind of message. The code below the features (this package, the API, commands and pages) must not
import them. So each declares what it adds in a ``Feature``, and that code goes through the
declarations. A function in a declaration is a *hook*; None means that the feature has none.
``feature_hooks.py`` has the types that hooks return.

``lichen --help`` imports this module, so it imports no peer, and most annotations are quoted.
"""

from collections.abc import Awaitable, Callable, Generator, Iterable, Iterator, Mapping, Sequence
from contextlib import AbstractAsyncContextManager
from typing import TYPE_CHECKING, Literal, NamedTuple, Self, cast

if TYPE_CHECKING:
    from pathlib import Path

    from lichen.feed.identity import Identity
    from lichen.feed.message import MsgId
    from lichen.node.interface.app import Method
    from lichen.node.interface.hooks import Duty
    from lichen.node.interface.notices import Notice
    from lichen.node.interface.page import OwnVisit, Page, Watch
    from lichen.node.runtime import feature_hooks as hooks
    from lichen.node.runtime.keyring import Keyring
    from lichen.node.runtime.service import Service
    from lichen.store.maintenance.report import Progress, RestoredMembers
    from lichen.store.views import View
    from lichen.words import Phrase


class Part:
    """State or background tasks of a feature. An open peer has one instance of each subclass."""

    def __init__(self, service: "Service") -> None:
        from lichen.node.runtime.loops import Loops  # noqa: PLC0415 (not for --help)

        self._context = service.context
        self._loops = Loops(self._context.loops)

    @classmethod
    def of(cls, service: "Service") -> Self:
        """Return a peer's instance of this class, which is created on first use."""
        if cls not in service.parts:
            service.parts[cls] = cls(service)
        return cast("Self", service.parts[cls])

    async def start(self) -> None:
        """Start background tasks. Called once the peer listens."""

    def keep_running(self, name: str, title: str, function: Callable[[], Awaitable[None]]) -> None:
        """Start a loop, unless it runs already. It is restarted after a failure, until ``close``.

        ``name`` is for the log, and ``title`` tells people what is affected; see ``Loops.start``.
        """
        self._loops.start_once(name, title, function)

    def on_network_change(self) -> None:
        """React to the end of sleep, or to another network."""

    async def on_sync(self) -> object:
        """Take the steps that are due during ``lichen sync``, as ``App.on_sync``.

        It is called until its result repeats, so return a value that changes while there is
        progress.
        """
        return None

    async def close(self) -> None:
        """Stop background tasks. Called even if ``start`` was not."""
        await self._loops.close()


class Check(NamedTuple):
    """A feature's check in ``lichen doctor`` and on the Status page."""

    name: str
    title: str
    topic: Literal["data", "network"]
    """The findings are listed after Lichen's own on this topic."""
    run: "Callable[[Service], Iterable[hooks.Finding]]"
    """Yields the findings."""


class BackupPart(NamedTuple):
    """What a feature keeps in a folder of its own, and adds to the automatic backups."""

    folder: str
    """The folder's name in the data folder. If there is no such folder, nothing is saved."""
    setting: str
    """Says whether the feature was in use, so that a restore can tell if this part is missing."""
    saver: "Callable[[Path, Path, str, Keyring], hooks.BackupSaver]"
    """Takes the data folder, the folder of the backups, its marker, and the owner's keys."""
    restore: (
        "Callable[[Path, Path, Identity | None], Generator[Progress, None, RestoredMembers | None]]"
    )
    """The last step of every restore, while no peer runs on the restored files.

    It takes the backup, the folder with those files, and the owner's key if that is not in it.
    """


class Feature(NamedTuple):
    """The declaration of a feature: the value ``FEATURE`` of its package.

    Unlike an app, a feature gets the whole ``Service``. Tables, classes and functions are given
    with ``later``, which imports them on first use, so that declaring a feature does not slow a
    start down.
    """

    name: str
    """The name of its folder. Its templates are ``web/NAME/FILE``."""
    title: str
    """The heading of its methods in the reference, and the title of its ``work``."""
    methods: "Mapping[str, Method]"
    """The feature's methods of the local API, by name."""
    commands: "Mapping[Phrase, Mapping[str, tuple[str, Phrase]]]"
    """Maps the title of a help section to ``{command name: (module, line of help)}``."""
    pages: "Sequence[Page]" = ()
    private_pages: Sequence[str] = ()
    """Paths of the pages that browsers must not cache."""
    watches: "Sequence[Watch]" = ()
    """The queries that its open pages run again, to learn that they should change."""
    parts: Sequence[type[Part]] = ()
    """Created when the peer opens, or offline on first use. Closed in the reverse order."""
    is_used: "Callable[[Service], bool] | None" = None
    """While it returns False, the feature is not asked for reports. None means always in use.

    Its parts are then not imported until something needs them.
    """
    private_views: "Sequence[View]" = ()
    """Views of decrypted messages, as ``App.private_views``. Every app may read them."""
    work: "Callable[[Service], AbstractAsyncContextManager[object]] | None" = None
    """Background work that publishes, as ``App.work``."""
    duties: "Callable[[Service], Awaitable[Sequence[Duty]]] | None" = None
    """Returns what the feature would publish by itself now, as ``App.duties``."""
    on_poster: "Callable[[Service, MsgId], Awaitable[None]] | None" = None
    """Called with a private circle for which the owner has just made a poster, a link to join."""
    status: "Callable[[Service], Mapping[str, object]] | None" = None
    """Returns the fields that the feature adds to the result of ``status``."""
    health: "Callable[[Service], Sequence[hooks.HealthProblem]] | None" = None
    """Returns the field of the result of ``lichen.health`` that has the feature's name."""
    checks: Sequence[Check] = ()
    notices: "Callable[[OwnVisit, str], Iterable[Notice]] | None" = None
    """Returns the notices of the page at a path: all on Home, elsewhere only what belongs there."""
    broadcast: "Callable[[Service], hooks.Broadcast] | None" = None
    """Returns the state of the radio modems, for the texts about a message's delivery."""
    backup: BackupPart | None = None
    hosted_site: "Callable[[Service], hooks.HostedSite] | None" = None
    """Returns the web address at which this host's members sign in."""
    before_move: "Callable[[Service], Awaitable[None]] | None" = None
    """Publishes what only the present key can say, before the owner moves to a new one."""
    check_hold: "Callable[[Service], Awaitable[None]] | None" = None
    """Decides whether to pause publishing and backups, as after a host's absence or restore.

    A peer calls it while it opens, before anything can publish; see ``Service.check_holds``.
    """
    first_warning: "Callable[[Service], Awaitable[Sequence[str]]] | None" = None
    """Returns the phrases that a person must read before their first message after a return.

    A return is a restore, an import or a copy, after which a new message could fork the feed.
    """
    health_checks: Sequence[Check] = ()
    """Checks whose findings ``health`` reports too. They run whatever ``is_used`` says, and before
    every command, so they must be quick. They yield nothing if all is well."""

    def only_views(self) -> Feature:
        """Return a declaration with the views alone, for a peer on which the feature is off.

        Apps may read these views, so a hosted member's peer has them too.
        """
        return Feature(self.name, self.title, {}, {}, private_views=self.private_views)


def used_features(service: "Service") -> Iterator[Feature]:
    """Yield the features that are in use. The others have nothing to report or to do."""
    return (
        feature
        for feature in service.features
        if feature.is_used is None or feature.is_used(service)
    )


async def read_first_warning(service: "Service") -> list[str]:
    """Return the phrases of the warning before a first message; there may be none."""
    phrases: list[str] = []
    for feature in used_features(service):
        if feature.first_warning is not None:
            phrases += await feature.first_warning(service)
    return phrases
