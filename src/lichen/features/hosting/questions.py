"""The API methods with which a host's owner reads and answers the question of the hold.

The *hold* (``hold.py``) pauses signing for a host and its members until one of these is answered:

    elsewhere   Was this host also set up on another computer? Two would fork the feeds.
    removals    Was anybody removed from a circle after the backup that was restored? The owner
                gets each circle's members to check. After a yes, "done" says that the removal
                has been repeated.

Unlike most methods in ``service.py``, these also work without a running peer.
"""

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
else:  # imported on first use, since most peers host nobody
    Hold = later("lichen.features.hosting.hold:Hold")


async def get_host_question(service: Service, _request: api.GetHostQuestion) -> api.HostQuestion:
    """Return the open question, with what the owner needs to answer it, or an empty result."""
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
            # The moment up to which the backup had messages. A later removal may be missing.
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
    # "done" would count as a no below, but it answers only the question about removals.
    if (request.question, request.answer) == ("elsewhere", "done"):
        raise ApiError("usage", N_("Add your answer: yes or no."))
    await Hold.of(service).answer(request.question, is_yes=request.answer == "yes")
    return await get_host_question(service, api.GetHostQuestion())


async def _list_circles(service: Service) -> tuple[api.ListedCircle, ...]:
    """Return the host's circles with their stewards and members, once they are indexed."""
    peer = service.peer_for("")
    await peer.circles.folded()
    joined = await asyncio.to_thread(peer.circles.joined)
    people = {feed for circle in joined for feed in (circle.steward, *circle.members)}
    faces = await peer.faces(people, is_private=True)
    # A face is a name and picture. In a peer that is offline, it lacks the name in a circle.
    circle_names = await asyncio.to_thread(peer.circles.names)

    def person(feed: FeedId) -> api.ListedPerson:
        face = faces[feed]
        if face.told_by:  # a house number or an id has to tell them from a namesake
            return api.ListedPerson(feed, distinct_name(feed, face))
        name = _short(face.name or circle_names.get(feed, ""))
        return api.ListedPerson(feed, name or feed[:9])

    return tuple(
        api.ListedCircle(
            circle.id,
            _short(circle.name),
            person(circle.steward),
            tuple(map(person, circle.members)),
        )
        for circle in joined
    )


def _short(name: str) -> str:
    """Return a name as one line of limited length."""
    return clean_line(name, ASKED_NAME_CHARACTERS_MAX)
