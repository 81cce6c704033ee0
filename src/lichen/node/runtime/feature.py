"""The declaration of a feature of the peer, and the base class of its running parts.

``lichen --help`` imports this module, so it imports no peer.
"""

from collections.abc import Awaitable, Callable, Mapping, Sequence
from contextlib import AbstractAsyncContextManager
from typing import TYPE_CHECKING, NamedTuple, Self, cast

if TYPE_CHECKING:
    from lichen.feed.message import MsgId
    from lichen.node.interface.app import Method
    from lichen.node.interface.hooks import Duty
    from lichen.node.interface.page import Page, Watch
    from lichen.node.runtime.service import Service
    from lichen.words import Phrase


class Part:
    """State or background tasks of a feature. An open peer has one instance of each subclass."""

    def __init__(self, service: "Service") -> None:
        self._context = service.context

    @classmethod
    def of(cls, service: "Service") -> Self:
        """Return the instance of a peer, which is created on first use."""
        if cls not in service.parts:
            service.parts[cls] = cls(service)
        return cast("Self", service.parts[cls])

    async def start(self) -> None:
        """Start background tasks. Called once the peer listens."""

    def on_network_change(self) -> None:
        """React to the end of sleep, or to another network."""

    async def on_sync(self) -> object:
        """Take the steps that are due, as ``App.on_sync``."""
        return None

    async def close(self) -> None:
        """Stop background tasks. Called even if ``start`` was not."""


class Feature(NamedTuple):
    """The declaration of a feature: the value ``FEATURE`` of its package.

    Unlike an app, a feature gets the whole ``Service``. Tables, classes and functions are given
    with ``later``.
    """

    name: str
    """The name of its folder. Its templates are ``web/NAME/FILE``."""
    title: str
    """The heading of its methods in the reference."""
    methods: Mapping[str, "Method"]
    commands: Mapping["Phrase", Mapping[str, tuple[str, "Phrase"]]]
    """Maps the title of a help section to ``{command name: (module, line of help)}``."""
    pages: Sequence["Page"] = ()
    private_pages: Sequence[str] = ()
    """Paths of the pages that browsers must not cache."""
    watches: Sequence["Watch"] = ()
    parts: Sequence[type[Part]] = ()
    """Created when the peer opens, or offline on first use. Closed in the reverse order."""
    is_used: Callable[["Service"], bool] | None = None
    """If it returns False, the parts are not imported until something asks for them."""
    work: Callable[["Service"], AbstractAsyncContextManager[object]] | None = None
    """Background work that publishes, as ``App.work``."""
    duties: Callable[["Service"], Awaitable[Sequence["Duty"]]] | None = None
    """Returns what the feature would publish by itself now, as ``App.duties``."""
    on_poster: Callable[["Service", "MsgId"], Awaitable[None]] | None = None
    """Called with a private circle for which the owner has just made a poster."""
