"""Issues and pull requests between Lichen and the real git-ssb: each answers the other's."""

import json
from pathlib import Path
from typing import Any

import gitssb
import pytest
from scenes import SYNC_S_MAX, MakePeer, befriend
from working import Work, lichen_environment

import install

pytestmark = [pytest.mark.slow, pytest.mark.needs("js-programs")]

# git-ssb has no command for issues; this does with its library what its web pages do.
WRITE = """
const [modules, repo, ours] = process.argv.slice(1)
const { schemas } = require(modules + "/ssb-issues")
const post = { type: "post", text: "Done", root: ours, branch: ours, issue: ours, repo }
require(modules + "/git-ssb/lib/util").getSbot(require(modules + "/ssb-config"), (error, sbot) =>
  sbot.publish(schemas.closes(post, ours), () =>
    sbot.publish(schemas.new(repo, "Theirs\\n\\nText"), (error, message) => {
      console.log(message.key)
      process.exit()
    })))
"""


def test_both_discuss_and_merge(make_peer: MakePeer, tmp_path: Path) -> None:
    lichen = make_peer("lichen")
    server = make_peer("legacy", **gitssb.server_settings())
    befriend(lichen, server)
    lichen.connect(server.address)
    new = Work(tmp_path / "work", lichen_environment(lichen.home)).init("master")
    old = Work(new.path, gitssb.gitssb_environment(server))
    call = lichen.call
    url = call("git.create", {"name": "ours"})["url"]

    def settle() -> None:
        for peer, other in ((lichen, server), (server, lichen)):
            peer.wait_for({other.feed: other.received(other.feed)}, SYNC_S_MAX)

    def show(key: str) -> Any:
        settle()
        return json.loads(new.run("lichen", "git", "issue", "show", key, "--json").stdout)

    new.commit("First", {"a": "1"})
    new.git("remote", "add", "ssb", url)
    new.git("push", "ssb", "master")
    call("git.who", {"repo": url, "add": [server.feed]})
    our_issue = call("git.issues.create", {"repo": url, "title": "Ours", "text": "Text"})["id"]
    settle()
    done = old.run(
        "node", "-e", WRITE, str(install.modules("gitssb")), url.removeprefix("ssb://"), our_issue
    )
    assert done.returncode == 0, done.stderr.decode()
    their_issue = done.stdout.decode().strip()
    answered = show(our_issue)
    assert (answered["state"], answered["events"][0]["text"]) == ("closed", "Done")
    call("git.issues.edit", {"id": our_issue, "title": "Again", "labels": {"bug": True}})
    call("git.issues.comment", {"id": their_issue, "text": "Seen"})

    commit = old.commit(f"Fix {their_issue}", {"b": "1"})
    gitssb.push(old, "ssb", "master:fix")
    output = old.git("ssb", "pull-request", "-b", "ssb:master", "-h", "ssb:fix", "-m", "Old")
    pull = show(json.loads(output)["key"])
    assert (pull["title"], pull["revisions"][0]["commit"]) == ("Old", commit)
    assert call("git.pulls.merge", {"id": pull["id"]})["state"] == "merged"
    new.commit("Offer", {"c": "1"})
    new.git("push", "-o", "title=New", "ssb", "HEAD:refs/for/master")
    settle()
    issues = old.git("ssb", "issues", "--all", "ssb")
    assert "closed: Ours" in issues
    assert "closed: Theirs" in issues
    listed = old.git("ssb", "prs", "--all", "ssb")
    assert f"closed {pull['id']}" in listed
    assert "→ master\n  New" in listed

    # git-ssb keeps the old base, and follows the merge and what its description closes.
    key = json.loads(new.run("lichen", "git", "pr", "list", "--json").stdout)["id"]
    bug = call("git.issues.create", {"repo": url, "title": "Bug"})["id"]
    new.git("push", "ssb", f"{commit}:refs/heads/main")
    call("git.issues.edit", {"id": key, "base": "main", "text": f"Fixes {bug[:9]}"})
    settle()
    assert "→ master\n  New" in old.git("ssb", "prs", "ssb")
    new.git("push", "-o", "head=main", "ssb", "HEAD:main")
    settle()
    assert f"closed {key}" in old.git("ssb", "prs", "--all", "ssb")
    assert "closed: Bug" in old.git("ssb", "issues", "--all", "ssb")
