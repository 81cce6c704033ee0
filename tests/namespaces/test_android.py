"""Lichen's commands under Android's denials. ``tests/browser/test_android.py`` has two phones."""

import shutil
import socket
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path
from urllib.parse import urlsplit

import pytest
from android.sandbox import ZONE
from android_phones import FLAVOURS, HOTSPOT, Phone
from networks import ip

from lichen.cli.exits import Exit

pytestmark = [pytest.mark.slow, pytest.mark.rotating]


@pytest.fixture(params=FLAVOURS)
def phone(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[Phone]:
    with ExitStack() as stack:
        yield Phone(tmp_path / "phone", request.param, stack)


@pytest.mark.vital
def test_the_imitation_denies_what_android_denies(phone: Phone) -> None:
    attempts = ["cat /proc/net/tcp", "cat /proc/stat", "ip address", "touch a; ln a b"]
    refusals = phone.run("sh", "-c", "; ".join(attempts), code=1).stderr
    assert refusals.count("Permission denied") == len(attempts)
    phone.run("test", "-w", "/usr/bin", code=1)


def test_a_second_terminal_reaches_a_peer_that_names_its_hotspot(phone: Phone) -> None:
    ip("-n", phone.namespace, "link", "add", HOTSPOT, "type", "veth", "peer", "name", "air")
    ip("-n", phone.namespace, "address", "add", "192.168.43.1/24", "dev", HOTSPOT)
    for interface in (HOTSPOT, "air"):
        ip("-n", phone.namespace, "link", "set", interface, "up")
    phone.turn_on_mobile_data()
    # The socket's path is too long for its usual place.
    home = ("--home", "long-" * 25)
    phone.start(*home, "--lan")

    link = phone.run("lichen", "invite", "create", "--local", *home).stdout
    assert "192.168.43.1" in link
    assert "10.201.4.9" not in link
    [network] = phone.ask("lan", *home)
    assert network["problems"] == []
    phone.run("lichen", "health", *home)
    phone.run("lichen", "stop", *home)
    # It is free only if ``stop`` has waited for the end.
    phone.run("lichen", "fsck", *home)
    assert "lan-interfaces" not in phone.printed
    assert "Traceback" not in phone.printed


def test_a_port_that_another_app_has_on_ipv6_is_avoided(phone: Phone) -> None:
    with phone.machine.call(socket.socket, socket.AF_INET6) as squatter:
        squatter.bind(("::1", 8990))
        squatter.listen()
        assert urlsplit(phone.start()).port != 8990


def test_the_guides_one_command_also_opens_a_running_peer(phone: Phone) -> None:
    first_link = phone.start()
    phone.run("lichen", "start", "--open")
    second_link = phone.storage.opened.read_text("ascii")
    assert second_link.strip() != first_link
    assert urlsplit(second_link).netloc == urlsplit(first_link).netloc


def test_times_are_in_the_zone_of_the_phone(phone: Phone) -> None:
    supper = ("gathering", "create", "Supper", "--start", "2091-05-17 19:00")
    phone.ask(*supper)
    assert ZONE in phone.run("lichen", "log", "--json").stdout
    assert "19:00" in phone.run("lichen", "gathering", "list").stdout


@pytest.mark.vital
def test_a_backup_outlasts_termux_and_no_second_copy_publishes(phone: Phone) -> None:
    phone.storage.shared.mkdir()
    phone.run("lichen", "post", "Hello")
    [blob] = phone.run("sh", "-c", "echo picture > p && lichen blob add p").stdout.split()
    phone.run("sh", "-c", "cp -a .local/share/lichen copy")
    phone.run("lichen", "post", "--home", "copy", "Again", code=Exit.REFUSED)
    phone.run("sh", "-c", "lichen backup saved --with-secret && mv saved /sdcard")

    shutil.rmtree(phone.storage.termux)
    phone.run("lichen", "restore", "/sdcard/saved")
    assert phone.run("lichen", "blob", "get", blob).stdout == "picture\n"
    phone.run("lichen", "post", "Again", code=Exit.REFUSED)
    assert [path for path in phone.storage.termux.rglob("*") if path.is_symlink()] == []


def test_hosting_services_and_menu_entries_are_refused_with_a_reason(phone: Phone) -> None:
    phone.start()
    phone.run("lichen", "circle", "create", "Tent", "--private")
    for command in ("host setup", "host start", "poster create tent --wifi", "host take-over tent"):
        refusal = phone.run("lichen", *command.split(), code=Exit.REFUSED).stderr
        assert refusal.count("\n") == 2, "no question and no terms come first"
        assert "A phone cannot host: Android may stop Lichen" in refusal
    for command in ("service install", "service status", "desktop install"):
        refusal = phone.run("lichen", *command.split(), code=Exit.NOT_INSTALLED).stderr
        assert "Start it in Termux: lichen start --open" in refusal
    assert "--wifi" not in phone.run("lichen", "poster", "create", "tent", code=5).stderr
    assert [*phone.storage.termux.rglob("lichen.desktop")] == []
    stderr = phone.run("lichen", "identity", "words", "--reveal").stderr
    assert "Uninstalling Termux" in stderr
