"""The requests that the owner has made with short friend links, and what became of them.

A short link only lets its user ask; its maker confirms the request after both have compared a code
of six digits. ``approvals.py`` makes the requests and writes this setting. This module only reads
it, for pages, notices and the API.
"""

from contextlib import suppress
from typing import Literal

import msgspec

from lichen.feed.boxes.hidden import Hidden
from lichen.feed.invites import FriendLink
from lichen.node.runtime.context import Context

SETTING = "own-requests"


class SentRequest(Hidden, frozen=True):
    """A request to the maker of a link. ``Hidden`` keeps its secrets out of logs."""

    link: FriendLink
    """The link that the short one stands for. It has a circle only if the owner agreed to join."""
    nonce: str
    """The owner's random part of the code, by which the link's maker recognises later calls."""
    code: str
    """The six digits, as ``123-456``."""
    asked_s: float
    state: Literal["waiting", "confirmed", "refused"] = "waiting"


def own_requests(context: Context) -> list[SentRequest]:
    """Return the requests in the order in which they were last saved; none if unreadable."""
    with suppress(msgspec.ValidationError):  # never set
        return msgspec.convert(context.store.local.setting(SETTING) or [], list[SentRequest])
    return []
