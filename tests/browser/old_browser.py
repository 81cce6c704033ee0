"""Chromium without what any of the oldest supported browsers lacks, according to MDN's data.

Functions are deleted from the page, though not from workers. In style sheets, newer words are
misspelt, so that Chromium drops what an old browser drops. Chromium always sends ``Sec-Fetch-*``;
a peer that runs ``PEER_PROGRAM`` does not see them. Newer syntax in scripts is left to the linter.
Playwright's ``to_have_js_property`` needs one of the deleted functions.
"""

import base64
import json
import os
import re
import subprocess
from collections.abc import Collection
from contextlib import suppress
from functools import cache
from pathlib import Path
from typing import Any

import needs
from playwright.sync_api import Error as BrowserError
from playwright.sync_api import Page

HERE = Path(__file__).parent
PEER_PROGRAM = (str(HERE / "old_browser_peer.py"),)
NO_POPOVER = "@layer browser { [popover] { display: block; position: static } }"


def make_old(page: Page, keep: Collection[str] = ()) -> None:
    """Remove the features from every document that a page opens from now on."""
    missing = _missing() | {
        "globals": [name for name in _missing()["globals"] if name not in keep],
        "members": [member for member in _missing()["members"] if member[1] not in keep],
    }
    remove = (HERE / "old_browser.js").read_text("utf-8").rstrip(";\n")
    page.add_init_script(f"({remove})({json.dumps(missing)})")
    # Not page.route, which would fetch from outside the browser's network.
    devtools = page.context.new_cdp_session(page)

    def rewrite(paused: dict[str, Any]) -> None:
        request = {"requestId": paused["requestId"]}
        with suppress(BrowserError):  # the page has been left meanwhile
            sheet = base64.b64decode(devtools.send("Fetch.getResponseBody", request)["body"])
            response = {
                "responseCode": paused["responseStatusCode"],
                "responseHeaders": paused["responseHeaders"],
                "body": base64.b64encode(_old_sheet(sheet.decode()).encode()).decode(),
            }
            devtools.send("Fetch.fulfillRequest", request | response)

    # The cache and the service worker would supply the original sheets.
    devtools.send("Network.enable")
    devtools.send("Network.setBypassServiceWorker", {"bypass": True})
    devtools.send("Network.clearBrowserCache")
    devtools.on("Fetch.requestPaused", rewrite)
    sheets = {"resourceType": "Stylesheet", "requestStage": "Response"}
    devtools.send("Fetch.enable", {"patterns": [sheets]})


def assert_old(page: Page) -> None:
    """Assert that the open document has lost functions and styles."""
    assert page.evaluate("!AbortSignal.timeout && !document.body.showPopover")
    assert page.evaluate("getComputedStyle(document.querySelector('h1')).textWrap") == "wrap"


@cache
def _missing() -> dict[str, list[Any]]:
    command = [needs.install.NODE, HERE.parent / "frontend" / "missing.js"]
    environment = os.environ | {"NODE_PATH": str(needs.install.modules("lint"))}
    return json.loads(subprocess.check_output(command, env=environment))


@cache
def _old_sheet(sheet: str) -> str:
    def any_of(kind: str) -> str:
        return "|".join(name for name in _missing()[kind] if not name.startswith("-"))

    newer = (
        rf"(?<=[\s;{{(])(?:{any_of('properties')}|scripting)(?=: )",
        rf"(?<=[\s,(])(?:{any_of('functions')})(?=\()",
        rf":(?:{any_of('selectors')})(?![\w-])",
        r"\d(?:[dsl]v[hwib]|cq[hwib]|lh)\b|@container|: (?:clip|subgrid)\b",
    )
    return NO_POPOVER + re.sub("|".join(newer), r"\g<0>-unknown", sheet)
