"""The page that asks before the owner writes under a key that other members have given up.

When the steward of a private circle removes somebody for good, the group gets a new key. Members
who write with a key that this peer does not know are *ahead*. So is the steward, if the removal has
arrived without the new key. The removed person might then read what the owner writes. But any
member can forge a change of key, so the owner is asked rather than refused. The group's chat links
here.
"""

import asyncio

from lichen.apps.groups.pages.paths import group_at, path_of
from lichen.sdk.web import Answer, Moved, Shown, Visit


async def show(visit: Visit) -> Answer:
    """Show who has changed to a key that the owner lacks, and the form to write all the same."""
    group = await group_at(visit)
    path = path_of(group.info.root)
    ahead = await asyncio.to_thread(visit.peer.groups.keys.ahead, group.info.id)
    if not ahead:  # the key has arrived, or the owner has already chosen to write anyway
        return Moved(path)
    data = {"ahead": ahead, "group_path": path, "faces": await visit.peer.faces(ahead)}
    return Shown("groups/key.html", data)


async def confirm(visit: Visit) -> Answer:
    """Let the owner write under the old key. Another unknown key makes Lichen ask again."""
    group = await group_at(visit)
    await visit.peer.groups.keys.write_anyway(group.info.id)
    return Moved(path_of(group.info.root))
