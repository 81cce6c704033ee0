"""Plays the demo's script. Each neighbour publishes on its own peer and replicates as usual."""

import asyncio
from collections.abc import Mapping
from contextlib import suppress
from itertools import count

from msgspec.structs import replace

from lichen.appkit.private_requests import WritePrivately, WriteToGroup
from lichen.apps.bookmarks.api import SetBookmark
from lichen.apps.circles.api import Admit, AnswerPoll
from lichen.apps.market.accounts import api as accounts
from lichen.apps.market.deals.api import TakeStep
from lichen.apps.mirror import api as mirror
from lichen.apps.social.api import Follow, PublishPost, React, SetName, Subscribe
from lichen.apps.social.content import Post, encode_post, mentions_in
from lichen.demo import script
from lichen.demo.arrivals import Item
from lichen.demo.circles import ask_everybody, form_public_circles, send_totals_up
from lichen.demo.neighbourhood import Neighbourhood
from lichen.demo.script import SELLER, VISITOR
from lichen.demo.street import Street
from lichen.feed.canonical import JsonValue
from lichen.feed.message import MsgId
from lichen.feed.votes import Vote, encode_vote
from lichen.node.errors import ApiError
from lichen.node.runtime.hub import content_of

PACE_S = 20.0
"""The interval between posts: long enough to read one."""
PAUSE_S = 2.0
"""How long a neighbour takes to react in the street."""


class ScriptPlayer:
    """Publishes the opening posts, and then lets the neighbours talk and answer."""

    def __init__(self, peers: Neighbourhood, street: Street) -> None:
        self._peers = peers
        self._street = street
        self._threads: dict[str, list[MsgId]] = {}
        self.opening = peers.jobs.start(self._post_opening())
        self.setup = peers.jobs.start(self._fill_other_pages())
        for work in (
            *map(self._listen, script.NEIGHBOURS),
            street.follow_dates(PAUSE_S),
            street.follow_pledge(PAUSE_S),
            self._talk(),
        ):
            peers.jobs.start(work)

    async def _post_opening(self) -> None:
        await self._write_privately(script.HOST, script.LETTER)
        await self._peers.act(script.KEEPER, script.ARTICLE)
        for name, offer in script.MARKET:
            await self._peers.act(name, offer)
        # These come before the posts, which they would push from the first page of Home.
        wider_id = await form_public_circles(self._peers)
        pledge = await ask_everybody(self._peers, wider_id)
        self._peers.jobs.start(send_totals_up(self._peers, pledge))
        for line in script.OPENING:
            await self._post(line)
            # The home page lists posts in the order of receipt.
            await self._peers.catch_up(VISITOR, line.who)

    async def _fill_other_pages(self) -> None:
        peers = self._peers
        await self.opening.result()
        await peers.act(VISITOR, SetBookmark(self._threads["welcome"][0]))
        await peers.act(VISITOR, Subscribe("weather"))
        for name, subject, nickname in script.OLD_NICKNAMES:
            await peers.act(name, SetName(peers[subject].feed, nickname))
        for name, mirrored in script.MIRRORS.items():
            await peers.act(name, mirror.Add([peers[mirrored].feed]))
        await self._open_account()
        await peers.act(script.KEEPER, mirror.Publish())
        await peers.catch_up(VISITOR, *script.NEIGHBOURS)

    async def _open_account(self) -> None:
        """Let the visitor earn the hours that the bicycle costs."""
        peers = self._peers
        visitor = peers[VISITOR].feed
        proposal = replace(script.ACCOUNT, people=[visitor])
        account = (await peers.act(SELLER, proposal)).id
        await peers.act(VISITOR, accounts.AgreeToAccount(account, proposal.limit), SELLER)
        amount, note = script.WAGE
        entry = await peers.act(SELLER, accounts.Pay(account, amount=amount, note=note), VISITOR)
        await peers.act(VISITOR, accounts.ConfirmEntry(entry.id), SELLER)

    async def _talk(self) -> None:
        await self.opening.result()
        for step in count():
            await asyncio.sleep(PACE_S)
            with suppress(ApiError):  # one neighbour's trouble must not silence the others
                await self.take_step(step)

    async def take_step(self, step: int) -> None:
        """Publish the next post, unless its author is off. Raises ApiError."""
        if step < len(script.LATER):
            line = script.LATER[step]
        else:
            who = list(script.NEIGHBOURS)[step % len(script.NEIGHBOURS)]
            line = script.Line(who, "", script.REPORTS[step % len(script.REPORTS)].format(day=step))
        if self._peers[line.who].service:
            await self._post(line)

    async def _post(self, line: script.Line) -> None:
        thread = self._threads.setdefault(line.topic, []) if line.topic else []
        text = line.text.format(visitor=f"[@{VISITOR}]({self._peers[VISITOR].feed})")
        root = thread[0] if thread else None
        post = Post(text, root=root, branch=tuple(thread[-1:]), mentions=tuple(mentions_in(text)))
        async with self._peers.use(line.who) as service:
            (message,) = await service.publish([encode_post(post)])
        thread.append(message.key)
        if line.liked_by:
            item = Item(line.who, message.sequence)
            self._peers.jobs.start(self._like(line.liked_by, item, message.key))

    async def _like(self, name: str, item: Item, key: MsgId) -> None:
        await self._peers.receive(name, item)
        async with self._peers.use(name) as service:
            await service.publish([encode_vote(Vote(key, 1, ""))])

    async def _listen(self, name: str) -> None:
        """Reply to each of the visitor's messages once it has reached this neighbour."""
        for sequence in count(1):
            await self._peers.receive(name, Item(VISITOR, sequence))
            with suppress(ApiError):  # it may be in a thread that this neighbour does not have
                await self._answer(name, sequence)

    async def _answer(self, name: str, sequence: int) -> None:
        async with self._peers.use(name) as service:
            stored = service.store.log.at(self._peers[VISITOR].feed, sequence)
            if stored is None:  # the neighbour has deleted the visitor's messages
                return
            opened = service.peer_for("").private.get(stored.key)
        content = content_of(stored)
        text = script.ANSWER.format(sequence=sequence)
        if not isinstance(content, dict):
            if opened is None:
                return
            if opened.content.get("type") != "post":
                await self._take_part(name, stored.key, opened.content)
            elif opened.content.get("recps") != [self._street.group]:
                await self._write_privately(name, text)
            elif name == script.HOST:
                await self._peers.act(name, WriteToGroup(self._street.group, text=text))
        elif content.get("contact") == self._peers[name].feed and content.get("following"):
            await self._peers.act(name, Follow(stored.author))
        elif content.get("type") == "post" and name == script.HOST:
            await self._peers.act(name, React(stored.key))
            await self._peers.act(name, PublishPost(text, root=stored.key))
        else:
            await self._take_part(name, stored.key, content)

    async def _take_part(self, name: str, key: MsgId, content: Mapping[str, JsonValue]) -> None:
        """Choose the first option of the visitor's poll, admit them, or go on with a trade."""
        kind = str(content.get("type"))
        if kind == "poll":
            await self._peers.act(name, AnswerPoll(key, [0]))
        elif kind == "circle-member":
            await self._peers.act(name, Admit(str(content.get("circle")), everybody=True))
        elif kind == "market/entry":
            await self._peers.act(name, accounts.ConfirmEntry(key))
        for step in script.DEAL_ANSWERS.get(kind, ()):
            await self._peers.act(name, TakeStep(str(content.get("deal", key)), step))

    async def _write_privately(self, name: str, text: str) -> None:
        await self._peers.act(name, WritePrivately([self._peers[VISITOR].feed], text=text))
