"""The command line in a process of its own, as PowerShell and cmd run it."""

import json
import os
import subprocess
import sys
from pathlib import Path

import httpx
from running_peers import WAIT_S_MAX, ask_to_stop

LICHEN = (sys.executable, "-m", "lichen")
TEXT = "Grüße, 漢字, 🌿"


def test_pipes_and_paths_keep_their_accents(tmp_path: Path) -> None:
    user = tmp_path / "Zoë Łi"
    user.mkdir()
    variables = os.environ | {"USERPROFILE": str(user), "LICHEN_HOME": "~/my data"}

    def run(*arguments: str, stdin: bytes = b"") -> tuple[str, str]:
        ended = subprocess.run(
            [*LICHEN, *arguments], input=stdin, env=variables, capture_output=True, check=False
        )
        return ended.stdout.decode(), ended.stderr.decode()

    run("post", "-", stdin=f"{TEXT}\r\nand more\r\n".encode("utf-8-sig"))
    assert f"{TEXT}\n    and more\n" in run("log")[0]
    run("export", "~\\log é.jsonl")
    assert TEXT in (user / "log é.jsonl").read_text("utf-8")
    # What a shell makes of "~\my backup\"
    assert "Zoë Łi" in "".join(run("backup", '~\\my backup"'))
    assert (user / "my backup").is_dir()


def test_the_demo_serves_its_page_and_removes_its_folder() -> None:
    pipe = subprocess.PIPE
    with subprocess.Popen([*LICHEN, "demo", "--json"], stdout=pipe, stderr=pipe) as demo:
        try:
            assert demo.stdout is not None
            started = json.loads(demo.stdout.readline())
            with httpx.Client(base_url=started["origin"], timeout=WAIT_S_MAX) as browser:
                browser.get(started["url"])
                assert browser.get("/people").status_code == 200
            ask_to_stop(demo)
            assert (demo.communicate(timeout=WAIT_S_MAX)[1], demo.returncode) == (b"", 0)
        finally:
            demo.kill()
    assert not Path(started["directory"]).exists()
