"""Starts a whole Chromium, for what the headless shell lacks: certificate warnings, push, roots."""

import os
import shlex
from collections.abc import Sequence
from pathlib import Path
from tempfile import TemporaryDirectory

from chromium import find_windowed_browser
from playwright.sync_api import Browser

UNUSED_FEATURES = (
    # Each window would load its address bar's suggestions as web pages, at half of its CPU time.
    "WebUIOmniboxPopup",
    "WebUIOmniboxAimPopup",
    "WebUIOmniboxFullPopup",
    "SpareRendererForSitePerProcess",
)
STARTER = """#!/bin/sh
for flag do
  shift
  case $flag in --disable-features=*) flag=$flag,{features} ;; esac
  set -- "$@" "$flag"
done
exec {command} "$@"
"""
"""Adds to Playwright's list of disabled features. A second such flag would replace that list."""


def launch_whole(
    browser: Browser, flags: Sequence[str], *, within: Sequence[str] = (), home: Path | None = None
) -> Browser:
    """Start a whole Chromium beside ``browser``.

    ``within`` is the command prefix of another machine. ``home`` replaces the home folder, in which
    Chromium looks for further root certificates.
    """
    command = shlex.join([*within, find_windowed_browser()])
    environment = os.environ | ({"HOME": str(home)} if home else {})
    with TemporaryDirectory() as folder:
        starter = Path(folder, "chromium")
        starter.write_text(STARTER.format(features=",".join(UNUSED_FEATURES), command=command))
        starter.chmod(0o700)
        return browser.browser_type.launch(executable_path=starter, args=flags, env=environment)
