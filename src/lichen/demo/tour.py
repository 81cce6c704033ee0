"""A running demo: the script, the scenes, and what the map's buttons do."""

from collections.abc import Sequence

from lichen.apps.moderation.api import Unblock
from lichen.apps.social.api import Follow, Unfollow
from lichen.demo import script
from lichen.demo.jobs import Job
from lichen.demo.links import pair_of
from lichen.demo.neighbourhood import Neighbourhood
from lichen.demo.obstacles import blocks_between
from lichen.demo.player import ScriptPlayer
from lichen.demo.repository import Repository
from lichen.demo.scenes.clone import Clone
from lichen.demo.scenes.names import Nicknames
from lichen.demo.scenes.posts import Detour, Gossip, Stranger
from lichen.demo.scenes.scene import Scene
from lichen.demo.scenes.street import Bicycle, Pledge
from lichen.demo.street import Street
from lichen.node.errors import ApiError
from lichen.words import N_


class Tour:
    """Starts the script in a running neighbourhood. The scenes can be played at once."""

    def __init__(self, peers: Neighbourhood) -> None:
        self.peers = peers
        self.street = Street(peers)
        self.player = ScriptPlayer(peers, self.street)
        self.repository = Repository(peers, after=self.street.setup)
        self.scenes: Sequence[Scene] = (
            Gossip(peers),
            Detour(peers),
            Nicknames(peers),
            Stranger(peers),
            Bicycle(peers, self.street),
            Clone(peers, self.repository),
            Pledge(peers, self.street, after=self.player.setup),
        )
        self.action: Job | None = None
        """The last action of the visitor, whose error the map shows."""
        peers.jobs.start(self._slow_down_when_ready())
        peers.jobs.start(self._wake_open_maps())

    def unfinished_setup(self) -> list[Job]:
        """Return the jobs that are still publishing the neighbours' past."""
        jobs = (self.street.setup, self.player.setup, self.repository.setup)
        return [job for job in jobs if job.is_running]

    async def until_ready(self) -> None:
        """Wait until the neighbours' past is published, or has failed."""
        await self.peers.changes.until(lambda: not self.unfinished_setup())

    async def _slow_down_when_ready(self) -> None:
        """Leave the links fast for the many round trips of the setup, unless a scene begins."""
        await self.until_ready()
        self.peers.links.slow_down()

    async def _wake_open_maps(self) -> None:
        """Make the visitor's peer run its watches after a change at any peer, not only its own."""
        while True:
            await self.peers.changes.next.wait()
            self.peers.visitor.hub.notify("demo")

    def clear(self) -> None:
        """Drop the last action's error, and undo what a scene has left in the way of the next."""
        if self.action and self.action.error:
            self.action = None
        for scene in self.scenes:
            self.action = scene.restore() or self.action

    def play(self, scene: Scene, text: str) -> None:
        """Start a scene."""
        self.clear()
        self.peers.links.slow_down()
        scene.start(text)

    async def enter_street(self) -> None:
        """Wait for the street, and make it the visitor's Home. Raises ApiError."""
        await self.street.setup.result()
        await self.player.opening.result()
        await self.peers.visitor.public_network.switch(is_on=False)

    async def enter_public_side(self) -> None:
        """Wait for the first posts, and let the visitor's Home show them. Raises ApiError."""
        await self.player.opening.result()
        await self.peers.visitor.public_network.switch(is_on=True)

    async def perform(self, verb: str, *names: str) -> None:
        """Carry out an action of the map. Repeating it changes nothing. Raises ApiError."""
        peers = self.peers
        match (verb, *names) if {*names} <= {*script.EVERYBODY} else ():
            case ("on", name):
                await peers.switch_on(name)
            case ("off", name) if name != script.VISITOR:
                for scene in self.scenes:
                    scene.note_switch(name)
                await peers.switch_off(name)
            case ("cut", name, other):
                await peers.links.cut(pair_of(name, other))
            case ("mend", name, other):
                for block in blocks_between(peers, (name, other)):
                    await self.perform("unblock", block.name, block.other)
                peers.links.mend(pair_of(name, other))
            case ("follow", name, other):
                await peers.act(name, Follow(peers[other].feed))
            case ("unfollow", name, other):
                await peers.act(name, Unfollow(peers[other].feed))
            case ("unblock", name, other):
                await peers.act(name, Unblock(peers[other].feed))
                if {(name, other), (other, name)} & {*script.FRIENDS}:  # the block ended the follow
                    await self.perform("follow", name, other)
                peers.links.redial(name)
            case ("readmit", name):
                await self.street.readmit(name)
            case _:
                raise ApiError("usage", N_("This form could not be read."))
