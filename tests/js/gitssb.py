"""The real git-ssb, with an ssb-server of its own on loopback.

``server = make_peer("legacy", **server_settings())``, then
``Work(path, gitssb_environment(server))``.
"""

import json
import os
from typing import Any

from peers import Peer
from working import Work

import install

CRASH_AT_CLOSE = "git-remote-ssb:61\n"
"""git-ssb sometimes throws there as it leaves its own server. Git then discards the refs."""
FETCHES_MAX = 4


def server_settings() -> dict[str, Any]:
    """Return the settings of a legacy peer that git-ssb can use."""
    install.install("gitssb")
    install.install("private")
    environment = {
        "NODE_OPTIONS": f"--require={install.SOURCE / 'gitssb' / 'plugins.js'}",
        "PRIVATE_PLUGIN": str(install.modules("private") / "ssb-private"),
    }
    return {"environment": environment}


def gitssb_environment(server: Peer) -> dict[str, str]:
    """Return the variables with which git uses git-ssb, and git-ssb this server alone."""
    home = server.home / "user"
    if not home.exists():
        (home / ".ssb").mkdir(parents=True)
        config = {"path": str(server.home), "remote": server.address, "host": "127.0.0.1"}
        timers = {"handshake": 60_000, "inactivity": 600_000}
        (home / ".ssb" / "config").write_text(json.dumps({**config, "timers": timers}))
        for name in ("node", "nodejs"):
            (home / name).symlink_to(install.NODE)
    folders = (str(home), str(install.modules("gitssb") / ".bin"), os.environ["PATH"])
    return {
        "HOME": str(home),
        "PATH": os.pathsep.join(folders),
        "ssb_appname": "ssb",
        "NODE_NO_WARNINGS": "1",
    }


def push(work: Work, *arguments: str) -> None:
    """Push with git-ssb. It often fails after publishing, so only its output is checked."""
    stderr = work.run("git", "push", *arguments).stderr.decode(errors="replace")
    assert "Published %" in stderr, stderr[-2000:]


def fetch(work: Work, url: str) -> None:
    """Fetch all refs into a bare repository with git-ssb, and check that they are complete."""
    work.git("init", "-q", "--bare", "--template=")
    for _ in range(FETCHES_MAX):
        stderr = work.run("git", "fetch", "-q", "--prune", url, "+refs/*:refs/*").stderr.decode()
        print(stderr[-2000:])
        if CRASH_AT_CLOSE not in stderr:
            break
    work.git("fsck")
