"""The settings lead to the switch for announced pubs, which says what they learn."""

from typing import Any

import pytest

from lichen.node.neighbours.candidates import Candidates


def test_the_settings_mention_announced_pubs_while_they_are_used(
    visit: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def scene(site: Any) -> None:
        link = 'href="/network#neighbours"'
        assert link not in (await site.get("/settings/privacy")).text
        monkeypatch.setattr(Candidates, "may_use_pubs", True)  # a peer on loopback uses none
        assert "They see your id" in (await site.get("/settings/privacy")).text
        assert "see when you are online" in (await site.get("/network")).text
        await site.post("/network/neighbours", {"pubs": "off"})
        page = (await site.get("/settings/privacy")).text
        assert link in page
        assert "They see your id" not in page

    visit(scene)
