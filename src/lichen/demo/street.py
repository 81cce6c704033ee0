"""The visitor's private circle: a chat, things to borrow, polls, and a pledge that lacks one."""

import asyncio
import datetime as dt
from collections.abc import Callable

from msgspec.structs import replace

from lichen.appkit.private_requests import WriteToGroup
from lichen.apps.circles import api
from lichen.apps.groups.api import AcceptInvitation
from lichen.apps.groups.queries import mark_group_read, summaries
from lichen.demo import script
from lichen.demo.circles import act
from lichen.demo.neighbourhood import Peers, catch_up
from lichen.demo.script import HOST, LATECOMER, MEMBERS, VISITOR
from lichen.feed.message import MsgId


class Street:
    """Plays the street through the apps' methods. Each step can raise ApiError."""

    def __init__(self, peers: Peers) -> None:
        self._peers = peers
        self._circle = ""
        self._polls: dict[str, MsgId] = {}
        self.group = ""

    async def start(self) -> None:
        """Publish all that has happened before the visitor looks."""
        await self._found()
        await self._announce()
        await asyncio.gather(*map(self._answer_polls, script.ANSWERS))
        for name, (place, text) in script.PROFILES.items():
            await act(self._peers, name, api.SetProfile(self._circle, place=place, text=text))
        for name, offer in script.THINGS:
            await act(self._peers, name, replace(offer, circle=self._circle))
        await self._mark_read()
        for name, text in script.CHAT:
            await self._say(name, text, *MEMBERS)

    async def follow_dates(self, pause_s: float) -> None:
        """Wait for the visitor's answer to the date poll; then the last neighbour answers."""
        await self._until(VISITOR, "date", lambda poll: poll.is_answered)
        await asyncio.sleep(pause_s)
        await act(self._peers, LATECOMER, api.AnswerPoll(self._polls["date"], [0, 1, 2]))
        await self._say(LATECOMER, script.ANY_DATE)

    async def follow_pledge(self, pause_s: float) -> None:
        """Wait until the host's peer has closed the pledge; then the neighbours do their parts."""
        await self._until(HOST, "pledge", lambda poll: poll.verdict is not None)
        done = api.AnswerPoll(self._polls["pledge"], done=True)
        for name, text in script.PARTS:
            await asyncio.sleep(pause_s)
            await act(self._peers, name, done, HOST)
            await self._say(name, text)

    async def _found(self) -> None:
        peers = self._peers
        invited = [name for name in MEMBERS if name != HOST]
        feeds: list[str] = [peers[name].keyring.id for name in invited]
        founded = await act(peers, HOST, api.Create(script.STREET, private=True, people=feeds))
        circle = await act(peers, HOST, api.GetCircle(founded.id))
        self._circle = circle.id
        self.group = circle.group or ""
        await asyncio.gather(*map(self._join, invited))
        await act(peers, HOST, api.Admit(circle.id, everybody=True), *invited)

    async def _join(self, name: str) -> None:
        await act(self._peers, name, AcceptInvitation(self.group), HOST)
        await act(self._peers, name, api.Join(self._circle))

    async def _announce(self) -> None:
        peers = self._peers
        circle = self._circle
        await act(peers, HOST, api.Pin(circle, text=script.NOTICE))
        start = _with_date(script.GATHERING_START)
        await act(peers, HOST, replace(script.GATHERING, start=start, circle=circle))
        for poll in script.POLLS:
            options = [_with_date(each) for each in poll.options]
            ask = replace(poll, options=options, until=_with_date(poll.until), circle=circle)
            self._polls[poll.kind] = (await act(peers, HOST, ask)).id

    async def _answer_polls(self, name: str) -> None:
        for kind, choices in script.ANSWERS[name].items():
            await act(self._peers, name, api.AnswerPoll(self._polls[kind], [*choices]), HOST)

    async def _mark_read(self) -> None:
        """Let the visitor's chat open at the talk, below the cards that Home shows too."""
        visitor = self._peers[VISITOR]
        await catch_up(visitor, [self._peers[name] for name in MEMBERS])
        peer = visitor.peer_for("groups")
        for each in await asyncio.to_thread(summaries, peer):
            mark_group_read(peer, each.group, visitor.store.log.last_no)

    async def _say(self, name: str, text: str, *heard: str) -> None:
        await act(self._peers, name, WriteToGroup(self.group, text=text), *heard)

    async def _until(self, name: str, kind: str, is_so: Callable[[api.PollDetails], bool]) -> None:
        """Wait until a poll meets a condition on somebody's peer."""
        while True:
            grown = self._peers[name].hub.growth()
            if is_so(await act(self._peers, name, api.GetPoll(self._polls[kind]))):
                return
            await grown.wait()


def _with_date(text: str) -> str:
    """Replace ``{2}`` by the date in two days, and so on for two weeks."""
    today = dt.datetime.now().astimezone().date()
    return text.format(*(today + dt.timedelta(days) for days in range(15)))
