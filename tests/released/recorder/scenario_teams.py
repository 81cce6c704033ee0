"""Adds bills, a circle's repository, kept pages and an adopted pub."""

from functools import partial

import kept_copy
import paired_phone
import scenario_neighbours as earlier
from hosted_phone import Phone
from replay import LOOPBACK, Peer, until


class Scenario(earlier.Scenario):
    KEPT = (*earlier.Scenario.KEPT, "old-pub")

    def write(self) -> None:
        super().write()
        self.old_pub()

    def circles_of_circles(self) -> None:
        super().circles_of_circles()
        self.found_private("workshop", self.anna, self.ben, self.cleo)
        self.bills()
        self.handed_over_repository()

    def bills(self) -> None:
        """Anna has paid for a dinner and Ben for timber. Anna owes 11.34 EUR, and has repaid 5.

        Cleo has confirmed her share of the timber, and has not answered about the dinner.
        Anna has not answered about Cleo's taxi.
        """
        anna = self.anna
        ben = self.ben
        cleo = self.cleo
        do = self.do
        self.split(anna, "dinner", "86 EUR")
        do(ben, "market.accounts.confirm", id="$ben_dinner", limit="1000")
        self.split(ben, "timber", "120 EUR")
        do(anna, "market.accounts.confirm", id="$anna_timber")
        do(cleo, "market.accounts.confirm", id="$cleo_timber", limit="1000")
        do(anna, "market.accounts.repay", "repayment", id="$workshop_account", amount="5")
        do(ben, "market.accounts.confirm", id="$repayment")
        self.split(cleo, "taxi", "15 EUR")

    def split(self, payer: Peer, name: str, amount: str) -> None:
        """Split a bill in the Workshop. Each share is saved as ``PERSON_NAME``."""
        bill = {"amount": amount, "note": name.title(), "id": f"{name}-1"}
        split = self.do(payer, "market.accounts.split", circle="$workshop", **bill)
        self.ids["workshop_account"] = split["account"]
        homes = {peer.id: peer.home for peer in self.peers}
        for share in split["shares"]:
            self.ids[f"{homes[share['person']]}_{name}"] = share["entry"]

    def handed_over_repository(self) -> None:
        """Ben founds "plans" in the Workshop, and hands it over to Anna. Cleo has left its team."""
        anna = self.anna
        ben = self.ben
        cleo = self.cleo
        do = self.do
        do(ben, "git.create", "plans", name="plans", circle="$workshop")
        do(ben, "git.who", repo="$plans", add=[cleo.id])
        self.machine.git("ben", ".", "init", "-qb", "main", "plans")
        self.push_plan(ben, "bench")
        self.push_plan(cleo, "shelf")
        do(ben, "git.who", repo="$plans", remove=[cleo.id], fromNow=True)
        do(anna, "git.sync", repo="$plans")
        do(ben, "git.handOver", repo="$plans", to="$anna")
        do(anna, "git.who", repo="$plans", addCheckers=[cleo.id])
        self.machine.git("anna", "plans", "tag", "v1")
        self.push_plan(anna, "stool", "v1")
        files = [str(self.machine.folder / "picture.png")]
        do(anna, "git.releases.create", repo="$plans", tag="v1", text="Two plans", files=files)

    def push_plan(self, author: Peer, name: str, *tags: str) -> None:
        """Commit a file and push it. The commit is saved as ``NAME_sha``."""
        git = partial(self.machine.git, author.home, "plans")
        (self.machine.folder / "plans" / name).write_text(f"How to build a {name}\n")
        git("add", ".")
        git("commit", "-qm", f"Add the {name}")
        self.ids[f"{name}_sha"] = git("rev-parse", "HEAD")
        self.do(author, "git.sync", repo="$plans")
        git("push", "-q", f"ssb://{self.ids['plans']}", "main", *tags)
        self.settle()

    def this_machine(self) -> None:
        super().this_machine()
        self.keep_pages("anna", partial(paired_phone.fetch, self.anna, self.ids["phone"]))

    def back_up_host(self, hana: Peer, phones: dict[str, Phone]) -> None:
        super().back_up_host(hana, phones)
        self.keep_pages("ida", partial(phones["ida"].request, "GET"))

    def keep_pages(self, name: str, fetch: kept_copy.Fetch) -> None:
        index = kept_copy.without_html(kept_copy.renew(fetch))
        self.ids.setdefault("kept", {})[name] = index

    def old_pub(self) -> None:
        """An identity that follows the station and blocks the listener becomes a pub.

        The pub adopts both from its feed. Its operator then bans Fay.
        """
        machine = self.machine
        ids = self.ids
        ((listener,),) = machine.outputs("listener", ["whoami"])
        ids["listener"] = listener["id"]
        machine.outputs(
            "old-pub",
            ["name", "me", "The old pub"],
            ["follow", ids["station"]],
            ["block", ids["listener"], "--yes"],
        )

        def own_messages() -> list[dict[str, object]]:
            return machine.outputs("old-pub", ["log", "--author", ids["old_pub"]])[0]

        start = ("pub", "start", *LOOPBACK, "--url", "http://127.0.0.1:8991", "--anyway")
        with machine.server("old-pub", *start) as pub:
            ids["old_pub"] = pub.started["id"]
            until(lambda: machine.outputs("old-pub", ["pub", "bans"])[0])
            machine.outputs("old-pub", ["pub", "ban", ids["fay"], "--comment", "Noise"])
            until(lambda: ids["fay"] in str(own_messages()))
        ids["old_pub_sequence"] = len(own_messages())
