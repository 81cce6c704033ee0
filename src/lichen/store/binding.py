"""The binding of a data folder to one network, one HMAC key and one own feed.

It is stored in the log. Messages of two networks in one log would look invalid to the peers of
either, and two identities that write to one log would fork each other's feeds.
"""

from contextlib import closing
from pathlib import Path

import apsw
import msgspec

from lichen.feed.message import FeedId
from lichen.store.errors import Unreadable, WrongNetwork, reason_of
from lichen.store.local import LogEnd
from lichen.store.log import Log, LogWriter
from lichen.store.schema import is_absent, open_to_read
from lichen.words import N_, phrase_of

LOG_FILE = "log.db"
KEY_BYTES = 32


class Binding(msgspec.Struct, frozen=True):
    """The network a data folder belongs to."""

    network_key: bytes
    hmac_key: bytes | None = None


def read_binding(directory: Path) -> Binding | None:
    """Return the binding of a data folder, None if it has none yet. Takes no lock."""
    path = directory / LOG_FILE
    if is_absent(path):
        return None
    try:
        with closing(open_to_read(path)) as db:
            facts: dict[str, bytes] = dict(db.execute("SELECT name, value FROM meta"))
    except (apsw.Error, UnicodeDecodeError) as error:
        raise Unreadable(path, phrase_of(reason_of(error))) from error
    if "network_key" not in facts:
        return None
    return Binding(facts["network_key"], facts.get("hmac_key") or None)


def is_binding(network_key: object, hmac_key: object) -> bool:
    """Return whether the network keys stored in a log are well-formed."""
    if not isinstance(network_key, bytes) or not isinstance(hmac_key, bytes):
        return False
    return len(network_key) == KEY_BYTES and len(hmac_key) in {0, KEY_BYTES}


def check_binding(directory: Path, log: LogWriter, binding: Binding) -> None:
    """Bind a new log; refuse one that is bound to another network."""
    bound = log.meta("network_key")
    if bound is None:
        log.set_meta(network_key=binding.network_key, hmac_key=binding.hmac_key or b"")
    else:
        refuse_other(directory, Binding(bound, log.meta("hmac_key") or None), binding)


def refuse_other(directory: Path, bound: Binding, binding: Binding) -> None:
    """Raise ``WrongNetwork`` if a directory is bound to another network than the one wanted."""
    if bound.network_key != binding.network_key:
        raise WrongNetwork(directory, N_("network key"))
    if (bound.hmac_key or b"") != (binding.hmac_key or b""):
        raise WrongNetwork(directory, N_("HMAC key"))


def is_other_log(log: Log, end: LogEnd | None, *, is_local_new: bool) -> bool:
    """Return whether the log was replaced or shortened since local.db last saw it.

    ``end`` is the last message that local.db recorded.
    """
    if is_local_new:
        return log.last_no > 0
    if end is None or end.received_no == 0:
        return False
    messages = log.at_numbers([end.received_no])
    return not messages or messages[0].key != end.key


def bound_feed(log: LogWriter) -> FeedId | None:
    """Return the own feed that a log is bound to."""
    own = log.meta("own")
    return None if own is None else FeedId(own.decode())


def bind_feed(log: LogWriter, own: FeedId) -> None:
    """Bind a log to the own feed permanently."""
    log.set_meta(own=own.encode())
