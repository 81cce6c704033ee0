"""The pages for backups."""

from lichen.node.page import Page, Watch

PAGES: tuple[Page, ...] = ()
WATCHES: tuple[Watch, ...] = ()
