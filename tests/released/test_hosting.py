"""The members of a release's host keep their sessions, their poster and their backups.

Hana hosts Ida, who has saved her words, and Jon. Kim waits for admission, and Lou has moved out.
"""

from typing import Any

import hosted_phone
import pytest
from hosted_phone import Phone, start_host
from releases import Release, segment_of, since
from replay import Machine, Peer, until

pytestmark = [
    pytest.mark.slow,
    pytest.mark.parametrize("release", since("b76538dc"), ids=str, scope="module"),
]

WELCOME = "Welcome to the street"


@pytest.fixture(scope="module")
def host(shared_machine: Machine) -> Peer:
    return start_host(shared_machine, "hana")


@pytest.fixture
def phones(release: Release, host: Peer) -> dict[str, Phone]:
    """Return a browser for each cookie that the release has set."""
    return {name: Phone(host.machine, cookie) for name, cookie in release.ids["cookies"].items()}


def write_in_the_chat(release: Release, host: Peer, phone: Phone, feed: str) -> int:
    """Send a message from a phone, and return its sequence once the host has it."""
    chat = release.ids["street_chat"]
    phone.wait_for(chat, WELCOME)
    phone.read(chat, {"text": "After the update"})

    def find() -> list[Any]:
        messages = [
            host.client.get(message.key, private=True) for message in host.client.feed(feed)
        ]
        return [
            message for message in messages if message.content.get("text") == "After the update"
        ]

    (message,) = until(find)
    assert message.is_private
    return message.sequence


def admit(release: Release, host: Peer, name: str) -> str:
    """Admit somebody by the number of their request; return their feed."""
    street = release.ids["street"]
    request = hosted_phone.request_of(host, street, name)
    assert (request["note"], request["host"]) == ("Number 7", host.id)
    host.machine.outputs(host.home, ["poster", "admit", street, request["code"], "--share-history"])
    return request["feed"]


def test_the_host_has_its_terms_poster_and_members(release: Release, host: Peer) -> None:
    ids = release.ids
    status = host.call("lichen.hosting")
    assert (status["membersMax"], status["quotaBytes"]) == (20, 50_000_000)
    assert [poster["link"] for poster in status["posters"]] == [ids["poster_link"]]
    members = {member["feed"]: member for member in host.call("lichen.hostedMembers")}
    saved = [members[ids[name]] for name in ("ida", "jon", "kim", "lou")]
    assert [member["name"] for member in saved] == ["Ida", "Jon", "Kim", "Lou"]
    assert [member["hasWords"] for member in saved] == [True, False, False, False]


@pytest.mark.parametrize(("name", "other"), [("ida", "jon"), ("jon", "ida")])
def test_a_member_reads_and_writes_with_the_saved_cookie(
    release: Release, host: Peer, phones: dict[str, Phone], name: str, other: str
) -> None:
    ids = release.ids
    phones[name].wait_for(ids["street_chat"], "Hello from Lou")
    assert "I have your ladder" in phones[name].read(f"/private/{segment_of(ids[other])}")
    sequence = write_in_the_chat(release, host, phones[name], ids[name])
    assert sequence > ids["street_clock"][ids[name]]


def test_an_altered_cookie_is_refused(release: Release, host: Peer) -> None:
    phone = Phone(host.machine, release.ids["cookies"]["ida"] + "x")
    assert phone.open(release.ids["street_chat"]).status_code == 401


def test_the_saved_words_sign_in_another_phone(release: Release, host: Peer) -> None:
    phone = Phone(host.machine)
    phone.read("/sign-in", {"words": release.ids["ida_words"]})
    phone.wait_for(f"/private/{segment_of(release.ids['jon'])}", "I have your ladder")


def test_the_saved_sign_in_link_works_once(release: Release, host: Peer) -> None:
    phone = Phone(host.machine)
    link = release.ids["sign_in_link"]
    phone.read(link, {})
    phone.wait_for(f"/private/{segment_of(release.ids['ida'])}", "I have your ladder")
    assert Phone(host.machine).open(link).status_code == 404


def test_the_saved_link_to_move_here_asks_for_words(release: Release, host: Peer) -> None:
    assert 'name="words"' in Phone(host.machine).open(release.ids["move_here_link"] + "?words").text


def test_who_has_moved_out_gets_only_the_backup(release: Release, phones: dict[str, Phone]) -> None:
    assert phones["lou"].open(release.ids["street_chat"]).status_code == 401
    assert phones["lou"].open("/account/backup.zip").headers["content-type"] == "application/zip"


def test_who_has_waited_is_admitted(release: Release, host: Peer, phones: dict[str, Phone]) -> None:
    assert phones["kim"].open(release.ids["street_chat"]).status_code == 401
    assert admit(release, host, "Kim") == release.ids["kim"]
    write_in_the_chat(release, host, phones["kim"], release.ids["kim"])


def test_a_newcomer_joins_with_the_printed_poster(release: Release, host: Peer) -> None:
    phone = Phone(host.machine)
    link = release.ids["poster_link"]
    assert "Ask to join" in phone.read(link)
    page = phone.ask_to_join(link, "Nia")
    assert hosted_phone.request_of(host, release.ids["street"], "Nia")["code"] in page
    feed = admit(release, host, "Nia")
    write_in_the_chat(release, host, phone, feed)


def test_the_backup_brings_back_members_and_site(release: Release, machine: Machine) -> None:
    ids = release.ids
    machine.outputs("restored", ["restore", "hana-stick", "--words", "hana-words.txt"])
    host = start_host(machine, "restored")
    status = host.call("lichen.hosting")
    members = host.call("lichen.hostedMembers")
    assert host.call("getVectorClock") == ids["street_clock"]
    assert (status["membersMax"], status["quotaBytes"]) == (20, 50_000_000)
    assert [poster["link"] for poster in status["posters"]] == [ids["poster_link"]]
    assert [(member["feed"], member["state"], member["hasWords"]) for member in members] == [
        (ids["ida"], "unconfirmed", True),
        (ids["jon"], "unconfirmed", False),
        (ids["kim"], "asking", False),
        (ids["lou"], "left", False),
    ]
    phone = Phone(machine)
    assert "Ask to join" in phone.read(ids["poster_link"])

    phone.read("/sign-in", {"words": ids["ida_words"]})
    phone.wait_for(f"/private/{segment_of(ids['jon'])}", "I have your ladder")
    phone.wait_for("/publishing", "has to confirm first")
    host.call("lichen.liftGuard")
    machine.outputs("restored", ["host", "answer", "removals", "no"])
    phone.wait_for("/publishing", 'name="sure"')
    phone.read("/publishing", phone.hidden_fields("/publishing") | {"sure": "on"})
    sequence = write_in_the_chat(release, host, phone, ids["ida"])
    assert sequence > ids["street_clock"][ids["ida"]]
