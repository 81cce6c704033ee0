"""Notices: what the peer, a feature or an app wants its owner to attend to.

Whoever knows of a problem declares a ``Notice`` with its ``Urgency``, and decides nothing else. An
app returns its notices from ``App.notices``. ``web/notices/rules.py`` decides which one interrupts
a page with a banner, and which wait in the *checklist*, the page that lists them all. *Home* is the
web app's first page.
"""

from enum import IntEnum, auto

import msgspec


class Urgency(IntEnum):
    """How much a notice matters, the gravest first. Only the first three interrupt Home."""

    STOPS_SENDING = auto()
    """Messages of the owner, or of the people whom they host, do not go out."""
    EXPOSES = auto()
    """Somebody else may be reading private messages, or writing as the owner."""
    LOSES_DATA = auto()
    """Data is being lost or damaged now."""
    CANNOT_WAIT = auto()
    """A person or a deadline waits for the owner, so the notice cannot be put off."""
    WARNING = auto()
    """Something could go wrong later."""
    ADVICE = auto()
    """Nothing is wrong, but something could be set up."""


class Button(msgspec.Struct, frozen=True):
    """A link or form of a notice."""

    label: str
    path: str
    fields: tuple[tuple[str, str], ...] = ()
    """Names and values that are posted to ``path``. Without any, the button is a link."""
    is_everyday: bool = False
    """Paired devices, such as a phone, may use the path.

    Otherwise their user is told to go to the peer's computer.
    """


class Notice(msgspec.Struct, frozen=True):
    """One thing to attend to. Its texts are phrases, which the page translates.

    Browsers may cache Home while it has only titles, so a title names no private circle or member.
    """

    name: str
    """The notice's id on the page. Of several notices with one name, the gravest is shown."""
    urgency: Urgency
    title: str
    """A few words that say what is wrong or what to do."""
    text: str = ""
    """A sentence or two that explain the title."""
    button: Button | None = None
    """Leads to the page that helps."""
    icon: str = "warn"
    dismissal: Button | None = None
    """Ends a warning or advice that the owner does not want to act on."""
    details: tuple[Button, ...] = ()
    """Links to the single things that the notice is about."""
    version: str = ""
    """A notice that the owner has put off returns early when this text changes."""
    watch: str = ""
    """The name of a ``Watch``, a query that an open page repeats; empty for none.

    Outside Home, it keeps the title current, and says when the notice has ended.
    """
    browser_states: str = ""
    """For advice about notifications: the states of ``activity/notify.js`` in which it applies.

    They are separated by spaces, as in ``off denied``. Only the browser knows its state, so its
    script shows or hides the notice.
    """
