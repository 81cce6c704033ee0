"""Print the progress of a large sync, of indexing and of the audit, with the time left."""

import asyncio
import time
from typing import TYPE_CHECKING

from lichen.cli.notices import format_backlog, format_indexing
from lichen.cli.output import Output, text_line
from lichen.cli.words import _

if TYPE_CHECKING:
    from lichen.node.runtime.service import Service

EVERY_S = 5.0
BEHIND_MIN = 5_000
"""Fewer messages are done before the next line would be printed."""


async def print_progress(out: Output, service: "Service") -> None:
    """Print a line every few seconds while there is a large backlog, until cancelled."""
    while True:
        await asyncio.sleep(EVERY_S)
        if line := describe_progress(service):
            await out.write_async(
                text_line(f"{out.style(time.strftime('%H:%M:%S'), 'dim')}  {line}")
            )


def describe_progress(service: "Service") -> str:
    """Return a line on the first step that has a large backlog, or an empty one."""
    receiving = service.catching_up()
    indexing = service.store.views.behind()
    checking = service.auditing()
    if receiving and receiving.behind >= BEHIND_MIN:
        line = _("Receiving: {progress}")
        progress = format_backlog(receiving)
    elif indexing and indexing.messages >= BEHIND_MIN and not indexing.is_search:
        line = _("Still indexing: {progress}")
        progress = format_indexing(indexing)
    elif checking and checking.behind >= BEHIND_MIN:
        line = _("Checking signatures: {progress}")
        progress = format_backlog(checking)
    elif indexing and indexing.messages >= BEHIND_MIN:
        line = _("Building the search index: {progress}")
        progress = format_indexing(indexing)
    else:
        return ""
    return line.format(progress=progress)
