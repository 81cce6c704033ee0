"""The forms in which the requests of radio travel, and what importing them costs."""

import subprocess
import sys
from typing import Any

import pytest

from lichen.features.radio import api
from lichen.features.radio.setup import parse_setup
from lichen.node.errors import ApiError
from lichen.words import words_for

pytestmark = pytest.mark.slow


def test_requests_are_sent_as_released_peers_read_them() -> None:
    assert api.AllowRadio(False).to_args() == [False]
    assert api.RemoveRadio("COM3").to_args() == ["COM3"]
    assert api.AddRadio(call_sign="DL1ABC").to_args() == [{"call": "DL1ABC"}]


@pytest.mark.parametrize("args", [[], [None], [1], ["true"], [{}]])
def test_consent_takes_only_true_or_false(args: Any) -> None:
    with pytest.raises(ApiError):
        api.AllowRadio.parse(args)


def test_a_misspelt_member_does_not_remove_the_only_modem() -> None:
    assert api.RemoveRadio.parse([None]) == api.RemoveRadio()
    with pytest.raises(ApiError):
        api.RemoveRadio.parse([{"devise": "COM3"}])


def test_zero_is_a_setting_and_null_is_none() -> None:
    options = {"device": "127.0.0.1:1", "bitrate": 1200, "duty": 0, "keyingMs": 0, "baud": None}
    setup = parse_setup(api.AddRadio.parse([options]))
    assert (setup.duty, setup.keying_ms, setup.baud) == (0, 0, api.BAUD)


def test_methods_and_pages_import_no_modem() -> None:
    script = """
import sys, lichen.web.frame, lichen.web.delivery, lichen.program.pages.network
from lichen.api.methods import methods_of
print(len(methods_of(())), *sys.modules)
"""
    loaded = subprocess.check_output((sys.executable, "-c", script), text=True).split()
    assert {name for name in loaded if "radio." in name or "kiss" in name} == {
        f"lichen.features.radio.{name}" for name in ("api", "pages", "service")
    }


@pytest.mark.parametrize("has_airtime", [True, False])
def test_airtime_is_called_kept_only_if_a_frame_fits(has_airtime: bool) -> None:
    status = api.ModemStatus(
        "COM3",
        1200,
        1,
        state="ready",
        airtime_s=30,
        airtime_s_max=36,
        is_airtime_unknown=False,
        resumes_at=2e9,
        has_airtime=has_airtime,
    )
    assert ("kept for new messages" in status.describe_airtime(words_for("en"))) == has_airtime
