"""The release's data folder, backup and bundle open whole, and publishing goes on."""

from typing import Any

from replay import Machine, load

IDS = load("ids")
POST = ["post", "Years later"]
CHECK = ["fsck", "--full", "--blobs"]


def assert_continues_the_feed(published: Any) -> None:
    value = published["message"]["value"]
    assert (value["author"], value["sequence"]) == (IDS["anna"], IDS["clock"][IDS["anna"]] + 1)


def test_the_folder_is_intact_ten_years_later(machine: Machine) -> None:
    later = Machine(machine.folder, later_s=10 * 365 * 86_400)
    (status,), _, (published,), _ = later.outputs("anna", ["status"], CHECK, POST, CHECK)
    assert status["messages"] == sum(IDS["clock"].values())
    assert_continues_the_feed(published)


def test_the_log_of_the_pub_is_intact(machine: Machine) -> None:
    _, follows = machine.outputs("pub", CHECK, ["log", "--author", IDS["pub"]])
    assert IDS["ben"] in [each["value"]["content"].get("contact") for each in follows]


def test_the_backup_is_restored(machine: Machine) -> None:
    _, _, (status,), (blob,), letters, _, (published,) = machine.outputs(
        "restored",
        ["restore", "backup"],
        CHECK,
        ["status"],
        ["blob", "has", IDS["blob"]],
        ["private", IDS["ben"]],
        ["allow-publishing", "this key publishes only here and I have its newest message"],
        POST,
    )
    assert (status["messages"], status["isGuarded"]) == (sum(IDS["clock"].values()), True)
    assert blob["isHere"]
    assert [each["text"] for each in letters] == ["The key is under the pot", "Found it"]
    assert_continues_the_feed(published)


def test_the_bundle_is_read(machine: Machine) -> None:
    _, messages, (blob,), _ = machine.outputs(
        "newcomer",
        ["bundle", "read", "bundle"],
        ["log", "--author", IDS["anna"], "--limit", "500"],
        ["blob", "has", IDS["blob"]],
        CHECK,
    )
    assert len(messages) == IDS["clock"][IDS["anna"]]
    assert blob["isHere"]
