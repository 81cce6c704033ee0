"""Fills the chat of a private circle in the folder of a stopped peer.

Each message names the one before it, as in a real chat. The local API cannot do that in a batch.
"""

import asyncio
from collections.abc import Sequence
from functools import partial
from pathlib import Path

from lichen.api.sessions import LOCAL_API
from lichen.apps import all_apps
from lichen.feed.boxes.groups import Group, Tips, encode_for_group
from lichen.feed.canonical import JsonValue
from lichen.feed.formats.sealing import Letter
from lichen.feed.message import Message
from lichen.lab.corpus.rng import CorpusRng
from lichen.lab.corpus.texts import write_words
from lichen.node.runtime.home import Home, Settings
from lichen.node.runtime.service import Service

THREAD_MESSAGES = 20


async def fill(folder: Path, messages: int) -> None:
    """Write chat messages until the log has this many."""
    service = Service(Home(folder), Settings(), all_apps(), LOCAL_API)
    await service.open()
    try:
        await _write(service, messages - service.store.log.count())
    finally:
        await service.close()


async def _write(service: Service, count: int) -> None:
    await service.groups.folded()
    (joined,) = service.groups.memberships.joined().values()
    letter = partial(_letter, joined.group, CorpusRng(count))
    await service.publish_sealed([letter] * count)
    views = (view.name for view in service.store.views.progress())
    await asyncio.wrap_future(service.store.wait_folded(*views))


def _letter(group: Group, rng: CorpusRng, earlier: Sequence[Message]) -> Letter:
    content: dict[str, JsonValue] = {"type": "post", "text": write_words(rng, 12)}
    if position := len(earlier) % THREAD_MESSAGES:
        content |= {"root": earlier[-position].key, "branch": earlier[-1].key}
    tips = Tips([message.key for message in earlier[-1:]])
    return Letter(encode_for_group(content, group, tips), [group.recipient])
