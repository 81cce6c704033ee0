"""``deploy/install-host.sh`` installs and updates a host, in a mount namespace of its own.

A script stands in for systemd: it runs the unit's command as the unit's user.
"""

import json
import subprocess
from pathlib import Path

import pytest

from lichen import __version__

pytestmark = [pytest.mark.campaign, pytest.mark.needs("root")]

PROJECT = Path(__file__).resolve().parents[2]
POSTER = "https://lane.example/join/"
SYSTEMCTL = """#!/bin/sh
lichen() { runuser -u lichen -- /opt/lichen/bin/lichen --home /var/lib/lichen-host "$@"; }
case $1 in
is-active) lichen health >/dev/null 2>&1 ;;
stop) lichen stop ;;
enable)
    install -d -o lichen -m 700 /var/lib/lichen-host
    start=$(sed -n 's/^ExecStart=//p' /etc/systemd/system/lichen-host.service)
    export OPTIONS="--host 127.0.0.1 --port 0 --no-web --no-lan --no-pubs"
    LICHEN_HOME=/var/lib/lichen-host runuser -u lichen -- sh -c "exec $start" >/dev/null &
    until lichen health >/dev/null 2>&1; do sleep 1; done ;;
esac
"""
PREPARE = """
for dir in /etc /opt /usr/local/bin /var/lib /var/log /mnt; do
    mkdir -p "upper$dir" "work$dir"
    mount -t overlay overlay -o "lowerdir=$dir,upperdir=upper$dir,workdir=work$dir" "$dir"
done
install systemctl /usr/local/bin/
mkdir -p /mnt/backup /etc/systemd/system
export PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
unset PYTHONPATH
cd /root
"""
WITH_THE_SCRIPT = """
sh "$0/deploy/install-host.sh" --heic
lichen host setup --my-name Ana --save-words /mnt/backup/lichen/words --circle Lane \\
    --backups /mnt/backup/lichen --domain lane.example --behind-proxy --listen-port 28443 --json
sh "$0/deploy/install-host.sh"
lichen poster show lane --json
lichen health
/opt/lichen/bin/python -c "import pillow_heif"
"""
BY_HAND = """
useradd --system lichen
python3 -m venv /opt/lichen
mkdir /opt/source
git -C "$0" archive b76538dc | tar -x -C /opt/source
/opt/lichen/bin/pip install --quiet --require-hashes -r /opt/source/requirements-hosting.lock
/opt/lichen/bin/pip install --quiet --no-deps /opt/source
cp /opt/source/deploy/lichen-host.service /etc/systemd/system/
systemctl enable --now lichen-host
alias lichen='runuser -u lichen -- /opt/lichen/bin/lichen --home /var/lib/lichen-host'
lichen name me Ana
lichen host start --domain lane.example --behind-proxy --listen-port 28443
lichen circle create Lane --private
lichen poster create lane >/dev/null
lichen host agree lane --json
sh "$0/deploy/install-host.sh"
lichen poster show lane --json
lichen health
lichen status --json
"""
"""As the manual of 0.3.0 installed a host, which had no script, with the system's older Python."""


def run_apart(folder: Path, steps: str) -> str:
    (folder / "systemctl").write_text(SYSTEMCTL)
    apart = ["unshare", "--mount", "--pid", "--fork", "--mount-proc"]
    command = [*apart, "sh", "-ec", PREPARE + steps, PROJECT]
    return subprocess.check_output(command, cwd=folder, text=True, timeout=850)


def test_an_update_keeps_the_poster_and_the_extra(tmp_path: Path) -> None:
    printed = run_apart(tmp_path, WITH_THE_SCRIPT)
    before, after = (line for line in printed.splitlines() if POSTER in line)
    assert before == after


def test_the_script_updates_a_host_that_was_installed_by_hand(tmp_path: Path) -> None:
    *lines, status = run_apart(tmp_path, BY_HAND).splitlines()
    before, after = (line for line in lines if POSTER in line)
    assert json.loads(before)["link"] in after
    assert json.loads(status)["version"] == __version__
