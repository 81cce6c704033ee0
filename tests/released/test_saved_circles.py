"""Circles in which peers of 0.2.0 to 0.5.0 have signed messages; see ``harness/saved_feeds.py``."""

from collections.abc import Iterator
from pathlib import Path

import pytest
from saved_feeds import Reader, reading

pytestmark = pytest.mark.slow


SATURDAY_MS = 1_781_949_600_000
"""20 June 2026, 10:00 UTC."""


def result(reader: Reader, poll: str) -> tuple[str, str | None, list[int]]:
    details = reader.call("polls.get", id=poll)
    totals = [option["total"] for option in details["options"]]
    return details["state"], details["verdict"] and details["verdict"]["name"], totals


def members(reader: Reader, circle: str) -> set[str]:
    return {*reader.call("circles.get", circle=circle)["members"]}


def chat(reader: Reader, circle: str) -> dict[str, list[str]]:
    """Return the texts of a circle's threads, by their first message."""
    group = reader.peer.call("circles.get", reader.ids[circle])["group"]
    threads = reader.call("groups.threads", group=group)
    return {thread["root"]: [post["text"] for post in thread["messages"]] for thread in threads}


def events(reader: Reader, circle: str) -> list[str]:
    return [entry["event"] for entry in reader.call("circles.minutes", circle=circle)]


@pytest.fixture(scope="module")
def ben(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Reader]:
    """Return a member of several circles, in which Mal and Dee ran 0.2.0."""
    with reading("circles-0.2.0", "ben", tmp_path_factory.mktemp("feeds")) as ben:
        ben.receive()
        yield ben


@pytest.mark.parametrize(
    ("poll", "expected"),
    [
        ("corrected", ("checked", "passed", [2, 0, 0, 0])),
        ("extended", ("checked", "chosen", [0, 1])),
        ("changed_dates", ("checked", "chosen", [2, 1])),
        ("old_answer", ("checked", "chosen", [0, 0, 1])),  # Mal answered the replaced question
        ("with_end", ("checked", "chosen", [1, 0])),
        ("rota", ("open", None, [1, 1])),
        ("long_rota", ("open", None, [1, 1, 0, 0, 0, 0])),
        ("closed_apart", ("checked", "chosen", [0, 1])),  # by Dee, who had missed Mal's removal
        ("across_keys", ("checked", "passed", [2, 0, 0, 0])),
        ("decided", ("checked", "rejected", [0, 1, 0, 0])),
        ("asked_again", ("checked", "passed", [1, 0, 0, 0])),
    ],
)
def test_answers_and_closes_of_0_2_0_count(ben: Reader, poll: str, expected: object) -> None:
    assert result(ben, poll) == expected


def test_a_correction_a_withdrawal_a_notice_and_a_gathering(ben: Reader) -> None:
    corrected = ben.call("polls.get", id="corrected")
    assert (corrected["title"], corrected["correction"]["title"]) == ("Buy a bnech", "Buy a bench")
    assert ben.call("polls.get", id="withdrawn")["isWithdrawn"]
    lane = ben.call("circles.get", circle="lane")
    assert (lane["name"], lane["pin"]["text"]) == ("Mill Road", "Bins go out on Monday")
    assert {*lane["members"]} == {"ana", "ben", "cy", "mal"}
    gathering = ben.call("gatherings.get", id="gathering")
    assert (gathering["startMs"], gathering["attendees"]) == (SATURDAY_MS, ["ana"])
    assert {*gathering["saidYes"]} == {"ben", "cy"}


def test_a_removed_member_of_0_2_0_is_heard_only_until_the_removal(ben: Reader) -> None:
    assert members(ben, "rekeyed") == {"ana", "ben", "cy", "dee"}
    assert events(ben, "rekeyed").count("key") == 1
    posts = {"before_removal", "first_key", "ana_second_key", "ben_second_key", "dee_second_key"}
    assert chat(ben, "rekeyed").keys() == {"rekeyed", "closed_apart", "across_keys", *posts}


def test_a_member_of_0_2_0_has_followed_a_deputy(ben: Reader) -> None:
    assert members(ben, "continued") == {"ana", "ben", "cy", "mal"}
    for circle in "old", "continued":
        assert ben.call("circles.get", circle=circle)["steward"] == "ana"


def test_a_change_of_key_waits_for_a_member_of_0_2_0(tmp_path: Path) -> None:
    with reading("circles-0.2.0", "ben", tmp_path) as ben:
        ben.receive(before="dee_updates")
        notes = ben.call("circles.get", circle="rekeyed")["notes"]
        people = {note["code"]: note["people"] for note in notes}
        assert people == {"still-reads": ["mal"], "awaited": ["dee"]}


def test_a_fallback_for_0_3_0_is_no_correction(tmp_path: Path) -> None:
    with reading("sign-up-0.3.0", "ana", tmp_path) as ana:
        ana.receive(before="mal_updates")
        fallback = ana.peer.client.get(ana.ids["fallback"], private=True).content
        assert fallback["body"].startswith("Already taken: Gate (1/1); Cake (1/1).")
        jobs = ana.call("polls.get", id="jobs")
        assert (jobs["title"], jobs["body"]) == ("Jobs", "")
        # Mal has taken Cake in the first list, and Bar in the second, which began empty for him.
        assert result(ana, "jobs") == ("open", None, [1, 1, 1])
        ana.receive()  # after his update, he gives up Cake
        assert result(ana, "jobs") == ("open", None, [1, 0, 1])

        party = ana.call("gatherings.get", id="party")
        assert (party["title"], bool(party["cancelled"])) == ("Party", True)
        assert [offer["id"] for offer in ana.call("market.nearby", circle="lane")] == ["ladder"]


def test_an_answer_of_0_4_0_stays_with_a_renamed_slot(tmp_path: Path) -> None:
    with reading("slot-names-0.4.0", "mal", tmp_path) as mal:
        mal.receive()
        shifts = mal.call("polls.get", id="shifts")
        slots = [(slot["label"].partition(",")[0], slot["total"]) for slot in shifts["options"]]
        assert slots == [("Tea", 0), ("Bar", 2), ("Grill", 0)]
        assert shifts["body"] == ""


def test_a_steward_of_0_4_0_has_admitted_a_request_at_a_site(tmp_path: Path) -> None:
    with reading("poster-0.4.0", "steward", tmp_path) as steward:
        steward.receive(before="admission")
        (request,) = steward.peer.call("poster.requests", steward.ids["lane"])
        assert (request["feed"], request["name"]) == (steward.ids["laptop"], "Eve")
        steward.receive()
        assert steward.peer.call("poster.requests", steward.ids["lane"]) == []
        assert members(steward, "lane") == {"steward", "host", "laptop"}
        threads = chat(steward, "lane")
        assert threads["eves_post"] == threads["stewards_post"] == ["Hello"]


def test_a_host_of_0_4_0_has_named_a_deputy(tmp_path: Path) -> None:
    with reading("host-0.4.0", "standby", tmp_path) as standby:
        standby.receive()
        lane = standby.call("circles.get", circle="lane")
        assert (lane["steward"], lane["deputy"]) == ("host", "standby")
        poster = standby.peer.call("poster.show", standby.ids["lane"])
        assert poster["host_link"].startswith("https://mill.localhost:29735/join/xs7cdlurg7cm")


def test_a_host_of_0_5_0_has_admitted_a_phone(tmp_path: Path) -> None:
    with reading("host-0.5.0", "laptop", tmp_path) as laptop:
        laptop.receive()
        assert members(laptop, "lane") == {"host", "laptop", "pia"}
        people = laptop.call("circles.people", circle="lane")
        names = {person["feed"]: person["name"] for person in people}
        assert (names["host"], names["pia"]) == ("Hana", "Pia")
        assert chat(laptop, "lane")["question"] == ["From the laptop", "From the phone"]


def test_a_member_of_0_4_0_has_written_under_a_new_key(tmp_path: Path) -> None:
    with reading("stolen-key-0.4.0", "steward", tmp_path) as steward:
        steward.receive()
        for circle in "usual", "stolen":
            assert members(steward, circle) == {"steward", "reader"}
            assert events(steward, circle)[-2:] == ["excluded", "key"]
            assert chat(steward, circle)[f"{circle}_post"] == ["After the removal"]


def test_an_edit_that_was_written_in_two_formats_counts_once(tmp_path: Path) -> None:
    with reading("edits-0.2.0", "mal", tmp_path) as mal:
        mal.receive()
        for post in "edited_twice", "edited_once":
            revisions = mal.call("social.history", id=post)
            assert [revision["text"] for revision in revisions] == ["at 9", "at 7"]
        letters = mal.peer.call("private.messages", {"people": [mal.ids["ana"]]})
        assert [letter["deleted"] for letter in letters] == [True]
