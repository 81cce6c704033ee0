"""Which circles share their expenses: a circle, and its deputies' continuations in its group.

The market counts the bills of these circles together. A peer tells only one of them that it can
show expenses. ``apps/market/expenses/roster.py`` says why a member's continuation is left out.
"""

from collections.abc import Sequence

from lichen.feed.circles import Circle


def sharing_circles(circle: Circle, in_group: Sequence[Circle]) -> list[Circle]:
    """Return the circles that share their expenses, ``circle`` among them, the original first.

    ``in_group`` are all circles of its group. The order is the same on every peer.
    """
    by_id = {other.id: other for other in in_group}
    original = circle
    while original.continues in by_id and _is_by_deputy(original, by_id[original.continues]):
        original = by_id[original.continues]
    circles = [original]
    for earlier in circles:  # the list grows while it is read
        circles += [by_id[key] for key in sorted(by_id) if _is_by_deputy(by_id[key], earlier)]
    return circles


def _is_by_deputy(circle: Circle, earlier: Circle) -> bool:
    return circle.continues == earlier.id and circle.founder in earlier.ever_deputies
