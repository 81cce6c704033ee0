"""A machine in Berlin's time zone."""

import time
from collections.abc import Iterator

import pytest

tzset = getattr(time, "tzset", lambda: None)  # on Windows, Lichen reads TZ itself


@pytest.fixture
def berlin() -> Iterator[None]:
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("TZ", "Europe/Berlin")
        tzset()
        yield
    tzset()
