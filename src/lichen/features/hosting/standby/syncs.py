"""A host's standbys, and when each last synced with this computer."""

import time
from collections.abc import Iterator
from contextlib import suppress

from lichen.api.requests.health import Problem
from lichen.features.hosting import api, limits
from lichen.feed import standby
from lichen.feed.circles import ASKED_NAME_CHARACTERS_MAX, Circle
from lichen.feed.message import FeedId
from lichen.node.errors import ApiError
from lichen.node.runtime.hub import Notice
from lichen.node.runtime.service import Service
from lichen.store.errors import StoreError
from lichen.text.lines import clean_line
from lichen.words import N_, N_many
from lichen.words.words import DAY_S

SETTING = "standby-syncs"
"""The Unix time of the last sync, by standby."""


class StandbySyncs:
    """A standby is in sync while it is connected, and has confirmed the host's newest message."""

    def __init__(self, service: Service) -> None:
        self._service = service
        self._circles = service.peer_for("").circles
        saved = service.store.local.setting(SETTING)
        pairs = saved.items() if isinstance(saved, dict) else ()
        self._saved = {feed: at_s for feed, at_s in pairs if isinstance(at_s, int | float)}
        self._synced = dict(self._saved)
        service.hub.listen(self._on_notice)

    def all(self) -> list[api.Standby]:
        """Return the standby of each circle in which somebody is hosted here."""
        self.check()
        return [
            api.Standby(
                circle=circle.id,
                name=clean_line(circle.name, ASKED_NAME_CHARACTERS_MAX),
                feed=feed,
                synced_at=self._synced.get(feed or ""),
            )
            for circle, feed in self._find()
        ]

    def problems(self) -> Iterator[Problem]:
        """Yield what is wrong with the standbys, once each. None of it affects members yet."""
        found = filter(None, map(_fault_of, self.all()))
        for error in {each.words: each for each in found}.values():
            yield Problem.of("standby", error, is_failure=False)

    def check(self) -> None:
        """Note the standbys that are in sync now."""
        for feed in self._service.peer_for("").neighbours():
            self._note(feed, limits.SEEN_SAVE_S)

    def _on_notice(self, notice: Notice) -> None:
        if notice.topic == "disconnected" and notice.peer is not None:
            self._note(notice.peer, limits.CHECK_S)

    def _note(self, peer: FeedId, unsaved_s_max: float) -> None:
        service = self._service
        is_current = service.shell.copies.held_by(peer) >= service.store.log.received(self._own)
        if not is_current or peer not in service.circle_feeds.needs.fellows:
            return
        standbys = {feed for _circle, feed in self._find()}
        if peer in standbys:
            self._synced[peer] = time.time()
            if abs(self._synced[peer] - self._saved.get(peer, 0)) > unsaved_s_max:
                self._saved = {f: at_s for f, at_s in self._synced.items() if f in standbys}
                service.store.local.set_setting(SETTING, {**self._saved})

    @property
    def _own(self) -> FeedId:
        return self._service.keyring.id

    def _find(self) -> list[tuple[Circle, FeedId | None]]:
        with suppress(StoreError):  # the views are being rebuilt
            return [
                (each, next(iter(standby.standbys_for(each, self._own)), None))
                for each in self._circles.joined()
                if self._own in each.hosts_in_use() and not self._circles.is_continued(each)
            ]
        return []


def _fault_of(found: api.Standby) -> ApiError | None:
    if found.feed is None:
        words = N_("There is no standby: nobody could take over if this computer were lost.")
        hint = N_("The steward can name a deputy who has a computer of their own.")
        return ApiError("unreachable", words, hint)
    hint = N_("Ask them to start Lichen, and to connect to you.")
    if found.synced_at is None:
        words = N_("The standby has not synced with this computer yet.")
        return ApiError("unreachable", words, hint)
    if time.time() - found.synced_at > limits.STANDBY_SYNC_S_MAX:
        words = N_many(
            "The standby last synced with this computer {n} day ago.",
            "The standby last synced with this computer {n} days ago.",
            int((time.time() - found.synced_at) // DAY_S),
        )
        return ApiError("unreachable", words, hint)
    return None
