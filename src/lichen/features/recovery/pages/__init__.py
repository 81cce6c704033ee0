"""The pages below /recovery. All are closed to paired devices, and none has a JSON twin."""

from lichen.features.recovery.pages import backups, comeback, move, overview, shares, words

PAGES = tuple(
    page for part in (overview, words, comeback, backups, shares, move) for page in part.PAGES
)
WATCHES = (*comeback.WATCHES, *backups.WATCHES, *shares.WATCHES, *move.WATCHES)
PRIVATE_PAGES = tuple(page.path for page in PAGES)
