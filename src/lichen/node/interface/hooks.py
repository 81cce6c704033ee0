"""What apps contribute to each other's pages: forms, dates, chats, and items in Activity.

Apps do not import each other. An app declares a *hook* in its ``App``, which holds or returns these
structs, and the app that owns the page collects them:

    Composer       App.composers    a button that leads to a form of the app
    Duty           App.duties       Home, while the peer waits for its owner before it signs
    AgendaItem     App.agenda       what is next in a circle, on Home and the circle's page
    ChatItem       App.chats        the list under Chats
    ActivityItem   App.activity     Activity, the owner's inbox, and the notifications made from it

A ``Phrase`` is English text that is translated when it is shown. An *untrusted* text may come from
other people. ``Hidden`` keeps fields that may be private out of a ``repr``, and so out of logs. A
``path`` is that of a page of the web app.
"""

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
    """Where the form is offered: ``circle``, ``private circle``, ``group`` or ``conversation``.

    The chat of a circle offers the forms for ``circle`` and ``circle chat``, with the field
    ``circle``.
    """
    takes_date: bool = False
    """The form is also offered for the date that a circle has chosen in a date poll."""


class Duty(msgspec.Struct, frozen=True):
    """Something that the peer would sign by itself now, if it did not wait for its owner.

    It waits after a restore or an import, since signing on an incomplete own feed would fork it.
    """

    sentence: Phrase
    """What the peer would do, such as ``N_("Close a question")``."""
    path: str
    title: str = ""
    """What the duty is about. Empty if that is private, since browsers may cache Home."""


class AgendaItem(Hidden, frozen=True):
    """Something with a date in a circle, such as a gathering or the owner's shift."""

    title: str
    """Untrusted, and perhaps private."""
    when: str
    """The date in the reader's language, and perhaps the place."""
    start_ms: float
    path: str
    icon: str
    note: str = ""
    """A few translated words on the owner's part in the event."""
    day: date | None = None
    """The day in the reader's time zone, which is then shown instead of the icon."""
    line: str = ""
    """What to show in place of ``when`` and ``note``, such as only the time beside ``day``."""


class ChatItem(Hidden, frozen=True):
    """A row of the list under Chats. Its texts are untrusted and private."""

    path: str
    title: str
    """If it is empty, the row is named after ``people``."""
    people: tuple[FeedId, ...]
    """The other people in the chat; the owner if there are none."""
    at_ms: float
    """The time of the last message, which decides the order of the rows."""
    unread: int = 0
    """The number of unread messages."""
    line: str = ""
    """The first words of the last message."""
    author: FeedId | None = None
    """Who is named before ``line``; None names nobody."""
    draft: str = ""
    """The first words of the owner's unsent text."""
    circles: tuple[MsgId, ...] = ()
    """The circles that use this chat."""
    circle: MsgId | None = None
    """The one of ``circles`` that the chat was made for, and is named after."""
    group: str | None = None
    """The private group that has the chat's messages; None for a conversation."""

    @property
    def link(self) -> str:
        """The path that opens the chat at the first unread message."""
        return f"{self.path}#new" if self.unread else self.path


class ActivityItem(Hidden, frozen=True):
    """News from an app for the owner. It is listed for as long as the app returns it."""

    id: str
    """The same for the same news, and unique within the app. Read marks refer to it."""
    message: MsgId
    """The message that the news is about."""
    author: FeedId
    """Whose picture is shown, and whose name stands for ``{name}``."""
    sentence: Phrase
    """The news, without private or untrusted text: ``N_("{name} asks", name="{name}")``."""
    text: str
    """The title of what the news is about: untrusted, and perhaps private."""
    path: str
    at_ms: float
    """When the news became true here: ``received_ms`` of its cause, or the time when it was due.

    It decides the order. After a restore, an item counts as read if that message or time is old.
    """
    is_private: bool = False
    """A notification only counts such an item, and does not say what it is.

    The exception is a push notification to a device whose user has chosen to see texts.
    """
    is_request: bool = False
    """The author is not in ``peer.known()``, and the message answers nothing of the owner's.

    The item is counted in the author's row under Requests, and causes no notification. ``text`` is
    shown only when that row is opened. A dismissed row returns with a later ``message``.
    """
    kind: str = "update"
    """What Requests calls the item: ``private`` (a message), ``invitation`` or ``update``."""
    count: int = 1
    """How many things the item stands for under Requests, such as the messages of a conversation.
    """
    is_alert: bool = False
    """The item reports a fault of the peer itself, so a notification always says its sentence."""
    has_dates: bool = False
    """``text`` has dates such as 2031-05-17 10:00-12:00, to show in the reader's language."""
    has_card: bool = False
    """``message`` is private, and Activity shows the template of its ``Kind`` in place of ``text``.

    So the message's buttons are at hand. The template can name ``author``.
    """
