"""A fold that fails is logged with a traceback that quotes no message, and is reported."""

import asyncio
from collections.abc import Awaitable, Callable, Sequence
from typing import Any

import pytest
from structlog.testing import capture_logs

from lichen.apps.social.search.view import PrivateSearchView, SearchView
from lichen.store.views import FoldRow

Visit = Callable[[Callable[[Any], Awaitable[None]]], None]
TEXT = "the spare key is under the pot"


def broken_fold(_view: object, _db: object, rows: Sequence[FoldRow]) -> None:
    try:
        int(str(rows[0].content))
    except ValueError as error:
        error.add_note(str(rows[0].content))
        raise KeyError(rows[0].content) from error


async def findings(site: Any) -> list[Any]:
    await site.receive()  # waits for all views
    return [finding for finding in await site.call("lichen.doctor") if finding["check"] == "views"]


@pytest.mark.parametrize("view", [SearchView, PrivateSearchView])
def test_a_failing_fold_is_logged_and_reported_until_it_is_rebuilt(
    view: type[SearchView], visit: Visit, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def scene(site: Any) -> None:
        peer = site.service.peer_for("")
        store = site.service.store
        post = {"type": "post", "text": TEXT}
        if view is PrivateSearchView:
            post["recps"] = [peer.id]
        with monkeypatch.context() as patch, capture_logs() as logs:
            patch.setattr(view, "fold", broken_fold)
            await peer.publish([post, post])
            await peer.folded(view.name)
        (entry,) = (event["words"] for event in logs if event["event"] == "store")
        assert entry.count("in broken_fold") == 2
        assert entry.index("\nValueError\n") < entry.index("\nKeyError")
        assert "spare" not in str(logs)

        (finding,) = await findings(site)
        assert finding["verdict"] == "warn"
        assert f"{view.name} of social failed on 2 messages (KeyError)" in finding["words"]
        assert f"lichen rebuild {view.name}" in finding["remedy"]

        await asyncio.wrap_future(store.rebuild([view.name]))
        await peer.folded(view.name)
        assert [finding["verdict"] for finding in await findings(site)] == ["ok"]

    visit(scene)
