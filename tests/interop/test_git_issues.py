"""Issues and pull requests between Lichen and the real git-ssb: each answers the other's."""

import json
from pathlib import Path
from typing import Any

import gitssb
import install
from scenes import MakePeer
from test_git import Pair

# git-ssb has no command for issues; this does with its library what its web pages do.
WRITE = """
const [modules, repo, ours] = process.argv.slice(1)
const { schemas } = require(modules + "/ssb-issues")
const answer = schemas.closes({ type: "post", text: "Done", root: ours, branch: ours, issue: ours, repo }, ours)
require(modules + "/git-ssb/lib/util").getSbot(require(modules + "/ssb-config"), (error, sbot) =>
  sbot.publish(answer, () => sbot.publish(schemas.new(repo, "Theirs\\n\\nText"), (error, message) => {
    console.log(message.key)
    process.exit()
  })))
"""


def test_both_discuss_and_merge(make_peer: MakePeer, tmp_path: Path) -> None:
    pair = Pair(make_peer, tmp_path)
    url, call = pair.create(), pair.lichen.call

    def show(key: str) -> Any:
        pair.settle()
        return json.loads(pair.new.run("lichen", "git", "issue", "show", key, "--json").stdout)

    pair.new.commit("First", {"a": "1"})
    pair.new.git("remote", "add", "ssb", url)
    pair.new.git("push", "ssb", "master")
    call("git.who", {"repo": url, "add": [pair.server.feed]})
    ours = call("git.issues.create", {"repo": url, "title": "Ours", "text": "Text"})["id"]
    pair.settle()
    done = pair.old.run(
        "node", "-e", WRITE, str(install.modules("gitssb")), url.removeprefix("ssb://"), ours
    )
    assert done.returncode == 0, done.stderr.decode()
    theirs, answered = done.stdout.decode().strip(), show(ours)
    assert (answered["state"], answered["events"][0]["text"]) == ("closed", "Done")
    call("git.issues.edit", {"id": ours, "open": True, "title": "Again", "labels": {"bug": True}})
    call("git.issues.comment", {"id": theirs, "text": "Seen"})

    commit = pair.old.commit(f"Fix {theirs}", {"b": "1"})
    gitssb.push(pair.old, "ssb", "master:fix")
    said = pair.old.git("ssb", "pull-request", "-b", "ssb:master", "-h", "ssb:fix", "-m", "Old")
    pull = show(json.loads(said)["key"])
    assert (pull["title"], pull["revisions"][0]["commit"]) == ("Old", commit)
    assert call("git.pulls.merge", {"id": pull["id"]})["state"] == "merged"
    pair.new.commit("Offer", {"c": "1"})
    pair.new.git("push", "-o", "title=New", "ssb", "HEAD:refs/for/master")
    pair.settle()
    issues = pair.old.git("ssb", "issues", "--all", "ssb")
    assert "open: Ours" in issues
    assert "closed: Theirs" in issues
    listed = pair.old.git("ssb", "prs", "--all", "ssb")
    assert f"closed {pull['id']}" in listed.lower().replace(pull["id"].lower(), pull["id"])
    assert "New" in listed
    print(listed, issues)
