"""Gatherings in a browser: lists, one gathering, its form, and calendars."""

from functools import partial

from lichen.apps.gatherings.pages import calendars, reading, writing
from lichen.node.page import Page, Watch

PAGES = (
    Page("/gatherings", reading.show_list),
    Page("/gatherings/new", writing.show_form),
    Page("/gatherings/new", writing.save, "POST"),
    Page("/gatherings/calendar", calendars.show_settings),
    Page("/gatherings/calendar", calendars.save_settings, "POST"),
    *(
        Page(path, partial(calendars.send_feed, which), is_feed=True)
        for which, path in calendars.FEEDS.items()
    ),
    Page("/gatherings/{gathering}", reading.show_one),
    Page("/gatherings/{gathering}/edit", writing.show_form),
    Page("/gatherings/{gathering}/edit", writing.save, "POST"),
    Page("/gatherings/{gathering}/attend", writing.attend, "POST"),
    Page("/gatherings/{gathering}/dismiss", calendars.dismiss, "POST"),
    Page("/gatherings/{gathering}/gathering.ics", calendars.send_file),
)
WATCHES = (
    Watch("gatherings.due", calendars.watch_due),
    Watch("gatherings.one", reading.watch_one),
    Watch("gatherings.lines", reading.watch_lines),
)
