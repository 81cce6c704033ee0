"""Adds expenses, a browser's outbox, a republication, servers' backups and the local network."""

import json
import re
from functools import partial
from pathlib import Path

import scenario_teams as earlier
from offline_browser import fill_outbox
from replay import LOOPBACK, Peer


class Scenario(earlier.Scenario):
    KEPT = (*earlier.Scenario.KEPT, "room-backup", "pub-backup", "laptop", "steward", "guest")

    def write(self) -> None:
        super().write()
        self.laptop()
        self.open_invitation()

    def git(self) -> None:
        super().git()
        self.republished_repository()

    def circles_of_circles(self) -> None:
        super().circles_of_circles()
        self.found_private("trip", self.anna, self.ben, self.cleo)
        self.expenses()

    def expenses(self) -> None:
        """``test_saved_expenses.py`` works out the balances."""
        anna = self.anna
        ben = self.ben
        cleo = self.cleo
        do = self.do

        def enter(author: Peer, method: str, name: str, **bill: object) -> None:
            answer = do(author, f"market.expenses.{method}", circle="$trip", **bill)
            self.ids[name] = answer["key"]

        weights = {anna.id: 1, ben.id: 2, cleo.id: 3}
        enter(anna, "create", "cabin", amount="120 EUR", note="Cabin", weights=weights)
        enter(ben, "create", "food", amount="54 EUR", note="Food")
        do(ben, "market.expenses.edit", bill="$food", amount="45 EUR")
        amounts = {anna.id: "10", ben.id: "12.50", cleo.id: "7.50"}
        enter(ben, "create", "boat", amount="30 EUR", note="Boat", payer="$cleo", amounts=amounts)
        do(ben, "market.expenses.dispute", bill="$boat", note="I stayed ashore")
        enter(anna, "create", "toll", amount="100 CHF", note="Toll")
        do(cleo, "market.expenses.dispute", bill="$toll")
        do(cleo, "market.expenses.dispute", bill="$toll", takeBack=True)
        enter(cleo, "create", "mistake", amount="18 EUR", note="Mistake")
        do(cleo, "market.expenses.remove", bill="$mistake")
        enter(cleo, "pay", "repaid", payee="$anna", amount="25 EUR")
        enter(anna, "pay", "forgiven", payer="$ben", amount="4 EUR", forgive=True)

    def republished_repository(self) -> None:
        """Cleo pushes to "seeds" and leaves. Anna republishes that, and merges Ben's request.

        The request was for another base at first, and its merge closes an issue.
        """
        anna = self.anna
        ben = self.ben
        cleo = self.cleo
        do = self.do

        def push(author: Peer, name: str, *refs: str) -> None:
            git = partial(self.machine.git, author.home, "seeds")
            (self.machine.folder / "seeds" / name).write_text(f"Sow {name}\n")
            git("add", ".")
            git("commit", "-qm", f"Add {name}")
            self.ids[f"{name}_sha"] = git("rev-parse", "HEAD")
            do(author, "git.sync", repo="$seeds")
            git("push", "-q", f"ssb://{self.ids['seeds']}", *refs)
            self.settle()
            do(anna, "git.sync", repo="$seeds")

        do(anna, "git.create", "seeds", name="seeds")
        do(anna, "git.who", repo="$seeds", add=[ben.id, cleo.id])
        self.machine.git("anna", ".", "init", "-qb", "main", "seeds")
        push(anna, "kale", "main", "main:draft")
        push(cleo, "leek", "main", "main:cleo")
        do(anna, "git.who", repo="$seeds", remove=[cleo.id], fromNow=True)
        do(anna, "git.republish", repo="$seeds")
        push(ben, "dill", "main:herbs")
        do(anna, "git.issues.create", "seeds_issue", repo="$seeds", title="No herbs")
        request = {"title": "Herbs", "text": f"Fixes {self.ids['seeds_issue']}", "head": "herbs"}
        do(
            ben,
            "git.issues.create",
            "seeds_pull",
            repo="$seeds",
            pulls=True,
            base="draft",
            **request,
        )
        do(ben, "git.issues.edit", id="$seeds_pull", base="main")
        do(anna, "git.pulls.merge", id="$seeds_pull")

    def this_machine(self) -> None:
        self.ids["outbox"] = fill_outbox(self.anna, self.ids)
        self.settle()
        super().this_machine()

    def servers(self) -> None:
        """The pub gets two files and deletes one. Both servers are backed up while they run."""
        super().servers()
        machine = self.machine
        (machine.folder / "spam.txt").write_text("Buy now")
        with machine.server("pub", "pub", "start", *LOOPBACK):
            _, (spam,) = machine.outputs(
                "pub", ["blob", "add", "picture.png"], ["blob", "add", "spam.txt"]
            )
            self.ids["deleted_blob"] = spam["id"]
            machine.outputs(
                "pub",
                ["pub", "delete", spam["id"], "--yes"],
                ["backup", "pub-backup", "--with-secret"],
            )
        with machine.server("room", "room", "start", *LOOPBACK):
            machine.outputs("room", ["backup", "room-backup", "--with-secret"])

    def laptop(self) -> None:
        """The owner of the laptop puts off the notices of Home, and chooses ``circles``."""
        with self.machine.peer("laptop") as laptop:
            laptop.call("social.post", {"text": "Something to keep"})
            laptop.sign_in()
            (keys,) = re.findall(r'name="keys" value="([^"]+)"', laptop.http.get("/checklist").text)
            assert laptop.http.post("/checklist", data={"keys": keys}).is_redirect
        self.ids["put_off"] = keys.split()
        self.machine.outputs("laptop", ["config", "set", "lan", "circles"])

    def open_invitation(self) -> None:
        self.ids |= json.loads(self.machine.python(Path(__file__).with_name("open_invitation.py")))
