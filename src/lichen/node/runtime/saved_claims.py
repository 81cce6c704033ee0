"""The lengths that other peers claimed for members' feeds during a catch-up, in local.db.

A peer that fetches many messages of its circles (a *catch-up*) gives up when they stop arriving.
Its counts may then be too low. The claims outlast the connection and a restart, so that pages can
say so until the feeds are as long as was claimed. ``circle_backlog.py`` saves and reads them.
"""

import time
from collections.abc import Mapping
from contextlib import suppress

import msgspec

from lichen.feed.message import FeedId
from lichen.node.values import to_json
from lichen.store.store import Store

SETTING = "claimed-lengths"
KEPT_S = 7 * 86_400.0
"""A claim may be false, so it is forgotten after this long."""


class _Claim(msgspec.Struct, frozen=True):
    length: int
    made_s: float
    """The Unix time at which the claim was saved."""


def save_claims(store: Store, lengths: Mapping[FeedId, int]) -> None:
    """Save the claims that exceed what is stored and what was claimed before.

    A repeated claim thus causes no write, and does not last longer. Each write also drops the
    claims that are met or have expired.
    """
    saved = _unmet(store) if lengths else {}
    higher = {
        feed: _Claim(length, time.time())
        for feed, length in lengths.items()
        if length > (saved[feed].length if feed in saved else store.log.received(feed))
    }
    if higher:
        store.local.set_setting(SETTING, to_json(saved | higher))


def short_feeds(store: Store) -> set[FeedId]:
    """Return the feeds that are shorter here than was claimed."""
    return set(_unmet(store))


def _unmet(store: Store) -> dict[FeedId, _Claim]:
    """Return the saved claims that are neither met nor expired; none if they are unreadable."""
    with suppress(msgspec.ValidationError):
        saved = msgspec.convert(store.local.setting(SETTING) or {}, dict[FeedId, _Claim])
        # ``abs`` also expires a claim that was saved while the clock was far ahead.
        return {
            feed: claim
            for feed, claim in saved.items()
            if store.log.received(feed) < claim.length and abs(time.time() - claim.made_s) < KEPT_S
        }
    return {}
