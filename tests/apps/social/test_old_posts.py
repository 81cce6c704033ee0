"""Posts that other programs wrote before the identity came to this computer."""

import pytest

from lichen.node.interface.peer import Peer
from lichen.sdk.testing import peers
from lichen.sdk.web import segment_of

pytestmark = pytest.mark.slow


def test_posts_from_before_an_import_are_not_new(monkeypatch: pytest.MonkeyPatch) -> None:
    with peers(2) as (vera, jo):
        root = vera.publish({"type": "post", "text": "Hello"}).key
        old = jo.publish({"type": "post", "text": "Old", "root": root}).key
        assert vera.get("/").text.count("new-word") == 1
        stored = vera._service.store.log.get(old)
        assert stored
        monkeypatch.setattr(Peer, "imported_ms", lambda _peer: stored.received_ms + 1)
        assert "new-word" not in vera.get("/").text
        jo.publish({"type": "post", "text": "Later", "root": root})
        assert vera.get("/").text.count("new-word") == 1
        assert vera.get(f"/thread/{segment_of(root)}").text.count("new-word") == 1


def test_commands_show_emoji_for_their_names() -> None:
    with peers(1) as (vera,):
        vera.publish({"type": "post", "text": "Hello :smile: `:smile:`"})
        assert "Hello 😄 `:smile:`" in vera.run("home").stdout
