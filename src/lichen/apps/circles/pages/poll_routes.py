"""The routes of polls."""

from lichen.appkit.forms import form_page
from lichen.apps.circles.pages import ask, calendar, card, change, overview, poll
from lichen.sdk.web import Page, everyday

PAGES = everyday(
    Page("/questions", overview.show_polls),
    Page("/questions/new", ask.ask),
    Page("/questions/new", ask.ask, "POST"),
    Page("/questions/{poll}", poll.show),
    Page("/questions/{poll}", poll.act, "POST"),
    Page("/questions/{poll}/card", card.show),
    Page("/questions/{poll}/card", card.submit, "POST"),
    Page("/questions/{poll}/close", poll.show_close),
    Page("/questions/{poll}/shifts.ics", calendar.send_shifts),
    *form_page("/questions/{poll}/change", change.show, change.submit),
)
