"""The routes of circles.

``everyday`` opens a page to paired devices, such as a phone. ``form_page`` gives two routes: a
page, and the POST of its form, which shows the page again if it is refused.
"""

from lichen.appkit.forms import form_page
from lichen.apps.circles.pages import (
    circle,
    hiding,
    keep,
    members,
    minutes,
    overview,
    people,
    pin,
    removal,
    replacement,
)
from lichen.sdk.web import Page, everyday

_EXPORTS = (Page("/circles/{circle}/minutes.csv", minutes.download_minutes),)
"""These work only on the peer's computer, since a phone is lost more easily."""
PAGES = _EXPORTS + everyday(
    Page("/circles", overview.show),
    # This comes before "/circles/{circle}", which would match it too.
    Page("/circles/new", members.create),
    Page("/circles/new", members.create, "POST"),
    Page("/circles/{circle}", circle.show),
    Page("/circles/{circle}", members.act, "POST"),
    Page("/circles/{circle}/questions", overview.show_polls),
    Page("/circles/{circle}/minutes", minutes.show_minutes),
    Page("/circles/{circle}/settings", members.show_settings),
    Page("/circles/{circle}/invite", members.show_invite),
    Page("/circles/{circle}/members/{feed}", members.show_member),
    Page("/circles/{circle}/keep", keep.submit, "POST"),
    Page("/circles/{circle}/leave", members.leave_for_good, "POST"),
    Page("/circles/{circle}/deputy", members.name_deputy, "POST"),
    Page("/circles/{circle}/continue", members.show_continue),
    Page("/circles/{circle}/continue", members.continue_circle, "POST"),
    Page("/circles/{circle}/people", people.show_people),
    Page("/circles/{circle}/people/{feed}", people.show_person),
    Page("/circles/{circle}/hide", hiding.show),
    Page("/circles/{circle}/hide", hiding.submit, "POST"),
    *form_page("/circles/{circle}/profile", people.show_form, people.submit),
    *form_page("/circles/{circle}/pin", pin.show, pin.submit),
    *form_page("/circles/{circle}/members/{feed}/removal", removal.show, removal.submit),
    *form_page("/circles/{circle}/replacement", replacement.show, replacement.submit),
)
