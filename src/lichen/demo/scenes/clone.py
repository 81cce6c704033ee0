"""The scene in which git clones a commit whose author is off."""

from collections.abc import Iterable

from lichen.demo import script
from lichen.demo.neighbourhood import Neighbourhood
from lichen.demo.repository import Repository
from lichen.demo.scenes.scene import Scene
from lichen.demo.script import KEEPER, MAINTAINER, STRANGER, VISITOR
from lichen.node.interface.paths import segment_of
from lichen.words import N_


class Clone(Scene):
    """The visitor is cut off during the push, or they would have its pack at once."""

    title = N_("Git without a host")
    sentence = N_("Xanthoria goes offline, but Usnea has kept her code.")
    button = N_("Clone it")
    question = N_("Who has Xanthoria's commit, and from whom?")
    lesson = N_(
        "A repository is messages and files, and travels as they do. "
        "Anybody who has kept it can pass it on."
    )
    focus = VISITOR
    steps = (
        N_("Cut your links to the street"),
        N_("Xanthoria pushes, and Usnea fetches"),
        N_("Switch Xanthoria off"),
        N_("Mend your link to Usnea"),
        N_("Run git clone"),
    )

    def __init__(self, peers: Neighbourhood, repository: Repository) -> None:
        super().__init__(peers)
        self._repository = repository

    async def play(self, text: str) -> None:
        """Take the steps, and then mend the visitor's other links."""
        peers = self.peers
        await self._repository.require()
        self.page = f"/git/{segment_of(self._repository.id)}"
        pairs = {*script.LINKS, *peers.links.connections()}
        own_links = [pair for pair in pairs if VISITOR in pair and STRANGER not in pair]
        try:
            for pair in own_links:
                await peers.links.cut(pair)
            self._end_step()
            await self._push_and_clone()
        finally:
            for pair in own_links:
                peers.links.mend(pair)

    async def _push_and_clone(self) -> None:
        peers = self.peers
        repository = self._repository
        title = f"Note the shadow of day {self.round}"
        commit = script.Commit(title, {f"days/{self.round}.txt": "A little longer.\n"})
        pack = await repository.push(MAINTAINER, commit)
        self.traced = pack.blob
        self.quote = title
        await repository.fetch(KEEPER, pack)
        self._end_step()
        await self.switch_off(MAINTAINER)
        self._end_step()
        peers.links.mend((VISITOR, KEEPER))
        await repository.fetch(VISITOR, pack)
        self._end_step()
        folder = peers.folder / "clones" / f"{script.REPOSITORY}-{self.round}"
        await repository.clone(folder)
        self._end_step()
        self.output = str(folder)
        self.news = [pack.blob]

    def _end_step(self) -> None:
        self.steps_done += 1
        self.peers.changes.notify()

    def audience(self) -> Iterable[str]:
        """Return the visitor. Other peers need not keep the repository."""
        return [VISITOR]
