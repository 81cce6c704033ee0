"""The pages below /recovery. All are closed to paired devices, and none has a JSON twin."""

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
