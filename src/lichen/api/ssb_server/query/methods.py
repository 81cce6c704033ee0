"""The table of the methods that take a query."""

from lichen.node.app import Method, answer, source
from lichen.node.later import later

_CALLS = "lichen.api.ssb_server.query.calls"

METHODS: dict[str, Method] = {
    "query.read": source(later(f"{_CALLS}:read_messages")),
    "query.explain": answer(later(f"{_CALLS}:explain"), reads="always"),
    "backlinks.read": source(later(f"{_CALLS}:read_backlinks")),
    "links2.read": source(later(f"{_CALLS}:read_links")),
    "private.read": source(later(f"{_CALLS}:read_private")),
}
