"""From ``make run`` to a neighbour's phone, on a network without a gateway.

laptop      runs ``make run`` without privileges, and the founder's browser
phone       the neighbour's browser
authority   pebble, from which the laptop later gets a public name
"""

import os
import re
import subprocess
import sys
import sysconfig
import venv
from collections.abc import Iterator
from contextlib import ExitStack
from importlib import metadata
from pathlib import Path

import pytest
from pebble import Pebble, run_pebble
from peers import CALL_S_MAX, Process
from playwright.sync_api import Browser, Error, Page, expect

from windows import NARROW, new_context

sys.path.append(str(Path(__file__).parent.parent / "namespaces"))

from hosted_street import audit, launch, sees
from networks import Machine, network

pytestmark = [pytest.mark.slow, pytest.mark.needs("root", "pebble", "whole-chromium")]

PROJECT = Path(__file__).parent.parent.parent
DOMAIN = "mill-lane.example.org"
PORT = 8443
QUESTION = "Shall we buy a ladder?"
WITHOUT_PRIVILEGES = ("setpriv", "--bounding-set=-all", "--inh-caps=-all")
SLOW_MS = 90_000


@pytest.fixture
def stack() -> Iterator[ExitStack]:
    with ExitStack() as opened:
        yield opened


def test_a_phone_joins_and_comes_along(browser: Browser, tmp_path: Path, stack: ExitStack) -> None:
    computer, mobile, authority = stack.enter_context(network(3))
    (tmp_path / "hosts").write_text(f"127.0.0.1 localhost\n{computer.host} {DOMAIN} new.{DOMAIN}\n")
    mobile = mobile.with_file("/etc/hosts", tmp_path / "hosts")
    pebble = stack.enter_context(
        run_pebble(
            tmp_path, PORT, target=computer.host, host=authority.host, prefix=authority.within
        )
    )
    pebble.trust_in(tmp_path)
    laptop = Laptop(computer, tmp_path, pebble)
    ana = new_context(stack.enter_context(launch(browser, computer, tmp_path))).new_page()
    ana.goto(laptop.make_run(stack))
    phones = stack.enter_context(launch(browser, mobile, tmp_path))
    bea = new_phone(phones)

    poster = found_a_circle(ana)
    assert poster.startswith(f"https://{computer.host}:")
    pass_the_warning(bea, poster)
    ask_to_join(bea, "Bea")
    admit(ana, bea)
    vote(bea, 0)
    ana.reload()
    press(ana, QUESTION)
    expect(ana.locator(".poll-card")).to_contain_text("1 of 2")

    public = f"https://{DOMAIN}:{PORT}"
    options = ("--domain", public, "--agree-to-terms", "--authority", pebble.directory)
    assert "stays open" in laptop.lichen("host", "start", *options)
    bea.goto(poster)
    audit(bea)
    press(bea, "Go to the new address", "Continue as")
    assert bea.url.startswith(f"{public}/circles/")
    assert "Pebble" in bea.goto(public).security_details()["issuer"]
    press(bea, QUESTION)  # once answered, its row on Home has no buttons
    vote(bea, 1)

    cy = new_phone(phones)
    pass_the_warning(cy, poster)
    assert cy.url.startswith(f"{public}/join/")
    ask_to_join(cy, "Cy")
    assert "Cy" in laptop.lichen("host", "members")

    laptop.lichen("host", "start", "--domain", f"new.{DOMAIN}:{PORT}", *options[2:])
    bea.goto(f"{public}/circles", wait_until="commit")
    bea.wait_for_url(f"https://new.{DOMAIN}:{PORT}/circles")
    sees(bea, "Mill Lane")
    assert "ok" in laptop.lichen("health")


class Laptop:
    """A computer that has only the packages which ``make run`` installs."""

    def __init__(self, machine: Machine, folder: Path, pebble: Pebble) -> None:
        self._folder = folder
        self._venv = folder / "venv"
        self._prefix = (*machine.within, *WITHOUT_PRIVILEGES)
        self._environment = {
            "HOME": str(folder),
            "LICHEN_HOME": str(folder / "ana"),
            "SSL_CERT_FILE": str(pebble.trusted),
            "BROWSER": "true",
            "MAKEFLAGS": "",
        }
        self._install()

    def _install(self) -> None:
        """Link those packages from the tests' environment, which has the same versions."""
        steps = ["make", "--dry-run", "--always-make", "run"]
        locks = re.findall(r"-r (\S+)", subprocess.check_output(steps, cwd=PROJECT, text=True))
        locked = "\n".join((PROJECT / lock).read_text() for lock in locks)
        wanted = {"lichen", *re.findall(r"(?m)^([\w-]+)==", locked)}
        venv.create(self._venv, symlinks=True)
        source = Path(sysconfig.get_path("purelib"))
        (target,) = self._venv.glob("lib/*/site-packages")
        for distribution in metadata.distributions():
            if re.sub("[_.]", "-", distribution.name.lower()) in wanted:
                for name in {file.parts[0] for file in distribution.files or ()} - {
                    "..",
                    "__pycache__",
                }:
                    (target / name).symlink_to(source / name)
        program = self._venv / "bin" / "lichen"
        script = Path(sys.executable).with_name("lichen").read_text().partition("\n")[2]
        program.write_text(f"#!{program.with_name('python')}\n{script}")
        program.chmod(0o700)
        (self._venv / "created").touch()
        (self._venv / "ready").touch()

    def make_run(self, stack: ExitStack) -> str:
        """Start Lichen, and return the link that it prints."""
        make = f"make --directory '{PROJECT}' run VENV='{self._venv}' 2>&1"
        process = Process(
            [*self._prefix, "sh", "-c", make], self._folder / "log", self._environment
        )
        stack.callback(process.kill)
        for line in process.popen.stdout:
            print(line.decode(), end="")
            if link := re.search(r"http://127\.0\.0\.1:\d+/enter/\S+", line.decode()):
                return link[0]
        raise AssertionError("make run has ended")

    def lichen(self, *arguments: str) -> str:
        return subprocess.check_output(
            [*self._prefix, self._venv / "bin" / "lichen", *arguments],
            env=os.environ | self._environment,
            stdin=subprocess.DEVNULL,
            stderr=subprocess.STDOUT,
            text=True,
            timeout=3 * CALL_S_MAX,
        )


def found_a_circle(ana: Page) -> str:
    """Type two names and a question, and return the link on the printed poster."""
    ana.get_by_label("What is your name?").fill("Ana")
    press(ana, "Continue", "Start a circle")
    ana.get_by_label("Name of the circle").fill("Mill Lane")
    press(ana, "Start the circle")
    circle = ana.url
    ana.get_by_role("main").locator("summary", has_text="Actions").click()
    press(ana, "Ask a question", "Proposal")
    ana.get_by_label("Title").fill(QUESTION)
    press(ana, "Ask")
    ana.goto(circle)
    press(ana, "Make a poster")
    sees(
        ana, "Where are your neighbours?", "will keep your neighbours' keys", "only while it is on"
    )
    audit(ana)
    press(ana, "Make a poster for this Wi-Fi")
    audit(ana)
    press(ana, "Print")
    sees(ana, "Your browser will warn")
    return ana.locator(".paper .to-type").inner_text()


def new_phone(browser: Browser) -> Page:
    return new_context(browser, viewport=NARROW, is_mobile=True).new_page()


def pass_the_warning(phone: Page, link: str) -> None:
    with pytest.raises(Error, match="ERR_CERT_AUTHORITY_INVALID"):
        phone.goto(link)
    phone.locator("#details-button").click()
    with phone.expect_navigation():
        phone.locator("#proceed-link").click()


def ask_to_join(phone: Page, name: str) -> None:
    phone.get_by_label("Your name").fill(name)
    press(phone, "Ask to join")
    sees(phone, "You may be asked for this number")


def admit(ana: Page, phone: Page) -> None:
    number = phone.locator(".number").inner_text()
    press(ana, "Back", "1 person wants to join")
    ana.locator(".applicant", has_text=number).get_by_role("checkbox").check()
    press(ana, "Admit")
    ana.goto(re.sub("/circles/.*", "/", ana.url))


def vote(phone: Page, answer: int) -> None:
    button = phone.locator(".poll-card [aria-pressed]").nth(answer)
    with phone.expect_response(
        lambda response: response.request.method == "POST" and "/live" not in response.url,
        timeout=SLOW_MS,
    ):
        button.click(timeout=SLOW_MS)
    expect(button).to_have_attribute("aria-pressed", "true")


def press(page: Page, *names: str) -> None:
    """Follow links and buttons that each lead to another page."""
    main = page.get_by_role("main")
    for name in names:
        start = re.compile(rf"^\s*{re.escape(name)}(?!\w)")
        link = main.get_by_role("link", name=start)
        with page.expect_navigation():
            link.or_(main.get_by_role("button", name=start)).first.click()
