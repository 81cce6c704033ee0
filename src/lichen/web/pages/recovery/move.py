"""The pages for move."""

from lichen.node.page import Page, Watch

PAGES: tuple[Page, ...] = ()
WATCHES: tuple[Watch, ...] = ()
