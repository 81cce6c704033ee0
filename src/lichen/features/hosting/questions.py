"""The methods with which a host reads and answers the question of its hold."""

import asyncio
import time
from typing import TYPE_CHECKING

import msgspec

from lichen.features.hosting import api
from lichen.feed.circles import ASKED_NAME_CHARACTERS_MAX
from lichen.feed.message import FeedId
from lichen.node.errors import ApiError
from lichen.node.later import later
from lichen.node.runtime.service import Service
from lichen.people.namesakes import distinct_name
from lichen.store.maintenance.report import RESTORED, RestoredMembers
from lichen.text.lines import clean_line
from lichen.words import N_

if TYPE_CHECKING:
    from lichen.features.hosting.hold import Hold
else:  # most peers host nobody
    Hold = later("lichen.features.hosting.hold:Hold")


async def get_host_question(service: Service, _request: api.GetHostQuestion) -> api.HostQuestion:
    """Return the open question, with what the owner needs to answer it."""
    if not service.home.is_host:
        return api.HostQuestion()
    hold = Hold.of(service)
    await hold.check()
    match hold.question:
        case "elsewhere":
            return api.HostQuestion("elsewhere", hold.is_affirmed, cause=await hold.read_cause())
        case "removals":
            saved = service.store.local.setting(RESTORED)
            restored = msgspec.convert(saved, RestoredMembers | None)
            reaches_s = restored.reaches_s if restored else None
            return api.HostQuestion(
                "removals",
                hold.is_affirmed,
                # A moment in the future is that of a wrong clock.
                reaches_at=reaches_s if reaches_s and reaches_s <= time.time() else None,
                circles=await _list_circles(service),
                is_unmarked=hold.record.is_unmarked,
            )
    return api.HostQuestion()


async def answer_host_question(
    service: Service, request: api.AnswerHostQuestion
) -> api.HostQuestion:
    """Take an answer, and return what is open afterwards. Raises ApiError."""
    if not service.home.is_host:
        raise ApiError("refused", N_("Hosting is off."), N_("See: lichen host start --help"))
    if (request.question, request.answer) == ("elsewhere", "done"):
        raise ApiError("usage", N_("Add your answer: yes or no."))
    await Hold.of(service).answer(request.question, is_yes=request.answer == "yes")
    return await get_host_question(service, api.GetHostQuestion())


async def _list_circles(service: Service) -> tuple[api.ListedCircle, ...]:
    peer = service.peer_for("")
    await peer.circles.folded()
    joined = await asyncio.to_thread(peer.circles.joined)
    people = {feed for each in joined for feed in (each.steward, *each.members)}
    faces = await peer.faces(people, is_private=True)
    asked = await asyncio.to_thread(peer.circles.names)  # faces lack them in a peer that is offline

    def person(feed: FeedId) -> api.ListedPerson:
        if faces[feed].told_by:
            return api.ListedPerson(feed, distinct_name(feed, faces[feed]))
        return api.ListedPerson(feed, _short(faces[feed].name or asked.get(feed, "")) or feed[:9])

    return tuple(
        api.ListedCircle(
            each.id, _short(each.name), person(each.steward), tuple(map(person, each.members))
        )
        for each in joined
    )


def _short(name: str) -> str:
    return clean_line(name, ASKED_NAME_CHARACTERS_MAX)
