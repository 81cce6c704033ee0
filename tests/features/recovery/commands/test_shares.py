"""``lichen shares`` from giving to coming back, on folders whose peers do not run."""

import asyncio
import json
from contextlib import AsyncExitStack
from pathlib import Path
from typing import Any

import pytest
from commanding import run_command
from keepers import FRIENDS, OWNER, answers_to, befriend, carry, unguard
from running_peers import open_peer, umask

from lichen.features.recovery.handover import hand_over
from lichen.feed.identity import generate_identity
from lichen.node.recovery.earlier_keys import earlier_settings
from lichen.node.runtime.home import Home, load_identity

pytestmark = pytest.mark.slow


__all__ = ["open_peer", "umask"]
PEOPLE = {"owner": OWNER, "ada": FRIENDS[0], "ben": FRIENDS[1]}


def test_two_friends_bring_the_owner_back(open_peer: Any, tmp_path: Path) -> None:
    async def meet(*steps: Any) -> None:
        async with AsyncExitStack() as stack:
            peers = [
                await stack.enter_async_context(open_peer(name, identity=key, listens=False))
                for name, key in PEOPLE.items()
            ]
            for step in steps:
                await step(*peers)

    async def move_ben(_owner: Any, _ada: Any, ben: Any) -> None:
        new = generate_identity(b"n" * 32)
        await hand_over(ben, new, is_new=True, settings=earlier_settings(ben.keyring, new, 1))

    def run(home: str, *arguments: str, stdin: str = "", code: int = 0) -> Any:
        done = run_command(tmp_path / home, "shares", *arguments, stdin=stdin)
        assert done.returncode == code, done.stderr
        return done

    asyncio.run(meet(unguard, befriend))
    ids = [friend.id for friend in FRIENDS[:2]]
    run("owner", "drill", code=4)
    run("owner", "give", *ids, "--threshold", "1", "--yes", code=2)
    assert "cannot be taken back" in run("owner", "give", *ids, code=6).stderr
    run("owner", "give", *ids, "--yes")
    assert json.loads(run("owner", "drill", "--json").stdout) == {"asked": ids}
    assert run("owner").stdout.count("Has not answered yet") == 2
    run("owner", "ask", code=6)
    asyncio.run(meet(carry, move_ben))
    follow = {"type": "contact", "contact": OWNER.id, "following": True}
    assert run_command(tmp_path / "ben", "publish", stdin=json.dumps(follow)).returncode == 0

    asking = run("new", "ask")
    request = asking.stdout
    words = json.loads(run("new", "ask", "--json").stdout)["words"]
    refused = run("ada", "answer", OWNER.id, stdin=request, code=6)
    assert refused.stdout == ""
    assert all(" ".join(words) in ended.stderr for ended in (asking, refused))
    run("ada", "answer", ids[1], "--yes", stdin=request, code=4)
    ada, ben = (run(name, "answer", OWNER.id, "--yes", stdin=request) for name in ("ada", "ben"))
    assert "1, 2 needed" in run("new", "collect", stdin=ada.stdout, code=3).stderr
    assert OWNER.id in run("new", "collect", stdin=ben.stdout, code=6).stderr
    assert not (tmp_path / "new/secret").exists()
    assert json.loads(run("new", "collect", "--yes", "--json", stdin=ben.stdout).stdout)[
        "isGuarded"
    ]
    assert load_identity(Home(tmp_path / "new")) == OWNER
    run("new", "collect", code=4)


def test_answers_for_two_identities_need_a_choice(tmp_path: Path) -> None:
    def run(*arguments: str, stdin: str = "") -> Any:
        return run_command(tmp_path / "home", "shares", *arguments, stdin=stdin)

    assert run_command(tmp_path / "home", "status").returncode == 0
    cancelled = run("ask").stdout
    run("ask", "--cancel")
    request = run("ask").stdout
    assert run("collect", stdin=answers_to(cancelled)[0]).returncode == 12
    true, false = (answers_to(request, identity, 2) for identity in (OWNER, FRIENDS[4]))
    saved = tmp_path / "answer.txt"
    saved.write_text(true[0], "utf-16", newline="\r\n")  # as PowerShell's > does
    codes = [run("collect", "--yes", str(saved)).returncode]
    codes += [run("collect", "--yes", stdin=answer).returncode for answer in (*false[:2], true[1])]
    assert codes == [3] * 4
    assert run("collect", "--yes", "--id", OWNER.id).returncode == 0
    assert load_identity(Home(tmp_path / "home")) == OWNER
