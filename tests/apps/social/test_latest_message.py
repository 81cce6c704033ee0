"""A profile dates a feed's latest message by its writing, and not by its arrival."""

import time

import pytest

from lichen.sdk.testing import peers
from lichen.sdk.web import segment_of

JUNE_2015_S = 1_434_000_000.0


def test_an_old_message_that_has_just_arrived_is_old(monkeypatch: pytest.MonkeyPatch) -> None:
    with peers(2) as (ana, ben):
        with ana.offline(), monkeypatch.context() as patch:
            patch.setattr(time, "time", lambda: JUNE_2015_S)
            ben.publish({"type": "post", "text": "Long ago"})
        page = ana.get(f"/people/{segment_of(ben.id)}").text
    assert "2015" in page.partition("Latest message</dt>")[2].partition("</dd>")[0]
