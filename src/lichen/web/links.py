"""Repairs the link of a request before it is routed, by the rules of ``feed/links.py``.

Messengers, mail programs and typing damage links, as by adding a full stop. Each web server of
Lichen passes the *shapes* of its own links: a known beginning, and the length of the secret after
it.

The request is changed in place. Nothing is redirected, so a repaired link passes the same checks,
and gets the same answer, as one that arrived intact.
"""

from collections.abc import Iterable
from urllib.parse import quote

from starlette.types import Scope

from lichen.feed.links import LinkShape, repair_link, repair_shared


def repair_request(scope: Scope, shapes: Iterable[LinkShape]) -> None:
    """Repair a link of one of these shapes, or a shared link to a question or circle.

    Any other request stays as it is.
    """
    if scope["type"] != "http":
        return
    path, query = repair_link(scope["path"], scope["query_string"].decode("latin-1"), shapes)
    scope["query_string"] = query.encode("latin-1")
    set_path(scope, repair_shared(path))


def set_path(scope: Scope, path: str) -> None:
    """Have a request answered as if it had asked for this path."""
    # An unchanged path keeps ``raw_path`` exactly as the client has encoded it.
    if path != scope["path"]:
        scope["path"] = path
        scope["raw_path"] = quote(path).encode()
