"""The scene in which one neighbour has three names."""

from lichen.apps.social.api import NamesOf, SetName, UsedName
from lichen.demo import script
from lichen.demo.neighbourhood import Neighbourhood, ask
from lichen.demo.scenes.scene import Reply, Scene, Tone
from lichen.demo.script import NICKNAMED
from lichen.node.interface.paths import segment_of
from lichen.node.runtime.service import Service
from lichen.text.lines import clean_line
from lichen.words import N_

NAME_CHARACTERS_MAX = 20
"""What fits under a face on a phone."""


class Nicknames(Scene):
    """Three neighbours name a fourth, and each peer decides which name it shows."""

    title = N_("Three names")
    sentence = N_("There is no register of names: it depends on whom you ask.")
    button = N_("Give nicknames")
    question = N_("What is Peltigera called?")
    lesson = N_(
        "Names are subjective. You see the name that you gave, else one that two people you follow "
        "agree on, else the person's own, else any that you have heard. "
        "Choose a face to see its reason."
    )
    focus = script.VISITOR
    shows_follows = True

    def __init__(self, peers: Neighbourhood) -> None:
        super().__init__(peers)
        self._subject = peers[NICKNAMED].feed

    async def play(self, text: str) -> None:
        """Publish the next set of nicknames."""
        for name, nickname in script.NICKNAMES[(self.round - 1) % len(script.NICKNAMES)].items():
            await self.peers.act(name, SetName(self._subject, nickname))
            self.news.append(self.peers.arrivals.newest(name))

    async def reply(self, name: str, service: Service) -> Reply:
        """Return the name that a peer shows."""
        names = (await ask(service, NamesOf(self._subject))).names
        if not names:
            return Reply(N_("no name known"))
        used_name = names[0]
        nickname = clean_line(used_name.name.removesuffix(script.NAME_SUFFIX), NAME_CHARACTERS_MAX)
        nickname = nickname.replace(" ", "\N{NO-BREAK SPACE}")  # the line breaks before it
        if name == script.VISITOR:
            # Translators: follows "You".
            text = N_("say “{nickname}”", nickname=nickname)
        else:
            text = N_("says “{nickname}”", nickname=nickname)
        page = f"/people/{segment_of(self._subject)}"
        return Reply(text, self._tone(used_name), self._reason(used_name), page)

    def _tone(self, used_name: UsedName) -> Tone:
        if self._subject in used_name.by:
            return "moss"
        return "sky" if used_name.count > 1 else "berry"

    def _reason(self, used_name: UsedName) -> str:
        if used_name.source in {"private", "mine"}:
            return N_("This peer gave the name itself.")
        if used_name.source == "owner":
            return N_("Her own name: no two people whom this peer follows agree on another.")
        names = ", ".join(sorted(filter(None, map(self.peers.name_of, used_name.by))))
        if used_name.source == "circle":
            return N_("This peer follows people who agree on it: {names}.", names=names)
        return N_("This peer has not heard her own name, only that from {names}.", names=names)
