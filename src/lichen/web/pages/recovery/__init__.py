"""The pages below /recovery. All are closed to paired devices, and none has a JSON twin."""

from lichen.web.pages.recovery import backups, comeback, move, shares, words

PAGES = (*words.PAGES, *comeback.PAGES, *backups.PAGES, *shares.PAGES, *move.PAGES)
WATCHES = (*words.WATCHES, *comeback.WATCHES, *backups.WATCHES, *shares.WATCHES, *move.WATCHES)
