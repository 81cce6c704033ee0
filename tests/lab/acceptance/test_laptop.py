"""Seeds on which the acceptance tests of the laptop have found faults of the core."""

import pytest

from lichen.lab.acceptance import laptop

pytestmark = [pytest.mark.slow, pytest.mark.rotating]


@pytest.mark.parametrize(("seed", "is_reset"), [(9, False), (8, True)])
def test_a_slow_friend_is_heard_soon_after_waking(seed: int, is_reset: bool) -> None:
    """A second must be left of the bound, since other seeds have slower links."""
    assert laptop._wake(seed, 100, None, is_reset=is_reset) <= 4.0


@pytest.mark.campaign
def test_short_links_without_news_do_not_send_dials_to_dead_addresses() -> None:
    share, arrived = laptop.dials(14, 50, None)
    assert share.passes
    assert arrived.ours >= 95.0
