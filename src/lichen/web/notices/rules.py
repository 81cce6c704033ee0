"""Decides which notice interrupts a page. No other module or template does.

A *notice* is something that the owner should attend to. ``sources.py`` gathers those of a page, and
has them arranged here. A lower ``Urgency`` is graver: STOPS_SENDING, EXPOSES, LOSES_DATA,
CANNOT_WAIT, WARNING, ADVICE.

A page has at most one *banner*. On Home, the first page, that is the gravest notice of the first
three urgencies. All other notices share one *line*, which names the most urgent of them and leads
to the *checklist*, the page that lists them all. Warnings and advice can be *put off* for a week;
nothing graver can. A notice that is put off does not bring up the line, but a line that is shown
anyway still counts it, and may name it.

Other pages have no line. Their notices concern every page or that very one, so the gravest is the
banner whatever its urgency.
"""

from collections.abc import Collection, Iterable

import msgspec

from lichen.node.interface.notices import Notice, Urgency
from lichen.node.interface.page import digest_of

CHECKLIST = "/checklist"


class Line(msgspec.Struct, frozen=True):
    """The one line on Home for the notices other than the banner's."""

    first: Notice
    """The most urgent of these notices, whose title the line shows."""
    more: int
    """How many notices the checklist has besides ``first`` and the banner's."""
    is_direct: bool
    """The line leads to the page of its only notice, since the checklist would add nothing."""


class Arrangement(msgspec.Struct, frozen=True):
    """What one page shows of its notices."""

    banner: Notice | None = None
    line: Line | None = None
    is_home: bool = False
    """The page counts as Home, so it has a place for the line, even while there is none."""

    @property
    def version(self) -> str:
        """Return a text that changes with the banner or the line, for an open page to compare."""
        return digest_of(repr(self))

    def besides(self, errors: Collection[str]) -> Arrangement:
        """Return the arrangement without a banner that repeats one of the page's error messages.

        Home keeps its banner, which the open page would bring back anyway.
        """
        is_repeated = self.banner is not None and self.banner.title in errors
        return Arrangement() if is_repeated and not self.is_home else self


def by_urgency(notices: Iterable[Notice]) -> list[Notice]:
    """Return the notices, the gravest first and each name once. Equals keep their order.

    Advice with ``browser_states`` is returned only if there is no other notice.
    """
    by_name: dict[str, Notice] = {}
    for notice in sorted(notices, key=lambda notice: notice.urgency):
        by_name.setdefault(notice.name, notice)
    # Such advice is about notifications, and only the browser knows whether it applies. So it
    # cannot be counted with others.
    certain = [notice for notice in by_name.values() if not notice.browser_states]
    return certain or [*by_name.values()]


def interrupts(notice: Notice) -> bool:
    """Return whether a notice is grave enough for Home's banner."""
    return notice.urgency <= Urgency.LOSES_DATA


def can_put_off(notice: Notice) -> bool:
    """Return whether the owner may put a notice off, or dismiss it."""
    return notice.urgency >= Urgency.WARNING


def key_of(notice: Notice) -> str:
    """Return the text under which a notice is recorded as put off.

    It includes the version, so that a notice with news returns before the week is over.
    """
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
    # A button with fields is a form, which the line cannot stand for.
    is_link = first.button is not None and not first.button.fields
    is_direct = len(rest) == 1 and is_link and not (first.text or first.details)
    line = Line(first, more=len(rest) - 1, is_direct=is_direct)
    return Arrangement(banner, line, is_home=True)


def arrange_page(notices: Iterable[Notice], path: str) -> Arrangement:
    """Return the banner of a page other than Home.

    A notice is left out on the page that its button leads to, so the next one can be the banner.
    """
    elsewhere = (
        notice for notice in by_urgency(notices) if not notice.button or notice.button.path != path
    )
    return Arrangement(next(elsewhere, None))
