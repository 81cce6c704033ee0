"""The currency that the form of a circle's first bill selects."""

from types import SimpleNamespace
from typing import Any

import pytest

from lichen.apps.market.expenses.pages.currencies import currency_choices

NO_BILLS: Any = SimpleNamespace(ledger=SimpleNamespace(in_display_order=[], units=[]))


@pytest.mark.parametrize(
    ("zone", "locale", "currency"),
    [
        ("Europe/London", "de_DE", "GBP"),
        ("Asia/Kolkata", "en_GB", "INR"),
        ("Asia/Calcutta", "en_GB", "INR"),
        ("UTC", "de_CH", "CHF"),
        ("UTC", "en", "EUR"),
    ],
)
def test_the_place_counts_before_the_language(
    monkeypatch: pytest.MonkeyPatch, zone: str, locale: str, currency: str
) -> None:
    monkeypatch.setenv("TZ", zone)
    words: Any = SimpleNamespace(locale=locale)
    assert currency_choices(NO_BILLS, words)[0] == currency
