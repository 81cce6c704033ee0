"""The pages of expenses."""

PAGES = ()
