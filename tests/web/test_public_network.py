"""The setting "Public network", and the question before a form publishes without it."""

import asyncio
import html
import re
from pathlib import Path
from typing import Any

import pytest
from hosts import open_street

from lichen.apps.social.holds import holds_of
from lichen.cli.main import run
from lichen.features.invites.friend_links import FriendLinks
from lichen.node.consent import NoConsentError, SentForm, sent_form
from lichen.node.interface.paths import segment_of
from lichen.node.runtime.context import UNSIGNED_NAME
from lichen.node.runtime.public_network import SETTING

pytestmark = pytest.mark.slow


SWITCH = "/settings/public-network"
AWAY = 'We are "away"\nuntil <the> 14th'
POST = {"text": AWAY, "act": "publish"}
FILES = {"files": ("key.txt", b"under the mat")}


def readable(site: Any) -> list[Any]:
    return [content for content in site.own_messages() if isinstance(content, dict)]


async def answer(site: Any, question: Any, choice: str) -> Any:
    """Press a button of the question."""
    ((path, form),) = re.findall(r'(?s)id="consent"[^>]*action="(.*?)"(.*?)</form>', question.text)
    fields = re.findall(r'(?s)type="hidden" name="(.*?)" value="(.*?)"', form)
    return await site.post(path, {k: html.unescape(v) for k, v in fields} | {"in-public": choice})


async def is_on_with_only_the_feed(site: Any) -> Any:
    """Return the setting as after a return from the words, which brings no local data."""
    for name in (SETTING, UNSIGNED_NAME):
        site.service.store.local.set_setting(name, None)
    await site.reopen()
    await site.service.peer_for("").private.folded()
    return site.service.public_network.is_on()


def test_a_founder_stays_private(visit: Any) -> None:
    async def scene(site: Any) -> None:
        await site.post("/welcome/name", {"name": "Ana"})
        assert site.own_messages() == []
        await site.post("/circles/new", {"name": "Lane", "readers": "private", "act": "create"})
        assert not await is_on_with_only_the_feed(site)
        assert await site.call("social.name", site.own) == "Ana"
        assert (await site.get("/write")).headers["location"].startswith("/groups/")
        assert (await site.get("/write.json")).status_code == 200

        question = await site.post("/write?hold", POST)
        assert AWAY in html.unescape((await answer(site, question, "no")).text)
        assert not holds_of(site.service.peer_for("social"))
        assert "consent" in (await site.post("/files", {}, files=FILES)).json()
        superseded = await site.post("/write", POST, files=FILES)
        with_file = await site.post("/write", POST, files=FILES)
        assert "choose the file again" in (await answer(site, superseded, "yes")).text
        assert not readable(site)
        assert not site.service.store.blobs.sizes()

        assert "key.txt" in (await answer(site, with_file, "yes")).text
        held = (await answer(site, question, "yes")).headers["location"]
        await site.post(held, {"act": "now"})
        await site.call("publish", {"type": "post", "text": "By a command"})
        assert [content["text"] for content in readable(site)] == [AWAY, "By a command"]
        assert not await is_on_with_only_the_feed(site)

        stale = await site.post("/write", {"text": "Asked in another tab"})
        assert (await site.post(SWITCH, {"on": "perhaps"})).status_code == 400
        await site.post(SWITCH, {"on": "yes"})
        await answer(site, stale, "no")
        assert len(readable(site)) == 2
        assert await is_on_with_only_the_feed(site)

    visit(scene)


def test_the_name_precedes_the_first_public_message(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        await site.post("/welcome/name", {"name": "Ana"})
        assert "Choose a public name" not in (await site.get("/write")).text
        await site.post("/write", POST)
        await site.post("/circles/new", {"name": "Lane", "readers": "private", "act": "create"})
        assert site.service.public_network.is_on()
        await site.post(SWITCH, {"on": "no"})
        await site.post(f"/people/{segment_of(writer(1).id)}/relate", {"act": "block"})
        assert site.service.context.relation(writer(1).id) == -1
        assert [content.get("name") for content in readable(site)] == ["Ana", None]

    visit(scene)


@pytest.mark.unix("Windows has no repositories")
def test_me_leads_to_a_private_repository(visit: Any) -> None:
    async def scene(site: Any) -> None:
        assert 'class="line" href="/git"' not in (await site.get("/settings/me")).text
        await site.call("publish", {"type": "git-repo", "name": "plans", "recps": [site.own]})
        await site.service.peer_for("git").private.folded("private_git_repos")
        assert 'class="line" href="/git"' in (await site.get("/settings/me")).text

    visit(scene)


def test_work_that_a_form_starts(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        service = site.service
        note = {"type": "post", "text": "A note", "recps": [site.own]}
        with sent_form(SentForm(service.store)):
            later = asyncio.gather(
                service.publish([{"type": "post", "text": AWAY, "recps": None}]),
                service.publish([note, lambda _made: {"type": "post", "text": AWAY}]),
                service.blobs.add(b"plain"),
                FriendLinks.of(service).add(bytes(32), "link", "", 7),
                return_exceptions=True,
            )
        assert {type(outcome) for outcome in await later} == {NoConsentError}
        assert site.own_messages() == []

        # A link that was agreed to is used over a connection that another form has dialled.
        link = await FriendLinks.of(service).add(bytes(32), "link", "", 7)
        with sent_form(SentForm(service.store)):
            await FriendLinks.of(service).use(link.id, writer(1).id)
        assert [content["contact"] for content in readable(site)] == [writer(1).id]

    visit(scene)


@pytest.mark.anyio
@pytest.mark.unix("Windows cannot host")
async def test_hosted_members(open_peer: Any, until: Any, tmp_path: Path) -> None:
    async with open_street(open_peer, until, tmp_path) as street:
        bea = await street.join("Bea")
        cy = await street.join("Cy")
        await until(bea.service.peer_for("").circles.joined)
        page = f"/people/{segment_of(street.service.keyring.id)}"
        assert re.search("Hide their chat messages.*Block", await bea.reads(page))
        for act, offer in (("mute", "Show their"), ("block", "Unblock"), ("unblock", "Block them")):
            assert offer in await bea.sends(f"{page}/relate", act=act)
        assert "follow somebody" in await bea.sends(f"{page}/relate", act="follow")
        assert not bea.service.public_network.has_readable()

        await bea.sends("/write", **POST, **{"in-public": "yes"})
        await cy.service.publish([{"type": "post", "text": "As an earlier version did"}])
        assert bea.service.public_network.has_readable()
        assert not bea.service.public_network.is_on()
        assert cy.service.public_network.is_on()
        assert street.service.public_network.is_on()
        assert "Choose a public name" in await cy.reads("/write")


def test_search_names_the_switch_while_it_hides_posts(visit: Any) -> None:
    async def scene(site: Any) -> None:
        await site.post(SWITCH, {"on": "no"})
        assert "were not searched" not in (await site.get("/search?q=ripe")).text
        await site.call("social.post", {"text": "Ripe quinces"})
        for page in await site.get("/search?q=ripe"), await site.post("/search", {"q": "rip"}):
            assert "quinces" not in page.text
            assert re.search(f'were not searched.*\\s*<a href="{SWITCH}"', page.text)
        await site.post(SWITCH, {"on": "yes"})
        page = await site.get("/search?q=ripe")
        assert "quinces" in page.text
        assert SWITCH not in page.text

    visit(scene)


@pytest.mark.parametrize(
    ("is_on", "is_terminal", "is_named"),
    [("no", True, True), ("no", False, False), ("yes", True, False)],
)
def test_commands_name_the_switch_on_a_terminal(
    is_on: str,
    is_terminal: bool,
    is_named: bool,
    visit: Any,
    writer: Any,
    tmp_path: Path,
    capfd: pytest.CaptureFixture[str],
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    def check(*arguments: str) -> str:
        assert run(["--home", str(tmp_path / "site"), *arguments]) == 0
        output, errors = capfd.readouterr()
        assert ("“Public network”" in errors) == is_named
        return output.strip()

    visit(lambda site: site.post(SWITCH, {"on": is_on}))
    monkeypatch.setattr("sys.stderr.isatty", lambda: is_terminal)
    check("reply", check("post", "Ripe quinces"), "All gone")
    check("follow", writer(1).id)
