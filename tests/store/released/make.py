"""Has a released version write a folder with every kind of data it knows, for ``test_released.py``.

Run it with the code and the tests of that version, whose checkout lies in the folder RELEASED:

    PYTHONPATH=RELEASED/src:RELEASED/tests python tests/store/released/make.py NAME

It writes ``NAME.tar.gz`` beside this file: the folder ``home``, a backup of it, and ``told.json``
with what that version says is in it. Nothing goes over a network. The keys are throw-away ones.
"""

import asyncio
import io
import json
import sys
import tarfile
import tempfile
import time
from collections.abc import Mapping
from pathlib import Path
from typing import Any

HERE = Path(__file__).parent
WAIT_S = 30.0
ADDRESS = "net:127.0.0.1:8008~shs:AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA="


def tell(store: Any, peers: list[str]) -> dict[str, Any]:
    """Return everything that a store holds, as JSON has it."""
    local = store.local
    log = store.log
    stored = log.since(0, 10**6)
    # This runs with the release and with the current code, which has separate objects for these.
    marks = getattr(local, "read_marks", local)
    drafts = local.drafts() if marks is local else local.drafts.all()
    summary = {
        "own": store.own(),
        "messages": {message.key: message.data.decode() for message in stored},
        "order": [(message.received_no, message.received_ms, message.key) for message in stored],
        "unaudited": {
            feed: [(span.first, span.last, span.source) for span in log.unaudited(feed)]
            for feed in sorted(log.unaudited_feeds())
        },
        "forked": sorted(log.forked()),
        "blobs": {blob: len(store.blobs.read(blob)) for blob in sorted(store.blobs.sizes())},
        "settings": local.settings(),
        "drafts": {place: (draft.text, draft.saved_ms) for place, draft in drafts.items()},
        "read": {
            message.key: marks.read_to(message.key)
            for message in stored
            if marks.read_to(message.key)
        },
        "addresses": [
            (entry.address, entry.peer, entry.autoconnect, entry.failures, entry.source)
            for entry in local.addresses()
        ],
        "clocks": {peer: local.load_clock(peer) for peer in peers},
        "distrusted": local.distrusted(),
        "pushes": local.pushes(),
        "guard": (local.guard().is_guarded, local.guard().asked_peers),
        "end": local.log_end and (local.log_end.received_no, local.log_end.key),
    }
    as_json: dict[str, Any] = json.loads(json.dumps(summary))
    return as_json


async def live(home: Path, people: list[Any]) -> None:
    """Do what a person does with the pages, and receive what others wrote."""
    from conftest import open_house  # noqa: PLC0415 (of the released version)

    anna, bob, liar, *_ = people
    root = anna.write(type="post", text="Who has seen the moss by the well? ⚡ ššš", channel="moss")
    anna.write(type="about", about=anna.id, name="Anna")
    bob.write(type="post", text="I have.", root=root, branch=root)
    bob.write(type="contact", contact=anna.id, following=True)
    async with open_house(home) as house:
        await house.receive(anna, bob)
        await sent(house, "/welcome/name", {"name": "Old Lichen"})
        for person, act in ((anna, "follow"), (liar, "block")):
            await sent(house, f"/people/{segment(person.id)}/relate", {"act": act})
        await sent(
            house, "/write", {"text": "My first words, in several scripts: 苔 мох", "once": "a"}
        )
        await sent(house, "/write", {"text": "By the well, too.", "root": root, "once": "b"})
        vote = {"link": root, "value": 1, "expression": "❤"}
        await house.call("publish", {"type": "vote", "vote": vote})
        files = {"picture": ("me.png", picture())}
        edit = f"/people/{segment(house.own)}/edit"
        await sent(house, edit, {"name": "Old Lichen", "description": "Grows slowly."}, files=files)
        await sent(house, "/settings", {"hops": "3", "language": "de", "theme": "dark"})
        await sent(house, "/draft", {"text": "Begun, and not yet\nsaid."})
        await sent(house, "/draft", {"text": "An answer", "root": root})
        assert (await house.get(f"/thread/{segment(root)}")).status_code == 200
        await house.service.blobs.add(b"a file of somebody's own" * 100)
        await be_lied_to(house.service.store, liar)


async def be_lied_to(store: Any, liar: Any) -> None:
    """Receive a message with lowered letters from a peer, which the audit finds out."""
    from lichen.feed.message import RawMessage  # noqa: PLC0415 (of the released version)

    liar.write(type="post", text="\u0161")  # its low byte is that of "a"
    liar.write(type="post", text="after it")
    false, true = liar.messages
    lowered = false.data.replace("\u0161".encode(), b"a")
    batch = [RawMessage(liar.id, 1, lowered), RawMessage(liar.id, 2, true.data)]
    future = store.ingest(batch, source=liar.id, verifies_all=False)
    await asyncio.wrap_future(future)
    give_up = time.monotonic() + WAIT_S
    while not store.local.distrusted():
        assert time.monotonic() < give_up, "the audit found nothing"
        await asyncio.sleep(0.01)


async def sent(house: Any, path: str, fields: Mapping[str, str], **more: Any) -> None:
    """Send a form that has to be accepted."""
    answer = await house.post(path, fields, **more)
    assert answer.status_code in {200, 303}, (path, answer.status_code, answer.text[-2000:])


def segment(key: str) -> str:
    """Return an id as it stands in the path of a page."""
    from lichen.node.interface.paths import segment_of  # noqa: PLC0415 (of the released version)

    path_segment: str = segment_of(key)
    return path_segment


def picture() -> bytes:
    """Return a small picture."""
    from PIL import Image  # noqa: PLC0415 (only when a folder is made)

    out = io.BytesIO()
    Image.linear_gradient("L").resize((40, 40)).save(out, "PNG")
    return out.getvalue()


def remember(home: Path, people: list[Any]) -> dict[str, Any]:
    """Add what only meetings with peers bring; return all that is there in the end."""
    from lichen.store.audit.auditor import Auditor  # noqa: PLC0415

    from lichen.feed.message import RawMessage  # noqa: PLC0415 (of the released version)
    from lichen.store.local import SavedAddress  # noqa: PLC0415

    _, bob, _, late, twin, other = people
    for number in range(5):
        late.write(type="post", text=f"not checked yet {number}")
    twin.write(type="post", text="one")
    other.write(type="post", text="two")
    Auditor.start = lambda _auditor: None  # type: ignore[method-assign]
    store = open_store(home)
    store.local.begin_run()
    for writer in (late, twin, other):
        batch = [RawMessage(m.author, m.sequence, m.data) for m in writer.messages]
        store.ingest(batch, source=bob.id, verifies_all=writer is not late).result(WAIT_S)
    store.local.save_address(SavedAddress(ADDRESS, bob.id, failures=2, source="lan"))
    store.local.save_clock(bob.id, dict(store.log.clock()))
    store.local.save_push(min(store.blobs.sizes()), [bob.id])
    store.local.save_guard(is_guarded=True, asked_peers=[bob.id]).result(WAIT_S)
    store.wait_folded().result(WAIT_S)
    store.local.end_run().result(WAIT_S)
    summary = tell(store, [bob.id])
    store.close()
    return summary


def open_store(home: Path) -> Any:
    """Open a folder of the main network as a peer does."""
    from lichen.apps import all_apps  # noqa: PLC0415 (of the version whose code is there)
    from lichen.feed.formats.classic import ClassicFormat  # noqa: PLC0415
    from lichen.node.runtime.home import network_key_default  # noqa: PLC0415
    from lichen.store.store import Binding, Store  # noqa: PLC0415
    from lichen.store.views.base import base_views  # noqa: PLC0415

    return Store.open(
        home,
        binding=Binding(network_key_default()),
        formats={"classic": ClassicFormat()},
        views=[*base_views(), *(view for app in all_apps() for view in app.views)],
    )


def main(name: str) -> None:
    """Write the folder and pack it."""
    from lichen.store.keeping.backup import Backup  # noqa: PLC0415

    from conftest import Writer  # noqa: PLC0415 (of the released version)

    people = [Writer(number) for number in (1, 2, 3, 4, 5, 5)]
    with tempfile.TemporaryDirectory() as folder:
        home = Path(folder) / "home"
        asyncio.run(live(home, people))
        summary = remember(home, people)
        work = Backup(home, Path(folder) / "backup", has_secret=True, program=name, now_ms=1.7e12)
        assert list(work.run())
        assert not [file for file in home.glob("*-wal") if file.stat().st_size]
        Path(folder, "told.json").write_text(json.dumps(summary, ensure_ascii=False, indent=1))
        with tarfile.open(HERE / f"{name}.tar.gz", "w:gz") as packed:
            for part in ("home", "backup", "told.json"):
                packed.add(Path(folder) / part, part, filter=nobodys)


def nobodys(member: tarfile.TarInfo) -> tarfile.TarInfo | None:
    """Leave out who made a file, and what counts only while a peer runs."""
    if Path(member.name).name in {"lock", "run"} or member.name.endswith(("-shm", "-wal")):
        return None
    member.uid = member.gid = 0
    member.uname = member.gname = ""
    return member


if __name__ == "__main__":
    main(sys.argv[1])
