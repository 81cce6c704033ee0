"""A host's backup with shared files, the journal that continues it, and the disk of a move.

Ida has sent a photo before the backup. Only the journal has her second one, a message from Hana,
and Jon's letter to Ida. Each was an item of an outbox.
"""

import pytest
from hosted_phone import Phone, start_host
from outbox_items import result_of
from releases import Release, segment_of, since
from replay import Machine, Peer, until

pytestmark = [
    pytest.mark.slow,
    pytest.mark.parametrize("release", since("a7f43747"), ids=str, scope="module"),
]

RESTORE = ["restore", "hana-stick", "--words", "hana-words.txt"]
CHECK = ["fsck", "--full", "--blobs"]


@pytest.fixture(scope="module")
def host(shared_machine: Machine) -> Peer:
    shared_machine.outputs("restored", RESTORE, CHECK)
    return start_host(shared_machine, "restored")


@pytest.fixture(scope="module")
def ida(release: Release, host: Peer) -> Phone:
    """Return Ida's phone, once her peer has her last message."""
    phone = Phone(host.machine)
    phone.read("/sign-in", {"words": release.ids["ida_words"]})
    phone.wait_for(release.ids["street_chat"], "The item ida-journal")
    return phone


def assert_has_photos(release: Release, phone: Phone) -> None:
    for name in ("ida-backup", "ida-journal"):
        item = release.ids["items"][name]
        assert phone.open(item["photo_path"]).content.hex() == item["photo"], name


def test_without_the_journal_three_feeds_are_shorter(release: Release, machine: Machine) -> None:
    ids = release.ids
    (journal,) = machine.folder.glob("hana-stick/*/journal-*")
    journal.unlink()
    report = machine.command("restored", RESTORE)
    assert (report["exit"], report["members"]["journal"]["is_damaged"]) == (3, True)
    clock = start_host(machine, "restored").call("getVectorClock")
    shorter = {feed for feed, last in ids["street_clock"].items() if clock[feed] < last}
    assert clock == ids["backup_clock"]
    assert shorter == {ids["hana"], ids["ida"], ids["jon"]}


def test_messages_and_photos_come_back(release: Release, host: Peer, ida: Phone) -> None:
    ids = release.ids
    assert host.call("getVectorClock") == ids["street_clock"]
    ida.wait_for(ids["street_chat"], "The item hana-journal")
    ida.wait_for(f"/private/{segment_of(ids['jon'])}", "The item jon-journal")
    assert_has_photos(release, ida)


def test_the_receipts_of_outboxes_come_back(release: Release, host: Peer, ida: Phone) -> None:
    host.sign_in()
    for name, browser in {"ida-backup": ida, "ida-journal": ida, "hana-journal": host.http}.items():
        item = release.ids["items"][name]
        assert result_of(browser, item) == "done", name
        assert result_of(browser, item | {"id": "unknown"}) == "doubtful", name
    assert host.call("getVectorClock") == release.ids["street_clock"]


def test_a_member_restores_their_part_with_their_words(release: Release, machine: Machine) -> None:
    ids = release.ids
    (machine.folder / "ida-words.txt").write_text(ids["ida_words"])
    machine.outputs("ida", ["restore", "hana-stick", "--words", "ida-words.txt"], CHECK)
    with machine.peer("ida") as peer:
        assert peer.id == ids["ida"]
        assert peer.call("getVectorClock")[peer.id] == ids["backup_clock"][peer.id]
        letters = peer.call("private.messages", {"people": [ids["jon"]]})
        assert [letter["text"] for letter in letters] == ["I have your ladder"]
        peer.sign_in()
        item = ids["items"]["ida-backup"]
        assert peer.http.get(item["photo_path"]).content.hex() == item["photo"]


def test_after_a_move_a_phone_writes_with_its_cookie(release: Release, machine: Machine) -> None:
    ids = release.ids
    machine.outputs("arrived", ["restore", "move-stick", "--words", "hana-words.txt"], CHECK)
    host = start_host(machine, "arrived")
    phone = Phone(machine, ids["cookies"]["ida"])
    phone.wait_for(ids["street_chat"], "The item ida-journal")
    assert_has_photos(release, phone)
    assert result_of(phone, ids["items"]["ida-journal"]) == "done"
    phone.read(ids["street_chat"], {"text": "After the move"})

    def new_texts() -> list[str]:
        messages = [*host.client.feed(ids["ida"], after=ids["street_clock"][ids["ida"]])]
        contents = [host.client.get(message.key, private=True).content for message in messages]
        return [content["text"] for content in contents if "text" in content]

    assert until(new_texts) == ["After the move"]
