"""The pages of repositories."""

import gzip
import html
import re
from typing import Any

import httpx
import pytest

from lichen.api.tokens import create_token
from lichen.apps.git.issues.pages import PAGES as ISSUE_PAGES
from lichen.apps.git.pages.frame import repo_path
from lichen.apps.git.pages.routes import PAGES
from lichen.apps.git.viewer import diffs, objects, readme
from lichen.feed.refs import blob_id_from_bytes
from lichen.node.errors import ApiError
from lichen.node.interface.paths import segment_of
from lichen.web.access import feed_url, revoke_feeds
from lichen.web.data.twins import has_twin

pytestmark = pytest.mark.slow


MAIN = "refs/heads/main"
HOSTILE = '"><script>alert(1)'
ADVERTISE = ".git/info/refs?service=git-upload-pack"


async def shown(site: Any, path: str, status: int = 200) -> str:
    answer = await site.browser.get(path, follow_redirects=True)
    assert answer.status_code == status, path
    assert "<script>" not in answer.text
    return html.unescape(answer.text)


def test_every_file_opens_by_its_link(visit: Any, project: Any, monkeypatch: Any) -> None:
    monkeypatch.setattr(objects, "FORMAT_S_MAX", 60)  # also on a busy machine

    async def scene(site: Any) -> None:
        names = [HOSTILE, "a.json", "line\nbreak", "\\x41", "-x #?%41+&", ":(top)*"]
        files: dict[str, Any] = {f"d/{name}": b"\0" + name.encode() for name in names}
        git_project = await project(
            site, files | {"a.py": f"def f(): '{HOSTILE}'\r\n".encode("utf-16")}
        )
        root = repo_path(git_project.repo)
        queries = re.findall(r'"[^"]+(\?at=&path=d/[^"]+)"', await shown(site, f"{root}?path=d"))
        assert {(await site.get(f"{root}/raw{q}")).content for q in queries} == {*files.values()}
        assert '<span class="k">def</span>' in await shown(site, f"{root}?path=a.py")
        for query in ("path=../x", "path=%00", "path=none", "at=--all", "at=abcdef"):
            await shown(site, f"{root}?{query}", 404)
        assert "its creator are missing" in await shown(site, f"/git/{'A' * 43}", 404)

    visit(scene)


def test_changes_have_numbers_and_a_limit(visit: Any, project: Any, monkeypatch: Any) -> None:
    async def scene(site: Any) -> None:
        git_project = await project(site, {"old": "1\n2\n3\n4\n5\n6\n", "link": "text\n"})
        for name in ("old", "link"):
            (git_project.work.path / name).unlink()
        (git_project.work.path / "link").symlink_to("new")
        sha = git_project.work.commit("More", {"new": "1\n2\n3\n4\n5\n++\n", "big": "x\n" * 20})
        monkeypatch.setattr(diffs, "LINES_MAX", 10)
        diff_args = (git_project.work.path / ".git", f"{sha}^", sha)
        big, link, new = (await diffs.read_diff(*diff_args)).files
        assert (big.added, big.lines, new.old_path) == (20, [], "old")
        assert [line.text for line in link.lines if line.old or line.new] == ["text", "new"]
        assert new.lines[-1] == diffs.DiffLine("added", None, 6, "++")
        assert len((await diffs.read_diff(*diff_args, "big")).files[0].lines) == 21

    visit(scene)


def test_a_file_that_stalls_the_lexer_is_plain_text(visit: Any, monkeypatch: Any) -> None:
    async def scene(_site: Any) -> None:
        monkeypatch.setattr(objects, "FORMAT_S_MAX", 1)
        text = "a " * 120_000
        assert [type(line) for line in await objects.highlight("A.java", text)] == [str]
        monkeypatch.delattr(objects, "run_limited")  # the second time needs no process
        assert await objects.highlight("A.java", text) == [text]

    visit(scene)


def test_a_readme_links_into_its_repository_and_loads_nothing_else() -> None:
    text = "## A b\n[x](../a.md#c) ![y](p.png) ![badge](//example.org/b) [z](/leave)\n"
    text += '<a href="javascript:alert(1)" id="page" onclick="alert(1)">a</a><script>alert</script>'
    rendered = html.unescape(readme.render(text, "/r", "v1", "docs"))
    assert re.findall(r'(?:href|src|id)="([^"]*)', rendered) == [
        "md-a-b",
        "/r?at=v1&path=a.md#md-c",
        "/r/raw?at=v1&path=docs%2Fp.png",
        "/r?at=v1&path=leave",
    ]
    assert "alert" not in rendered


def test_a_readme_may_be_a_link_within_the_repository(
    visit: Any, project: Any, monkeypatch: Any
) -> None:
    monkeypatch.setattr(objects, "FORMAT_S_MAX", 60)  # also on a busy machine
    inside = {"near": "../docs/intro", "chain": "../near/README.md", "through": ".././shelf//intro"}
    outside = {"root": "/docs/intro", "above": "../../docs/intro", "loop": "README.md"}
    outside |= {"folder": "../docs/", "gone": "none", "below": "../docs/intro/x"}

    async def scene(site: Any) -> None:
        git_project = await project(site)
        (git_project.work.path / "shelf").symlink_to("docs")
        for folder, target in (inside | outside).items():
            (git_project.work.path / folder).mkdir()
            (git_project.work.path / folder / "README.md").symlink_to(target)
        git_project.work.commit("Links", {"docs/intro": "[Sow](seeds.md)", "gone/README": "Water"})
        await git_project.push()
        for folder in inside | outside:
            page = await shown(site, f"{repo_path(git_project.repo)}?path={folder}")
            assert ("path=docs%2Fseeds.md" in page) == (folder in inside), folder
            assert ("Water" in page) == (folder == "gone")

    visit(scene)


def test_maintainers_choose_the_default_branch(visit: Any, project: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        git_project, other = await project(site, {"a": "1"}), writer(1)
        page = f"{repo_path(git_project.repo)}/branches"
        await git_project.push({"refs/heads/trunk": git_project.work.commit("More")})
        assert "Clones start on" in await shown(site, page)
        count = len(site.own_messages())
        for branch, status in (("trunk", 303), ("refs/heads/trunk", 303), ("none", 404)):
            assert (await site.post(page, {"branch": branch})).status_code == status
        (update,) = site.own_messages()[count:]
        assert (update["head"], update["refs"]) == ("refs/heads/trunk", [])
        await git_project.push_as(other, {}, packs=[], head=MAIN)
        assert (await git_project.mirror()).head == "refs/heads/trunk"
        assert "New default branch of" in await shown(site, "/")

        their_repo = other.write(type="git-repo", name="theirs")
        await site.receive(other)
        with pytest.raises(ApiError, match="Only maintainers"):
            await site.call("git.defaultBranch", {"repo": their_repo, "branch": "main"})

    visit(scene)


def test_a_proposal_becomes_a_conflict(visit: Any, project: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        git_project, other = await project(site, {"a": "1"}), writer(1)
        root = repo_path(git_project.repo)
        their_commit = git_project.work.commit(HOSTILE, {"b": "2"})
        git_project.work.git("reset", "--hard", "HEAD^")
        git_project.work.commit("Water the seedlings")
        await git_project.push()
        other.write(
            type="git-release",
            repo=git_project.repo.id,
            tag="v1",
            commit=their_commit,
            title="Theirs",
        )
        odd = [1, {"title": 2}, {"sha1": "a", "title": "\ud800" + HOSTILE}]
        await git_project.push_as(
            other, {MAIN: their_commit, "x": "\ud800"}, git_project.pack(their_commit), commits=odd
        )
        assert "have moved no branch" in await shown(site, f"{root}/branches")
        assert "in no branch or tag" in await shown(site, f"{root}/commit/{their_commit}")
        assert "proposal" in await shown(site, f"{root}/activity")
        assert "Theirs" not in await shown(site, f"{root}/releases")
        assert (await site.post(f"{root}/people", {"add": "nobody"})).status_code == 400
        await site.post(f"{root}/people", {"add": other.id})
        assert "Concurrent pushes" in await shown(site, f"{root}/branches")
        assert "Theirs" in await shown(site, f"{root}/releases")
        await git_project.push_as(
            other, {MAIN: "1" * 40}, packs=[{"link": blob_id_from_bytes(bytes(32))}]
        )
        assert "packs is missing" in await shown(site, root)
        assert "packs is missing" in await shown(site, f"{root}/commit/1111", 404)

        await git_project.peer.publish(
            [{"type": "git-update", "repo": git_project.repo.id, "partial": True}]
        )
        await site.receive()
        home = await shown(site, "/")
        assert (home.count("Push to"), home.count(">notes</a>")) == (2, 3)
        assert "<mark>seedlings</mark>" in await shown(site, "/search?q=seedlings")
        assert "<mark>notes</mark>" in await shown(site, "/search?q=notes")

    visit(scene)


@pytest.mark.parametrize("is_private", [False, True])
def test_what_tokens_open(visit: Any, project: Any, is_private: bool) -> None:
    async def scene(site: Any) -> None:
        git_project = await project(site, {"a": "1"}, "canary", recps=[] if is_private else None)
        root = repo_path(git_project.repo)
        local = site.service.store.local
        sha = git_project.work.refs()[MAIN]
        await git_project.push({"refs/tags/v1": sha})
        await site.post(f"{root}/releases", {"tag": "v1"}, files={"files": ("a.bin", b"built")})
        (link,) = re.findall(r'"(/blob/[^"]+)" download', await shown(site, f"{root}/releases"))
        assert (await site.get(link)).content == b"built"
        assert ((await site.get(link.partition("?")[0])).content != b"built") == is_private

        public, _ = await create_token(local, "public", 0, ["read"])
        segment = segment_of(git_project.repo.id)
        for page in (
            candidate for candidate in PAGES if has_twin(candidate) and candidate not in ISSUE_PAGES
        ):
            path = page.path.format(repo=segment, message=segment, sha=sha)
            twin = await site.browser.get(f"{path}.json?token={public}", follow_redirects=True)
            assert ("canary" in twin.text) != is_private, path
            assert "git:" not in twin.text

        private, _ = await create_token(local, "private", 0, ["read-private"])
        own, wrong = (feed_url(local, "", f"{path}.git")[-32:] for path in (root, "/git/x"))
        assert (await site.get(root + ADVERTISE)).status_code == 401
        headers = {"content-type": "application/x-git-upload-pack-request"}
        assert (await site.browser.post(f"{root}/star", headers=headers)).status_code == 403
        git: httpx.AsyncClient = site.browser
        git.cookies.clear()
        assert (await git.post(f"{root}/star", headers=headers)).status_code == 401
        headers["content-encoding"] = "gzip"
        want = gzip.compress(f"0032want {sha}\n00000009done\n".encode())
        url = f"{root}.git/git-upload-pack"
        opens = 403 if is_private else 200
        for token, status in ((private, 200), (public, opens), (own, opens), (wrong, 401)):
            assert (await git.get(root + ADVERTISE, auth=("git", token))).status_code == status
            pack = await git.post(url, content=want, headers=headers, auth=("git", token))
            assert (b"PACK" in pack.content) == (status == 200)
        await revoke_feeds(local)
        assert (await git.get(root + ADVERTISE, auth=("git", own))).status_code == 401

    visit(scene)


@pytest.mark.parametrize(("date", "has_date"), [("1", True), ("99999999999999", False)])
def test_a_commit_with_an_odd_date(visit: Any, project: Any, date: str, has_date: bool) -> None:
    async def scene(site: Any) -> None:
        git_project = await project(site, {"a": "1"})
        git_project.work.git(
            "commit", "--amend", "--no-edit", "--author=Odd <o@x>", f"--date=@{date} +0000"
        )
        await git_project.push()
        for path in "", "/commits", f"/commit/{git_project.work.git('rev-parse', 'HEAD')}":
            page = (await site.get(repo_path(git_project.repo) + path)).text
            after_author = page.partition("<bdi>Odd</bdi>")[2]
            assert after_author.startswith(' · <time datetime="1970' if has_date else "</")

    visit(scene)


def test_a_warning_replaces_the_usual_reason_for_an_empty_list(
    visit: Any, project: Any, writer: Any
) -> None:
    async def scene(site: Any) -> None:
        git_project = await project(site, {"a": "1"})
        path = f"{repo_path(git_project.repo)}/issues"
        assert "You see only issues" in (await site.get(path)).text
        await git_project.change(add=[writer(1).id])
        page = (await site.get(path)).text
        assert ("may be out of date" in page, "You see only issues" in page) == (True, False)

    visit(scene)
