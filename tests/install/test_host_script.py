"""``deploy/install-host.sh`` installs and updates a host, in a mount namespace of its own.

A script stands in for systemd: it runs the unit's command as the unit's user.
"""

import subprocess
from pathlib import Path

import pytest

pytestmark = [pytest.mark.campaign, pytest.mark.needs("root")]

PROJECT = Path(__file__).resolve().parents[2]
SYSTEMCTL = """#!/bin/sh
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
STEPS = """
for dir in /etc /opt /usr/local/bin /var/lib /var/log /mnt; do
    mkdir -p "upper$dir" "work$dir"
    mount -t overlay overlay -o "lowerdir=$dir,upperdir=upper$dir,workdir=work$dir" "$dir"
done
install systemctl /usr/local/bin/
mkdir -p /mnt/backup /etc/systemd/system
export PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
unset PYTHONPATH
cd /root
sh "$0/deploy/install-host.sh" --heic
lichen host setup --my-name Ana --save-words /mnt/backup/lichen/words --circle Lane \\
    --backups /mnt/backup/lichen --domain lane.example --behind-proxy --listen-port 28443 --json
sh "$0/deploy/install-host.sh"
lichen poster show lane --json
lichen health
/opt/lichen/bin/python -c "import pillow_heif"
"""


def test_an_update_keeps_the_poster_and_the_extra(tmp_path: Path) -> None:
    (tmp_path / "systemctl").write_text(SYSTEMCTL)
    apart = ["unshare", "--mount", "--pid", "--fork", "--mount-proc"]
    command = [*apart, "sh", "-ec", STEPS, PROJECT]
    printed = subprocess.check_output(command, cwd=tmp_path, text=True, timeout=850)
    before, after = (line for line in printed.splitlines() if "https://lane.example/join/" in line)
    assert before == after
