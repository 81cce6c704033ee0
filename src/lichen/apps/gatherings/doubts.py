"""Warnings about a typed start or end that may have been meant otherwise than it was read.

A method or command publishes without asking, and keeps its released readings: "Sa 16.01" is
Saturday at 16:01, although 16 January may be meant. So its result has a *notice* about that. The
form asks before it publishes instead (``form_times.py``).
"""

import time

from lichen.apps.gatherings.api import Published, WriteRequest
from lichen.apps.gatherings.content import END, START, parse_fields
from lichen.apps.gatherings.times import known_zone
from lichen.sdk import parse_zone


def doubts_of(request: WriteRequest, published: Published) -> list[str]:
    """Return the notices about the times that a request typed and ``published`` contains.

    They are not translated yet. A time that was not published, because it is unchanged, gets none.
    """
    # Only writing needs the reader of free text, so it is not loaded earlier.
    from lichen.appkit.freehand.reader import doubts_about  # noqa: PLC0415

    fields = {
        name: field for content in published.contents for name, field in parse_fields(content)
    }
    notices = []
    for typed, field in (request.start, fields.get(START)), (request.end, fields.get(END)):
        if typed and field and field.epoch_ms:
            # An end is published only together with the start, whose text is the zone of both.
            zone = parse_zone(known_zone(fields[START].text))
            notices += doubts_about(typed, field.epoch_ms, zone, time.time() * 1000)
    return notices
