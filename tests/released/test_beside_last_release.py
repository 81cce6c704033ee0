"""Circles and repositories in which some members still run the last release.

Such a member may have to wait or update, but must never count wrongly without knowing. Mal runs the
release in every test. The clocks begin on Monday, 1 June 2026.
"""

from collections.abc import Iterator
from pathlib import Path

import hosted_phone
import pytest
from launcher import SITE_PORT
from releases import segment_of
from replay import Machine, until

from street import Neighbour, Street, sync

pytestmark = pytest.mark.slow


FRIDAY, SATURDAY, SUNDAY = (f"2026-06-{day} 10:00" for day in (19, 20, 21))


@pytest.fixture(scope="module")
def street(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Street]:
    """Return Ana, Ben and Mal. Each test founds a circle of its own."""
    with Machine(tmp_path_factory.mktemp("street")) as machine:
        machine.environment["LICHEN_GIT_WAIT"] = "120"
        street = Street(machine)
        street.add("ana")
        street.add("ben")
        street.add("mal", is_released=True)
        yield street


def totals(peer: Neighbour, poll: str) -> list[int]:
    return [option["total"] for option in peer.call("polls.get", id=poll)["options"]]


def result(peer: Neighbour, poll: str) -> tuple[str, str | None, list[int]]:
    details = peer.call("polls.get", id=poll)
    return details["state"], details["verdict"] and details["verdict"]["name"], totals(peer, poll)


def balances(peer: Neighbour, circle: str) -> dict[str, float]:
    (euros,) = peer.call("market.expenses.settle", circle=circle)["currencies"]
    return {person: float(amount) for person, amount in euros["balances"].items()}


def events(peer: Neighbour, circle: str) -> list[str]:
    return [entry["event"] for entry in peer.call("circles.minutes", circle=circle)]


def test_answers_outlast_changes_by_either_version(street: Street) -> None:
    ana, ben, mal = street.peers
    circle = street.found_circle("Polls", ana, ben, mal)
    for asker, other in (ana, mal), (mal, ana):
        question = {"circle": circle, "title": "When?", "options": [FRIDAY, SATURDAY]}
        first = asker.call("polls.ask", kind="date", **question)["id"]
        question = {"circle": circle, "title": "Jbos", "options": ["Gate = 1", "Caek = 2"]}
        old_list = asker.call("polls.ask", kind="sign-up", **question)["id"]
        street.sync()
        other.call("polls.answer", id=first, choices=[FRIDAY, SATURDAY])
        other.call("polls.answer", id=old_list, choices=["Gate"])
        ben.call("polls.answer", id=old_list, choices=["Caek"])
        street.sync()

        date = asker.call("polls.change", id=first, addDates=[SUNDAY], dropDates=[FRIDAY])["id"]
        asker.call("polls.change", id=old_list, title="Jobs", renameSlots={"Caek": "Cake"})
        jobs = asker.call("polls.change", id=old_list, addDates=["Bar = 1"])["id"]
        street.sync()
        ben.call("polls.answer", id=date, choices=[SATURDAY, SUNDAY])
        asker.call("polls.answer", id=jobs, choices=["Bar"])
        street.sync()
        asker.call("polls.close", id=date, anyway=True)
        street.sync()
        for peer in street.peers:
            assert result(peer, date) == ("checked", "chosen", [2, 1])
            seen = peer.call("polls.get", id=jobs)
            assert (seen["title"], seen["body"]) == ("Jobs", "")
            slots = [(option["label"], option["total"]) for option in seen["options"]]
            assert slots == [("Gate", 1), ("Cake", 1), ("Bar", 1)]


def test_either_version_removes_the_other_and_changes_the_key(street: Street) -> None:
    ana, ben, mal = street.peers
    for steward, member, removed in (ana, mal, ben), (mal, ana, ben), (ana, ben, mal):
        circle = street.found_circle(f"Without {removed}, by {steward}", steward, member, removed)
        group = steward.call("circles.get", circle)["group"]
        steward.call("circles.removeForGood", circle=circle, people=[removed.id])
        for peer in steward, member:
            until(lambda peer=peer, circle=circle: "key" in events(peer, circle))
            assert {*peer.call("circles.get", circle)["members"]} == {steward.id, member.id}
        for writer, reader in (steward, member), (member, steward):
            key = writer.publish({"type": "post", "text": "Under the new key", "recps": [group]})
            street.sync()
            # The keys of a group come from an index, which may be behind the log.
            content = until(lambda reader=reader, key=key: reader.content(key))
            assert content["text"] == "Under the new key"
            assert not removed.content(key)


def test_both_versions_count_bills_and_objections(street: Street) -> None:
    ana, ben, mal = street.peers
    circle = street.found_circle("Trip", ana, ben, mal)

    def all_count(*amounts: int) -> None:
        street.sync()
        expected = dict(zip((ana.id, ben.id, mal.id), amounts, strict=True))
        for peer in street.peers:
            assert balances(peer, circle) == expected, peer

    dinner = ana.call("market.expenses.create", circle=circle, amount="90 EUR", note="Dinner")
    taxi = mal.call("market.expenses.create", circle=circle, amount="15 EUR", note="Taxi")
    all_count(55, -35, -20)
    mal.call("market.expenses.dispute", bill=dinner["key"], note="I was ill")
    ben.call("market.expenses.dispute", bill=taxi["key"], note="I walked")
    all_count(25, -30, 5)
    ana.call("market.expenses.edit", bill=dinner["key"], amount="120 EUR")
    ben.call("market.expenses.pay", circle=circle, payee=ana.id, amount="15 EUR")
    all_count(20, -25, 5)
    mal.call("market.expenses.dispute", bill=dinner["key"], takeBack=True)
    all_count(60, -25, -35)


def test_a_team_changes_and_both_versions_have_the_same_branch(street: Street) -> None:
    ana, ben, mal = street.peers
    street.found_circle("Mill", ana, ben, mal)
    url = ana.call("git.create", name="notes", circle="Mill")["url"]
    ana.call("git.who", repo=url, add=[ben.id, mal.id])

    def pull(who: Neighbour) -> list[str]:
        """Return the titles of the commits on main, oldest first."""
        who.git(f"{who}-work", "pull", "-q", "--ff-only", url, "main")
        return who.git(f"{who}-work", "log", "--reverse", "--format=%s").split()

    def commit(who: Neighbour, title: str, ref: str = "main") -> None:
        who.git(f"{who}-work", "commit", "-q", "--allow-empty", "-m", title)
        who.git(f"{who}-work", "push", "-q", url, f"HEAD:{ref}")
        street.sync()

    for peer in street.peers:
        peer.git(".", "init", "-q", "-b", "main", f"{peer}-work")
    commit(ana, "first")
    pull(ben)
    commit(ben, "second")
    ana.call("git.who", repo=url, remove=[ben.id], fromNow=True)
    street.sync()
    assert pull(mal) == ["first", "second"]
    commit(mal, "third")
    ana.call("git.handOver", repo=url, to=mal.id)
    street.sync()
    mal.call("git.who", repo=url, add=[ben.id])
    street.sync()
    pull(ben)
    commit(ben, "fourth")
    for peer in ana, mal:
        assert pull(peer) == ["first", "second", "third", "fourth"]
        team = peer.call("git.who", repo=url)
        assert (team["owner"], {*team["counted"]}) == (mal.id, {ana.id, ben.id, mal.id})


def test_a_member_and_a_host_with_a_phone_update_in_place(tmp_path: Path) -> None:
    with Machine(tmp_path) as machine:
        hosted_phone.reserve_site_port(machine)
        street = Street(machine)
        host = street.add("host", is_released=True, has_web=True)
        mal = street.add("mal", is_released=True)
        host.call("social.setProfile", name="Hana")
        circle = street.found_circle("Lane", host, mal)
        address = {"domain": hosted_phone.DOMAIN, "isProxied": True, "port": SITE_PORT}
        host.call("lichen.startHosting", address=address)
        hosted_phone.wait_for_site(host)
        phone = hosted_phone.Phone(machine)
        phone.ask_to_join(host.call("poster.make", circle)["host_link"], "Pia")
        pia = hosted_phone.request_of(host, circle, "Pia")["feed"]
        host.call("poster.admit", circle, [pia], shareHistory=True)
        (group,) = host.call("groups.list")
        chat_path = f"/groups/{segment_of(group['root'])}"

        def talk(question: str, answer: str) -> None:
            mal.call("groups.write", group=group["id"], text=question)
            phone.wait_for(chat_path, question)
            phone.read(chat_path, {"text": answer})
            until(lambda: answer in str(mal.call("groups.threads", group=group["id"])))

        talk("First question", "First answer")
        until(lambda: pia in mal.call("circles.get", circle)["members"])
        mal.call("market.expenses.create", circle=circle, amount="90 EUR", note="Paint")
        poll = mal.call("polls.ask", circle=circle, kind="proposal", title="A bench")["id"]
        mal.call("polls.answer", id=poll, choices=["agree"])
        sync(host, mal)

        street.update(host)
        hosted_phone.wait_for_site(host)
        phone.wait_for(chat_path, "First answer")
        talk("Second question", "Second answer")
        host.call("polls.answer", id=poll, choices=["agree"])
        sync(host, mal)

        street.update(mal)
        talk("Third question", "Third answer")
        host.call("polls.close", id=poll, anyway=True)
        sync(host, mal)
        for peer in host, mal:
            assert result(peer, poll) == ("checked", "passed", [2, 0, 0, 0])
            assert balances(peer, circle) == {mal.id: 60, host.id: -30, pia: -30}
            peer.close()
            machine.outputs(repr(peer), ["fsck", "--full"])
