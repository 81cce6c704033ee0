"""Shows typed dates as they were understood, and on a terminal asks before they are signed."""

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


def wants_preview(out: Output, typed: Sequence[str]) -> bool:
    """Return whether a date may be misunderstood, and a person is there to check it."""
    return is_attended(out) and not all(map(_EXACT.search, typed))


def is_attended(out: Output) -> bool:
    """Return whether a person runs the command by hand, and can be asked."""
    return out.can_ask() and sys.stdout.isatty()  # a script captures the id


def has_dates(request: api.Ask) -> bool:
    """Return whether a request is for a date poll or a rota. Raises ApiError."""
    return bool(parse_new_poll(request, now_ms()).times)


def warn_of_doubts(
    out: Output, kind: Kind, typed: Sequence[str], zone_name: str, weeks: int = 1
) -> None:
    """Name the dates or slots that may have been meant otherwise than they are read."""
    from lichen.apps.circles.freehand.lists import Reader  # noqa: PLC0415 (only two commands)

    for each in Reader(zone_of(zone_name), now_ms(), is_weekly=weeks > 1).doubts(kind, typed):
        out.alert(WORDS.translate(each))


def warn_of_deadline(out: Output, typed: str, deadline_ms: int, zone_name: str) -> None:
    """Say if a typed deadline may have been meant otherwise than it was read."""
    from lichen.appkit.freehand.reader import doubts_about  # noqa: PLC0415 (only two commands)

    for each in doubts_about(typed, deadline_ms, zone_of(zone_name), now_ms()):
        out.alert(WORDS.translate(each))


def warn_of_offsets(out: Output, request: api.Ask) -> None:
    """Name the dates of a new poll that are read with an offset, but could have an end."""
    words = _(
        "“{text}” is read as a time with an offset: {time}. For a start and an end, write "
        "“{other}”."
    )
    zone = zone_for(request)
    for text in ambiguous_dates(request.options, zone, now_ms()):
        if span := find_offset_time(text, zone, now_ms()):
            time = preview.date_line(span, zone, WORDS)
            out.alert(words.format(text=text, time=time, other=as_range(text)))


def warn_of_ranges(out: Output, added: Sequence[str], zone_name: str) -> None:
    """Name the added dates that are read with an end, but would have an offset in a new poll."""
    words = _("“{text}” is read as a start and an end. For a time with an offset, write “{other}”.")
    for text in ambiguous_dates(added, zone_of(zone_name), now_ms()):
        out.alert(words.format(text=text, other=as_offset_time(text)))


def confirm_new(out: Output, request: api.Ask, warning: str) -> api.Ask:
    """Return a request for exactly the options that were confirmed. Raises ApiError."""
    poll = parse_new_poll(request, now_ms())
    out.warning(warning)
    _confirm(out, [*preview.lines_of(poll, WORDS), preview.deadline_line(poll, WORDS)])
    options = preview.exact_options(poll)
    until = preview.exact_deadline(poll)
    exact = with_ranges(replace(request, options=options, until=until, weeks=1))
    preview.check_unchanged(parse_new_poll(exact, now_ms()), preview.fingerprint(poll))
    return exact


def confirm_added(out: Output, typed: Sequence[str], zone_name: str) -> list[str]:
    """Return texts for exactly the dates that were confirmed. Raises ApiError."""
    zone = zone_of(zone_name)
    spans = parse_dates(typed, zone, now_ms())
    _confirm(out, [preview.date_line(each, zone, WORDS) for each in spans])
    return [encode_span(each, zone) for each in spans]


def _confirm(out: Output, lines: Sequence[preview.Line | str]) -> None:
    shown = "".join(f"  {safe_line(str(each))}\n" for each in lines)
    confirm(out, shown + _("Publish it?"))
