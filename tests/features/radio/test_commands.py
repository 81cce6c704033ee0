"""``lichen radio`` on a data folder without a running peer."""

import json
from pathlib import Path

import pytest
from commanding import run_command

from lichen.features.radio.api import AddRadio, Setup
from lichen.features.radio.setup import parse_setup
from lichen.node.errors import ApiError

TYPED = {"device": "127.0.0.1:1", "bitrate": "1200", "duty": "10"}
ADD = ("radio", "add", "127.0.0.1:1", "--bitrate", "1200")


def test_consent_needs_a_yes_and_is_published_once(tmp_path: Path) -> None:
    refused = run_command(tmp_path, "radio", "allow")
    assert refused.returncode == 2
    assert "the earlier ones too" in refused.stderr
    assert "--yes" in refused.stderr
    for option in ("--withdraw", "--yes", "--yes", "--withdraw", "--withdraw"):
        assert run_command(tmp_path, "radio", "allow", option).returncode == 0
    first, second = run_command(tmp_path, "log").stdout.splitlines()
    assert "allows their messages on radio" in first
    assert "withdraws consent to radio" in second


def test_a_modem_is_added_changed_and_removed(tmp_path: Path) -> None:
    assert "No modem" in run_command(tmp_path, "radio", "status").stdout
    note = {"type": "post", "text": "x", "recps": [run_command(tmp_path, "whoami").stdout.strip()]}
    assert run_command(tmp_path, "publish", stdin=json.dumps(note)).returncode == 0
    assert "lichen radio allow" in run_command(tmp_path, *ADD, "--duty", "10").stderr
    added = run_command(tmp_path, *ADD, "--duty", "1", "--call", "dl1abc", "--json")
    assert "You have 1 such message." in json.loads(added.stderr)["warning"]
    status = run_command(tmp_path, "radio", "status").stdout
    assert "DL1ABC" in status
    assert "0 of 36 seconds" in status
    assert "not running" in status
    codes = [run_command(tmp_path, "radio", "remove", *name).returncode for name in (["x"], [], [])]
    assert codes == [4, 0, 4]


def test_numbers_are_read_as_people_type_them() -> None:
    typed = {"bitrate": "1,200 bit/s", "duty": "0,100 %", "baud": "9 600", "keyingMs": "300MS"}
    assert parse_setup(AddRadio.parse([TYPED | typed])) == Setup(
        "127.0.0.1:1", 1200, 0.1, "", 9600, 300
    )


@pytest.mark.parametrize(
    ("typed", "cause"),
    [
        ({"duty": ""}, "Choose either"),
        ({"listenOnly": True}, "Choose either"),
        ({"duty": "0.05"}, "at least 0.06 %"),
        ({"duty": "101"}, "Share of airtime"),
        ({"duty": "nan"}, "Share of airtime"),
        ({"bitrate": "0"}, "Speed on air"),
        ({"bitrate": None}, "Speed on air"),
        ({"keyingMs": -1}, "Keying time"),
        ({"call": "much too long"}, "not a call sign"),
        ({"device": "ttyUSB0"}, "neither a serial port"),
    ],
)
def test_a_wrong_setting_is_refused_with_its_cause(typed: dict[str, str], cause: str) -> None:
    with pytest.raises(ApiError, match=cause):
        parse_setup(AddRadio.parse([TYPED | typed]))
