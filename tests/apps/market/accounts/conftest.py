"""What the in-memory peers of these tests share."""

from collections.abc import Iterator
from types import SimpleNamespace

import pytest

from lichen.apps.market.accounts import queries


@pytest.fixture(scope="module")
def among_friends() -> Iterator[None]:
    """Let nobody be hidden or unknown, and cache nothing."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(queries, "network_of", lambda *_: SimpleNamespace(blocks=()))
        patch.setattr(queries, "ignored_requesters", lambda _: ())
        patch.setattr(queries, "is_request_among", lambda *_: False)
        patch.setattr(queries, "proposals", queries._proposals)
        yield
