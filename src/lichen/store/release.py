"""Unbinding an own feed that has published nothing, so that its folder can take another.

Importing a log before the identity that wrote it binds the folder to a new identity in between.
That identity has no messages, so giving it up forks nothing.
"""

from contextlib import closing
from pathlib import Path

import msgspec

from lichen.feed.message import FeedId
from lichen.store.binding import LOG_FILE
from lichen.store.errors import opening
from lichen.store.local import LOCAL_SCHEMA
from lichen.store.log.writer import LOG_SCHEMA
from lichen.store.maintenance.files import LOCAL_FILE
from lichen.store.schema import delete_database, durable, open_for_writing
from lichen.store.views.private import PRIVATE_FILE


def release_feed(directory: Path, own: FeedId, mark: str) -> bool:
    """Unbind a folder from ``own``; False if that feed has messages or is not the bound one.

    The caller holds the directory's lock. The feed is first saved in the setting ``mark``, so that,
    if it is bound again after all, it is known to be unused elsewhere.
    """
    path = directory / LOG_FILE
    with opening(path), closing(open_for_writing(path, LOG_SCHEMA)) as log:
        bound = log.execute("SELECT value FROM meta WHERE name = 'own'").get
        has_published = log.execute(
            "SELECT 1 FROM feeds JOIN messages USING(feed_no) WHERE feed = ? LIMIT 1", (own,)
        ).get
        if has_published or bound != own.encode():
            return False
        # It lists what this identity could decrypt, which differs for the next one.
        delete_database(directory / PRIVATE_FILE)
        named = msgspec.json.encode(own).decode()
        local = open_for_writing(directory / LOCAL_FILE, LOCAL_SCHEMA)
        with closing(local), durable(local):
            local.execute("REPLACE INTO settings VALUES(?,?)", (mark, named))
        with durable(log):
            log.execute("DELETE FROM meta WHERE name = 'own'")
    return True
