"""What a steward is told before a removal for good, on pages and by commands alike.

Such a removal gives a private circle a new key, which only its members get. ``removal.key_change``
works out what that means for other people, and this module puts it into sentences. A parameter
``names`` turns a list of people into the text that names them.
"""

from collections.abc import Callable, Collection

from lichen.apps.circles.api import KeyChange, Note
from lichen.apps.circles.membership.wording import circle_notes
from lichen.feed.message import FeedId
from lichen.sdk import ApiError
from lichen.words import N_, Phrase


def _short_ids(people: list[FeedId]) -> str:
    return ", ".join(f"{feed[:9]}…" for feed in people)


def refusal_of(
    obstacle: Note, circle_id: str, names: Callable[[list[FeedId]], str] = _short_ids
) -> ApiError:
    """Return the error for a circle from which nobody can be removed for good.

    ``obstacle`` is the reason that ``access.removal_obstacle`` gives.
    """
    who = names([*obstacle.people])
    command = f"lichen circle create NAME --continues {circle_id[:9]}"
    hint = N_("To shut somebody out, start a circle without them: {command}", command=command)
    return ApiError("refused", circle_notes(who)[obstacle.code], hint)


def side_effects(
    change: KeyChange,
    removed: Collection[str],
    names: Callable[[list[FeedId]], str],
    *,
    admitted: str | None = None,
) -> list[Phrase]:
    """Return sentences on who else loses or gets the key if some people are removed for good.

    ``admitted`` is somebody who becomes a member in their place, and so is not shut out.
    """
    sentences = []
    if others := [feed for feed in change.shut_out if feed not in removed and feed != admitted]:
        sentences.append(
            N_("This also shuts out those who are not members: {people}", people=names(others))
        )
    # Removing a deputy undoes the new circle with which they have continued this one. Identities
    # that were replaced only there are members again.
    restored = {
        old
        for deputy, old_keys in change.returning.items()
        if deputy in removed
        for old in old_keys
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
