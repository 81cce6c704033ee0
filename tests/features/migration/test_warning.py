"""Every page warns of the old server until the first message is published."""

from pathlib import Path
from typing import Any

from lichen.node.migration.predecessor import Predecessor


def test_pages_warn_until_the_first_message(visit: Any, tmp_path: Path) -> None:
    (tmp_path / "old&new" / "flume").mkdir(parents=True)

    async def scene(site: Any) -> None:
        site.service.predecessors.known["old"] = Predecessor(str(tmp_path / "old&new"))
        assert "old&amp;new" in (await site.get("/write")).text.partition("fork-warning")[2]
        await site.service.publish([{"type": "post", "text": "moved"}])
        assert "fork-warning" not in (await site.get("/write")).text

    visit(scene)
