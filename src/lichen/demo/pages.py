"""The map: its page, its form and its watch. On a neighbour's peer, the page leads to the map."""

from lichen.demo import script
from lichen.demo.jobs import Work
from lichen.demo.layout import TALL, WIDE
from lichen.demo.links import DELAY_S
from lichen.demo.scenes.scene import Scene
from lichen.demo.script import VISITOR
from lichen.demo.snapshot import label_of, reply_of, status_of, take_snapshot
from lichen.demo.tour import Tour
from lichen.feed.canonical import JsonValue
from lichen.node.errors import ApiError
from lichen.node.interface.app import App
from lichen.node.interface.page import Answer, Moved, Page, Shown, Visit, Watch, digest_of
from lichen.node.tasks import wait_at_most
from lichen.words import N_

PATH = "/demo"
POSTS_PATH = "/?show=following"
"""Unfiltered, Home begins with the questions of the street."""
RESULT_S_MAX = 30.0
"""How long a form waits for its result. Without scripts, the page cannot show it later."""


class MapPages:
    """The app that every peer of a demo has. ``tour`` is set before anybody can sign in."""

    tour: Tour

    def __init__(self) -> None:
        self._last_scene = "1"
        self.app = App(
            name="demo",
            package="lichen.demo",
            pages=(Page(PATH, self._show), Page(PATH, self._submit, "POST")),
            watches=(Watch("demo.map", self._watch),),
            private_pages=(PATH,),
        )

    def _is_visitor(self, visit: Visit) -> bool:
        return visit.peer.id == self.tour.peers[VISITOR].feed

    def _scene(self, visit: Visit) -> tuple[int, Scene]:
        """Return the scene of a request and its number; by default the one shown last."""
        scenes = {str(number): scene for number, scene in enumerate(self.tour.scenes, 1)}
        number = visit.query.get("scene", self._last_scene)
        # The map has no JSON twin: showing a scene can switch a neighbour on.
        if number not in scenes or visit.is_twin or not self._is_visitor(visit):
            raise ApiError("not-found", N_("This page does not exist."))
        return int(number), scenes[number]

    def _turn_to(self, number: int) -> None:
        if self._last_scene != str(number):
            self._last_scene = str(number)
            self.tour.clear()

    async def _show(self, visit: Visit) -> Answer:
        peers = self.tour.peers
        if not self._is_visitor(visit):
            return Moved((await peers[VISITOR].web_app()).origin + PATH)
        number, scene = self._scene(visit)
        if "live" not in visit.query:  # an update in another tab is no choice of the visitor
            self._turn_to(number)
        chosen = _chosen_peer(visit, scene)
        snapshot = await take_snapshot(self.tour, scene)
        data = {
            "number": number,
            "titles": [listed_scene.title for listed_scene in self.tour.scenes],
            "scene": scene,
            "seen": snapshot,
            "version": digest_of(repr(snapshot)),
            "chosen": chosen,
            "route": peers.arrivals.route(scene.traced, chosen) if scene.traced else [],
            "feeds": {name: peers[name].feed for name in script.EVERYBODY},
            "labels": {name: visit.words.translate(label_of(name)) for name in script.EVERYBODY},
            "visitor": VISITOR,
            "street": script.STREET,
            "layouts": (WIDE, TALL),
            "delay_s": DELAY_S,
        }
        return Shown("demo/map.html", data, is_part=True)

    async def _watch(self, visit: Visit) -> JsonValue:
        _number, scene = self._scene(visit)
        return {"version": digest_of(repr(await take_snapshot(self.tour, scene)))}

    async def _submit(self, visit: Visit) -> Answer:
        tour = self.tour
        number, scene = self._scene(visit)
        self._turn_to(number)
        back = Moved(f"{PATH}?scene={number}&peer={_chosen_peer(visit, scene)}")
        match visit.form.get("act", "").split(" "):
            case ["street"]:
                tour.clear()
                return Moved("/") if await self._finishes(tour.enter_street(), scene) else back
            case ["posts"]:
                tour.clear()
                is_ready = await self._finishes(tour.enter_public_side(), scene)
                return Moved(POSTS_PATH) if is_ready else back
            case ["open", name] if name in script.EVERYBODY:
                return await self._open_app(name, scene)
            case ["play"]:
                tour.play(scene, visit.form.get("text", ""))
            case action:
                await self._finishes(tour.perform(*action), scene)
        if "live" not in visit.form:
            await wait_at_most(RESULT_S_MAX, tour.peers.changes.until(lambda: self._rests(scene)))
        return back

    async def _finishes(self, work: Work, scene: Scene) -> bool:
        """Run an action, and return whether it has succeeded. If not, the map says why."""
        peers = self.tour.peers
        job = peers.jobs.start(work)
        self.tour.action = job
        ended = peers.changes.until(lambda: not job.is_running or self._is_stuck(scene))
        await wait_at_most(RESULT_S_MAX, ended)
        return not job.is_running and job.error is None

    def _is_stuck(self, scene: Scene) -> bool:
        status = status_of(self.tour, scene)
        return status is not None and status.remedy is not None

    def _rests(self, scene: Scene) -> bool:
        """Return whether nothing more of a scene will happen by itself."""
        peers = self.tour.peers
        if any(map(peers.links.is_dialling, script.LINKS)):
            return False
        return self._is_stuck(scene) or not (scene.is_running or scene.waits())

    async def _open_app(self, name: str, scene: Scene) -> Answer:
        computer = self.tour.peers[name]
        await self.tour.peers.jobs.start(computer.web_app()).result()  # outside the form's context
        link = (await computer.web_app()).open_link((await reply_of(scene, name)).page)
        # No redirect: the content security policy lets a form lead only to its own port.
        return Shown("web/enter.html", {"path": link.url})


def _chosen_peer(visit: Visit, scene: Scene) -> str:
    name = visit.query.get("peer", "")
    return name if name in script.EVERYBODY else scene.focus
