"""A host's standbys, and when each last synced with this computer.

A host runs the peers of a circle's members who have only a phone. The circle's *standby* is its
steward, or else its deputy, if they have another computer of their own. They could take over if the
host were lost, but only with the messages that have reached them. So the host's status and health
report a standby who is missing or has not synced for long.
"""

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
"""The setting with the Unix time of the last sync, by the standby's id."""


class StandbySyncs:
    """Keeps the times of the last syncs. ``Host`` calls ``check`` regularly.

    A standby is in sync while it is connected, and has confirmed the host's newest message.
    """

    def __init__(self, service: Service) -> None:
        self._service = service
        self._circles = service.peer_for("").circles
        setting = service.store.local.setting(SETTING)
        saved = setting if isinstance(setting, dict) else {}
        self._saved_s = {
            feed: at_s for feed, at_s in saved.items() if isinstance(at_s, int | float)
        }
        """The times in the setting, which lag behind to spare the disk."""
        self._synced_s = dict(self._saved_s)
        """The true times."""
        service.hub.listen(self._on_notice)

    def all(self) -> list[api.Standby]:
        """Return the standby of each circle in which somebody is hosted here.

        Its ``feed`` is None if the circle has no standby, and ``synced_at`` if there was no sync
        yet.
        """
        self.check()
        return [
            api.Standby(
                circle=circle.id,
                name=clean_line(circle.name, ASKED_NAME_CHARACTERS_MAX),
                feed=feed,
                synced_at=self._synced_s.get(feed or ""),
            )
            for circle, feed in self._circles_with_standby()
        ]

    def problems(self) -> Iterator[Problem]:
        """Yield what is wrong with the standbys, each text once.

        None is a failure, since members are not affected while this computer works.
        """
        errors = filter(None, map(_warning_about, self.all()))
        for error in {error.words: error for error in errors}.values():
            yield Problem.of("standby", error, is_failure=False)

    def check(self) -> None:
        """Note the standbys that are in sync now."""
        for feed in self._service.peer_for("").neighbours():
            self._note_if_in_sync(feed, limits.SEEN_SAVE_S)

    def _on_notice(self, notice: Notice) -> None:
        """Note a standby that disconnects.

        Its time stops advancing, so it is saved more exactly.
        """
        if notice.topic == "disconnected" and notice.peer is not None:
            self._note_if_in_sync(notice.peer, limits.CHECK_S)

    def _note_if_in_sync(self, peer: FeedId, unsaved_s_max: float) -> None:
        """Note the present time for a peer, if it is a standby and has the host's newest message.

        The setting is written only if it is off by more than ``unsaved_s_max``.
        """
        service = self._service
        # ``held_by`` is the last sequence of the host's own feed that the peer has confirmed.
        is_current = service.shell.copies.held_by(peer) >= service.store.log.received(self._own_id)
        # Fellows are the members of the host's circles. Any other peer is ruled out without a
        # query.
        if not is_current or peer not in service.circle_feeds.needs.fellows:
            return
        standbys = {feed for _circle, feed in self._circles_with_standby()}
        if peer in standbys:
            self._synced_s[peer] = time.time()
            if abs(self._synced_s[peer] - self._saved_s.get(peer, 0)) > unsaved_s_max:
                self._saved_s = {
                    feed: at_s for feed, at_s in self._synced_s.items() if feed in standbys
                }
                service.store.local.set_setting(SETTING, {**self._saved_s})

    @property
    def _own_id(self) -> FeedId:
        return self._service.keyring.id

    def _circles_with_standby(self) -> list[tuple[Circle, FeedId | None]]:
        """Return the circles in which somebody is hosted here, each with its standby or None.

        A circle that a deputy has continued as a new one is left out.
        """
        with suppress(StoreError):  # the views are being rebuilt
            return [
                (circle, next(iter(standby.standbys_for(circle, self._own_id)), None))
                for circle in self._circles.joined()
                if self._own_id in circle.hosts_in_use() and not self._circles.is_continued(circle)
            ]
        return []


def _warning_about(status: api.Standby) -> ApiError | None:
    if status.feed is None:
        message = N_("There is no standby: nobody could take over if this computer were lost.")
        hint = N_("The steward can name a deputy who has a computer of their own.")
        return ApiError("unreachable", message, hint)
    hint = N_("Ask them to start Lichen, and to connect to you.")
    if status.synced_at is None:
        message = N_("The standby has not synced with this computer yet.")
        return ApiError("unreachable", message, hint)
    if time.time() - status.synced_at > limits.STANDBY_SYNC_S_MAX:
        message = N_many(
            "The standby last synced with this computer {n} day ago.",
            "The standby last synced with this computer {n} days ago.",
            int((time.time() - status.synced_at) // DAY_S),
        )
        return ApiError("unreachable", message, hint)
    return None
