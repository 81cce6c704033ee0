"""The demo as a process from start to end, in a browser without scripts."""

import html
import json
import os
import re
import signal
import subprocess
import sys
import time
from pathlib import Path

import httpx
import psutil
import pytest
from ports import reserve_port

from lichen.cli.exits import Exit
from lichen.cli.main import run
from lichen.demo import script
from lichen.node.runtime.home import network_key_default
from lichen.store.binding import read_binding

pytestmark = [pytest.mark.slow, pytest.mark.main_path("demo")]


def test_it_is_labelled_and_lively_stays_on_loopback_and_leaves_nothing(tmp_path: Path) -> None:
    variables = os.environ | {"TMPDIR": str(tmp_path), "LICHEN_HOME": str(tmp_path / "real")}
    command = [sys.executable, "-m", "lichen"]
    pipe = subprocess.PIPE
    with (
        reserve_port() as port,
        subprocess.Popen(
            [*command, f"--web-port={port}", "demo", "--json"],
            env=variables,
            stdout=pipe,
            stderr=pipe,
        ) as demo,
    ):
        try:
            started = json.loads(demo.stdout.readline())
            assert started["origin"].endswith(f":{port}")
            assert read_binding(Path(started["directory"])).network_key != network_key_default()
            sockets = psutil.Process(demo.pid).net_connections()
            assert {connection.laddr.ip for connection in sockets} == {"127.0.0.1"}
            # The peers, the relays of their links, and one web app.
            assert (
                sum(connection.status == psutil.CONN_LISTEN for connection in sockets) == 8 + 9 + 1
            )
            with httpx.Client(base_url=started["origin"], trust_env=False, timeout=60) as browser:
                for path in ("/", started["url"], "/", "/settings", "/nowhere"):
                    assert "This is a demo." in browser.get(path).text, path
                spend_the_first_minute(browser)
                post_round_a_cut(browser)
                open_a_neighbours_app(browser)
        finally:
            demo.send_signal(signal.SIGINT)
        assert demo.communicate() == (b"", b"")
    assert demo.returncode == 0
    assert list(tmp_path.iterdir()) == []


def spend_the_first_minute(browser: httpx.Client) -> None:
    """Answer the first two questions on Home, and read how the neighbours react."""
    end_s = time.monotonic() + 60
    home = browser.get("/").text
    for text in script.STREET, script.NOTICE, "Morning dew", "Your shift":
        assert text in home
    card = re.compile(r'<form class="poll-card".*?</form>', re.DOTALL)
    dates = card.findall(home)[0]
    pledge_row = next(row for row in home.split("<li") if script.PLEDGE.title in row)
    (pledge,) = card.findall(browser.get(re.findall(r'href="([^"]+)"', pledge_row)[0]).text)
    assert "Picnic in the rain" in dates
    assert "4 of 5" in pledge
    tap_first_row(browser, dates)
    pledge_path = tap_first_row(browser, pledge)
    chat_path = re.findall(r'href="(/groups/[^"#]+)', home)[0]
    for text in script.ANY_DATE, script.PARTS[0][1]:
        while text not in browser.get(chat_path).text:
            assert time.monotonic() < end_s
            time.sleep(0.5)
    assert "Met at 5 people" in browser.get(pledge_path).text


def tap_first_row(browser: httpx.Client, card: str) -> str:
    """Send the form of a card as a browser does, and return the path of its question."""
    path = re.findall(r'action="([^"]+)"', card)[0]
    hidden = re.findall(r'<input type="hidden" name="(\w+)"(?: value="([^"]*)")?', card)
    row = re.findall(r'class="poll-row[^"]*" name="(\w+)" value="(\d+)"', card)[0]
    form = {name: html.unescape(value) for name, value in (*hidden, row)}
    assert browser.post(path, data=form, headers={"origin": str(browser.base_url)}).is_redirect
    return path


def press(browser: httpx.Client, act: str, **fields: str) -> httpx.Response:
    """Press a button in the second scene of the map."""
    headers = {"origin": str(browser.base_url)}
    form = {"act": act, **fields}
    return browser.post("/demo?scene=2", data=form, headers=headers, follow_redirects=True)


def post_round_a_cut(browser: httpx.Client) -> None:
    assert browser.get("/demo.json").status_code == 404
    for act in "", "off Visitor", "cut Usnea", "on Nobody":
        assert "This form could not be read." in press(browser, act).text
    assert 'data-state="cut"' not in press(browser, "play", text=" ").text
    page = press(browser, "play", text="<b>Hello</b>").text
    assert "&lt;b&gt;Hello" in page
    assert "7 of 7" in page
    assert 'data-link="Visitor Cladonia" data-state="cut"' in page
    assert 'data-link="Cladonia Parmelia" data-state="up" data-receiver="Cladonia"' in page
    # Not a scripted post, which later ones push to the second page on a slow machine.
    posts = press(browser, "posts")
    assert posts.url.path == "/"
    assert "&lt;b&gt;Hello" in posts.text
    assert "recovery words" not in posts.text
    assert "&lt;b&gt;Hello" not in press(browser, "street").text


def open_a_neighbours_app(browser: httpx.Client) -> None:
    map_url = f"{browser.base_url}/demo"
    link, origin = re.findall(r'url=((.*?)/enter/[^"]+)', press(browser, "open Usnea").text)[0]
    with httpx.Client(base_url=origin, trust_env=False, timeout=60) as tab:
        tab.get(link)
        assert [*tab.cookies] == ["lichen-demo-2"]
        assert tab.get("/demo").headers["location"] == map_url
        closed = tab.get(map_url)
        assert (closed.status_code, "<code>lichen demo open</code>" in closed.text) == (401, True)
        assert press(tab, "off Snail").status_code == 404
        assert browser.post(map_url, headers={"origin": origin}).status_code == 403
        press(browser, "off Usnea")
        with pytest.raises(httpx.TransportError):
            tab.get("/guide")
        press(browser, "on Usnea")
        assert "This app belongs to Usnea (demo)." in tab.get("/guide").text


def test_a_folder_in_use_is_refused(tmp_path: Path, capfd: pytest.CaptureFixture[str]) -> None:
    (tmp_path / "secret").touch()
    assert run(["--port=0", "demo", "--web-port=0", "--folder", str(tmp_path)]) == Exit.REFUSED
    assert "does not use --port." in capfd.readouterr().err
    assert list(tmp_path.iterdir()) == [tmp_path / "secret"]
