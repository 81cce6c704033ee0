"""What a steward is told before a removal for good, on pages and by commands alike."""

from collections.abc import Callable, Collection

from lichen.apps.circles.api import KeyChange, Note
from lichen.apps.circles.membership.wording import circle_notes
from lichen.feed.message import FeedId
from lichen.sdk import ApiError
from lichen.words import N_, Phrase


def _short_ids(people: list[FeedId]) -> str:
    return ", ".join(f"{feed[:9]}…" for feed in people)


def refusal_of(
    obstacle: Note, circle: str, names: Callable[[list[FeedId]], str] = _short_ids
) -> ApiError:
    """Return the error for a circle from which nobody can be removed for good."""
    who = names([*obstacle.people])
    command = f"lichen circle create NAME --continues {circle[:9]}"
    hint = N_("To shut somebody out, start a circle without them: {command}", command=command)
    return ApiError("refused", circle_notes(who)[obstacle.code], hint)


def side_effects(
    change: KeyChange,
    removed: Collection[str],
    names: Callable[[list[FeedId]], str],
    *,
    admitted: str | None = None,
) -> list[Phrase]:
    """Return who else loses or gets the key if some people are removed, and one is admitted."""
    sentences = []
    if others := [feed for feed in change.shut_out if feed not in removed and feed != admitted]:
        sentences.append(
            N_("This also shuts out those who are not members: {people}", people=names(others))
        )
    restored = {
        old for deputy, olds in change.returning.items() if deputy in removed for old in olds
    }
    if returning := sorted(restored.difference(removed)):
        sentences.append(
            N_(
                "These old identities become members again and get the new key, unless you remove "
                "them for good first: {people}",
                people=names(returning),
            )
        )
    return sentences
