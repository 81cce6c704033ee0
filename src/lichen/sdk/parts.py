"""Collects what apps add to each other's pages. An app that fails is logged and left out."""

from collections.abc import Awaitable, Callable, Iterable, Iterator, Mapping

from msgspec.structs import replace

from lichen.feed.circles import Circle
from lichen.feed.message import FeedId
from lichen.node.interface.app import App
from lichen.node.interface.hooks import AgendaItem
from lichen.node.interface.page import Shown, Visit
from lichen.node.logs import log
from lichen.store.errors import StoreError


async def circle_parts(visit: Visit, circle: Circle | None) -> list[Shown]:
    """Return each app's ``circle_part``. An app that fails is logged and left out."""
    return await collect(visit, lambda app: app.circle_part, circle)


async def home_parts(visit: Visit) -> list[Shown]:
    """Return each app's ``home_part``; none for a twin."""
    return [] if visit.is_twin else await collect(visit, lambda app: app.home_part)


async def agenda_of(visit: Visit, circle: Circle) -> list[AgendaItem]:
    """Return the items of each app's ``agenda`` for a circle, the earliest first."""
    agendas = await collect(visit, lambda app: app.agenda, circle)
    return sorted((item for items in agendas for item in items), key=lambda item: item.start_ms)


async def collect[Part](
    visit: Visit,
    hook_of: Callable[[App], Callable[..., Awaitable[Part | None]] | None],
    *args: object,
) -> list[Part]:
    """Call one hook of each app that has it, and return the results other than None."""
    parts = []
    for app, peer in visit.peer.apps():
        if (hook := hook_of(app)) is None:
            continue
        try:
            parts.append(await hook(replace(visit, peer=peer), *args))
        except StoreError:
            raise
        except Exception:
            log.exception("app-part-failed", app=app.name)
    return [part for part in parts if part is not None]


def faces_in(parts: Iterable[Shown]) -> Iterator[FeedId]:
    """Yield the people whom sections name in ``data["faces"]``."""
    for part in parts:
        faces = part.data.get("faces")
        if isinstance(faces, Mapping):
            yield from faces
