"""What apps contribute to each other's pages: forms, dates, chats, and items in Activity."""

from datetime import date

import msgspec

from lichen.feed.boxes.hidden import Hidden
from lichen.feed.message import FeedId, MsgId
from lichen.words import Phrase


class Composer(msgspec.Struct, frozen=True):
    """A form that the pages of other apps offer with a button.

    The button posts to ``path``, which publishes nothing and shows the form filled in. It sends the
    id of the place in a field that is named after the place: ``circle``, ``group``, or
    ``conversation`` with the people separated by spaces. It may add ``title``, ``start`` and
    ``zone``, and as ``poll`` the id of the date poll that has chosen these.
    """

    path: str
    label: Phrase
    icon: str
    places: tuple[str, ...] = ("circle",)
    """Where it is offered: ``circle``, ``private circle``, ``group`` or ``conversation``.

    The chat of a circle offers those for ``circle`` and ``circle chat``, with the field ``circle``.
    """
    takes_date: bool = False
    """It is also offered for the date that a circle has chosen."""


class Duty(msgspec.Struct, frozen=True):
    """Something that the peer would sign by itself now, if it did not wait for its owner."""

    sentence: Phrase
    """What it would do, such as ``N_("Close a question")``."""
    path: str
    title: str = ""
    """What it is about. Empty if that is private, since browsers may cache Home."""


class AgendaItem(Hidden, frozen=True):
    """Something with a date in a circle, such as a gathering or the owner's shift."""

    title: str
    """Untrusted, and perhaps private."""
    when: str
    """Its date in the reader's language, and perhaps its place."""
    start_ms: float
    path: str
    icon: str
    note: str = ""
    """A few translated words on the owner's part in it."""
    day: date | None = None
    """Its day in the reader's time zone, which is then shown instead of the icon."""
    line: str = ""
    """What to show in place of ``when`` and ``note``, such as only the time beside ``day``."""


class ChatItem(Hidden, frozen=True):
    """A row of the list under Chats. Its texts are untrusted and private."""

    path: str
    title: str
    """If it is empty, the row is named after ``people``."""
    people: tuple[FeedId, ...]
    """The others in it; the owner if there are none."""
    at_ms: float
    """The time of its last message, which decides the order."""
    unread: int = 0
    line: str = ""
    """The first words of its last message."""
    author: FeedId | None = None
    """Who is named before ``line``."""
    draft: str = ""
    """The first words of the owner's unsent text."""
    circles: tuple[MsgId, ...] = ()
    """The circles that talk in it."""
    circle: MsgId | None = None
    """The one among them that it was made for, and is named after."""
    group: str | None = None
    """The private group that has its messages."""

    @property
    def link(self) -> str:
        """The path that opens it at the first unread message."""
        return f"{self.path}#new" if self.unread else self.path


class ActivityItem(Hidden, frozen=True):
    """News from an app for the owner. It is listed for as long as the app returns it."""

    id: str
    """The same for the same news, and unique within the app. Read marks refer to it."""
    message: MsgId
    """The message that it is about."""
    author: FeedId
    """Whose picture is shown, and whose name stands for ``{name}``."""
    sentence: Phrase
    """The news, without private or untrusted text: ``N_("{name} asks", name="{name}")``."""
    text: str
    """The title of what it is about: untrusted, and perhaps private."""
    path: str
    at_ms: float
    """When it became true here: ``received_ms`` of the message that caused it, or when it was due.

    It decides the order. After a restore, an item counts as read if that message or time is old.
    """
    is_private: bool = False
    """Notifications only count such an item."""
    is_request: bool = False
    """Its author is not in ``peer.known()``, and it answers nothing of the owner's.

    It is counted in the author's row under Requests, and causes no notification. ``text`` is shown
    only when that row is opened. A dismissed row returns with a later ``message``.
    """
    kind: str = "update"
    """What the row under Requests calls it: ``private`` (message), ``invitation`` or ``update``."""
    count: int = 1
    """How many it stands for there, such as the messages of one conversation."""
    is_alert: bool = False
    """It is a fault of the peer itself, so notifications say its sentence and never only count."""
    has_dates: bool = False
    """``text`` has dates such as 2031-05-17 10:00-12:00, to show in the reader's language."""
    has_card: bool = False
    """``message`` is private, and Activity shows the template of its ``Kind`` in place of ``text``.

    So its buttons are at hand. The template can name ``author``.
    """
