"""The requests and results of the ``gatherings.*`` methods.

A gathering is an event with a time, a place and attendees. Its *host* is its organiser, who
announced it. Anybody who can read it may change it, and the latest change of each field counts.
``queries.py`` builds the results, and ``service.py`` handles the requests.
"""

import msgspec

from lichen.feed.message import FeedId, MsgId
from lichen.sdk import Json, Request, StreamRequest

PAGE_MAX = 200
"""The most gatherings that one call lists."""
OPEN_END_MS = 3 * 3_600_000
"""How long a gathering without an end counts as running, so that latecomers still find it."""


class Cancellation(msgspec.Struct, frozen=True):
    """Who has cancelled a gathering, and why."""

    by: FeedId
    reason: str


class Gathering(msgspec.Struct, frozen=True, rename="camel"):
    """The current state of a gathering."""

    id: MsgId
    host: FeedId
    """The organiser, who announced it."""
    received_no: int
    """The position of its first message in this peer's log, which orders the list ``newest``."""
    title: str
    location: str
    description: str
    start_ms: int | None
    """Milliseconds since 1970; absent if it has no date yet."""
    end_ms: int | None
    """Without an end, it counts as over three hours after its start."""
    zone: str
    """The zone as its author wrote it, which may be invalid."""
    image: str | None
    """The id of a blob, followed by its key if it is encrypted."""
    image_name: str
    """What the picture shows."""
    attendee_count: int
    """How many have answered that they attend, without those whom the owner hides."""
    is_attending: bool | None
    """The owner's answer, or None if there is none."""
    changed_ms: float
    """When it was last changed, cancelled or restored."""
    editors: list[FeedId]
    """The people other than the host who wrote one of the current fields."""
    changed_in: MsgId
    """The message with the latest change of a field, which the next change names as its branch."""
    sources: dict[str, MsgId]
    """The message that set each field.

    Under ``cancelled``, the one that cancelled or restored it.
    """
    group: str | None = None
    """The private group for which it is encrypted, if there is one."""
    circle: MsgId | None = None
    """The circle that it names, if it has the same readers and the host is or was a member."""
    circle_name: str = ""
    poll: MsgId | None = None
    """The date poll that it was made of, if that is here and has the same readers and circle."""
    said_yes: list[FeedId] = []
    """Who said yes to its start in its host's poll, and has not answered the gathering itself."""
    has_said_yes: bool = False
    """The owner is in ``said_yes``. Lists, reminders and calendars treat that like attending."""
    cancelled: Cancellation | None = None
    """A cancelled gathering stays in the lists, but has no reminder."""
    recipients: list[FeedId] = []
    """Who can read it, if another program has encrypted it for some people instead of a group."""
    has_host_left: bool = False
    """The host has left or was removed from the gathering's circle, or from one that continues it.

    A host who only has a new key has not left.
    """

    @property
    def readers(self) -> str:
        """Return the group's id, or the recipients with spaces between them; empty if public."""
        return self.group or " ".join(self.recipients)

    @property
    def going_count(self) -> int:
        """Return the number that pages and commands show: who attends, or said yes to its date."""
        return self.attendee_count + len(self.said_yes)

    @property
    def is_expected(self) -> bool:
        """Return whether the owner attends, or said yes to its date."""
        return self.is_attending or self.has_said_yes

    def is_in_doubt(self, now_ms: float) -> bool:
        """Return whether the host has left the circle, and the gathering is still on.

        A gathering is on while it is neither cancelled nor over.
        """
        return self.has_host_left and not (self.cancelled or self.is_over(now_ms))

    def is_over(self, now_ms: float) -> bool:
        """Return whether the gathering has ended. One without a date never has."""
        return self.start_ms is not None and (self.end_ms or self.start_ms + OPEN_END_MS) <= now_ms


class GatheringWithAttendees(Gathering, frozen=True, kw_only=True):
    """A gathering with its attendees."""

    host_version: Gathering
    """The gathering without the changes of anybody but its host."""
    attendees: list[FeedId]
    old_identities: list[FeedId] = []
    """The keys of host, editors and those going that its circle has replaced with a newer key."""


class Published(msgspec.Struct, frozen=True):
    """What was published for a gathering, or would be in a dry run."""

    id: MsgId
    """The gathering; a placeholder in the dry run of a new one."""
    contents: list[dict[str, Json]]
    """Empty if nothing differs from the current state."""
    group: str | None = None
    """The private group for which the contents are encrypted."""
    recipients: list[FeedId] = []
    """The people for whom they are encrypted, if the gathering is private without a group."""
    notices: list[str] = []
    """A sentence for each typed time that may have been meant otherwise than it was read."""


class List(StreamRequest[Gathering]):
    """List gatherings."""

    METHOD = "gatherings.list"
    READS = "always"
    list: str = "upcoming"
    """upcoming, attending, past or newest. Only newest includes gatherings without a date."""
    limit: int = PAGE_MAX
    """A limit above 200 counts as 200."""
    after: str | None = None
    """The id of the gathering after which the list continues."""
    circle: str | None = None
    """Only the gatherings of this circle: its id, or the id prefix or name of a joined one."""


class Get(Request[GatheringWithAttendees]):
    """Return a gathering with its attendees."""

    METHOD = "gatherings.get"
    READS = "always"
    id: str


class WriteRequest(Request[Published], kw_only=True):
    """The details of a gathering. An absent one is unchanged, and an empty one is removed."""

    title: str | None = None
    start: str | None = None
    """A date and time as a person would type it, such as 2031-05-17 18:30."""
    end: str | None = None
    """A date and time, or a time alone."""
    zone: str | None = None
    """The time zone of start and end; by default the gathering's, or else the peer's."""
    location: str | None = None
    description: str | None = None
    """Markdown."""
    image: str | None = None
    """The id of a blob with a picture. A private gathering needs the link of an encrypted one."""
    image_name: str | None = None
    """A description of the picture."""
    dry_run: bool = False
    recps: Json = None
    """Always refused: the circle decides who can read a gathering."""


class Create(WriteRequest):
    """Announce a gathering that the owner attends. It needs a title and a start, or a poll."""

    METHOD = "gatherings.create"
    circle: str | None = None
    """The id, id prefix or name of a circle. In a private one the gathering is encrypted."""
    poll: str | None = None
    """A poll with a chosen date. It gives the readers, and by default the title and the times."""


class Edit(WriteRequest):
    """Change a gathering. Without an ``end`` it keeps its length."""

    METHOD = "gatherings.edit"
    id: str


class Attend(Request[Published]):
    """Tell the readers of a gathering whether the owner attends."""

    METHOD = "gatherings.attend"
    id: str
    attending: bool = True
    dry_run: bool = False


class Cancel(Request[Published]):
    """Cancel a gathering, as its organiser or its circle's steward. A group's chat is told."""

    METHOD = "gatherings.cancel"
    id: str
    cancelled: bool = True
    """False undoes it."""
    reason: str = ""
    language: str = "en"
    """The language of the title and the post that older programs show."""
    dry_run: bool = False


class Reminders(Request[list[Gathering]]):
    """Return the gatherings whose reminder is due."""

    METHOD = "gatherings.reminders"
    IS_PRIVATE = True
    READS = "without arguments"
    before: str | None = None
    """Saves how long before the start to remind: hour, day, week or never."""
    dismiss: bool = False
    """Dismisses the reminders that are returned."""


class Calendar(StreamRequest[str]):
    """Yield iCalendar text in pieces: one gathering, or all from the last 30 days on."""

    METHOD = "gatherings.calendar"
    READS = "always"
    id: str | None = None
    attending: bool = False
    """Without ``id``: only the gatherings that the owner attends."""
    language: str = "en"
