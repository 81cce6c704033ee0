"""The saved plan of a member who moves away from a circle, which the circles app and a host share.

"I am moving away" takes back the member's profile and offers, perhaps deletes their posts, and
leaves the circle. The circles app in the member's peer carries that out. A *host* is somebody whose
computer runs that peer. It limits which browser may begin, confirms the deleting where that is
needed, and stops hosting at the end. A plan has one of these stages:

    awaits host    the host has yet to confirm the deleting of posts; see ``Browser.is_local``
    running        the circles app is carrying it out
    done           it is finished
    ends hosting   it is finished, and the host is to stop this peer

The plan records no single steps. Those are read from the member's own feed, so that a restart signs
nothing twice. ``unmetered``, offered here to apps, exempts that work from the limit on signing.
"""

import asyncio
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from typing import Literal

import msgspec

from lichen.feed.circles import Circle
from lichen.feed.message import FeedId, MsgId
from lichen.node.interface.hooks import AgendaItem
from lichen.node.interface.page import Visit
from lichen.node.interface.peer import Peer
from lichen.node.runtime.quota import unmetered
from lichen.node.values import to_json
from lichen.sdk.parts import collect

__all__ = [
    "APP_NAME",
    "Browser",
    "Plan",
    "asked_by",
    "asking_browser",
    "next_change",
    "organised_in",
    "read_plan",
    "save_plan",
    "unmetered",
]

APP_NAME = "circles"
"""The app whose ``Peer`` the functions here must be given: each app has its own notes."""
_NOTE = "moving-away"
"""The name of the plan among the app's notes, which are stored on this machine only."""

Stage = Literal["awaits host", "running", "done", "ends hosting"]


class Plan(msgspec.Struct, frozen=True, kw_only=True):
    """What the owner has asked for, and was told would happen."""

    feed: FeedId
    """Who made the plan. A data folder can get another identity, for which it does not hold."""
    circle: MsgId
    stage: Stage
    deletes_posts: bool
    leaves_chat: bool
    ends_hosting: bool


class Browser(msgspec.Struct, frozen=True, kw_only=True):
    """How far a host trusts the browser of a member who asks to move away."""

    locked_until_s: float | None
    """The Unix time until which this browser may not begin a plan; None if it may.

    A browser that came by a sign-in link or by pairing has to wait, since a link can be stolen.
    """
    is_newly_paired: bool
    """The browser is locked because it was paired. This selects the page's explanation."""
    is_local: bool
    """The browser uses the host's address on the Wi-Fi, where others can steal a session."""


class _Changes:
    """Holds the event for the next change of a peer's plan. ``peer.shared`` creates it."""

    def __init__(self, _peer: Peer) -> None:
        self.next = asyncio.Event()


_BROWSER: ContextVar[Browser | None] = ContextVar("browser", default=None)


def read_plan(peer: Peer) -> Plan | None:
    """Return the owner's last plan, even if it is done; None if there is no valid one."""
    with suppress(msgspec.ValidationError):
        plan = msgspec.convert(peer.note(_NOTE), Plan | None)
        return plan if plan and plan.feed == peer.id else None
    return None


def save_plan(peer: Peer, plan: Plan | None) -> None:
    """Replace the plan, or delete it with None, and wake whoever waits for ``next_change``."""
    peer.set_note(_NOTE, to_json(plan) if plan else None)
    changes = peer.shared(_Changes)
    changes.next.set()
    changes.next = asyncio.Event()


def next_change(peer: Peer) -> asyncio.Event:
    """Return an event that is set when a plan is next saved.

    Get it before reading the plan, or a change in between may be missed.
    """
    return peer.shared(_Changes).next


async def organised_in(visit: Visit, circle: Circle) -> list[AgendaItem]:
    """Return the events that the owner has yet to hold in a circle, from all apps."""
    items_by_app = await collect(visit, lambda app: app.organised, circle)
    return [item for items in items_by_app for item in items]


@contextmanager
def asked_by(browser: Browser) -> Iterator[None]:
    """Make ``asking_browser`` return this browser during a block. A host wraps requests in it."""
    token = _BROWSER.set(browser)
    try:
        yield
    finally:
        _BROWSER.reset(token)


def asking_browser() -> Browser | None:
    """Return the browser of the running request; None unless the owner is hosted."""
    return _BROWSER.get()
