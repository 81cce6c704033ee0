"""The views of questions. Circles are in the peer's own views, since several apps need them."""

from lichen.apps.circles.content import POLL, POSITION, RESOLUTION, subjects_of
from lichen.feed.circles import CLOSE
from lichen.sdk import StatementIndex
from lichen.words import N_

POLLS = StatementIndex("polls", N_("Questions"), (POLL, POSITION, CLOSE, RESOLUTION), subjects_of)
