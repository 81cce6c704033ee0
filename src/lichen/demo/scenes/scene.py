"""What all scenes have in common."""

from abc import ABC, abstractmethod
from collections.abc import Iterable, Sequence
from typing import Literal

import msgspec

from lichen.demo import script
from lichen.demo.arrivals import Item
from lichen.demo.jobs import Job, Need, Obstacle
from lichen.demo.links import Pair
from lichen.demo.neighbourhood import Neighbourhood
from lichen.node.runtime.service import Service
from lichen.words import N_, N_many

Tone = Literal["plain", "off", "gold", "moss", "sky", "berry"]


class Reply(msgspec.Struct, frozen=True):
    """A peer's answer to the question of a scene. ``reason`` is shown for the chosen peer."""

    text: str
    tone: Tone = "plain"
    reason: str = ""
    page: str = "/"
    """The path of the page on which the peer's own web app shows this answer."""


class Button(msgspec.Struct, frozen=True):
    """A label, and the words of an action of the map; see ``Tour.perform``."""

    label: str
    action: tuple[str, ...]


class Scene(ABC):
    """A scene with the state of its last run. All its texts are phrases."""

    title: str
    sentence: str
    button: str
    question: str
    lesson: str
    """What the result shows."""
    focus: str
    """The peer that is chosen at first."""
    suggestion = ""
    """The text in the field of a scene that has one."""
    steps: Sequence[str] = ()
    shows_follows = False
    """The answers depend on whom each peer follows."""
    spared: Pair | None = None
    """A link that the scene cuts on purpose."""
    page = "/"
    """The page of the traced item."""
    output = ""
    """The path of what the last run has written."""

    def __init__(self, peers: Neighbourhood) -> None:
        self.peers = peers
        self.job: Job | None = None
        self.round = 0
        self.steps_done = 0
        self.quote = ""
        self.news: list[Item] = []
        """What the last run has published for the ``audience``."""
        self.traced: Item | None = None
        """The item whose arrivals the map shows as arrows."""
        self._left_off: str | None = None
        """The peer that the last run has switched off, until it is restored."""

    @property
    def is_running(self) -> bool:
        """Whether the scene has yet to finish its own part. The news may travel for longer."""
        return self.job is not None and self.job.is_running

    @property
    def is_played(self) -> bool:
        """Whether there is a result to look at."""
        return bool(self.news) and not self.is_running

    def start(self, text: str) -> None:
        """Play the scene in the background, unless it is running."""
        if not self.is_running:
            self.round += 1
            self.steps_done = 0
            self.quote = ""
            self.news = []
            self.traced = None
            self.job = self.peers.jobs.start(self.play(text))

    @abstractmethod
    async def play(self, text: str) -> None:
        """Do what the button says. Raises ApiError."""

    async def switch_off(self, name: str) -> None:
        """Switch a peer off until the visitor goes on to something else."""
        await self.peers.switch_off(name)
        self._left_off = name

    def restore(self) -> Job | None:
        """Switch a peer on again, if the last run has left it off."""
        name = self._left_off
        if self.is_running or name is None:
            return None
        self._left_off = None
        return self.peers.jobs.start(self.peers.switch_on(name))

    def note_switch(self, name: str) -> None:
        """Leave a peer as it is, once the visitor has used its switch."""
        if name == self._left_off:
            self._left_off = None

    def audience(self) -> Iterable[str]:
        """Return the peers that the scene waits for. The stranger need not want the news."""
        return (script.VISITOR, *script.NEIGHBOURS)

    def further_button(self) -> Button | None:
        """Return what else the visitor can try now."""
        return None

    def waits(self) -> list[Need | Obstacle]:
        """Return what the scene waits for, or else who still lacks its news."""
        if self.job and self.job.is_running:
            return list(self.job.waits())
        needs = (Need(name, item) for name in self.audience() for item in self.news)
        return [need for need in needs if need.reader not in self.peers.arrivals.of(need.item)]

    async def reply(self, name: str, service: Service) -> Reply:
        """Ask a running peer; by default, whether it stores the traced item and who sent that."""
        item = self.traced
        if item is None:
            return Reply(N_many("{n} link", "{n} links", len(service.peer_for("").neighbours())))
        arrival = self.peers.arrivals.of(item).get(name)
        if arrival is None or not self._stores(service, item):
            return Reply(N_("no copy"))
        if name == item.author:
            text = N_("wrote it")
        elif arrival.sender is None:
            text = N_("got a copy")
        elif arrival.sender == script.VISITOR:
            text = N_("from you")
        else:
            text = N_("from {neighbour}", neighbour=arrival.sender)
        return Reply(text, "gold", page=self.page)

    def _stores(self, service: Service, item: Item) -> bool:
        """Return whether an item is in a peer's log or among its blobs."""
        if isinstance(item.id, int):
            return service.store.log.at(self.peers[item.author].feed, item.id) is not None
        return service.blobs.size(item.id) is not None
