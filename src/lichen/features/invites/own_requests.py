"""The requests that the owner has made with short friend links, and what became of them."""

from contextlib import suppress
from typing import Literal

import msgspec

from lichen.feed.boxes.hidden import Hidden
from lichen.feed.invites import FriendLink
from lichen.node.runtime.context import Context

SETTING = "own-requests"


class SentRequest(Hidden, frozen=True):
    """A request to the maker of a link. ``link`` has a circle only if the owner agreed to it."""

    link: FriendLink
    nonce: str
    code: str
    asked_s: float
    state: Literal["waiting", "confirmed", "refused"] = "waiting"


def own_requests(context: Context) -> list[SentRequest]:
    """Return the requests, oldest first."""
    with suppress(msgspec.ValidationError):  # never set
        return msgspec.convert(context.store.local.setting(SETTING) or [], list[SentRequest])
    return []
