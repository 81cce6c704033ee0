"""The neighbours' circles: a decision, a board, and a pledge that lacks only the visitor."""

import asyncio
from collections.abc import Mapping
from contextlib import suppress

from lichen.api.client import OfflineClient
from lichen.apps.circles import api
from lichen.apps.circles.membership.actions import STILL_INDEXING
from lichen.demo import script
from lichen.demo.neighbourhood import Peers, catch_up
from lichen.feed.canonical import JsonValue
from lichen.feed.message import MsgId
from lichen.node.errors import ApiError
from lichen.sdk import Request


class CirclesPlayer:
    """Plays the part of the script that is about circles, through the app's methods."""

    def __init__(self, peers: Peers) -> None:
        self._peers = peers
        self._pledge = ""

    async def start(self) -> MsgId:
        """Form the circles and open the polls; return the circle of the pledge."""
        circles = await asyncio.gather(*map(self._found, script.CIRCLES))
        wall, members = circles[0], script.CIRCLES[script.HOST][1]
        await asyncio.gather(self._unite(circles), self._decide(wall, members))
        for name, title in script.TASKS:
            await self._do(name, api.Ask("task", title, circle=wall))
        title, body, steps = script.PLEDGE
        pledge = api.Ask("pledge", title, body.format(circle=wall), [steps], circle=wall)
        self._pledge = await self._do(script.HOST, pledge)
        await asyncio.gather(*map(self._promise, script.PROMISES))
        return wall

    async def answer(self, name: str, key: MsgId, content: Mapping[str, JsonValue]) -> None:
        """Admit the visitor, or answer their poll with its first option. Raises ApiError."""
        if content.get("type") == "poll":
            await self._do(name, api.AnswerPoll(key, [0]))
        elif content.get("joined"):
            await self._do(name, api.Admit(str(content.get("circle")), everybody=True))

    async def keep_promises(self, pace_s: float) -> None:
        """Wait until the host's peer has closed the pledge; then the neighbours do their parts."""
        host = self._peers[script.HOST]
        while True:
            grown = host.hub.growth()
            await self._hear(script.HOST)
            if (await api.GetPoll(self._pledge).call(OfflineClient(host))).verdict:
                break
            await grown.wait()
        for name in script.PROMISES:
            await asyncio.sleep(pace_s)
            with suppress(ApiError):  # after the deadline it is closed without being met
                await self._do(name, api.AnswerPoll(self._pledge, done=True), script.HOST)

    async def _found(self, steward: str) -> MsgId:
        name, members = script.CIRCLES[steward]
        circle = await self._do(steward, api.Create(name))
        await asyncio.gather(*(self._do(each, api.Join(circle), steward) for each in members))
        return await self._do(steward, api.Admit(circle, everybody=True), *members)

    async def _unite(self, circles: list[MsgId]) -> None:
        wider = await self._do(script.HOST, api.Create(script.WIDER_CIRCLE))
        for steward, circle in zip(script.CIRCLES, circles, strict=True):
            await self._do(steward, api.Join(wider, seat=circle), script.HOST)
        await self._do(script.HOST, api.Admit(wider, everybody=True), *script.CIRCLES)

    async def _decide(self, circle: MsgId, members: tuple[str, ...]) -> None:
        key = await self._do(script.HOST, api.Ask("proposal", script.PROPOSAL, circle=circle))
        await asyncio.gather(
            *(
                self._do(name, api.AnswerPoll(key, [vote], reason=reason), script.HOST)
                for name, vote, reason in script.VOTES
            )
        )
        await self._do(script.HOST, api.ClosePoll(key, anyway=True), *members)

    async def _promise(self, name: str) -> None:
        step, companions = script.PROMISES[name]
        feeds: list[str] = [self._peers[each].keyring.id for each in companions]
        await self._do(name, api.AnswerPoll(self._pledge, [step], companions=feeds), script.HOST)

    async def _do(self, name: str, request: Request[api.Done], *heard: str) -> MsgId:
        """Make a request as a neighbour, once the messages of ``heard`` have arrived there."""
        while True:
            await self._hear(name, *heard)
            try:
                return (await request.call(OfflineClient(self._peers[name]))).id
            except ApiError as error:
                if error.message != STILL_INDEXING:  # another message can arrive at any moment
                    raise

    async def _hear(self, name: str, *authors: str) -> None:
        await catch_up(self._peers[name], [self._peers[each] for each in authors])
        await asyncio.wrap_future(self._peers[name].store.wait_folded("circles", "polls"))
