"""The release's data folder, backups, export and bundle open whole, and publishing goes on."""

from typing import Any

import pytest
from releases import Release, since
from replay import Machine, until

from lichen.api.pause import SENTENCES

pytestmark = pytest.mark.slow


POST = ["post", "Years later"]
CHECK = ["fsck", "--full", "--blobs"]

since_second_release = pytest.mark.parametrize("release", since("d883760c"), ids=str)


def assert_continues_the_feed(release: Release, published: Any) -> None:
    value = published["message"]["value"]
    anna = release.ids["anna"]
    assert (value["author"], value["sequence"]) == (anna, release.ids["clock"][anna] + 1)


def test_the_folder_is_intact_ten_years_later(release: Release, machine: Machine) -> None:
    machine.set_clock(later_s=10 * 365 * 86_400)
    (status,), _, (published,), _ = machine.outputs("anna", ["status"], CHECK, POST, CHECK)
    assert status["messages"] == sum(release.ids["clock"].values())
    assert_continues_the_feed(release, published)


@pytest.mark.parametrize("release", [Release("d883760c")], ids=str)
def test_a_start_publishes_only_that_the_peer_has_updated(
    release: Release, machine: Machine
) -> None:
    del machine.environment["RELEASED_NO_UPDATE"]
    with machine.peer("anna") as peer:
        (circle,) = (listed for listed in peer.call("circles.list") if listed["group"])
        (content,) = until(lambda: peer.published_after(release.ids["clock"][peer.id]))
    assert (content["type"], content["reads"]) == ("circle-member", 3)
    assert (content["circle"], content["recps"]) == (circle["id"], [circle["group"]])


@since_second_release
def test_a_copy_of_the_folder_does_not_publish(release: Release, machine: Machine) -> None:
    (machine.folder / "anna/origin").unlink()  # this marks a copy on every kind of file system
    assert machine.command("anna", POST)["error"] == "refused"


def test_the_log_of_the_pub_is_intact(release: Release, shared_machine: Machine) -> None:
    _, follows = shared_machine.outputs("pub", CHECK, ["log", "--author", release.ids["pub"]])
    assert release.ids["ben"] in [follow["value"]["content"].get("contact") for follow in follows]


def assert_has_annas_messages(release: Release, machine: Machine, home: str) -> None:
    (status,), letters = machine.outputs(home, ["status"], ["private", release.ids["ben"]])
    assert (status["messages"], status["isGuarded"]) == (sum(release.ids["clock"].values()), True)
    assert [letter["text"] for letter in letters] == ["The key is under the pot", "Found it"]


def restore(release: Release, machine: Machine, home: str, *source: str) -> None:
    """Restore Anna's folder, check its content, and publish."""
    _, _, (blob,), tokens = machine.outputs(
        home, ["restore", *source], CHECK, ["blob", "has", release.ids["blob"]], ["token", "list"]
    )
    assert blob["isHere"]
    assert [token["name"] for token in tokens] == ["all", "news"]
    assert_has_annas_messages(release, machine, home)
    _, (published,) = machine.outputs(home, ["allow-publishing", SENTENCES["guard"]], POST)
    assert_continues_the_feed(release, published)


def test_the_plain_backup_is_restored(release: Release, shared_machine: Machine) -> None:
    restore(release, shared_machine, "from-backup", "backup")


@since_second_release
def test_the_encrypted_backup_is_restored(release: Release, machine: Machine) -> None:
    restore(release, machine, "from-stick", "stick", "--words", "words.txt")


@since_second_release
def test_words_and_export_bring_the_messages_back(release: Release, machine: Machine) -> None:
    (identity,), _, _ = machine.outputs(
        "from-export",
        ["identity", "import", "--words", "words.txt", "--yes"],
        ["import", "export.jsonl.gz", "--wait-audit"],
        ["fsck", "--full"],
    )
    assert identity["id"] == release.ids["anna"]
    assert_has_annas_messages(release, machine, "from-export")


def test_the_bundle_is_read(release: Release, shared_machine: Machine) -> None:
    _, messages, (blob,), _ = shared_machine.outputs(
        "newcomer",
        ["bundle", "read", "bundle"],
        ["log", "--author", release.ids["anna"], "--limit", "500"],
        ["blob", "has", release.ids["blob"]],
        CHECK,
    )
    assert len(messages) == release.ids["clock"][release.ids["anna"]]
    assert blob["isHere"]


@since_second_release
def test_the_clock_file_addresses_a_new_bundle(release: Release, machine: Machine) -> None:
    ((newcomer,),) = machine.outputs("newcomer", ["whoami"])
    (made,) = machine.outputs("anna", ["bundle", "create", "new", "--clock", "clock"])
    assert made[-1]["recipient"] == newcomer["id"]
