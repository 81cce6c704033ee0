"""The uptimes of hosts in local.db: that of this computer, and those that others have told.

Hosted members can write only while their host runs. So whoever closes a question has to know
whether a host was absent, and its members could not answer. An ``Uptime`` has a host's absences,
and the time until which that list is known to hold. The time after that counts as an interruption,
so an outdated record is safe.
"""

import time

import msgspec

from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId
from lichen.gossip.exchange.uptime import Uptime
from lichen.store.local import Local
from lichen.store.pending_writes import track_writes

SETTING = "host-uptime"
"""The setting for this computer. For another host, its id follows."""


def parse_uptime(saved: JsonValue) -> Uptime | None:
    """Return the uptime in a setting, unless that is missing or damaged."""
    try:
        return msgspec.convert(saved, Uptime)
    except msgspec.ValidationError:
        return None


def read_uptime(local: Local, host: FeedId | None = None) -> Uptime | None:
    """Return the uptime of another host, or for None of this computer. Thread-safe.

    Return None if none is saved.
    """
    return parse_uptime(local.setting(_setting_of(host)))


def save_uptime(local: Local, uptime: Uptime | None, host: FeedId | None = None) -> None:
    """Replace the uptime of another host, or of this computer. An uptime of None deletes it."""
    if uptime is not None:
        # Cut it off at the present, since a time in the future would conceal the next absence.
        uptime = uptime.extended_to(min(uptime.until_s, time.time()))
    if uptime != read_uptime(local, host):
        with track_writes():  # a full disk must not fail the call that happens to cause this
            local.set_setting(_setting_of(host), msgspec.json.decode(msgspec.json.encode(uptime)))


def _setting_of(host: FeedId | None) -> str:
    return f"{SETTING} {host}" if host else SETTING
