"""Adds a changed key, more kinds of circles, and a host with a poster."""

import base64
import re
from typing import Any

import hosted_phone
import scenario_circles as earlier
from hosted_phone import Phone
from releases import segment_of
from replay import Peer, until

from lichen.feed.boxes.later_keys import parse_keys


class Scenario(earlier.Scenario):
    KEPT = (*earlier.Scenario.KEPT, "hana", "hana-stick", "hana-words.txt")

    def write(self) -> None:
        super().write()
        self.host()

    def circles_of_circles(self) -> None:
        super().circles_of_circles()
        self.stewards()
        self.changed_questions()
        self.changed_key()

    def stewards(self) -> None:
        anna = self.anna
        ben = self.ben
        do = self.do
        do(anna, "circles.pin", circle="$lane", text="Bins go out on Monday")
        do(anna, "circles.nameDeputy", circle="$lane", deputy=ben.id)
        self.found("pond", ben, anna)
        do(ben, "circles.nameDeputy", circle="$pond", deputy=anna.id)
        do(ben, "circles.create", "cellar", name="Cellar", private=True, people=[anna.id])

    def changed_questions(self) -> None:
        anna = self.anna
        ben = self.ben
        do = self.do
        lane = {"circle": "$lane", "zone": "UTC"}
        shifts = ["2026-06-20 10:00-12:00: 1", "2026-06-21 10:00-12:00: 1"]
        do(anna, "polls.ask", "rota", kind="sign-up", title="Bar", options=shifts, weeks=2, **lane)
        do(anna, "polls.answer", id="$rota", choices=[0, 1, 2])
        do(anna, "polls.giveUp", id="$rota", choices=[2])
        do(anna, "polls.ask", "corrected", kind="proposal", title="A bnech", **lane)
        do(anna, "polls.change", id="$corrected", title="A bench", until="2026-06-25")
        do(anna, "polls.ask", "withdrawn", kind="proposal", title="A statue", **lane)
        do(anna, "polls.withdraw", id="$withdrawn")
        dates = ["2026-06-27 14:00-16:00", "2026-06-28"]
        do(anna, "polls.ask", "replaced", kind="date", title="A walk", options=dates, **lane)
        do(ben, "polls.answer", id="$replaced", choices=[0])
        do(anna, "polls.change", "walk", id="$replaced", addDates=["2026-06-29"], dropDates=[1])
        do(anna, "polls.close", id="$walk", anyway=True)
        do(anna, "gatherings.create", "walk_gathering", poll="$walk")

    def changed_key(self) -> None:
        """Anna removes Cleo from the Club for good. Cleo leaves a question behind."""
        anna = self.anna
        ben = self.ben
        cleo = self.cleo
        do = self.do
        do(anna, "circles.create", "club", name="Club", private=True, people=[ben.id, cleo.id])
        club = self.ids["club"]
        self.ids["club_group"] = anna.call("circles.get", club)["group"]
        for peer in (ben, cleo):
            do(peer, "groups.acceptCircle", circle="Club")
        until(lambda: anna.call("circles.get", club)["memberCount"] == 3)
        self.settle()
        do(cleo, "groups.write", "before_change", group="$club_group", text="Under the first key")
        dates = {"kind": "date", "options": ["2026-06-20", "2026-06-21"], "zone": "UTC"}
        do(cleo, "polls.ask", "left_behind", circle="$club", title="A match", **dates)
        do(ben, "polls.answer", id="$left_behind", choices=[0])
        do(anna, "circles.removeForGood", circle="$club", people=[cleo.id])
        until(lambda: "key" in [entry["event"] for entry in ben.call("circles.minutes", club)])
        self.settle()
        do(ben, "groups.write", "after_change", group="$club_group", text="Under the second key")
        assert not cleo.client.get(self.ids["after_change"], private=True).content
        self.ids["club_keys"] = envelope_keys(anna, self.ids["club_group"])

    def servers(self) -> None:
        super().servers()
        self.machine.outputs("room", ["room", "names", "--reserve", "cloud"])

    def host(self) -> None:
        """Hana hosts Ida, who has her words, and Jon. Kim waits, and Lou has moved out."""
        machine = self.machine
        ids = self.ids
        hosted_phone.reserve_site_port(machine)
        hana = self.start("hana")

        def run(line: str) -> Any:
            return machine.outputs("hana", line.format(**ids).split())[0][-1]

        run("name me Hana")
        ids["street"] = run("circle create Street --private")["id"]
        run(f"host start {hosted_phone.ADDRESS} --members 20 --space 50MB")
        run("poster create {street}")
        ids["poster_link"] = run("host agree {street}")["link"]
        group = hana.call("circles.get", ids["street"])["group"]
        (row,) = hana.call("groups.list")
        ids["street_chat"] = f"/groups/{segment_of(row['root'])}"
        hana.call("groups.write", {"group": group, "text": "Welcome to the street"})

        phones = {name: self.ask_host(hana, name) for name in ("ida", "jon", "kim", "lou")}
        run("poster admit {street} {ida} {jon} {lou} --share-history")
        until(lambda: hana.call("circles.get", ids["street"])["memberCount"] == 4)
        for name in ("ida", "jon", "lou"):
            phones[name].wait_for(ids["street_chat"], "Welcome to the street")
            phones[name].read(ids["street_chat"], {"text": f"Hello from {name.title()}"})
        phones["jon"].read(f"/private/{segment_of(ids['ida'])}", {"text": "I have your ladder"})
        phones["ida"].wait_for(f"/private/{segment_of(ids['jon'])}", "I have your ladder")
        ids["ida_words"] = save_words(phones["ida"])
        phones["lou"].read("/account/move-out", {"sure": ids["lou"]})
        until(lambda: hana.call("lichen.hostedMembers", {"member": "Lou"})[0]["state"] == "left")
        for name in ("ida", "jon"):
            for text in ("Hello from Ida", "Hello from Jon", "Hello from Lou"):
                phones[name].wait_for(ids["street_chat"], text)
        ids["cookies"] = {name: phone.cookie for name, phone in phones.items()}
        ids["sign_in_link"] = run("host sign-in Jon")["link"]
        ids["move_here_link"] = run("host invite Max")["link"]

        words = run("identity words --reveal")["words"]
        (machine.folder / "hana-words.txt").write_text(" ".join(words))
        (machine.folder / "hana-stick").mkdir()
        run("identity check --words hana-words.txt")
        self.back_up_host(hana, phones)
        run("identity backups off")
        assert hana.call("getVectorClock") == ids["street_clock"]
        self.stop(hana)

    def back_up_host(self, hana: Peer, _phones: dict[str, Phone]) -> None:
        self.ids["street_clock"] = hana.call("getVectorClock")
        self.machine.outputs("hana", ["identity", "backups", "set", "hana-stick"])

    def ask_host(self, host: Peer, name: str) -> Phone:
        phone = Phone(self.machine)
        phone.ask_to_join(self.ids["poster_link"], name.title())
        self.ids[name] = hosted_phone.request_of(host, self.ids["street"], name.title())["feed"]
        return phone


def envelope_keys(steward: Peer, group: str) -> dict[str, str]:
    """Return the first and the second key of a group, in hexadecimal."""
    contents = steward.published_after(0)
    additions = [content for content in contents if content.get("type") == "group/add-member"]
    (first,) = {addition["groupKey"] for addition in additions if addition["recps"][0] == group}
    (second,) = {key for content in contents for key in parse_keys(content) if key.group == group}
    return {"first": base64.b64decode(first).hex(), "second": second.recipient.key.hex()}


def save_words(phone: Phone) -> str:
    """Show a member's recovery words, and pass their check."""
    words = re.findall(r"<li><span>\d+\.</span> (\w+)</li>", phone.open("/account/words", {}).text)
    places = re.findall(r'name="word-(\d+)"', phone.open("/account/words/check").text)
    phone.read("/account/words/check", {f"word-{at}": words[int(at) - 1] for at in places})
    return " ".join(words)
