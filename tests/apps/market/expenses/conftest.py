"""Makes the tests of expenses independent of the country in which they run."""

import pytest

from lichen.apps.market.expenses.pages import currencies


@pytest.fixture(autouse=True)
def _zone_without_country(monkeypatch: pytest.MonkeyPatch) -> None:
    """Let a first bill's form select euros, whatever the machine's time zone."""
    monkeypatch.setattr(currencies, "_region_of", lambda _zone_name: "")
