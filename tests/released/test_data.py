"""The release's data folder, backup and bundle open whole, and publishing goes on."""

from typing import Any

import pytest
from releases import Release
from replay import Machine, until

POST = ["post", "Years later"]
CHECK = ["fsck", "--full", "--blobs"]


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


def test_the_log_of_the_pub_is_intact(release: Release, machine: Machine) -> None:
    _, follows = machine.outputs("pub", CHECK, ["log", "--author", release.ids["pub"]])
    assert release.ids["ben"] in [follow["value"]["content"].get("contact") for follow in follows]


def test_the_backup_is_restored(release: Release, machine: Machine) -> None:
    _, _, (status,), (blob,), letters, _, (published,) = machine.outputs(
        "restored",
        ["restore", "backup"],
        CHECK,
        ["status"],
        ["blob", "has", release.ids["blob"]],
        ["private", release.ids["ben"]],
        ["allow-publishing", "this key publishes only here and I have its newest message"],
        POST,
    )
    assert (status["messages"], status["isGuarded"]) == (sum(release.ids["clock"].values()), True)
    assert blob["isHere"]
    assert [letter["text"] for letter in letters] == ["The key is under the pot", "Found it"]
    assert_continues_the_feed(release, published)


def test_the_bundle_is_read(release: Release, machine: Machine) -> None:
    _, messages, (blob,), _ = machine.outputs(
        "newcomer",
        ["bundle", "read", "bundle"],
        ["log", "--author", release.ids["anna"], "--limit", "500"],
        ["blob", "has", release.ids["blob"]],
        CHECK,
    )
    assert len(messages) == release.ids["clock"][release.ids["anna"]]
    assert blob["isHere"]
