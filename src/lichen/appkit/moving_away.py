"""The saved plan of a member who moves away, which the circles app and a host share.

The circles app carries it out. A host limits who may begin it, confirms the deleting where that is
needed, and stops hosting at the end. The plan records no steps: those are read from the own feed.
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
"""The app whose ``Peer`` the functions here take."""
_NOTE = "moving-away"

Stage = Literal["awaits host", "running", "done", "ends hosting"]


class Plan(msgspec.Struct, frozen=True, kw_only=True):
    """What the owner has asked for, and was told would happen."""

    feed: FeedId
    """A data folder can get another identity, for which the plan does not hold."""
    circle: MsgId
    stage: Stage
    deletes_posts: bool
    leaves_chat: bool
    ends_hosting: bool


class Browser(msgspec.Struct, frozen=True, kw_only=True):
    """How far a host trusts the browser of a member."""

    locked_until_s: float | None
    is_newly_paired: bool
    is_local: bool
    """It uses the address on the Wi-Fi, where others can steal a session."""


class _Changes:
    def __init__(self, _peer: Peer) -> None:
        self.next = asyncio.Event()


_BROWSER: ContextVar[Browser | None] = ContextVar("browser", default=None)


def read_plan(peer: Peer) -> Plan | None:
    """Return the owner's last plan, even if it is done."""
    with suppress(msgspec.ValidationError):
        plan = msgspec.convert(peer.note(_NOTE), Plan | None)
        return plan if plan and plan.feed == peer.id else None
    return None


def save_plan(peer: Peer, plan: Plan | None) -> None:
    """Replace the plan, or drop it."""
    peer.set_note(_NOTE, to_json(plan) if plan else None)
    changes = peer.shared(_Changes)
    changes.next.set()
    changes.next = asyncio.Event()


def next_change(peer: Peer) -> asyncio.Event:
    """Return an event that is set when a plan is next saved. Get it before reading."""
    return peer.shared(_Changes).next


async def organised_in(visit: Visit, circle: Circle) -> list[AgendaItem]:
    """Return what the owner organises in a circle, from each app's ``organised``."""
    found = await collect(visit, lambda app: app.organised, circle)
    return [item for items in found for item in items]


@contextmanager
def asked_by(browser: Browser) -> Iterator[None]:
    """Mark a block as the request of a hosted member's browser."""
    token = _BROWSER.set(browser)
    try:
        yield
    finally:
        _BROWSER.reset(token)


def asking_browser() -> Browser | None:
    """Return the browser of the running request; None unless the owner is hosted."""
    return _BROWSER.get()
