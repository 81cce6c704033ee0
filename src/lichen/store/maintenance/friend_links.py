"""Closes the friend links in a restored ``local.db``.

A backup cannot know which of them were used or revoked after it was made. The setting is a list of
``IssuedLink`` (``features/invites/friend_links.py``).
"""

import json
from contextlib import closing
from pathlib import Path

from lichen.store.local import LOCAL_SCHEMA
from lichen.store.schema import durable, open_for_writing

SETTING = "friend-links"


def close_friend_links(path: Path) -> int:
    """Revoke every link, and return how many were not revoked before."""
    with closing(open_for_writing(path, LOCAL_SCHEMA)) as db, durable(db):
        saved = db.execute("SELECT value FROM settings WHERE name = ?", (SETTING,)).get
        links = json.loads(saved or "[]")
        usable = [link for link in links if link.get("link") or link.get("awaits")]
        for link in usable:
            link.update(link="", awaits=None)
        db.execute("UPDATE settings SET value = ? WHERE name = ?", (json.dumps(links), SETTING))
    return len(usable)
