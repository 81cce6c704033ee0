"""What open pages ask about repositories."""

import asyncio
from contextlib import suppress

from lichen.apps.git.pages.frame import state_of
from lichen.apps.git.repos.mirror import fillers_of, has_news
from lichen.apps.git.repos.reading import get_repo
from lichen.feed.canonical import JsonValue
from lichen.feed.refs import RefError
from lichen.node.page import Visit
from lichen.node.paths import message_of

NAMES_MAX = 100
"""Repositories that one page names."""


async def watch_repo(visit: Visit) -> JsonValue:
    """Tell if pushes or packs have arrived since ``state``. It runs no process."""
    with suppress(RefError):
        filler = fillers_of(visit.peer).get(message_of(visit.query.get("repo", "")))
        if filler and (mirror := filler.mirror):
            state = await asyncio.to_thread(state_of, visit.peer, mirror)
            if state != visit.query.get("state") or has_news(visit.peer, mirror):
                return {"text": visit.words.gettext("Show what has arrived")}
    return None


async def watch_names(visit: Visit) -> JsonValue:
    """Tell the current names of the repositories ``of``."""

    def read() -> JsonValue:
        names: dict[str, JsonValue] = {}
        for segment in visit.query.get("of", "").split(",")[:NAMES_MAX]:
            with suppress(RefError):
                if (repo := get_repo(visit.peer, message_of(segment))) and not repo.is_private:
                    names[segment] = {"text": repo.name}
        return names

    return await asyncio.to_thread(read)
