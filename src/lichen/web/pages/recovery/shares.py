"""The pages for shares."""

from lichen.node.page import Page, Watch

PAGES: tuple[Page, ...] = ()
WATCHES: tuple[Watch, ...] = ()
