"""The routes of polls, which people know as questions.

``everyday`` opens a page to paired devices, such as a phone. ``form_page`` gives two routes: a
page, and the POST of its form, which shows the page again if it is refused.
"""

from lichen.appkit.forms import form_page
from lichen.apps.circles.pages import ask, calendar, card, change, overview, poll
from lichen.sdk.web import Page, everyday

PAGES = everyday(
    Page("/questions", overview.show_polls),
    # This comes before "/questions/{poll}", which would match it too.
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
