"""The pages below /recovery. All are closed to paired devices, and none has a JSON twin.

Some of them show or take the owner's key. A *twin* is the JSON form of a page, which scripts can
read. A *watch* is a query that an open page repeats, to learn that it should change. The feature's
declaration in ``recovery/__init__.py`` names these three lists.
"""

from lichen.features.recovery.pages import (
    backups,
    comeback,
    move,
    overview,
    publishing,
    shares,
    words,
)

PAGES = (
    *overview.PAGES,
    *words.PAGES,
    *comeback.PAGES,
    *publishing.PAGES,
    *backups.PAGES,
    *shares.PAGES,
    *move.PAGES,
)
WATCHES = (*comeback.WATCHES, *publishing.WATCHES, *backups.WATCHES, *shares.WATCHES, *move.WATCHES)
PRIVATE_PAGES = tuple(page.path for page in PAGES)
"""The paths that browsers must not cache."""
