"""The circles in ``identity move``: their new stewards, and what becomes of them.

A *circle* is a group of people whose *steward* admits and removes its members. A new identity is
neither steward nor member of the old one's circles. So before the move, the old key can hand each
circle of which it is the steward to another member, the *heir*.
``commands/move.py`` uses this module to read that choice from ``--hand-over`` or a prompt, and to
print it.

In a ``MoveCircle``, ``candidates`` are the possible heirs, the deputy first. There are none if the
old key is lost or cannot publish. ``obstacles`` has those of them who cannot take over yet, because
they may lack the circle's newest key or must update Lichen. ``heir`` is set once the circle has
been handed over. Without a hand-over, the ``deputy``, or else any member, can continue it as a new
circle.
"""

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING

from lichen.cli.command import usage_error
from lichen.cli.ids import PERSON, Names, resolve_id
from lichen.cli.output import Output
from lichen.cli.terminal import safe_line, short_id
from lichen.cli.words import WORDS, _
from lichen.features.recovery import move_texts as texts
from lichen.features.recovery.api.move import MoveCircle
from lichen.feed.message import FeedId
from lichen.feed.pasted import ELLIPSIS
from lichen.people.rules import named_as

if TYPE_CHECKING:
    from lichen.api.client import Client


async def names_in(client: "Client", circles: Sequence[MoveCircle]) -> Names:
    """Return the names of the heirs, deputies and candidates of some circles."""
    names = Names(client)
    people = (
        feed for circle in circles for feed in (circle.heir, circle.deputy, *circle.candidates)
    )
    await names.learn(filter(None, people))
    return names


async def parse_heirs(
    client: "Client", circles: Sequence[MoveCircle], typed_pairs: Sequence[tuple[str, str]]
) -> dict[str, FeedId]:
    """Return the heir for each circle's id, from the pairs ``--hand-over CIRCLE PERSON``.

    Raises ApiError unless a pair names exactly one circle, and a person who can take it over.
    """
    heirs: dict[str, FeedId] = {}
    for name, person in typed_pairs:
        matches = _circles_named(circles, name)
        # With ``PERSON``, the name of somebody whose move was accepted means their new key.
        heir = FeedId(await resolve_id(client, person, PERSON))
        # The present heir is accepted too, so that an interrupted move can be repeated as typed.
        if len(matches) != 1 or heir not in (matches[0].heir, *matches[0].candidates):
            raise usage_error(WORDS.translate(texts.NOT_OFFERED), "lichen identity move --dry-run")
        # Raises ApiError for a candidate with an obstacle.
        texts.check_heir(matches[0], heir)
        heirs[matches[0].id] = heir
    return heirs


def _circles_named(circles: Sequence[MoveCircle], text: str) -> list[MoveCircle]:
    """Return the circles whose id (``%…``) or name is, or begins with, a typed text."""
    if text.startswith("%"):
        # Ids are printed shortened, with an ellipsis, and may be pasted back like that.
        return [circle for circle in circles if circle.id.startswith(text.removesuffix(ELLIPSIS))]
    return named_as(text, [(circle.name, circle) for circle in circles], takes_prefix=True)


def ask_heirs(out: Output, circles: Sequence[MoveCircle], names: Names) -> dict[str, FeedId]:
    """Offer each circle to its first candidate without an obstacle; return who was accepted.

    That is its deputy, or else its earliest member. The result has the heir for each circle's id.
    """
    heirs: dict[str, FeedId] = {}
    for circle in circles:
        if ready := _ready_candidates(circle):
            heir = ready[0]
            question = _("Hand {circle} over to {name}?")
            if out.confirm(question.format(circle=_title(circle), name=names.name(heir))):
                heirs[circle.id] = heir
    return heirs


def format_circles(
    circles: Sequence[MoveCircle], names: Names, heirs: Mapping[str, FeedId]
) -> list[str]:
    """Return the lines about what becomes of the circles if they are handed to ``heirs``."""
    lines = []
    for circle in circles:
        heir = heirs.get(circle.id)
        # The heir chosen now, or else the one who has the circle already, or else the deputy.
        successor = heir or circle.heir or circle.deputy
        fate = texts.fate_of_circle(
            circle, names.name(successor) if successor else "", is_chosen=bool(heir)
        )
        lines.append(f"  {_title(circle)}: {' '.join(map(WORDS.translate, fate))}")
        # People ask to join through a circle's printed poster. The members in ``without_posters``
        # may run a Lichen that would not show them those requests once they are the steward.
        possible_heirs = [heir] if heir else circle.candidates
        if {*circle.without_posters}.intersection(possible_heirs):
            lines.append(f"    {WORDS.translate(texts.OLD_HEIR)}")
        # While none is chosen, list who cannot take over yet, and the option for those who can.
        if not heir:
            for text, waiting in texts.waiting_heirs(circle):
                lines.append(f"    {WORDS.translate(text)} {', '.join(map(names.name, waiting))}")
            if people := " | ".join(map(names.name, _ready_candidates(circle))):
                lines.append(f"    --hand-over {short_id(circle.id)} [{people}]")
    if not lines:
        return []
    return [WORDS.translate(texts.CIRCLES), *lines, f"  {WORDS.translate(texts.WAY_BACK)}"]


def _ready_candidates(circle: MoveCircle) -> list[FeedId]:
    return [feed for feed in circle.candidates if feed not in circle.obstacles]


def _title(circle: MoveCircle) -> str:
    return safe_line(circle.name) or short_id(circle.id)
