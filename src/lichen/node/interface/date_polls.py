"""A date poll as other apps see it, so that they can make an event of its result.

In a date poll, people answer which of several dates suit them. The app that has the poll offers it
through the hook ``App.date_poll``, so that other apps need not import that app. ``Hidden`` keeps
the fields, which may be private, out of a ``repr``.
"""

from lichen.feed.boxes.hidden import Hidden
from lichen.feed.message import FeedId, MsgId


class DateOption(Hidden, frozen=True):
    """One date of a ``DatePoll``."""

    start_ms: int
    """The start as a Unix time in milliseconds."""
    end_ms: int | None
    """None if the date has no end."""
    is_day: bool
    """The date is a whole day, and ends when the next day starts."""
    yes: tuple[FeedId, ...]
    """The people whose latest answer says yes to this date, without those who have left the circle.
    """


class DatePoll(Hidden, frozen=True, kw_only=True):
    """A poll for a date, from ``App.date_poll``."""

    id: MsgId
    asker: FeedId
    title: str
    path: str
    """The path of the poll's page."""
    readers: str
    """Empty if the poll is public, the id of its group, or the sorted people of its conversation.
    """
    circle: MsgId | None
    """The circle in which the poll was asked; None if it was asked outside any."""
    zone: str
    """The time zone of the dates, as a name that ``parse_zone`` accepts."""
    options: tuple[DateOption, ...]
    chosen: DateOption | None
    """The date that was chosen; None if none is."""

    def option_at(self, start_ms: int) -> DateOption | None:
        """Return the date with this start, or else the whole day that contains it, or else None."""
        for option in self.options:
            if option.start_ms == start_ms:
                return option
        for option in self.options:
            if option.is_day and option.start_ms < start_ms < (option.end_ms or 0):
                return option
        return None

    def yes_at(self, start_ms: int) -> tuple[FeedId, ...]:
        """Return who said yes to the date with this start, or else to its whole day."""
        option = self.option_at(start_ms)
        return option.yes if option else ()
