"""An app with the parts that the tutorial leaves out: work, a watch, a kind, icons, German."""

import asyncio
from collections.abc import AsyncIterator, Mapping, Sequence
from contextlib import asynccontextmanager

from lichen.sdk import (
    N_,
    ApiError,
    App,
    Call,
    Connection,
    FoldRow,
    JsonValue,
    Kind,
    NavItem,
    Peer,
    SqlValue,
    answer,
)
from lichen.sdk.web import Moved, Page, Shown, Visit, Watch, message_of, segment_of


def name_of(content: Mapping[str, JsonValue]) -> str:
    """Return what is offered. Strangers wrote the content: anything may be in it."""
    name = content.get("name")
    return name if isinstance(name, str) else ""


class OffersView:
    """Every offer with a name."""

    name = "seeds_offers"
    version = 1
    types = frozenset({"seeds-offer"})
    schema = """
    CREATE TABLE seeds_offers(
        key TEXT PRIMARY KEY, name TEXT NOT NULL) STRICT, WITHOUT ROWID;
    CREATE INDEX seeds_offers_by_name ON seeds_offers(name);
    """

    def fold(self, db: Connection, rows: Sequence[FoldRow]) -> None:
        offers = [(row.key, name_of(row.content)) for row in rows]
        db.executemany("INSERT OR IGNORE INTO seeds_offers VALUES (?, ?)", filter(all, offers))


def offers_of(peer: Peer) -> list[tuple[SqlValue, ...]]:
    return peer.views.read("SELECT key, name FROM seeds_offers ORDER BY name LIMIT 100")


async def list_offers(call: Call) -> JsonValue:
    """Return what is offered: ``[{key, name}]``."""
    await call.peer.folded("seeds_offers")
    return [{"key": key, "name": name} for key, name in offers_of(call.peer)]


async def count_offers(visit: Visit) -> int:
    return len(offers_of(visit.peer))


async def show_offers(visit: Visit) -> Shown:
    await visit.peer.folded("seeds_offers")
    return Shown("seeds/offers.html", {"offers": offers_of(visit.peer)})


async def offer(visit: Visit) -> Moved:
    name = visit.form.get("name", "").strip()
    if not name:
        raise ApiError("usage", visit.words.gettext("Say what you give away."))
    await visit.peer.publish([{"type": "seeds-offer", "name": name}])
    return Moved("/seeds")


async def show_offer(visit: Visit) -> Shown:
    stored = visit.peer.log.get(message_of(visit.path["message"]))
    if stored is None:
        raise ApiError("not-found", visit.words.gettext("This offer is not here."))
    return Shown("seeds/offer.html", {"stored": stored})


@asynccontextmanager
async def keep_list(peer: Peer) -> AsyncIterator[None]:
    """Keep the list as a file in the app's folder, for other programs, while the peer runs."""
    file = peer.folder() / "offers.txt"

    async def write() -> None:
        while True:
            file.write_text("".join(f"{name}\n" for _key, name in offers_of(peer)))
            await asyncio.sleep(60)

    try:
        async with asyncio.TaskGroup() as tasks:
            task = tasks.create_task(write())
            yield
            task.cancel()
    finally:
        file.unlink(missing_ok=True)


APP = App(
    name="seeds",
    package="lichen_seeds",
    views=(OffersView(),),
    methods={"seeds.list": answer(list_offers, reads="always")},
    pages=(
        Page("/seeds", show_offers),
        Page("/seeds", offer, "POST"),
        Page("/seeds/{message}", show_offer),
    ),
    watches=(Watch("seeds.count", count_offers),),
    places=(NavItem("/seeds", N_("Seeds"), "seeds:packet", watch="seeds.count"),),
    kinds=(
        Kind(
            "seeds-offer",
            N_("Seeds to give away"),
            title=name_of,
            template="seeds/kind.html",
            path=lambda key: f"/seeds/{segment_of(key)}",
        ),
    ),
    work=keep_list,
)
