"""The routes and watches of circles and questions."""

PAGES = WATCHES = ()
