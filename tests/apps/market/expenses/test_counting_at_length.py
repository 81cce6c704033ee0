"""The rules of expenses against a second count, in thousands of seeded stories."""

from collections.abc import Callable

import pytest
from expense_checks import CHECKS
from sizes import SLICE, sized

pytestmark = [pytest.mark.slow, pytest.mark.rotating]


STORIES = sized(1000, 10_000)


@pytest.mark.parametrize("check", CHECKS)
def test_many_stories(check: Callable[[int], None]) -> None:
    for seed in range(SLICE * STORIES, (SLICE + 1) * STORIES):
        check(seed)
