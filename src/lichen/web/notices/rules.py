"""Decides what interrupts a page. No other module or template does.

A page has at most one *banner*. On Home, that is the gravest notice that stops sending, exposes
something or loses data. All other notices share one *line*, which names the most urgent of them
and leads to the *checklist*. Warnings and advice can be put off for a week; nothing graver can.

Other pages have no line. Their notices concern every page or that very one, so the gravest is the
banner whatever its urgency.
"""

from collections.abc import Collection, Iterable

import msgspec

from lichen.node.interface.notices import Notice, Urgency
from lichen.node.interface.page import digest_of

CHECKLIST = "/checklist"


class Line(msgspec.Struct, frozen=True):
    """The one line on Home for the notices that do not interrupt."""

    first: Notice
    more: int
    """How many further notices the checklist has, beside the banner's."""
    is_direct: bool
    """It leads to the page of its only notice, since the checklist would add nothing."""


class Arrangement(msgspec.Struct, frozen=True):
    """What one page shows of its notices."""

    banner: Notice | None = None
    line: Line | None = None
    is_home: bool = False

    @property
    def version(self) -> str:
        """Return a text that changes with the banner or the line."""
        return digest_of(repr(self))


def by_urgency(notices: Iterable[Notice]) -> list[Notice]:
    """Return the notices, the gravest first and each name once. Equals keep their order."""
    by_name: dict[str, Notice] = {}
    for notice in sorted(notices, key=lambda notice: notice.urgency):
        by_name.setdefault(notice.name, notice)
    # Only the browser knows whether such advice applies, so it cannot be counted with others.
    certain = [notice for notice in by_name.values() if not notice.browser_states]
    return certain or [*by_name.values()]


def interrupts(notice: Notice) -> bool:
    """Return whether a notice is grave enough for Home's banner."""
    return notice.urgency <= Urgency.LOSES_DATA


def can_put_off(notice: Notice) -> bool:
    """Return whether the owner may put a notice off, or dismiss it."""
    return notice.urgency >= Urgency.WARNING


def key_of(notice: Notice) -> str:
    """Return the text under which a notice is recorded as put off."""
    return f"{notice.name}/{notice.version}"


def arrange_home(notices: Iterable[Notice], put_off_keys: Collection[str]) -> Arrangement:
    """Return Home's banner and line."""
    rest = by_urgency(notices)
    banner = rest.pop(0) if rest and interrupts(rest[0]) else None
    due = [
        notice for notice in rest if not (can_put_off(notice) and key_of(notice) in put_off_keys)
    ]
    if banner:  # advice alone is not worth a second line
        due = [notice for notice in due if notice.urgency is not Urgency.ADVICE]
    if not due:
        return Arrangement(banner, is_home=True)
    first = rest[0]
    is_link = first.button is not None and not first.button.fields
    is_direct = len(rest) == 1 and is_link and not (first.text or first.details)
    return Arrangement(banner, Line(first, len(rest) - 1, is_direct), is_home=True)


def arrange_page(notices: Iterable[Notice], path: str) -> Arrangement:
    """Return the banner of a page other than Home. A notice gives way to its own page."""
    elsewhere = (
        notice for notice in by_urgency(notices) if not notice.button or notice.button.path != path
    )
    return Arrangement(next(elsewhere, None))
