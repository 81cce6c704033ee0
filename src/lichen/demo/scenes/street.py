"""The two scenes in the visitor's private circle: a sale and a pledge."""

from collections.abc import Iterable

from msgspec.structs import replace

from lichen.apps.circles.api import AnswerPoll, GetPoll, PollDetails
from lichen.apps.circles.paths import poll_path
from lichen.apps.market.deals.api import AcceptOffer, TakeStep
from lichen.demo import script
from lichen.demo.jobs import Job, waiting_for
from lichen.demo.neighbourhood import Neighbourhood, ask
from lichen.demo.obstacles import blocks_between
from lichen.demo.scenes.scene import Button, Reply, Scene
from lichen.demo.script import HOST, MEMBERS, SELLER, VISITOR
from lichen.demo.street import Street
from lichen.feed.message import MsgId
from lichen.node.interface.paths import segment_of
from lichen.node.runtime.service import Service
from lichen.words import N_


class Bicycle(Scene):
    """The street can read an offer, and only two can read the deal."""

    title = N_("A bicycle")
    sentence = N_("A sale takes two neighbours, not the whole world.")
    button = N_("Buy the bicycle")
    question = N_("Who knows about the bicycle?")
    lesson = N_(
        "Parmelia's offer is encrypted for Wall Lane, and the deal for the two of you. "
        "The others carry both, but nobody else has to approve the sale."
    )
    focus = SELLER

    def __init__(self, peers: Neighbourhood, street: Street) -> None:
        super().__init__(peers)
        self._street = street
        self._offer: MsgId | None = None
        self._deal: MsgId | None = None

    async def play(self, text: str) -> None:
        """Offer a bicycle, ask for it as the visitor, and agree."""
        peers = self.peers
        self._offer = None
        self._deal = None
        await self._street.require_members(SELLER, VISITOR)
        parties = (VISITOR, SELLER)
        while blocks := blocks_between(peers, parties):
            with waiting_for(blocks[0]):
                await peers.changes.until(lambda: blocks_between(peers, parties) != blocks)
        offer = await peers.act(SELLER, replace(script.BICYCLE, circle=self._street.circle))
        assert offer.id is not None, "it was no dry run"
        self._offer = offer.id
        self._deal = (await peers.act(VISITOR, AcceptOffer(offer.id), SELLER)).id
        await peers.act(SELLER, TakeStep(self._deal, "agree"), VISITOR)
        self.news = [peers.arrivals.newest(name) for name in parties]

    def audience(self) -> Iterable[str]:
        """Return the two parties. The sale waits for nobody else."""
        return (VISITOR, SELLER)

    async def reply(self, name: str, service: Service) -> Reply:
        """Return what a peer can decrypt."""
        if self._offer is None:
            return await super().reply(name, service)
        private = service.peer_for("").private
        if self._deal and private.get(self._deal):
            reason = N_("Only the buyer and the seller have the key to the deal.")
            page = f"/market/deals/{segment_of(self._deal)}"
            return Reply(N_("can read the deal"), "berry", reason, page)
        if private.get(self._offer):
            reason = N_("Members of Wall Lane have the key to the offer.")
            page = f"/market/offers/{segment_of(self._offer)}"
            return Reply(N_("can read the offer"), "moss", reason, page)
        return _outsider_reply(service, self._offer)


class Pledge(Scene):
    """The visitor completes a pledge, and each member's peer knows that while the asker is off."""

    title = N_("Acting together")
    sentence = N_(
        "Four neighbours will clear the ivy if a fifth does. Cladonia has asked, and goes offline."
    )
    button = N_("I will too")
    question = N_("Will the ivy be cleared?")
    lesson = N_(
        "Nobody had to go first: each promise held only if five were made. "
        "Every member's peer counts the signed promises for itself, "
        "so nobody has to wait for Cladonia. Her close only makes the result final."
    )
    focus = VISITOR

    def __init__(self, peers: Neighbourhood, street: Street, after: Job) -> None:
        """``after`` is the part of the script that needs the asker, and so has to end first."""
        super().__init__(peers)
        self._street = street
        self._after = after

    async def play(self, text: str) -> None:
        """Switch the asker off, and answer the pledge, or a new one if that has enough already."""
        peers = self.peers
        await self._street.require_members(VISITOR)
        await self._after.result()
        poll = await peers.act(VISITOR, GetPoll(self._street.polls["pledge"]))
        if _has_ended(poll):
            key = await self._street.ask(replace(script.PLEDGE, title=script.PLEDGE_AGAIN))
            poll = await peers.act(VISITOR, GetPoll(key), HOST)
        pledgers = {row.author for row in poll.answers if row.is_counted and not row.is_withdrawn}
        missing = [name for name in MEMBERS if peers[name].feed not in pledgers]
        await self._street.require_members(*missing)
        pledge = AnswerPoll(poll.id, [0])
        if HOST in missing:
            await peers.act(HOST, pledge)
            missing.remove(HOST)
        # A later message of the asker may reach nobody before she is off, so it is not awaited.
        askers_last = peers.arrivals.newest(HOST)
        await peers.receive(VISITOR, askers_last)
        await self.switch_off(HOST)
        for name in missing:
            await peers.receive(name, askers_last)
            await peers.act(name, pledge)
        await peers.catch_up(VISITOR, *missing)
        await peers.ask_until(VISITOR, GetPoll(poll.id), _has_ended)
        self.news = [askers_last, *map(peers.arrivals.newest, self.audience())]

    def audience(self) -> Iterable[str]:
        """Return the members of the street, except the asker."""
        return [name for name in MEMBERS if name != HOST]

    def further_button(self) -> Button | None:
        """Offer to bring the asker back, whose peer then closes the pledge."""
        if not self.is_played or self.peers[HOST].service is not None:
            return None
        return Button(N_("Switch {name} on", name=HOST), ("on", HOST))

    async def reply(self, name: str, service: Service) -> Reply:
        """Return a peer's own count."""
        key = self._street.polls.get("pledge")
        if key is None:
            return await super().reply(name, service)
        if not service.peer_for("").private.get(key):
            return _outsider_reply(service, key)
        poll = await ask(service, GetPoll(key))
        page = poll_path(key)
        if poll.state == "checked" and poll.verdict and poll.verdict.name == "met":
            reason = N_("This peer has checked the verdict against the signed promises.")
            return Reply(N_("we will do it"), "moss", reason, page)
        if poll.is_reached:
            reason = N_("This peer has counted enough promises. That is not final yet.")
            return Reply(N_("enough have pledged"), "sky", reason, page)
        count = sum(row.is_counted and not row.is_withdrawn for row in poll.answers)
        return Reply(N_("{count} of {all}", count=count, all=len(MEMBERS)), "gold", page=page)


def _has_ended(pledge: PollDetails) -> bool:
    """Return whether a pledge needs no more answers."""
    return pledge.is_reached or pledge.verdict is not None or pledge.is_withdrawn


def _outsider_reply(service: Service, key: MsgId) -> Reply:
    if service.store.log.get(key) is None:
        return Reply(N_("no copy"))
    reason = N_("This peer stores the encrypted message and passes it on, but has no key.")
    return Reply(N_("cannot read it"), reason=reason)
