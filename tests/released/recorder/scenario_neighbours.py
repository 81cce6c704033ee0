"""Adds loans, profiles, maintainers, outboxes and a host's journal."""

import html
import re
from typing import Any

import hosted_phone
import outbox_items
import scenario_host as earlier
from hosted_phone import Phone
from releases import mark_as_original, segment_of
from replay import Peer, until
from scenario_apps import PICTURE

from lichen.features.hosting.journal.file import JournalFile
from lichen.node.runtime.home import Home, load_identity
from lichen.node.runtime.keyring import Keyring


class Scenario(earlier.Scenario):
    KEPT = (*earlier.Scenario.KEPT, "move-stick")

    def write(self) -> None:
        super().write()
        self.move_host()

    def git(self) -> None:
        super().git()
        self.maintainers()

    def circles_of_circles(self) -> None:
        super().circles_of_circles()
        self.found_private("yard", self.anna, self.ben, self.cleo)
        self.profiles()
        self.loans()
        self.second_thoughts()
        self.replacement()

    def maintainers(self) -> None:
        """A commit needs two of three maintainers. Only Ben has pushed the last one."""
        anna = self.anna
        ben = self.ben
        cleo = self.cleo
        git = self.machine.git
        self.do(anna, "git.create", "almanac", name="almanac")
        self.do(anna, "git.who", repo="$almanac", add=[ben.id, cleo.id], threshold=2)
        git("anna", ".", "init", "-qb", "main", "almanac")
        for month, pushers in {"march": [anna, ben], "april": [ben, cleo], "may": [ben]}.items():
            (self.machine.folder / "almanac" / month).write_text(f"Sow in {month}\n")
            git(pushers[0].home, "almanac", "add", ".")
            git(pushers[0].home, "almanac", "commit", "-qm", f"Add {month}")
            self.ids[f"{month}_sha"] = git("anna", "almanac", "rev-parse", "HEAD")
            for peer in pushers:
                self.do(peer, "git.sync", repo="$almanac")
                git(peer.home, "almanac", "push", "-q", f"ssb://{self.ids['almanac']}", "main")
                self.settle()
                self.do(anna, "git.sync", repo="$almanac")

    def found_private(self, name: str, steward: Peer, *members: Peer) -> None:
        people = [member.id for member in members]
        self.do(steward, "circles.create", name, name=name.title(), private=True, people=people)
        for peer in members:
            self.do(peer, "groups.acceptCircle", circle=name.title())
        until(lambda: steward.call("circles.get", self.ids[name])["memberCount"] > len(members))
        self.settle()
        group = steward.call("circles.get", self.ids[name])["group"]
        (row,) = (listed for listed in steward.call("groups.list") if listed["id"] == group)
        self.ids[f"{name}_group"] = group
        self.ids[f"{name}_root"] = row["root"]

    def profiles(self) -> None:
        do = self.do
        do(self.anna, "circles.setProfile", circle="$yard", place="12", text="Bees", image="$blob")
        do(self.ben, "circles.setProfile", circle="$yard", place="4", text="I bake")
        do(self.ben, "circles.setProfile", circle="$yard", place="3a")

    def loans(self) -> None:
        """Ben has Anna's drill, Cleo asks for her saw, and Anna has returned Ben's tent."""
        anna = self.anna
        ben = self.ben
        do = self.do
        lend = {"side": "have", "way": "lend", "circle": "$yard"}
        things = {"drill": (anna, ben), "saw": (anna, self.cleo), "tent": (ben, anna)}
        for thing, (lender, borrower) in things.items():
            do(lender, "market.add", thing, title=thing.title(), **lend)
            do(borrower, "market.accept", f"{thing}_loan", offer=f"${thing}")
        do(anna, "market.step", id="$drill_loan", act="agree")
        do(ben, "market.step", id="$tent_loan", act="agree")
        do(ben, "market.step", id="$tent_loan", act="finish")
        do(self.cleo, "market.add", side="need", title="A pump", circle="$yard")

    def second_thoughts(self) -> None:
        """Anna hides a message, cancels a gathering, changes a sign-up and quietens the chat."""
        anna = self.anna
        do = self.do
        yard = {"circle": "$yard", "zone": "UTC"}
        do(self.ben, "groups.write", "mention", group="$yard_group", text="Thanks, @Anna")
        do(self.cleo, "groups.write", "hidden", group="$yard_group", text="A rude remark")
        do(anna, "circles.hide", circle="$yard", message="$hidden")
        do(anna, "gatherings.create", "cancelled", title="Grill", start="2026-06-13T17:00", **yard)
        do(anna, "gatherings.cancel", id="$cancelled", reason="Rain")
        slots = ["Gate: 1", "Cake: 1"]
        do(anna, "polls.ask", "old_jobs", kind="sign-up", title="Jobs", options=slots, **yard)
        do(self.ben, "polls.answer", id="$old_jobs", choices=["Cake"])
        do(anna, "polls.change", "jobs", id="$old_jobs", addDates=["Bar: 2"])
        do(anna, "activity.notifyChat", group="$yard_group", level="mentions")

    def replacement(self) -> None:
        """In Ben's Shed, Anna is the deputy, and has taken the place of Cleo, who had voted."""
        ben = self.ben
        do = self.do
        self.found_private("shed", ben, self.anna, self.cleo)
        do(ben, "polls.ask", "shed_poll", kind="proposal", title="A new lock", circle="$shed")
        do(self.cleo, "polls.answer", id="$shed_poll", choices=["agree"])
        do(ben, "circles.replace", circle="$shed", person="$anna", old="$cleo")
        do(ben, "circles.nameDeputy", circle="$shed", deputy="$anna")

    def this_machine(self) -> None:
        super().this_machine()
        self.send_item("anna", self.anna.http, f"/groups/{segment_of(self.ids['yard_root'])}")
        self.settle()

    def send_item(
        self, name: str, browser: outbox_items.Browser, path: str, photo: bytes = b""
    ) -> dict[str, Any]:
        """Send a message from an outbox, and save what the browser needs to repeat it."""
        item = {"id": name, "path": path, "text": f"The item {name}"}
        headers = outbox_items.send(browser, item, photo).headers
        assert headers["outbox-result"] == "done", headers
        item["epoch"] = headers["outbox-epoch"]
        item["browser_key"] = outbox_items.browser_key(browser, path)
        self.ids.setdefault("items", {})[name] = item
        return item

    def send_photo(self, name: str, hana: Peer, phones: dict[str, Phone]) -> None:
        """Ida sends a photo to the street, and Jon looks at it."""
        chat = self.ids["street_chat"]
        item = self.send_item(name, phones["ida"], chat, PICTURE)
        phones["jon"].wait_for(chat, item["text"])
        links = re.findall(r'href="(/blob/[^"]+)"', phones["jon"].open(chat).text)
        item["photo_path"] = html.unescape(links[-1])
        item["photo"] = phones["ida"].open(item["photo_path"]).raise_for_status().content.hex()
        until(lambda: phones["jon"].open(item["photo_path"]).content.hex() == item["photo"])
        hana.wait_for_views()

    def back_up_host(self, hana: Peer, phones: dict[str, Phone]) -> None:
        """After the backup, Hana, Jon and Ida each write a message that only the journal has."""
        ids = self.ids
        self.send_photo("ida-backup", hana, phones)
        super().back_up_host(hana, phones)
        ids["backup_clock"] = ids["street_clock"]
        keyring = Keyring(load_identity(Home(self.machine.folder / "hana")), b"")
        (path,) = until(lambda: [*self.machine.folder.glob("hana-stick/*/journal-*")])

        hana.sign_in()
        self.send_item("hana-journal", hana.http, ids["street_chat"])
        letter = self.send_item("jon-journal", phones["jon"], f"/private/{segment_of(ids['ida'])}")
        phones["ida"].wait_for(f"/private/{segment_of(ids['jon'])}", letter["text"])
        self.send_photo("ida-journal", hana, phones)
        ids["street_clock"] = hana.call("getVectorClock")

        def is_saved() -> bool:
            entries = [entry for entry, _ in JournalFile(path, keyring).read() if entry]
            ends = {feed: last for entry in entries for feed, last in entry.all_ends().items()}
            return ends == ids["street_clock"] and any(entry.pictures for entry in entries)

        until(is_saved)

    def move_host(self) -> None:
        """Save the disk with which a copy of Hana's folder moves to another computer."""
        self.copy("hana", "hana-moved")
        for origin in self.machine.folder.glob("hana-moved/**/origin"):
            mark_as_original(origin.parent)
        (self.machine.folder / "move-stick").mkdir()
        hosted_phone.start_host(self.machine, "hana-moved")
        self.machine.outputs("hana-moved", ["host", "move", "move-stick", "--yes"])
