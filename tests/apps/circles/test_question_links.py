"""The links by which a question is shared."""

import html
import re
from urllib.parse import urlencode

import pytest
from circle_scenes import ask, found_circle

from lichen.sdk import Circle
from lichen.sdk.testing import peers
from lichen.sdk.web import segment_of


def test_the_links_lead_to_the_host_and_to_ones_own_lichen(monkeypatch: pytest.MonkeyPatch) -> None:
    with peers(1) as (ana,):
        path = f"/questions/{segment_of(ask(ana, found_circle(ana, is_private=True), 'proposal'))}"

        def links() -> list[str]:
            return [*map(html.unescape, re.findall('data-shared="([^"]*)', ana.get(path).text))]

        (own,) = links()
        assert ana.get(f"/link?{urlencode({'uri': own})}").path == path
        monkeypatch.setattr(Circle, "host_origins", lambda _self: ["https://ana.example"])
        assert links() == [f"https://ana.example{path}", own]
