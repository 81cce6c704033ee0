"""The pages for words."""

from lichen.node.page import Page, Watch

PAGES: tuple[Page, ...] = ()
WATCHES: tuple[Watch, ...] = ()
