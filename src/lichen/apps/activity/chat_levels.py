"""The method and the page that set a chat's *level*: which of its messages notify.

The level is a private fact, a value that the owner publishes encrypted for themselves, so it holds
on all their devices. ``news`` applies it. A chat is a group or a conversation among people. The
page is at ``/activity`` followed by the chat's own path.
"""

import asyncio

from msgspec.structs import replace

from lichen.appkit.forms import form_page, shown_form
from lichen.appkit.notify_levels import ALL, FACT, chat_name, level_of
from lichen.apps.activity.api import LEVELS, ChatLevel, NotifyChat
from lichen.sdk import ApiError, FactsView, Peer, is_feed_id
from lichen.sdk.web import Answer, Moved, Visit, feed_at, message_at, segment_of
from lichen.words import N_

PATHS = ("/activity/groups/{group}", "/activity/private/{people}")


async def notify_chat(peer: Peer, request: NotifyChat) -> ChatLevel:
    """Return the level of a chat, after setting it if one is given. Raises ApiError."""
    people = [person for person in request.people if is_feed_id(person)]
    has_invalid_id = len(people) < len(request.people)
    has_both_or_neither = (request.group is None) == (not people)
    if has_invalid_id or has_both_or_neither:
        raise ApiError("usage", N_("Give either a group, or the people of a conversation."))
    group = None if request.group is None else await _group_id(peer, request.group)
    level = request.level
    if level is None:
        await peer.private.folded(FactsView.name)
        return ChatLevel(await asyncio.to_thread(level_of, peer, group, people), changed=False)
    if level not in LEVELS:
        raise ApiError("usage", N_("Choose one of: {choices}", choices=", ".join(LEVELS)))
    name = chat_name(peer, group, people)
    # ``ALL`` is the default, so it is stored by removing the fact.
    is_changed = await peer.private.facts.set(FACT, name, None if level == ALL else level)
    return ChatLevel(level, is_changed)


async def _group_id(peer: Peer, id_or_root: str) -> str:
    """Return the id of a group, given that id or the id of the group's first message."""
    await peer.groups.folded()
    for group in await asyncio.to_thread(peer.groups.all):
        if id_or_root in (group.id, group.root):
            return group.id
    raise ApiError("not-found", N_("You are not in this group."))


def _chat_at(visit: Visit) -> tuple[NotifyChat, str]:
    """Return the request for the chat in the path, and the chat's own path. Raises ApiError."""
    if "group" in visit.path:
        root = message_at(visit, "group")
        return NotifyChat(group=root), f"/groups/{segment_of(root)}"
    segments = visit.path["people"].split(".")
    # ``feed_at`` reads one id from a visit's path, so each segment gets a visit of its own.
    people = [feed_at(replace(visit, path={"feed": segment})) for segment in segments]
    return NotifyChat(people=[*people]), f"/private/{'.'.join(map(segment_of, people))}"


async def _show(visit: Visit, error: ApiError | None) -> Answer:
    request, path = _chat_at(visit)
    chat_level = await notify_chat(visit.peer, request)
    subscription = visit.peer.push.subscriptions().get(visit.device_id) if visit.device else None
    # This is about Web Push to the paired device that asks. A lost subscription has no address.
    is_subscribed = bool(subscription and subscription.address)
    data = {"level": chat_level.level, "path": path, "is_subscribed": is_subscribed}
    return shown_form(visit, "activity/chat_level.html", data, error)


async def _choose(visit: Visit) -> Answer:
    request, path = _chat_at(visit)
    await notify_chat(visit.peer, replace(request, level=visit.form.get("level", "")))
    return Moved(path)


PAGES = tuple(page for path in PATHS for page in form_page(path, _show, _choose))
