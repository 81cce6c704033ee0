"""Plays the demo's script. Each neighbour publishes on its own peer and replicates as usual."""

import asyncio
from collections.abc import Awaitable, Mapping
from contextlib import suppress
from itertools import count

from lichen.api.client import OfflineClient
from lichen.api.requests.connections import Disconnect
from lichen.appkit.private_requests import WritePrivately, WriteToGroup
from lichen.apps.circles.api import Admit, AnswerPoll
from lichen.apps.market.deals.api import TakeStep
from lichen.apps.social.api import Follow, PublishPost, React
from lichen.apps.social.content import Post, Vote, encode_post, encode_vote, mentions_in
from lichen.demo import script
from lichen.demo.circles import act, form_public_circles
from lichen.demo.neighbourhood import Peers, catch_up, connect
from lichen.demo.street import Street
from lichen.feed.canonical import JsonValue
from lichen.feed.message import MsgId
from lichen.node.errors import ApiError
from lichen.node.interface.requests import Request, Result
from lichen.node.runtime.hub import content_of
from lichen.store.log import Stored

PACE_S = 20.0
"""The interval between posts: long enough to read one."""
PAUSE_S = 2.0
"""How long a neighbour takes to react in the street."""
TRIP_STEPS = 6
"""The traveller is offline for the last two of every so many steps."""


class ScriptPlayer:
    """Plays the script."""

    def __init__(self, peers: Peers) -> None:
        self._peers = peers
        self._visitor = peers[script.VISITOR]
        self._threads: dict[str, list[MsgId]] = {}
        self._street = Street(peers)

    async def start(self) -> None:
        """Publish the opening messages, and wait until the visitor has them."""
        await asyncio.gather(self._street.start(), self._post_opening())
        await catch_up(self._visitor, self._peers.values())

    async def _post_opening(self) -> None:
        await self._write_privately(script.HOST, script.LETTER)
        for name, offer in script.MARKET:
            await self._call(name, offer)
        for line in script.OPENING:
            await self._post(line)
            # The home page lists posts in the order of receipt.
            await catch_up(self._visitor, [self._peers[line.who]])

    async def run(self, pace_s: float = PACE_S, pause_s: float = PAUSE_S) -> None:
        """Post, connect and reply until cancelled."""
        async with asyncio.TaskGroup() as tasks:
            for name in script.NEIGHBOURS:
                tasks.create_task(self._listen(name))
            tasks.create_task(_unless_refused(self._street.follow_dates(pause_s)))
            tasks.create_task(_unless_refused(self._street.follow_pledge(pause_s)))
            tasks.create_task(form_public_circles(self._peers))  # too slow for ``start``
            for step in count():
                await asyncio.sleep(pace_s)
                with suppress(ApiError):  # the visitor may have blocked the traveller
                    await self.take_step(step)

    async def take_step(self, step: int) -> None:
        """Publish the next post; the traveller may leave or return. Raises ApiError."""
        if step < len(script.LATER):
            await self._post(script.LATER[step])
        else:
            who = list(script.NEIGHBOURS)[step % len(script.NEIGHBOURS)]
            text = script.REPORTS[step % len(script.REPORTS)].format(day=step)
            await self._post(script.Line(who, "", text))
        if step % TRIP_STEPS == TRIP_STEPS - 3:
            await self._call(script.TRAVELLER, Disconnect(self._visitor.keyring.id))
            await self._post(script.Line(script.TRAVELLER, "", script.OFFLINE.format(day=step)))
        elif step % TRIP_STEPS == TRIP_STEPS - 1:
            await connect(self._peers[script.TRAVELLER], self._visitor)

    async def _post(self, line: script.Line) -> None:
        thread = self._threads.setdefault(line.topic, []) if line.topic else []
        mention = f"[@{script.VISITOR}]({self._visitor.keyring.id})"
        text = line.text.format(visitor=mention)
        root = thread[0] if thread else None
        post = Post(text, root=root, branch=tuple(thread[-1:]), mentions=tuple(mentions_in(text)))
        (message,) = await self._peers[line.who].publish([encode_post(post)])
        thread.append(message.key)
        if line.liked_by:
            await self._peers[line.liked_by].publish([encode_vote(Vote(message.key, 1, ""))])

    async def _listen(self, name: str) -> None:
        """Reply to each of the visitor's messages once it has reached this neighbour."""
        service = self._peers[name]
        for sequence in count(1):
            while (stored := service.store.log.at(self._visitor.keyring.id, sequence)) is None:
                await service.hub.growth().wait()
            with suppress(ApiError):  # it may be in a thread that this neighbour does not have
                await self._answer(name, stored)
            if (task := asyncio.current_task()) and task.cancelling():
                return  # in Python 3.11, wait_for can lose a cancellation

    async def _answer(self, name: str, stored: Stored) -> None:
        peer = self._peers[name].peer_for("")
        content = content_of(stored)
        text = script.ANSWER.format(sequence=stored.sequence)
        if not isinstance(content, dict):
            opened = peer.private.get(stored.key)
            if opened is None:
                return
            if opened.content.get("type") != "post":
                await self._take_part(name, stored.key, opened.content)
            elif opened.content.get("recps") != [self._street.group]:
                await self._write_privately(name, text)
            elif name == script.HOST:
                await self._call(name, WriteToGroup(self._street.group, text=text))
        elif content.get("contact") == peer.id and content.get("following"):
            await self._call(name, Follow(stored.author))
        elif content.get("type") == "post" and name == script.HOST:
            await self._call(name, React(stored.key))
            await self._call(name, PublishPost(text, root=stored.key))
        else:
            await self._take_part(name, stored.key, content)

    async def _take_part(self, name: str, key: MsgId, content: Mapping[str, JsonValue]) -> None:
        """Choose the first option of the visitor's poll, admit them, or continue their deal."""
        kind = str(content.get("type"))
        if kind == "poll":
            await act(self._peers, name, AnswerPoll(key, [0]))
        elif kind == "circle-member":
            await act(self._peers, name, Admit(str(content.get("circle")), everybody=True))
        for step in script.DEAL_ANSWERS.get(kind, ()):
            await self._call(name, TakeStep(str(content.get("deal", key)), step))

    async def _write_privately(self, name: str, text: str) -> None:
        await self._call(name, WritePrivately([self._visitor.keyring.id], text=text))

    async def _call(self, name: str, request: Request[Result]) -> Result:
        return await request.call(OfflineClient(self._peers[name]))


async def _unless_refused(scene: Awaitable[None]) -> None:
    with suppress(ApiError):  # the visitor may have left the street, or missed a deadline
        await scene
