"""The commands of the guide to moving a host, run as the laptop's user and as the service's.

Both are bare user ids, in namespaces of the test's own. Shell functions stand in for what
``install-host.sh`` adds: the command ``lichen``, and the name of the user.
"""

import asyncio
import json
import os
import subprocess
import sys
import sysconfig
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from hosts import open_street
from reader_terminals import blocks_of
from terminals import Terminal

from lichen.cli.exits import Exit
from lichen.features.recovery.words import words_of
from lichen.node.recovery.checked_words import CHECKED

pytestmark = [pytest.mark.slow, pytest.mark.anyio, pytest.mark.needs("root")]

SOURCE = Path(__file__).resolve().parents[3] / "src"
FOLDER = "/mnt/backup/lichen"
# Python, the project and the test's folder may lie where only root can reach them.
PREPARE = """
ip link set lo up
mkdir -p mnt/backup mnt/python mnt/packages mnt/src media/stick stick
mount --bind "$PYTHON" mnt/python
mount --bind "$PACKAGES" mnt/packages
mount --bind "$SOURCE" mnt/src
mount --rbind mnt /mnt
mount --bind media /media
as_user() { setpriv --reuid $USER_ID --regid $USER_ID --clear-groups "$@"; }
lichen() (
    if [ "$1" = devices ]; then exec </dev/null; fi    # at a terminal it waits for a browser
    as_user env -C / PYTHONPATH=/mnt/src:/mnt/packages "/mnt/python/bin/$PROGRAM" -m lichen "$@"
)
"""
ON_THE_LAPTOP = """
mv Ana mnt/laptop
mv ana.room.test.pem /mnt/laptop
sed -i "s|$PWD|/mnt/laptop|" /mnt/laptop/hosting/site/site.json
chown -R 61001 stick /mnt/laptop
chmod 700 stick    # as a desktop formats it
mount --bind stick /media/stick
export USER_ID=61001 HOME=/mnt/laptop LICHEN_HOME=/mnt/laptop
mkdir() { as_user mkdir "$@"; }
"""
ON_THE_SERVER = """
umount /media/stick
mount --bind stick /mnt/backup
install -d -o 61002 -m 700 /mnt/server
export USER_ID=61002 HOME=/mnt/server LICHEN_HOME=/mnt/server
chown() { command chown "${@/#lichen/$USER_ID}"; }
lichen start >server.log 2>&1 &
until lichen health >/dev/null 2>&1; do kill -0 $! || exit; sleep 0.2; done
"""
ENVIRONMENT = {
    "PYTHON": sys.base_prefix,
    "PROGRAM": f"python{sysconfig.get_python_version()}",
    "PACKAGES": sysconfig.get_path("purelib"),
    "SOURCE": str(SOURCE),
    "LICHEN_LANGUAGE": "en",
    "LICHEN_HOST": "127.0.0.1",
    "LICHEN_LAN": "off",
    "LICHEN_PUBS": "false",
    "NO_COLOR": "1",
}


class Shell:
    """Root's shell on a terminal. ``answers`` has what the reader types at each prompt."""

    def __init__(self, terminal: Terminal, folder: Path) -> None:
        self.answers: dict[str, str] = {}
        self._terminal = terminal
        self._script = folder / "block.sh"

    def run(self, block: str, code: int = 0) -> str:
        """Run commands until one fails, and return what the terminal has shown."""
        terminal = self._terminal
        start = len(terminal.screen)
        self._script.write_text(f"trap return ERR\n{block}")
        terminal.type("")
        pattern = "|".join([r"exit \d+\.", *self.answers])
        while (prompt := terminal.wait_for(pattern)) in self.answers:
            terminal.type(self.answers[prompt])
        output = terminal.screen[start:].partition(prompt)[0]
        assert prompt == f"exit {code}.", output
        return output


@pytest.fixture
def shell(tmp_path: Path) -> Iterator[Shell]:
    keyboard, device = os.openpty()
    loop = 'while read; do source block.sh; echo "exit $?."; trap - ERR; done'
    apart = ["unshare", "--net", "--mount", "--pid", "--kill-child", "--mount-proc"]
    with subprocess.Popen(
        [*apart, "bash", "-c", loop],
        cwd=tmp_path,
        env={"PATH": os.environ["PATH"], **ENVIRONMENT},
        stdin=device,
        stdout=device,
        stderr=device,
        umask=0o022,
    ) as process:
        yield Shell(Terminal(keyboard, process), tmp_path)
        process.kill()
    os.close(keyboard)
    os.close(device)


async def test_a_street_moves_as_the_page_says(
    open_peer: Any, until: Any, tmp_path: Path, shell: Shell
) -> None:
    async with open_street(open_peer, until, tmp_path) as street:
        await street.join("Bea")
        identity = street.service.keyring.identity
        street.service.store.local.set_setting(CHECKED, identity.id)
    shell.answers = {"y/N": "y", "Word 1:": " ".join(words_of(identity))}
    await asyncio.to_thread(follow_guide, shell)


def follow_guide(shell: Shell) -> None:
    move, restore = blocks_of("guides/move-host.md")
    shell.run(PREPARE + ON_THE_LAPTOP + move + ON_THE_SERVER)
    try_without_permission(shell)

    output = shell.run(restore)
    assert "Phones stay signed in" in output
    assert "host answer" not in output
    members = shell.run("lichen host members --json")
    assert json.loads(members)["state"] == "active"
    assert FOLDER in shell.run("lichen identity backups now")
    shell.run("lichen post Hello; lichen health")
    shell.run(f"chmod 0 {FOLDER}/lichen-backups.txt")
    assert "no permission" in shell.run("lichen identity backups now", Exit.NOT_FOUND)


def try_without_permission(shell: Shell) -> None:
    """Skip the guide's first commands, or do them in part. No attempt may use up the move."""

    def refusal(before: str) -> str:
        return shell.run(f"{before}; lichen restore {FOLDER}", Exit.REFUSED)

    assert "no permission to read /mnt/backup." in refusal("true")
    output = refusal("chmod 755 stick")
    assert f"chown -R 61002 {FOLDER}" in output
    assert "words" not in output
    output = refusal(f"chown -R lichen {FOLDER}; chown 61001 {FOLDER}/lichen-members-*/*/member.*")
    assert f"no permission to read {FOLDER}/lichen-members-" in output
    shell.run("chown -R 61001 stick; chmod 700 stick")
