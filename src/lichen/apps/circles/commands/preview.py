"""Shows typed dates as they were understood, and on a terminal asks before they are signed.

``poll create`` and ``poll change`` use this. Scripts rely on how commands read a date. So a command
keeps its reading where the web form would guess another, and the ``warn_of_`` functions only name
the doubt.

A text such as "tomorrow" can mean another day by the time it is confirmed. So the ``confirm_``
functions return exact texts for what was shown, to be sent in place of the typed ones.

"2031-01-09 14:00-05:00" has two readings. In a new date poll it is a time with the offset -05:00,
since scripts for 0.2.0 rely on that. As an added date, it is a night from 14:00 to 05:00.
"""

import re
import sys
from collections.abc import Sequence

from msgspec.structs import replace

from lichen.apps.circles import api, preview
from lichen.apps.circles.commands.dialogue import confirm, now_ms
from lichen.apps.circles.dates import (
    as_offset_time,
    as_range,
    encode_span,
    find_offset_time,
    zone_of,
)
from lichen.apps.circles.input import (
    ambiguous_dates,
    parse_dates,
    parse_new_poll,
    with_ranges,
    zone_for,
)
from lichen.apps.circles.kinds import Kind
from lichen.sdk.cli import WORDS, Output, _, safe_line

_EXACT = re.compile(r"\d{4}-\d\d-\d\d(?:[ T]\d\d:\d\d(?:-\d\d:\d\d)?)?(?: ?= ?\d+)?$")
"""The end of an option that needs no preview: an ISO date, perhaps with times and "= PEOPLE"."""


def wants_preview(out: Output, typed: Sequence[str]) -> bool:
    """Return whether a date may be misunderstood, and a person is there to check it."""
    return is_attended(out) and not all(map(_EXACT.search, typed))


def is_attended(out: Output) -> bool:
    """Return whether a person runs the command by hand, and can be asked."""
    return out.can_ask() and sys.stdout.isatty()  # a script captures the id


def has_dates(request: api.Ask) -> bool:
    """Return whether a request is for a date poll, or a sign-up with dated shifts.

    Raises ApiError if the request cannot be parsed.
    """
    return bool(parse_new_poll(request, now_ms()).times)


def warn_of_doubts(
    out: Output, kind: Kind, typed: Sequence[str], zone_name: str, weeks: int = 1
) -> None:
    """Name the dates or slots that may have been meant otherwise than they are read.

    If slots repeat for several ``weeks``, a weekday alone counts as a date.
    """
    from lichen.apps.circles.freehand.lists import Reader  # noqa: PLC0415 (only two commands)

    for notice in Reader(zone_of(zone_name), now_ms(), is_weekly=weeks > 1).doubts(kind, typed):
        out.alert(WORDS.translate(notice))


def warn_of_deadline(out: Output, typed: str, deadline_ms: int, zone_name: str) -> None:
    """Say if a typed deadline may have been meant otherwise than it was read."""
    from lichen.appkit.freehand.reader import doubts_about  # noqa: PLC0415 (only two commands)

    for notice in doubts_about(typed, deadline_ms, zone_of(zone_name), now_ms()):
        out.alert(WORDS.translate(notice))


def warn_of_offsets(out: Output, request: api.Ask) -> None:
    """Name the dates of a new poll that are read with an offset, but could have an end."""
    sentence = _(
        "“{text}” is read as a time with an offset: {time}. For a start and an end, write "
        "“{other}”."
    )
    zone = zone_for(request)
    for text in ambiguous_dates(request.options, zone, now_ms()):
        if span := find_offset_time(text, zone, now_ms()):
            time = preview.date_line(span, zone, WORDS)
            out.alert(sentence.format(text=text, time=time, other=as_range(text)))


def warn_of_ranges(out: Output, added: Sequence[str], zone_name: str) -> None:
    """Name the added dates that are read with an end, but would have an offset in a new poll."""
    sentence = _(
        "“{text}” is read as a start and an end. For a time with an offset, write “{other}”."
    )
    for text in ambiguous_dates(added, zone_of(zone_name), now_ms()):
        out.alert(sentence.format(text=text, other=as_offset_time(text)))


def confirm_new(out: Output, request: api.Ask, warning: str) -> api.Ask:
    """Show a new poll's dates and deadline below a warning, and ask whether to publish it.

    Return a request for exactly what was shown. Raises ApiError if the answer is no, or if the
    exact texts no longer give the same times.
    """
    poll = parse_new_poll(request, now_ms())
    out.warning(warning)
    _confirm(out, [*preview.lines_of(poll, WORDS), preview.deadline_line(poll, WORDS)])
    options = preview.exact_options(poll)
    until = preview.exact_deadline(poll)
    # The exact options list every week already. ``with_ranges`` keeps an end from being read as an
    # offset.
    exact = with_ranges(replace(request, options=options, until=until, weeks=1))
    preview.check_unchanged(parse_new_poll(exact, now_ms()), preview.fingerprint(poll))
    return exact


def confirm_added(out: Output, typed: Sequence[str], zone_name: str) -> list[str]:
    """Show the dates to add to a poll, ask, and return exact texts for them. Raises ApiError."""
    zone = zone_of(zone_name)
    spans = parse_dates(typed, zone, now_ms())
    _confirm(out, [preview.date_line(span, zone, WORDS) for span in spans])
    return [encode_span(span, zone) for span in spans]


def _confirm(out: Output, lines: Sequence[preview.Line | str]) -> None:
    listing = "".join(f"  {safe_line(str(line))}\n" for line in lines)
    confirm(out, listing + _("Publish it?"))
