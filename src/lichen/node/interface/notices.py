"""Notices: what the peer, a feature or an app wants its owner to attend to.

Whoever knows of a problem declares a ``Notice`` with its ``Urgency``, and decides nothing else.
``web/notices/rules.py`` decides which one interrupts a page, and which wait in the checklist.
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
    """Paired devices may use the path. Otherwise they are told to go to the computer."""


class Notice(msgspec.Struct, frozen=True):
    """One thing to attend to. Its texts are phrases, which the page translates.

    Browsers may cache Home while it has only titles, so a title names no private circle or member.
    """

    name: str
    """Its id on the page. Of several notices with one name, the gravest is shown."""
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
    """A notice that was put off returns early when this changes."""
    watch: str = ""
    """Outside Home, this watch keeps the title current, and says when the notice has ended."""
    browser_states: str = ""
    """For advice about notifications: the states of ``activity/notify.js`` in which it applies."""
