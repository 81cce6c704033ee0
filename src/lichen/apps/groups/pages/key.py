"""The page that asks before the owner writes under a key that other members have given up."""

import asyncio

from lichen.apps.groups.pages.paths import group_at, path_of
from lichen.sdk.web import Answer, Moved, Shown, Visit


async def show(visit: Visit) -> Answer:
    """Show who has changed to a key that the owner lacks, and the form to write all the same."""
    group = await group_at(visit)
    path = path_of(group.info.root)
    ahead = await asyncio.to_thread(visit.peer.groups.keys.ahead, group.info.id)
    if not ahead:
        return Moved(path)
    data = {"ahead": ahead, "group_path": path, "faces": await visit.peer.faces(ahead)}
    return Shown("groups/key.html", data)


async def confirm(visit: Visit) -> Answer:
    """Let the owner write under the old key."""
    group = await group_at(visit)
    await visit.peer.groups.keys.write_anyway(group.info.id)
    return Moved(path_of(group.info.root))
