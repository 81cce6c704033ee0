"""The routes and watches of circles and polls."""

from lichen.apps.circles.pages import ask, circle, members, overview, poll
from lichen.apps.circles.pages.frame import watch_version
from lichen.sdk.web import Page, Watch, everyday

_EXPORTS = (Page("/circles/{circle}/minutes.csv", circle.download_minutes),)
PAGES = _EXPORTS + everyday(
    Page("/circles", overview.show),
    Page("/circles/new", members.create),
    Page("/circles/new", members.create, "POST"),
    Page("/circles/{circle}", circle.show),
    Page("/circles/{circle}", members.act, "POST"),
    Page("/circles/{circle}/questions", overview.show_polls),
    Page("/circles/{circle}/minutes", circle.show_minutes),
    Page("/circles/{circle}/settings", members.show_settings),
    Page("/circles/{circle}/invite", members.show_invite),
    Page("/circles/{circle}/members/{feed}", members.show_member),
    Page("/questions", overview.show_polls),
    Page("/questions/new", ask.ask),
    Page("/questions/new", ask.ask, "POST"),
    Page("/questions/{poll}", poll.show),
    Page("/questions/{poll}", poll.act, "POST"),
    Page("/questions/{poll}/close", poll.show_close),
)
WATCHES = everyday(
    Watch("circles.waiting", overview.watch_waiting),
    Watch("circles.version", watch_version),
)
