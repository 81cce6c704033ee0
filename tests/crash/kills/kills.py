"""The kill campaign: a real peer is killed repeatedly at random instants.

``python tests/crash/kills/kills.py --kills 2000 --seed 1`` runs a campaign and prints the seed of
each failing story. ``--story`` replays one with the same actions and, as far as the machine's load
allows, the same timing.
"""

import argparse
import json
import shutil
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

TESTS = Path(__file__).resolve().parent.parent.parent
sys.path[:0] = [str(TESTS / folder) for folder in ("crash", "crash/power", "crash/kills", "js")]

import apsw  # noqa: E402
import forked  # noqa: E402 (found by the line above)
import msgspec  # noqa: E402
from acts import SCENES  # noqa: E402
from checks import (  # noqa: E402
    Expected,
    LostError,
    audit,
    check_audit,
    check_chains,
    check_files,
    claim,
    rows_of,
)
from lives import all_views, by_turns  # noqa: E402
from people import FOLLOWED, FORMAT, IMPORTED, crowd  # noqa: E402
from planted_bugs import BUGS  # noqa: E402
from stories import (  # noqa: E402
    Story,
    keys_of,
    make_partner,
    wait_until,
    write_file,
)
from turns import Turns  # noqa: E402

from lichen.feed.message import FeedState, RawMessage  # noqa: E402
from lichen.node.runtime.home import network_key_default  # noqa: E402
from lichen.store.log import Stored  # noqa: E402
from lichen.store.origin import forget_origin  # noqa: E402
from lichen.store.schema import SMALL_PAGE_BYTES, open_for_writing  # noqa: E402
from lichen.store.store import Binding, Store  # noqa: E402
from lichen.store.views.private import PRIVATE_FILE  # noqa: E402
from lichen.store.views.tables import VIEWS_SCHEMA  # noqa: E402

KILLS_PER_STORY = 12
LOWERED_SHARE = 0.03
"""The share of imported messages that a relay has altered; the audit truncates their feeds."""
VIEWS_SHARE = 0.3
"""After how many kills views are compared with a rebuild, which takes longest."""
KNOWN_FILES = {
    "blobs", "local.db", "local.db-shm", "local.db-wal", "lock", "log.db", "log.db-shm", "origin",
    "log.db-wal", "private.db", "private.db-shm", "private.db-wal", "run", "secret", "views.db",
    "views.db-shm", "views.db-wal",
}  # fmt: skip


class Tally(msgspec.Struct):
    """The counts of a campaign."""

    kills: int = 0
    early: int = 0
    """Kills before the peer served."""
    stories: int = 0
    member_kills: int = 0


def run_kills(story: Story, tally: Tally, kills: int) -> None:
    """Kill a peer several times, check its folder each time, and let it recover at the end."""
    weights = [scene.weight for scene in SCENES]
    for _ in range(kills):
        scene = story.rng.choices(SCENES, weights)[0]
        scene.before(story)
        story.be_killed(scene.act)
        tally.kills += 1
        tally.member_kills += story.is_member
        tally.early += not story.was_ready
        story.look_at_partner()
        check_folder(story, has_views=story.rng.random() < VIEWS_SHARE)
    go_on(story)
    check_folder(story, has_views=True, is_stopped=True)
    story.partner.stop()
    strange = {path.name for path in story.home.iterdir()} - KNOWN_FILES
    claim(not strange, f"left behind: {strange}")
    tally.stories += 1


def go_on(story: Story) -> None:
    """Run on until both have everything of each other."""
    with story.running() as api:
        story.befriend(api)
        story.publish(api, [{"type": "post", "text": "well again"}])
        assert story.own is not None, "a running peer has said who it is"
        own = story.own
        last = max(story.told)
        written = keys_of(api, own)
        for sequence, key in story.partner.holds(own, 0).items():
            claim(written.get(sequence) == key, f"own message {sequence} is a fork")
        wanted = {person.id: len(person.messages) for person in crowd(*FOLLOWED)}
        wanted[story.partner.feed] = max(story.partner.holds(story.partner.feed, 0))

        def has_all() -> bool:
            requests = [{"id": feed, "seq": last, "limit": 1} for feed, last in wanted.items()]
            return all(list(api.source("createHistoryStream", request)) for request in requests)

        wait_until(has_all, "it does not receive the rest")
        wait_until(
            lambda: bool(story.partner.holds(own, last - 1)), "the partner does not get the rest"
        )
        story.held = story.partner.holds(own, 0)
        findings = json.loads(api.call("lichen.doctor"))
        faults = [finding for finding in findings if finding["verdict"] == "fail"]
        claim(not faults, faults)


def check_folder(story: Story, *, has_views: bool, is_stopped: bool = False) -> None:
    """Check a copy of the folder, so that the peer finds the original untouched."""
    if not (story.home / "log.db").exists():
        claim(not story.told, "the log is gone")
        return
    copy = story.folder / "copy"
    shutil.rmtree(copy, ignore_errors=True)
    shutil.copytree(story.home, copy, ignore=shutil.ignore_patterns("*.socket"))
    notices: list[str] = []
    with by_turns():
        store = Store.open(
            copy,
            binding=Binding(network_key_default()),
            formats={"classic": FORMAT},
            views=all_views(),
            on_notice=notices.append,
            signature_threads=0,
        )
        try:
            claim(not notices, notices)
            # As the peer does. A kill while the file is created leaves a journal to roll back.
            open_for_writing(copy / PRIVATE_FILE, VIEWS_SCHEMA).close()
            check_files(copy)
            if story.was_ready:
                _check_pages(story, copy)
            _check_messages(story, store)
            claim(not store.local.guard().is_guarded, "publishing waits for no reason")
            if story.was_ready:
                claim(store.local.begin_run() == is_stopped, "the mark of the run")
            _check_blobs(story, store)
            _check_backups(story)
            if has_views:
                _check_views(store, copy)
        finally:
            store.close()


def _check_pages(story: Story, directory: Path) -> None:
    db = apsw.Connection(str(directory / "log.db"), flags=apsw.SQLITE_OPEN_READONLY)
    page_bytes = db.pragma("page_size")
    db.close()
    claim((page_bytes == SMALL_PAGE_BYTES) == story.is_member, f"pages of {page_bytes} bytes")


def _check_messages(story: Story, store: Store) -> None:
    messages = store.log.since(0, 10**6)
    check_chains(messages, store)
    check_audit(messages, store)
    own = [stored for stored in messages if stored.author == story.own]
    _check_own(own)
    keys = {stored.sequence: stored.key for stored in own}
    for description, promised in (("the publisher was told of", story.told), ("has", story.held)):
        for sequence, key in promised.items():
            claim(
                keys.get(sequence) == key,
                f"{description} own message {sequence}, which is not here",
            )


def _check_own(own: list[Stored]) -> None:
    """Check the own feed from its bytes."""
    state: FeedState | None = None
    for stored in own:
        raw = FORMAT.parse(stored.data)
        assert isinstance(raw, RawMessage), raw
        chained = FORMAT.chain(raw, state)
        claim(getattr(chained, "key", None) == stored.key, f"own message {stored.sequence}")
        state = FeedState(stored.sequence, stored.key)


def _check_blobs(story: Story, store: Store) -> None:
    held = store.blobs.sizes()
    for blob in story.blobs:
        claim(blob in held, "a blob is lost")
    for blob in held:
        store.blobs.read(blob)


def _check_backups(story: Story) -> None:
    """A finished backup has everything that was acknowledged before it began."""
    for path, last in story.backups.items():
        claim((path / "manifest.json").exists(), "a backup without its manifest")
        db = apsw.Connection(
            f"file:{path / 'log.db'}?immutable=1",
            flags=apsw.SQLITE_OPEN_READONLY | apsw.SQLITE_OPEN_URI,
        )
        claim(db.pragma("integrity_check") == "ok", "a damaged backup")
        saved_sequence = db.execute(
            "SELECT max(sequence) FROM messages JOIN feeds USING(feed_no) WHERE feed = ?",
            (story.own,),
        ).get
        db.close()
        claim(
            saved_sequence is not None and saved_sequence >= last,
            "a backup without the newest own messages",
        )
        shutil.rmtree(path)
    story.backups.clear()


def _check_views(store: Store, directory: Path) -> None:
    audit(store)
    assert isinstance(store._writer, Turns)
    store._writer.fold()
    for view in all_views():  # as any reader does, which has deferred messages folded
        claim(store.views.shows(view.name, store.log.last_no), f"view {view.name} is behind")
    db = apsw.Connection(str(directory / "views.db"), flags=apsw.SQLITE_OPEN_READONLY)
    tables = rows_of(db)
    db.close()
    wanted = Expected((), all_views()).rows(store.log.since(0, 10**6))
    for name, rows in wanted.items():
        claim(tables.get(name) == rows, f"table {name} is not what a rebuild makes of the log")


@contextmanager
def template() -> Iterator[Path]:
    """Create the initial folder of every story."""
    forked.prepare()
    with tempfile.TemporaryDirectory() as folder:
        template_folder = Path(folder) / "template"
        template_folder.mkdir()
        make_partner(template_folder)
        write_file(template_folder / "imported.jsonl", crowd(*IMPORTED), LOWERED_SHARE)
        yield template_folder


def run_story(
    template_folder: Path, seed: str, tally: Tally, kills: int, bug: str | None = None
) -> None:
    """Run one story; a failure names its seed."""
    folder = template_folder.parent / "story"
    shutil.rmtree(folder, ignore_errors=True)
    shutil.copytree(template_folder, folder)
    for local in folder.rglob("local.db"):
        forget_origin(local)
    story = Story(folder, seed, None if bug is None else BUGS[bug])
    try:
        run_kills(story, tally, kills)
    except Exception as error:
        raise LostError(f"story {seed}, after {tally.kills} kills: {error!r}") from error
    finally:
        story.end()


def main() -> int:
    """Run a campaign, or replay one story."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--kills", type=int, default=100)
    parser.add_argument("--seed", default=str(time.time_ns()))
    parser.add_argument("--story")
    parser.add_argument("--bug", choices=sorted(BUGS), help="plant a bug, to see it found")
    chosen = parser.parse_args()
    tally = Tally()
    began = time.monotonic()
    with template() as template_folder:
        if chosen.story is not None:
            run_story(template_folder, chosen.story, tally, KILLS_PER_STORY, chosen.bug)
        else:
            print(f"seed {chosen.seed}", flush=True)
            while tally.kills < chosen.kills:
                kills = min(KILLS_PER_STORY, chosen.kills - tally.kills)
                run_story(
                    template_folder, f"{chosen.seed}.{tally.stories}", tally, kills, chosen.bug
                )
    spent = time.monotonic() - began
    print(
        f"{tally.kills} kills in {tally.stories} stories ({tally.early} before it served,"
        f" {tally.member_kills} with a member's store), nothing lost, {spent:.0f} s"
    )
    return 0


if __name__ == "__main__":
    sys.exit(main())
