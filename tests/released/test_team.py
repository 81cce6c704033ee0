"""A co-operative of four with a mirror and a bot keeps its code and its bills in its circle.

Mal runs the release. He may fall behind, but loses no commit and publishes nothing private.
"""

import json
import subprocess
import sys
from collections.abc import Sequence
from functools import partial
from pathlib import Path
from typing import Any

import pytest
from releases import Release, since
from replay import Machine, until

from lichen.apps.circles import api as circles
from street import Neighbour, Street, sync

BOT = Path(__file__).resolve().parents[2] / "examples" / "check_bot.py"
SCOPES = "read,read-private,call:git.issues.list,call:git.issues.read,call:git.issues.comment"
SECRET = "hush-hush"


class Team:
    """The members' peers, each with a clone in a folder of their name."""

    def __init__(self, machine: Machine) -> None:
        self.machine = machine
        self.street = Street(machine)
        self.circle = ""
        self.url = ""

    def git(self, who: Neighbour, *arguments: str) -> str:
        return self.machine.git(repr(who), f"{who}-work", *arguments)

    def lichen(self, who: Neighbour, *words: str) -> Any:
        answer = self.machine.command(repr(who), words, f"{who}-work")
        assert answer["exit"] == 0, answer
        return answer["output"][-1]

    def admit(self, steward: Neighbour, who: Neighbour) -> None:
        steward.client.call("circles.invite", {"circle": self.circle, "people": [who.id]})
        sync(steward, who)
        until(lambda: who.client.call("groups.invitations"))
        who.client.call("groups.acceptCircle", {"circle": "Mill"})
        until(lambda: who.call(circles.GetCircle(self.circle)).role == "member")
        self.street.sync()

    def clone(self, who: Neighbour) -> None:
        self.machine.git(repr(who), ".", "clone", "-q", self.url, f"{who}-work")

    def commit(
        self, who: Neighbour, title: str, *push: str, among: Sequence[Neighbour] = ()
    ) -> None:
        (self.machine.folder / f"{who}-work" / title).write_text(SECRET)
        self.git(who, "add", "-A")
        self.git(who, "commit", "-qm", title)
        self.git(who, "push", "-q", self.url, *(push or ["HEAD:main"]))
        sync(*(among or self.street.peers))

    def pull(self, who: Neighbour) -> list[str]:
        """Return the titles of the commits on a member's main, oldest first."""
        self.git(who, "fetch", "-q", self.url, "main")
        self.git(who, "reset", "-q", "--hard", "FETCH_HEAD")
        return self.git(who, "log", "--reverse", "--format=%s").split()

    def issue(self, who: Neighbour, key: str) -> Any:
        return next(iter(who.client.source("git.issues.read", {"id": key})))


def told(who: Neighbour) -> str:
    return json.dumps(who.client.call("activity.list", {}))


@pytest.mark.parametrize("release", since("a7f43747"), ids=str)
def test_a_team_changes_and_no_work_is_undone(release: Release, tmp_path: Path) -> None:
    with Machine(tmp_path) as machine:
        machine.environment["LICHEN_GIT_WAIT"] = "120"
        team = Team(machine)
        street = team.street
        ana = street.add("ana", has_web=True)
        ben = street.add("ben")
        mal = street.add("mal", release)
        mirror = street.add("mirror")
        team.circle = ana.call(circles.Create("Mill", private=True)).id
        for member in ben, mal:
            team.admit(ana, member)

        machine.git("ana", ".", "init", "-q", "-b", "main", "ana-work")
        repository = team.lichen(ana, "git", "create", SECRET, "--circle", "mill")
        team.url = repository["url"]
        assert {reader["id"] for reader in repository["readers"]} == {ana.id, ben.id, mal.id}
        team.lichen(ana, "git", "who", "--add", ben.id, "--add", mal.id)
        team.commit(ana, "first")
        until(lambda: "created a repository" in told(ben) and "you a maintainer" in told(ben))
        bug = team.lichen(ana, "git", "issue", "create", "-t", SECRET, "-m", "It fails.")["id"]
        for member in mal, ben:
            team.clone(member)
            team.commit(member, repr(member))
        team.lichen(ben, "git", "issue", "comment", bug, "-m", f"Found the {SECRET}.")
        team.lichen(ben, "git", "issue", "close", bug)
        street.sync()
        until(lambda: "closed this" in told(ana))
        chat = {"group": ana.call(circles.GetCircle(team.circle)).group}
        assert SECRET not in json.dumps([*ana.client.source("groups.threads", chat)])

        # Cleo joins, and reads all of it.
        cleo = street.add("cleo")
        team.admit(ana, cleo)
        team.clone(cleo)
        assert team.pull(cleo) == ["first", "mal", "ben"]
        assert (team.issue(cleo, bug)["state"], team.issue(cleo, bug)["comments"]) == ("closed", 1)

        # Ben leaves the team and then the circle. His work stays, also for the release.
        left = team.lichen(ana, "git", "who", "--from-now", "--remove", ben.id, "--add", cleo.id)
        assert "still reads this repository" in left["notes"][-1]
        street.sync()
        assert team.pull(mal) == team.pull(ana) == ["first", "mal", "ben"]
        assert team.issue(mal, bug)["state"] == team.issue(ana, bug)["state"] == "closed"
        ana.call(circles.RemoveForGood(team.circle, [ben.id]))
        reader = {"id": ben.id, "role": "removed"}
        until(lambda: reader in ana.client.call("git.who", {"repo": team.url})["readers"])
        street.sync()
        team.commit(ana, "later")
        assert team.pull(ben) == ["first", "mal", "ben"]
        assert "no longer in" in str(team.lichen(ben, "git", "who")["warnings"])
        assert not team.lichen(ana, "git", "who")["warnings"]
        until(lambda: team.pull(mal)[-1] == "later")
        team.commit(mal, "older")

        # Cleo becomes the owner, and names Ana's bot as the checker.
        team.lichen(ana, "git", "hand-over", cleo.id, "--yes")
        street.sync()
        until(lambda: "made you the owner" in told(cleo))
        assert team.lichen(cleo, "git", "who", "--add-checker", ana.id)["owner"] == cleo.id
        assert team.pull(cleo) == ["first", "mal", "ben", "later", "older"]
        team.commit(cleo, "broken", "HEAD:refs/for/main")
        pull = team.lichen(cleo, "git", "pr", "list")["id"]
        assert team.issue(cleo, pull)["checks"] == "waiting"
        token = team.lichen(ana, "token", "create", "bot", "--scope", SCOPES)["token"]

        def check() -> str:
            command = [sys.executable, BOT, ana.origin, SECRET, "test", "!", "-e", "broken"]
            subprocess.run(command, env=machine.environment | {"LICHEN_TOKEN": token}, check=True)
            street.sync()
            return team.issue(cleo, pull)["checks"]

        assert check() == "failed"
        until(lambda: "requested changes" in told(cleo))
        team.git(cleo, "rm", "-q", "broken")
        team.commit(cleo, "mended", "HEAD:refs/for/main")
        assert check() == "passed"
        assert team.lichen(cleo, "git", "pr", "merge", pull)["state"] == "merged"
        street.sync()
        history = ["first", "mal", "ben", "later", "older", "broken", "mended"]
        assert team.pull(ana) == team.pull(cleo) == team.pull(mal) == history

        # The mirror follows the members, so it has the files, which it cannot read.
        assert mirror.id in team.lichen(cleo, "git", "sync", "--replicas", "4")["holders"]
        assert machine.command("mirror", ["git", "clone", team.url])["exit"] == 6

        # Cleo pays for the dinner, and each of the others agrees to their share.
        bill = team.lichen(
            cleo, "market", "account", "split", "86 EUR", "Dinner", "--circle", "mill"
        )
        shares = {share["person"]: share["entry"] for share in bill["shares"]}
        account = {"id": bill["account"]}
        street.sync()
        ana.client.call("market.accounts.confirm", {"id": shares[ana.id], "limit": "1000"})
        mal.client.call("market.accounts.agree", {**account, "limit": "1000"})
        mal.client.call("market.accounts.confirm", {"id": shares[mal.id]})
        expected = {cleo.id: "57.32", ana.id: "-28.66", mal.id: "-28.66"}
        for member in ana, cleo, mal:
            statement = partial(member.client.call, "market.accounts.statement", account)
            until(lambda read=statement: read()["account"]["balances"] == expected)

        street.sync()
        public = [
            message["value"]["content"] for message in mirror.client.source("createLogStream", {})
        ]
        assert {content["type"] for content in public if isinstance(content, dict)} == {"contact"}


# Later releases fetch the hidden pack, so the conflict of this test does not arise with them.
@pytest.mark.parametrize("release", [Release("a7f43747")], ids=str)
def test_work_on_a_hidden_push_outlasts_a_removal_for_good(
    release: Release, tmp_path: Path
) -> None:
    with Machine(tmp_path) as machine:
        machine.environment["LICHEN_GIT_WAIT"] = "120"
        team = Team(machine)
        street = team.street
        ana, ben, cleo = map(street.add, ("ana", "ben", "cleo"))
        mal = street.add("mal", release)
        team.circle = ana.call(circles.Create("Mill", private=True)).id
        for member in ben, cleo, mal:
            team.admit(ana, member)
        team.url = ana.client.call("git.create", {"name": "notes", "circle": "Mill"})["url"]
        ana.client.call("git.who", {"repo": team.url, "add": [ben.id, cleo.id, mal.id]})
        machine.git("ana", ".", "init", "-q", "-b", "main", "ana-work")
        team.commit(ana, "first")
        for member in ben, cleo, mal:
            team.clone(member)

        with street.apart(ana, mal):
            for member in ben, cleo:
                team.pull(member)
                team.commit(member, repr(member), among=(ben, cleo))
            team.commit(ben, "side", "HEAD:refs/heads/side", among=(ben, cleo))
            team.git(cleo, "fetch", "-q")
            ana.call(circles.RemoveForGood(team.circle, [ben.id]))
        until(lambda: "refs/proposals" in str(team.lichen(cleo, "git", "who")["warnings"]))
        assert team.pull(ana) == team.pull(cleo) == ["first", "ben", "cleo"]

        # The release lacks the hidden pack, and its push must not take the two commits off main.
        until(lambda: team.pull(mal) == ["first"])
        team.commit(mal, "mal")
        until(lambda: team.lichen(ana, "git", "who", team.url)["conflicts"])
        (conflict,) = team.lichen(ana, "git", "who", team.url)["conflicts"]
        team.git(ana, "fetch", "-q", team.url, "main", conflict["ref"])
        team.git(
            ana, "merge", "-q", "--no-edit", conflict["chosen"]["sha"], conflict["other"]["sha"]
        )
        team.commit(ana, "merged")
        until(lambda: {"ben", "cleo", "mal", "merged"} <= {*team.pull(mal)})
