"""The circles in ``identity move``: their new stewards, and what becomes of them."""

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
    """Return the names of the people who may keep these circles."""
    names = Names(client)
    people = (feed for each in circles for feed in (each.heir, each.deputy, *each.candidates))
    await names.learn(filter(None, people))
    return names


async def parse_heirs(
    client: "Client", circles: Sequence[MoveCircle], typed: Sequence[tuple[str, str]]
) -> dict[str, FeedId]:
    """Return the ids for pairs of a circle and a person. Raises ApiError."""
    heirs: dict[str, FeedId] = {}
    for name, person in typed:
        found = _matches(circles, name)
        heir = FeedId(await resolve_id(client, person, PERSON))
        if len(found) != 1 or heir not in (found[0].heir, *found[0].candidates):
            raise usage_error(WORDS.translate(texts.NOT_OFFERED), "lichen identity move --dry-run")
        texts.check_heir(found[0], heir)
        heirs[found[0].id] = heir
    return heirs


def _matches(circles: Sequence[MoveCircle], text: str) -> list[MoveCircle]:
    if text.startswith("%"):
        return [each for each in circles if each.id.startswith(text.removesuffix(ELLIPSIS))]
    return named_as(text, [(each.name, each) for each in circles], takes_prefix=True)


def ask_heirs(out: Output, circles: Sequence[MoveCircle], names: Names) -> dict[str, FeedId]:
    """Offer to hand each circle to its deputy, or else to its earliest member."""
    heirs: dict[str, FeedId] = {}
    for circle in circles:
        if ready := _ready(circle):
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
        person = heir or circle.heir or circle.deputy
        fate = texts.fate_of(circle, names.name(person) if person else "", is_chosen=bool(heir))
        lines.append(f"  {_title(circle)}: {' '.join(map(WORDS.translate, fate))}")
        if {*circle.without_posters}.intersection([heir] if heir else circle.candidates):
            lines.append(f"    {WORDS.translate(texts.OLD_HEIR)}")
        if not heir:
            for text, waiting in texts.waiting_heirs(circle):
                lines.append(f"    {WORDS.translate(text)} {', '.join(map(names.name, waiting))}")
            if people := " | ".join(map(names.name, _ready(circle))):
                lines.append(f"    --hand-over {short_id(circle.id)} [{people}]")
    if not lines:
        return []
    return [WORDS.translate(texts.CIRCLES), *lines, f"  {WORDS.translate(texts.WAY_BACK)}"]


def _ready(circle: MoveCircle) -> list[FeedId]:
    return [feed for feed in circle.candidates if feed not in circle.obstacles]


def _title(circle: MoveCircle) -> str:
    return safe_line(circle.name) or short_id(circle.id)
