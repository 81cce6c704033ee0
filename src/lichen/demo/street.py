"""The visitor's private circle: a chat, things to borrow, polls, and a pledge one promise short."""

import asyncio
import datetime as dt

from msgspec.structs import replace

from lichen.appkit.private_requests import WriteToGroup
from lichen.apps.circles import api
from lichen.apps.groups.api import AcceptInvitation
from lichen.apps.groups.queries import mark_group_read, summaries
from lichen.demo import script
from lichen.demo.jobs import Obstacle, waiting_for
from lichen.demo.neighbourhood import Neighbourhood
from lichen.demo.script import HOST, LATECOMER, MEMBERS, VISITOR
from lichen.feed.message import MsgId


class Street:
    """Plays the street through the apps' methods. Each step can raise ApiError."""

    def __init__(self, peers: Neighbourhood) -> None:
        self._peers = peers
        self.circle = ""
        self.polls: dict[str, MsgId] = {}
        """The newest poll of each kind."""
        self.group = ""
        self.setup = peers.jobs.start(self._publish_past())

    async def _publish_past(self) -> None:
        """Publish all that has happened before the visitor looks."""
        await self._found()
        await self._fill_board()
        await self._announce()
        await asyncio.gather(*map(self._answer_polls, script.ANSWERS))
        for name, (house_number, text) in script.PROFILES.items():
            await self._peers.act(name, api.SetProfile(self.circle, place=house_number, text=text))
        for name, offer in script.THINGS:
            await self._peers.act(name, replace(offer, circle=self.circle))
        await self._mark_read()
        for name, text in script.CHAT:
            await self._say(name, text, *MEMBERS)
        await self._peers.catch_up(VISITOR, *MEMBERS)

    async def follow_dates(self, pause_s: float) -> None:
        """Wait for the visitor's answer to the date poll; then the last neighbour answers."""
        await self.setup.result()
        dates = api.GetPoll(self.polls["date"])
        await self._peers.ask_until(VISITOR, dates, lambda poll: poll.is_answered)
        await asyncio.sleep(pause_s)
        await self._peers.act(LATECOMER, api.AnswerPoll(self.polls["date"], [0, 1, 2]))
        await self._say(LATECOMER, script.ANY_DATE)

    async def follow_pledge(self, pause_s: float) -> None:
        """Wait until the host's peer has closed the pledge; then the neighbours do their parts."""
        await self.setup.result()
        pledge = self.polls["pledge"]
        await self._peers.ask_until(HOST, api.GetPoll(pledge), lambda poll: poll.verdict)
        done = api.AnswerPoll(pledge, done=True)
        for name, text in script.PARTS:
            await asyncio.sleep(pause_s)
            await self._peers.act(name, done, HOST)
            await self._say(name, text)

    async def ask(self, poll: api.Ask) -> MsgId:
        """Let the steward open a poll of the script."""
        options = [_with_date(option) for option in poll.options]
        ask = replace(poll, options=options, until=_with_date(poll.until), circle=self.circle)
        self.polls[poll.kind] = (await self._peers.act(HOST, ask)).id
        return self.polls[poll.kind]

    async def require_members(self, *names: str) -> None:
        """Wait until the street exists, and these peers see themselves as its members."""
        await self.setup.result()
        circle = api.GetCircle(self.circle)
        for name in names:
            if not _is_member(await self._peers.act(name, circle)):
                with waiting_for(Obstacle("left", name)):
                    await self._peers.ask_until(name, circle, _is_member)

    async def readmit(self, name: str) -> None:
        """Bring back somebody who has left the street or was removed, unless that was for good."""
        peers = self._peers
        # Whoever asks again before the steward has recorded their leaving is a member for a
        # moment, in which a waiting scene would go on.
        feed = peers[name].feed
        await peers.catch_up(HOST, name)
        await peers.ask_until(
            HOST, api.GetCircle(self.circle), lambda circle: feed not in circle.leavers
        )
        await peers.act(name, api.Join(self.circle), HOST)
        await peers.act(HOST, api.Admit(self.circle, everybody=True), name)

    async def _found(self) -> None:
        peers = self._peers
        invited = [name for name in MEMBERS if name != HOST]
        feeds: list[str] = [peers[name].feed for name in invited]
        founded = await peers.act(HOST, api.Create(script.STREET, private=True, people=feeds))
        circle = await peers.act(HOST, api.GetCircle(founded.id))
        self.circle = circle.id
        self.group = circle.group or ""
        await asyncio.gather(*map(self._join, invited))
        await peers.act(HOST, api.Admit(circle.id, everybody=True), *invited)

    async def _join(self, name: str) -> None:
        await self._peers.act(name, AcceptInvitation(self.group), HOST)
        await self._peers.act(name, api.Join(self.circle))

    async def _fill_board(self) -> None:
        for title, supporters in script.TASKS.items():
            needed = api.AnswerPoll(await self.ask(api.Ask("task", title)), [0])
            await asyncio.gather(*(self._peers.act(name, needed, HOST) for name in supporters))

    async def _announce(self) -> None:
        peers = self._peers
        circle = self.circle
        await peers.act(HOST, api.Pin(circle, text=script.NOTICE))
        start = _with_date(script.GATHERING_START)
        await peers.act(HOST, replace(script.GATHERING, start=start, circle=circle))
        for poll in script.POLLS:
            await self.ask(poll)

    async def _answer_polls(self, name: str) -> None:
        for kind, choices in script.ANSWERS[name].items():
            await self._peers.act(name, api.AnswerPoll(self.polls[kind], [*choices]), HOST)

    async def _mark_read(self) -> None:
        """Let the visitor's chat open at the talk, below the cards that Home shows too."""
        await self._peers.catch_up(VISITOR, *MEMBERS)
        visitor = self._peers.visitor
        peer = visitor.peer_for("groups")
        for summary in await asyncio.to_thread(summaries, peer):
            mark_group_read(peer, summary.group, visitor.store.log.last_no)

    async def _say(self, name: str, text: str, *heard: str) -> None:
        await self._peers.act(name, WriteToGroup(self.group, text=text), *heard)


def _is_member(circle: api.CircleDetails) -> bool:
    return circle.role in {"steward", "member"}


def _with_date(text: str) -> str:
    """Replace ``{2}`` by the date in two days, and so on for two weeks."""
    today = dt.datetime.now().astimezone().date()
    return text.format(*(today + dt.timedelta(days) for days in range(15)))
