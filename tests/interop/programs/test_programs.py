"""Programs from npm, unchanged, after ssb-server was stopped and Lichen started on its folder.

With ``-m campaign`` the same tests run against ssb-server, which checks their expectations.
"""

import json
import os
import random
import select
import socket
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Any
from urllib.parse import quote

import httpx
import pytest
from accounts import HOST, SSB_SERVER, Account, Client
from both_servers import fill_ssb_server, on_socket, take_over
from gitssb import push
from peers import CALL_S_MAX, port_for, wait_until
from same_log import (
    BLOB,
    BLOB_TEXT,
    FRIEND,
    ME,
    PRIVATE,
    ROOT,
    SECRET,
    UNKNOWN_MESSAGE,
    VALUES,
    VOTE,
    blob_of,
)
from working import Work

import install

pytestmark = [pytest.mark.slow, pytest.mark.rotating, pytest.mark.needs("js-programs")]

PROGRAMS = install.modules("programs")
GIT_SSB = install.modules("gitssb")
SERVERS = ["lichen", pytest.param("ssb-server", marks=pytest.mark.campaign)]


@pytest.fixture(scope="module", params=SERVERS)
def client(
    request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[Client]:
    with closing(Account(tmp_path_factory.mktemp("user"), SECRET)) as account:
        connected = fill_ssb_server(account)
        if request.param == "lichen":
            account.close()
            connected = take_over(account)
        yield connected


@pytest.fixture
def account(client: Client) -> Iterator[Account]:
    yield client.account
    print(client.account.printed[-4000:])
    assert "Traceback" not in client.account.printed


@pytest.fixture(scope="module")
def pushed(client: Client) -> Work:
    """A repository that git-ssb has created and pushed."""
    home = client.account.home
    for name in ("node", "nodejs"):
        (home / name).symlink_to(install.NODE)
    path = os.pathsep.join((str(home), str(GIT_SSB / ".bin"), os.environ["PATH"]))
    work = Work(home / "work", client.account.environment | {"PATH": path}).init("master")
    noise = random.Random(1).randbytes(200_000)
    work.commit("Describe the garden", {"README.md": "Moss grows here.\n", "noise.bin": noise})
    work.git("ssb", "create", "ssb", "garden")
    push(work, "ssb", "master")
    return work


@contextmanager
def website(account: Account, section: str, script: Path) -> Iterator[httpx.Client]:
    port = port_for(account)
    account.configure({section: {"host": HOST, "port": port}})
    process = account.start(install.NODE, script)
    account.wait_for_port(process, port)
    with httpx.Client(base_url=f"http://{HOST}:{port}", timeout=CALL_S_MAX, trust_env=False) as web:
        yield web
    assert process.popen.poll() is None
    process.kill()


def page(web: httpx.Client, path: str) -> str:
    answer = web.get(path)
    assert answer.status_code == 200, answer.text
    return answer.text


def path_of(link: str) -> str:
    return "/" + quote(link, safe="")


@pytest.mark.vital
def test_ssb_client_reads_the_old_log_on_the_socket(account: Account) -> None:
    local = on_socket(account)
    log = local.call("createLogStream", {"limit": len(VALUES)})
    assert [(message["key"], message["value"]) for message in log] == list(VALUES.items())
    assert local.call("get", {"id": PRIVATE, "private": True})["content"]["text"] == "A secret"


def test_command_line_of_ssb_server(account: Account, client: Client) -> None:
    def run(*arguments: str) -> str:
        return account.run(install.NODE, SSB_SERVER, *arguments)

    def items(*arguments: str) -> list[Any]:
        return [json.loads(text) for text in run(*arguments).strip().split("\n\n")]

    (published,) = items("publish", "--type", "post", "--text", "From the shell")
    assert client.call("get", published["key"])["content"]["text"] == "From the shell"
    assert items("feed", "--reverse", "--limit", "1")[0]["key"] == published["key"]
    assert [link["key"] for link in items("links", "--source", FRIEND, "--rel", "vote")] == [VOTE]
    # After a multiple of 64 KiB it sends an empty frame, which ssb-server takes as a goodbye.
    is_lichen = "lichen" in client.call("manifest")
    text = "Sixteen letters\n" * (8192 if is_lichen else 8000)
    (account.home / "file.txt").write_text(text)
    assert run("blobs.add", "file.txt").strip() == blob_of(text)
    assert client.call("blobs.want", blob_of(text))
    assert "".join(part["bytes"] for part in client.call("blobs.get", blob_of(text))) == text
    usage = run("--help")
    assert "createLogStream" in usage
    assert "friends # " in usage


def test_ssb_cli(account: Account, client: Client) -> None:
    def run(*arguments: str) -> str:
        environment = ("env", f"SSB_HOST={HOST}", f"SSB_PORT={account.port}")
        script = PROGRAMS / "ssb-cli" / "index.js"
        # With any server, it fails in its own muxrpc after the last item of a stream.
        return account.run(
            *environment, install.NODE, script, *arguments, tolerated=b"for muxrpc close"
        )

    published = json.loads(run("publish", "--type", "post", "--text", "hi"))
    assert client.call("get", published["key"])["content"] == {"type": "post", "text": "hi"}
    assert json.loads(run("createLogStream", "--limit", "1"))["key"] == next(iter(VALUES))
    assert "--dest" in run("friends", "isFollowing", "--help")


def whisper(client: Client, **content: object) -> str:
    return str(client.call("publish", {**content, "recps": [ME]})["key"])


def is_ssb_server(client: Client) -> bool:
    return "lichen" not in client.call("manifest")


def test_ssb_viewer(account: Account, client: Client) -> None:
    whisper(client, type="post", channel="moss", text="In confidence")
    bookmark = whisper(client, type="lichen-fact", kind="bookmark", name=ROOT, value=1)
    with website(account, "viewer", PROGRAMS / "ssb-viewer" / "bin.js") as web:
        unknown = web.get(path_of(UNKNOWN_MESSAGE))
        assert unknown.status_code == 500
        assert "NotFoundError" in unknown.text
        thread = page(web, path_of(ROOT))
        assert "The first post" in thread
        assert "A reply: grün 🌿" in thread
        assert "A secret" not in thread
        assert "A reply" in page(web, path_of(FRIEND))
        assert "A reply" in page(web, f"{path_of(FRIEND)}.rss")
        assert "A reply" in page(web, f"/user-feed/{ME}")
        channel = page(web, "/channel/moss")
        assert "From afar" in channel
        assert "The last post" not in channel
        assert ("In confidence" in channel) == is_ssb_server(client)
        assert (quote(bookmark, safe="") in thread) == is_ssb_server(client)
        assert "A secret" not in page(web, path_of(PRIVATE))
        assert page(web, path_of(BLOB)) == BLOB_TEXT


def test_git_ssb_clones_what_it_pushed(account: Account, pushed: Work) -> None:
    head = pushed.commit("Add a fern", {"fern.txt": "A fern\n"})
    push(pushed, "ssb", "master")
    clone = Work(account.home / "clone", pushed.environment)
    clone.git("clone", pushed.git("remote", "get-url", "ssb"), ".")
    clone.git("fsck")
    assert clone.git("rev-parse", "HEAD") == head
    assert (clone.path / "noise.bin").read_bytes() == (pushed.path / "noise.bin").read_bytes()


@pytest.mark.vital
def test_git_ssb_keeps_a_private_repository_private(
    account: Account, client: Client, pushed: Work
) -> None:
    pushed.git("ssb", "create", "hidden", "diary", "--private")
    push(pushed, "hidden", "master")
    published = client.call("createLogStream", {"reverse": True, "limit": 2})
    assert [message["value"]["content"][-4:] for message in published] == [".box", ".box"]
    clone = Work(account.home / "private-clone", pushed.environment)
    clone.git("clone", pushed.git("remote", "get-url", "hidden"), ".")
    assert clone.git("rev-parse", "HEAD") == pushed.git("rev-parse", "HEAD")


def test_git_ssb_web(account: Account, client: Client, pushed: Work) -> None:
    key = pushed.git("remote", "get-url", "ssb").removeprefix("ssb://")
    repo = path_of(key)
    with website(account, "git-ssb-web", GIT_SSB / "git-ssb-web" / "server.js") as web:

        def send(**fields: str) -> str:
            return web.post(repo, data=fields).headers["location"]

        assert "Moss grows here." in page(web, repo)
        assert "Total: 0" in page(web, f"{repo}/digs")
        issue = send(action="new-issue", text="The moss is dry")
        fork = send(action="fork", id=key)
        send(action="vote", id=key, value="1")
        # It counts this vote only if its live stream of links gives it.
        wait_until(lambda: "Total: 1" in page(web, f"{repo}/digs"))
        for path, text in {
            "/": "garden",
            path_of(ME): "garden",
            issue: "The moss is dry",
            f"{repo}/issues": "The moss is dry",
            f"{repo}/commits/master": "Describe the garden",
            f"{repo}/activity": pushed.git("rev-parse", "HEAD"),
            f"{repo}/tree/master": "noise.bin",
            f"{repo}/blob/master/README.md": "Moss grows here.",
            f"{repo}/forks": fork,
            f"{repo}/pulls": "No pull requests",
            "/search?q=dry": "The moss is dry",
        }.items():
            assert text in page(web, path), path
        # It asks the server to decrypt any message that a visitor names.
        assert "A secret" in page(web, path_of(PRIVATE))
        joined = whisper(client, type="group/join", groupKey="The key")
        assert ("The key" in page(web, path_of(joined))) == is_ssb_server(client)


def test_git_ssb_web_shows_a_pull_request_after_an_update_without_refs(
    account: Account, client: Client, pushed: Work
) -> None:
    if is_ssb_server(client):
        pytest.skip("only Lichen changes the default branch")
    url = pushed.git("ssb", "create-id", "--name", "orchard")
    push(pushed, url, "master", "master:trunk")
    key = url.removeprefix("ssb://")
    content = {"type": "pull-request", "project": key, "repo": key, "branch": "master"}
    content |= {"head_repo": key, "head_branch": "trunk", "text": "More trees"}
    pull = client.call("publish", content)["key"]
    (update,) = client.call("git.defaultBranch", {"repo": url, "branch": "trunk"})["updates"]
    with website(account, "git-ssb-web", GIT_SSB / "git-ssb-web" / "server.js") as web:
        assert "merge-instructions" in page(web, path_of(pull))
        for path in "/", path_of(update), f"{path_of(key)}/activity":
            assert "orchard" in page(web, path), path


def test_ssb_irc_announces_a_new_post(account: Account, client: Client) -> None:
    with socket.create_server((HOST, 0)) as listener:
        listener.settimeout(CALL_S_MAX)
        account.configure({"irc": {"host": HOST, "port": listener.getsockname()[1], "name": "bot"}})
        bot = account.start(install.NODE, PROGRAMS / "ssb-irc" / "index.js")
        irc, _address = listener.accept()
    heard = bytearray()

    def hears(text: bytes) -> bool:
        if select.select([irc], [], [], 0.5)[0]:
            heard.extend(irc.recv(4096))
        return text in heard

    def announces() -> bool:
        client.call("publish", {"type": "post", "channel": "lichen", "text": "News for IRC"})
        return hears(b"News for IRC")

    with irc:
        irc.sendall(b":mock 376 bot :End of MOTD\r\n")
        wait_until(lambda: hears(b"JOIN #lichen"))
        wait_until(announces)  # it gives no sign when it has opened its stream
        bot.kill()
    assert b"PRIVMSG #lichen" in heard
    assert b"The first post" not in heard
