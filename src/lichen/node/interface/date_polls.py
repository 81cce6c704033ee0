"""A date poll as other apps see it, so that they can make an event of its result."""

from lichen.feed.boxes.hidden import Hidden
from lichen.feed.message import FeedId, MsgId


class DateOption(Hidden, frozen=True):
    """One date of a ``DatePoll``."""

    start_ms: int
    end_ms: int | None
    is_day: bool
    """It is a whole day, and ends when the next one starts."""
    yes: tuple[FeedId, ...]
    """Whose latest answer says yes to it, without those who have left the circle."""


class DatePoll(Hidden, frozen=True, kw_only=True):
    """A poll for a date, from ``App.date_poll``."""

    id: MsgId
    asker: FeedId
    title: str
    path: str
    readers: str
    """As in ``Statement``."""
    circle: MsgId | None
    zone: str
    """A name that ``parse_zone`` accepts."""
    options: tuple[DateOption, ...]
    chosen: DateOption | None

    def option_at(self, start_ms: int) -> DateOption | None:
        """Return the date with this start, or else its whole day."""
        for each in self.options:
            if each.start_ms == start_ms:
                return each
        for each in self.options:
            if each.is_day and each.start_ms < start_ms < (each.end_ms or 0):
                return each
        return None

    def yes_at(self, start_ms: int) -> tuple[FeedId, ...]:
        """Return who said yes to the date with this start, or else to its whole day."""
        option = self.option_at(start_ms)
        return option.yes if option else ()
