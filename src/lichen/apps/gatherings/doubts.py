"""Notices for a start or an end that may have been meant otherwise than a method has read it."""

import time

from lichen.apps.gatherings.api import Published, WriteRequest
from lichen.apps.gatherings.content import END, START, parse_fields
from lichen.apps.gatherings.times import known_zone
from lichen.sdk import parse_zone


def doubts_of(request: WriteRequest, published: Published) -> list[str]:
    """Return the notices about the typed times of a request, which are not translated yet."""
    from lichen.appkit.freehand.reader import doubts_about  # noqa: PLC0415 (only for writing)

    fields = {name: field for each in published.contents for name, field in parse_fields(each)}
    notices = []
    for typed, field in (request.start, fields.get(START)), (request.end, fields.get(END)):
        if typed and field and field.epoch_ms:
            zone = parse_zone(known_zone(fields[START].text))
            notices += doubts_about(typed, field.epoch_ms, zone, time.time() * 1000)
    return notices
