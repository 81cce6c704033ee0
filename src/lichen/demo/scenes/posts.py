"""The three scenes that follow a public post."""

from collections.abc import Iterable
from typing import Any

import msgspec

from lichen.apps.social.api import PublishPost
from lichen.demo import script
from lichen.demo.arrivals import Item
from lichen.demo.neighbourhood import Neighbourhood
from lichen.demo.scenes.scene import Button, Reply, Scene
from lichen.demo.script import HOST, STRANGER, VISITOR
from lichen.feed.message import MsgId
from lichen.node.interface.paths import segment_of
from lichen.node.runtime.hub import Notice
from lichen.node.runtime.service import Service
from lichen.people.network import FOLLOWS
from lichen.words import N_


class _PostScene(Scene):
    question = N_("Who got your post, and from whom?")

    def audience(self) -> Iterable[str]:
        """Return everybody, since the stranger follows the visitor."""
        return script.EVERYBODY

    async def _post(self, author: str, text: str) -> None:
        message: Any = (await self.peers.act(author, PublishPost(text))).message
        self._trace(Item(author, int(message["value"]["sequence"])), message["key"], text)

    def _trace(self, item: Item, key: MsgId, text: str) -> None:
        self.traced = item
        self.news = [item]
        self.quote = text
        self.page = f"/thread/{segment_of(key)}"
        self.peers.changes.notify()


class Gossip(_PostScene):
    """Follows the visitor's newest post, also if it comes from the app or a terminal."""

    title = N_("Gossip")
    sentence = N_("There is no server: neighbours pass your words on.")
    button = N_("Post it")
    suggestion = N_("Hello, neighbours!")
    lesson = N_(
        "This is gossip: each peer keeps a copy, and tells its own neighbours. "
        "You signed the post, so nobody can change it on the way."
    )
    focus = "Lobaria"

    def __init__(self, peers: Neighbourhood) -> None:
        super().__init__(peers)
        peers.visitor.hub.listen(self._on_notice)

    async def play(self, text: str) -> None:
        """Publish the visitor's text."""
        await self._post(VISITOR, text)

    def _on_notice(self, notice: Notice) -> None:
        if notice.key and notice.type == "post" and notice.feed == self.peers[VISITOR].feed:
            if not self.is_running:
                self.job = None  # its error was about another post
            self._trace(Item(VISITOR, notice.sequence), notice.key, notice.text)


class Detour(_PostScene):
    """A post goes round a cut link."""

    title = N_("A way round")
    sentence = N_("Cut your link to Cladonia, and the news finds another way.")
    button = N_("Cut and post")
    suggestion = N_("Can you still hear me?")
    lesson = N_(
        "Nobody plans a route. Each peer asks its neighbours for what it lacks, "
        "so it gets the post from whoever has it."
    )
    focus = HOST
    spared = (VISITOR, HOST)

    async def play(self, text: str) -> None:
        """Cut the link, and publish the visitor's text."""
        await self.peers.act(VISITOR, PublishPost(text, dry_run=True))  # no cut if it is refused
        await self.peers.links.cut((VISITOR, HOST))
        await self._post(VISITOR, text)


class Stranger(_PostScene):
    """A post stays with its author until somebody follows them."""

    title = N_("A stranger")
    sentence = N_("While nobody follows Snail, nobody carries its insults.")
    button = N_("Let Snail shout")
    question = N_("Who got Snail's insult?")
    lesson = N_(
        "A link is not enough. A peer fetches only the people it follows, and those whom they "
        "follow. So if you follow Snail, your friends get its posts too."
    )
    focus = VISITOR
    shows_follows = True

    async def play(self, text: str) -> None:
        """Let the stranger mention the visitor."""
        await self._post(STRANGER, f"[@{VISITOR}]({self.peers[VISITOR].feed}) {script.INSULT}")
        self.quote = script.INSULT

    def audience(self) -> Iterable[str]:
        """Return the visitor and their friends, if the visitor follows the stranger."""
        pairs = [pair for pair in script.FRIENDS if VISITOR in pair and self._is_followed()]
        return dict.fromkeys(name for pair in pairs for name in pair)

    def further_button(self) -> Button | None:
        """Offer to follow the stranger, or to stop."""
        if self._is_followed():
            return Button(N_("Stop following Snail"), ("unfollow", VISITOR, STRANGER))
        return Button(N_("Follow Snail"), ("follow", VISITOR, STRANGER)) if self.news else None

    async def reply(self, name: str, service: Service) -> Reply:
        """Add why a peer has no copy."""
        reply = await super().reply(name, service)
        if reply.tone == "gold" or service.peer_for("").replicates(self.peers[STRANGER].feed):
            return reply
        reason = N_("This peer does not ask for Snail's messages.")
        return msgspec.structs.replace(reply, reason=reason)

    def _is_followed(self) -> bool:
        return self.peers.visitor.peer_for("").relation(self.peers[STRANGER].feed) == FOLLOWS
