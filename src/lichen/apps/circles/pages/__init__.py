"""The routes and watches of circles and questions."""

from lichen.apps.circles.pages import ask, circle, members, overview, question
from lichen.apps.circles.pages.frame import watch_version
from lichen.sdk.web import Page, Watch, everyday

_EXPORTS = (Page("/circles/{circle}/minutes.csv", circle.download_minutes),)
PAGES = _EXPORTS + everyday(
    Page("/circles", overview.show),
    Page("/circles/new", members.create),
    Page("/circles/new", members.create, "POST"),
    Page("/circles/{circle}", circle.show),
    Page("/circles/{circle}", members.act, "POST"),
    Page("/circles/{circle}/questions", overview.show_questions),
    Page("/circles/{circle}/minutes", circle.show_minutes),
    Page("/circles/{circle}/settings", members.show_settings),
    Page("/circles/{circle}/invite", members.show_invite),
    Page("/circles/{circle}/members/{feed}", members.show_member),
    Page("/questions", overview.show_questions),
    Page("/questions/new", ask.ask),
    Page("/questions/new", ask.ask, "POST"),
    Page("/questions/{question}", question.show),
    Page("/questions/{question}", question.act, "POST"),
    Page("/questions/{question}/close", question.show_close),
)
WATCHES = everyday(
    Watch("circles.waiting", overview.watch_waiting),
    Watch("circles.version", watch_version),
)
