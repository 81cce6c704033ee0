"""Five people use every app; Anna's folder is saved. Then two of them join a room and a pub."""

import base64
import shlex
from contextlib import ExitStack
from typing import Any

from replay import LOOPBACK, Machine, Peer, attempts

PEOPLE = ("anna", "ben", "cleo", "dan", "eve")
PICTURE = base64.b64decode(
    "iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mNkYPhfDwAChwGA60e6kgAAAABJRU5ErkJggg=="
)


def key_of(answer: Any) -> str:
    return str(answer["message"]["key"] if "message" in answer else answer["id"])


class Scenario:
    """``ids`` names what was made, for the questions."""

    KEPT = ("anna", "room", "pub", "backup", "bundle", "newcomer", "picture.png")

    def __init__(self, machine: Machine) -> None:
        self.machine = machine
        self.ids: dict[str, Any] = {}
        self.peers: list[Peer] = []
        self._running: dict[Peer, ExitStack] = {}
        self.anna, self.ben, self.cleo, self.dan, self.eve = map(self.start, PEOPLE)

    def write(self) -> None:
        """Write the files and folders of ``KEPT``."""
        (self.machine.folder / "picture.png").write_bytes(PICTURE)
        self.meet()
        self.use_apps()
        self.moderation_and_mirror()
        self.this_machine()
        self.ids["clock"] = self.anna.call("getVectorClock")
        self.stop(self.anna)
        self.servers()
        self.files()

    def start(self, home: str) -> Peer:
        stack = self.machine.enter_context(ExitStack())
        peer = stack.enter_context(self.machine.peer(home))
        self._running[peer] = stack
        self.ids[home] = peer.id
        self.peers.append(peer)
        return peer

    def stop(self, peer: Peer) -> None:
        """Stop a peer, and leave no address by which it would dial or be dialled."""
        self.peers.remove(peer)
        self._running.pop(peer).close()
        for other in self.peers:
            other.answer_call("conn.forget", peer.started["addresses"][0])
        for entry in self.machine.outputs(peer.home, ["addresses"])[0]:
            self.machine.outputs(peer.home, ["forget", entry["address"]])

    def do(self, peer: Peer, method: str, save: str = "", /, **options: Any) -> Any:
        """Call a method and let everybody receive the result. ``$name`` stands for an id."""
        filled = {
            name: self.ids[value[1:]] if str(value).startswith("$") else value
            for name, value in options.items()
        }
        answer = peer.call(method, filled)
        if save:
            self.ids[save] = key_of(answer)
        self.settle()
        return answer

    def run(self, peer: Peer, line: str) -> Any:
        (output,) = self.machine.outputs(peer.home, shlex.split(line.format(**self.ids)))
        self.settle()
        return output[0] if output else None

    def settle(self) -> None:
        friends = [self.anna, self.ben, self.cleo]
        newest = {peer: peer.call("getVectorClock").get(peer.id, 0) for peer in self.peers}
        for reader in friends:
            authors = self.peers if reader is self.anna else friends
            for _ in attempts():
                clock = reader.call("getVectorClock")
                if all(clock.get(author.id, 0) >= newest[author] for author in authors):
                    break
        for peer in friends:
            peer.wait_for_views()

    def meet(self) -> None:
        anna, ben, cleo, dan, eve = self.peers
        follows = {anna: (ben, cleo, dan), ben: (anna, cleo, eve), cleo: (anna, ben)}
        for peer in self.peers:
            peer.call("social.setProfile", {"name": peer.home.title(), "description": "Gardener"})
            for other in follows.get(peer, (anna,)):
                peer.client.follow(other.id)
        for peer in self.peers[1:]:  # Anna dials nobody, so that her folder has no address to dial
            peer.client.dial(anna.started["addresses"][0])
        self.settle()

    def use_apps(self) -> None:
        self.social()
        self.private()
        self.git()
        self.market()

    def social(self) -> None:
        anna, ben, cleo, dan, eve = self.peers
        do = self.do
        self.ids["blob"] = anna.client.add_blob(PICTURE)
        do(anna, "social.setProfile", image="$blob")
        attach = "--attach picture.png --describe Beans"
        self.ids["post"] = key_of(self.run(anna, f"post 'Beans, @Ben' --channel garden {attach}"))
        do(ben, "social.post", "reply", text="Fine beans, @Anna", root="$post")
        do(cleo, "social.post", text="Slugs!", root="$post", contentWarning="slugs")
        do(dan, "social.post", text="Buy beans from me", root="$post")
        do(eve, "social.post", text="A friend of a friend writes")
        do(ben, "social.post", "bens_post", text="Bread at noon #baking")
        do(cleo, "social.post", "cleos_post", text="A long debate")
        do(anna, "social.post", "edited", text="Frist draft")
        do(anna, "social.edit", id="$edited", text="First draft")
        do(anna, "social.post", "deleted", text="A mistake")
        do(anna, "social.delete", id="$deleted")
        do(anna, "social.post", "spare", text="Rain tomorrow")
        do(ben, "social.vote", id="$post", expression="🌱")
        do(anna, "social.vote", id="$bens_post")
        do(anna, "social.subscribe", channel="baking")
        do(cleo, "social.setName", id="$anna", name="Annie")
        do(anna, "social.setName", id="$post", name="Bean thread")
        do(anna, "social.setPrivateName", id="$cleo", name="Cleo next door")
        do(anna, "social.undoTime", seconds=0)
        do(anna, "bookmarks.set", id="$bens_post")
        do(anna, "tags.set", id="$bens_post", tag="recipes")
        do(ben, "tags.set", id="$post", tag="harvest")
        self.ids["tag"] = anna.call("tags.list", {"id": self.ids["bens_post"]})[0]["id"]
        do(anna, "activity.markRead", kind="follow")
        do(anna, "activity.setThread", id="$bens_post", state="followed")
        do(anna, "articles.publish", "article", title="Compost", text="# Heaps\n\nTurn them.")
        do(ben, "articles.publish", "bens_article", title="Rye", text="Knead.", summary="Dough")
        for _ in attempts():
            if anna.call("articles.get", {"id": self.ids["bens_article"]})["text"]:
                break
        when = {"start": "2026-06-20T18:00", "end": "2026-06-20T21:00", "zone": "Europe/Berlin"}
        do(anna, "gatherings.create", "gathering", title="Seed swap", location="Barn", **when)
        do(anna, "gatherings.edit", id="$gathering", description="Bring jars", image="$blob")
        do(ben, "gatherings.attend", id="$gathering")
        do(ben, "gatherings.create", "supper", title="Supper", start="2026-06-01T19:00", zone="UTC")
        do(anna, "gatherings.attend", id="$supper")
        do(cleo, "gatherings.create", title="Sowing", start="2026-03-01T09:00", zone="UTC")

    def private(self) -> None:
        anna = self.anna
        ben = self.ben
        cleo = self.cleo
        do = self.do
        do(anna, "private.write", "letter", people=[ben.id], text="The key is under the pot")
        do(ben, "private.write", people=[anna.id], text="Found it", root="$letter")
        self.run(anna, "post 'My beans' --to {cleo} --attach picture.png --describe Beans")
        do(cleo, "private.write", people=[anna.id, ben.id], text="To both of you")
        do(anna, "private.markRead", people=[ben.id])
        group = do(anna, "groups.create", "group", name="Allotments", people=[ben.id, cleo.id])
        self.ids["group_root"] = group["root"]
        for peer in (ben, cleo):
            do(peer, "groups.accept", group="$group")
        do(anna, "groups.write", "group_post", group="$group", text="Who waters?")
        do(ben, "groups.write", group="$group", text="I do", root="$group_post")
        for name in ("choir", "chess"):
            group = do(ben, "groups.create", name, name=name, people=[anna.id], text="Join us")
            self.ids[f"{name}_root"] = group["root"]

    def git(self) -> None:
        anna = self.anna
        ben = self.ben
        do = self.do
        work = self.machine.folder / "notes"
        work.mkdir()

        def git(peer: Peer, *arguments: str) -> str:
            output = self.machine.git(peer.home, work.name, *arguments)
            self.settle()
            return output

        def commit(peer: Peer, text: str) -> None:
            (work / "README.md").write_text(text)
            git(peer, "add", ".")
            git(peer, "commit", "-qm", f"Describe {text.rsplit(maxsplit=1)[-1]}")

        do(anna, "git.create", "repo", name="notes", description="Garden notes")
        do(anna, "git.create", "private_repo", name="diary", recps=[ben.id])
        git(anna, "init", "-qb", "main")
        commit(anna, "# Notes\n")
        commit(anna, "# Notes\n\nBeans\n")
        git(anna, "tag", "v1")
        self.ids["sha"] = git(anna, "rev-parse", "HEAD")
        for repo in ("repo", "private_repo"):
            git(anna, "push", "-q", f"ssb://{self.ids[repo]}", "main", "v1")
        do(ben, "git.sync", repo="$repo")
        do(ben, "git.star", repo="$repo")
        do(ben, "git.fork", "fork", repo="$repo", name="bens-notes")
        git(ben, "checkout", "-qb", "peas")
        commit(ben, "# Notes\n\nBeans\nPeas\n")
        self.ids["place"] = f"{git(ben, 'rev-parse', 'HEAD')}-new-4-{b'README.md'.hex()}"
        git(ben, "push", "-q", f"ssb://{self.ids['fork']}", "peas")
        do(ben, "git.issues.create", "issue", repo="$repo", title="No peas", text="Add some")
        do(anna, "git.issues.comment", "comment", id="$issue", text="Please do")
        do(anna, "git.issues.edit", id="$issue", labels={"plants": True}, assignees={ben.id: True})
        do(ben, "git.issues.react", id="$issue", comment="$comment")
        branches = {"base": "main", "headRepo": "$fork", "head": "peas"}
        do(ben, "git.issues.create", "pull", repo="$repo", pulls=True, title="Peas", **branches)
        do(anna, "git.pulls.diff", id="$pull")
        do(anna, "git.issues.comment", id="$pull", text="Which?", path="README.md", line=4)
        do(anna, "git.issues.comment", id="$pull", text="Good", verdict="approve")
        do(anna, "git.sync", repo="$fork")

    def market(self) -> None:
        anna = self.anna
        ben = self.ben
        cleo = self.cleo
        do = self.do
        have = {"side": "have", "area": "Harbour"}
        do(ben, "market.add", "bicycle", title="Bicycle", way="sell", price="80 EUR", **have)
        do(ben, "market.add", "jam", title="Jam", price="3 EUR", quantity="50", **have)
        do(anna, "market.add", "ladder", title="Ladder", way="lend", kind="tools", **have)
        do(anna, "market.add", "offer", title="Seedlings", days="1", image="$blob", **have)
        do(cleo, "market.add", side="need", title="Ladder", kind="tools")
        do(anna, "market.accounts.propose", "account", people=[ben.id], limit="200 EUR", name="Tab")
        do(ben, "market.accounts.agree", id="$account", limit="200 EUR")
        do(cleo, "market.accounts.propose", "proposed", people=[anna.id], limit="10 h")
        do(anna, "market.accept", "deal", offer="$bicycle", price="70 EUR", witnesses=[cleo.id])
        for peer, act in ((ben, "agree"), (ben, "handover"), (anna, "receipt"), (cleo, "seen")):
            do(peer, "market.step", id="$deal", act=act, text="Gladly")
        do(anna, "market.pay", "payment", id="$deal", account="$account")
        do(ben, "market.accounts.confirm", id="$payment")
        do(anna, "market.accept", "unpaid", offer="$jam", quantity="2", price="6 EUR")
        do(ben, "market.step", id="$unpaid", act="agree")
        do(cleo, "market.accept", "request", offer="$ladder", due="2026-06-10", public=True)
        for name in ("charge", "wrong_charge"):
            do(ben, "market.accounts.charge", name, id="$account", amount="5 EUR", note="Eggs")

    def moderation_and_mirror(self) -> None:
        anna = self.anna
        ben = self.ben
        cleo = self.cleo
        do = self.do
        do(anna, "mirror.add", ids=[ben.id])
        do(anna, "mirror.publish")
        do(ben, "mirror.add", ids=[anna.id])
        do(ben, "mirror.publish")
        self.ids["stranger"] = f"@{base64.b64encode(bytes([7]) * 32).decode()}.ed25519"
        self.ids["pest"] = f"@{base64.b64encode(bytes([8]) * 32).decode()}.ed25519"
        do(cleo, "moderation.block", id="$dan", reason="Advertising")
        do(anna, "moderation.setList", id="$cleo")
        do(anna, "moderation.mute", id="$eve", reason="Too much", until="2026-07-01")
        do(anna, "moderation.mute", word="lottery")
        do(anna, "moderation.mute", id="$cleos_post")
        do(anna, "moderation.block", id="$pest", private=True, reason="Rude")
        do(anna, "moderation.block", id="$dan", reason="Advertising")

    def this_machine(self) -> None:
        anna = self.anna
        self.ids["token"] = self.run(anna, "token create all --scope read-private")["token"]
        self.ids["public_token"] = self.run(anna, "token create news --scope read --expires 30d")[
            "token"
        ]
        self.run(anna, "config set verify all")
        self.run(anna, "config set metered true")
        port = anna.started["addresses"][0].split("~")[0].rpartition(":")[2]
        self.run(anna, f"invite create --note Welcome --address 127.0.0.1:{port}")
        self.ids["link"] = self.run(anna, "invite list")["id"]
        anna.sign_in()
        anna.http.post("/draft", data={"text": "Half a thought"}).raise_for_status()
        assert "Half a thought" in anna.http.get("/write").text

    def servers(self) -> None:
        (self.machine.folder / "news.md").write_text("Harvest is in September.")
        for kind in ("room", "pub"):
            web = ("--url", "http://127.0.0.1:8991")
            with self.machine.server(kind, kind, "start", *LOOPBACK, *web) as server:
                self.ids[kind] = server.started["id"]
                *_, (invite,) = self.machine.outputs(
                    kind,
                    [kind, "add", self.cleo.id, "--role", "moderator", "--note", "Baker"],
                    [kind, "ban", self.dan.id, "--comment", "Advertising"],
                    [kind, "notice", "news", "en", "news.md"],
                    [kind, "set", "--name", "Village", "--description", "Ours", "--invites", "7"],
                    [kind, "invite", "--uses", "3", "--note", "Neighbours"],
                )
                self.ids[f"{kind}_invite"] = invite["url"]
                if kind == "pub":  # its invites cannot be used on loopback
                    self.machine.outputs(kind, [kind, "add", self.ben.id])
                    self.ben.client.dial(server.started["address"])
                    for _ in attempts():
                        if self.machine.outputs(kind, ["log", "--author", self.ben.id])[0]:
                            break
                    continue
                claim = {"id": self.ben.id, "invite": invite["url"].rpartition("=")[2]}
                server.http.post("/invite/consume", json=claim).raise_for_status()
                join = ["join", server.started["address"]]
                self.machine.outputs("ben", join, ["rooms", "alias", "ben"])

    def files(self) -> None:
        self.machine.outputs("newcomer", ["follow", self.anna.id], ["bundle", "clock", "clock"])
        self.machine.outputs(
            "anna",
            ["backup", "backup", "--with-secret"],
            ["bundle", "create", "bundle", "--clock", "clock"],
        )
