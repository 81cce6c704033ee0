"""The tabs of the Activity page.

A tab lists the events of its kind, such as "reply". The kind "update" has the items of other apps,
which include the mentions and replies in chats. The page puts those with the public mentions and
replies, where people look for them. For methods they stay updates.
"""

from collections.abc import Collection, Iterable, Mapping

from lichen.appkit.mention_news import ChatMention
from lichen.apps.activity import queries, updates
from lichen.apps.activity.events import Event
from lichen.apps.activity.rules import KINDS, UPDATE
from lichen.apps.activity.updates import Update
from lichen.sdk import Peer


def by_tab(events: Mapping[str, Iterable[Event]]) -> dict[str, list[Event]]:
    """Return the events of each tab, given those of each kind. Both are newest first."""
    tabs = {kind: [] if kind == UPDATE else [*events[kind]] for kind in KINDS}
    for event in events[UPDATE]:
        tabs[_tab_of(event.update)].append(event)
    return {
        tab: sorted(tab_events, key=queries.order_of, reverse=True)
        for tab, tab_events in tabs.items()
    }


async def mark_read(peer: Peer, tabs: Collection[str], received_no: int, update_no: int) -> None:
    """Mark what some tabs list as read, up to a ``received_no`` and the number of an update.

    Public events are read up to that position in the log. Updates are spread over three tabs, so
    only those that ``tabs`` list are marked.
    """
    await queries.mark_read(peer, {*tabs} - {UPDATE}, received_no, None)
    seen = (update for update in await updates.updates_of(peer) if update.number <= update_no)
    updates.mark_read(peer, (update for update in seen if _tab_of(update) in tabs))


def _tab_of(update: Update | None) -> str:
    """Return "mention" or "reply" for such a post in a chat, and otherwise ``UPDATE``."""
    return update.item.cause if update and isinstance(update.item, ChatMention) else UPDATE
