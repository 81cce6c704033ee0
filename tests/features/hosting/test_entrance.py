"""Joining with a poster, and signing in on another phone."""

import asyncio
import errno
from typing import Any

import pytest
from hosts import Street, text_of

from lichen.features.hosting import api, limits, records
from lichen.features.hosting.site.sessions import COOKIE
from lichen.features.recovery.words import words_of
from lichen.feed.identity import generate_identity
from lichen.node.interface.paths import segment_of

pytestmark = [
    pytest.mark.slow,
    pytest.mark.main_path("hosting"),
    pytest.mark.anyio,
    pytest.mark.unix("Windows cannot host"),
]


def folders(street: Street) -> list[Any]:
    return [*records.members_folder(street.service.home.directory).glob("*")]


async def test_a_form_makes_the_key_and_admission_starts_the_peer(street: Street) -> None:
    bea = await street.phone()
    page = await bea.reads(street.link)
    assert page.index("Chat, find dates") < page.index("Ana could read your private messages")
    assert "Give your name" in await bea.sends(street.link, name=" ")
    assert not folders(street)

    form = {"name": "Bae", "once": "a" * 16, "zone": "Asia/Tokyo"}
    await asyncio.gather(bea.sends(street.link, **form), bea.sends(street.link, **form))
    waiting = await bea.sends(street.link, name="Bea")
    assert len(folders(street)) == 1
    await street.restart()
    (request,) = await street.call("poster.requests", street.circle)
    assert request["name"] == "Bea"
    assert request["code"] in waiting
    assert "Waiting to be let in" in await bea.reads("/")
    assert bea.member.service is None

    held = asyncio.create_task(bea.reads("/wait/version?seen=asking-waiting"))
    await street.admit(bea)
    assert await held in ("starting-", "ready-")
    assert "Mill Lane" in await bea.reads("/circles")
    assert "In your circles Ana" in await bea.reads("/people")
    assert bea.service.context.zone.name == "Asia/Tokyo"
    assert "Continue as Bea" in await bea.reads(street.link)
    assert f'href="/circles/{segment_of(street.circle)}"' in bea.page.text

    async def is_renamed() -> bool:
        return bool((await street.ask(api.ListMembers()))[0].name == "Beate")

    await bea.sends(f"/people/{segment_of(bea.member.record.feed)}/edit", nickname="Beate")
    await street.until(is_renamed)


async def test_refused_requests_keep_no_key(street: Street, monkeypatch: Any) -> None:
    def full(*_args: object) -> None:
        raise OSError(errno.ENOSPC, "No space left on device")

    bea, cy = await street.phone(), await street.phone()
    with monkeypatch.context() as patch:
        patch.setattr(records, "write_file", full)
        page = await bea.http.post(street.link, data={"name": "Bea"})
    assert "full or damaged" in text_of(page)
    assert 'value="Bea"' in page.text
    assert "too much data" in await bea.sends(street.link, name="B" * 10_000)
    assert not folders(street)

    await street.ask(api.StartHosting(members_max=1))
    await bea.sends(street.link, name="Bea")
    assert "no room for more people" in await cy.sends(street.link, name="Cy")
    await street.call("poster.decline", street.circle, [bea.member.record.feed])
    await street.until(lambda: street.host.roster.seats_taken() == 0)
    assert "declined" in await bea.reads("/")

    await street.call("poster.make", street.circle)
    assert "no longer valid" in await cy.sends(street.link, name="Cy")
    assert len(folders(street)) == 1
    assert [poster.link for poster in (await street.ask(api.GetHosting())).posters] != [street.link]

    await street.ask(api.HostPoster(street.circle, agrees=False))
    await street.call("poster.revoke", street.circle)
    assert (await street.ask(api.HostPoster(street.circle))).link == ""
    circle = await street.service.peer_for("").circles.find(street.circle)
    assert circle.host_origins() == [street.origin], "any steward can now do without a room"


async def test_words_and_links_sign_in(street: Street, monkeypatch: Any) -> None:
    old, new, linked, late = await street.join("Bea"), *[await street.phone() for _ in range(3)]
    unknown = " ".join(words_of(generate_identity(bytes(32))))
    assert "were not kept" in await new.sends("/sign-in", words=unknown)
    assert len(folders(street)) == 1
    words = await old.words()
    for back, path in ("//elsewhere.test", "/"), ("/circles", "/circles"):
        page = await new.http.post("/sign-in", data={"words": words.upper(), "back": back})
        assert (page.status_code, str(page.url)) == (200, street.origin + path)
    assert (await street.ask(api.ListMembers()))[0].has_words

    link = (await street.ask(api.SignInMember("bea"))).link
    assert "Bea" not in await linked.reads(link)
    assert COOKIE not in linked.http.cookies
    await linked.sends(link)
    assert "already used" in await late.sends(link)
    assert await linked.words() == ""
    await linked.sends("/account/move-out", sure=old.member.record.feed)
    assert old.member.record.state == "active"
    monkeypatch.setattr(limits, "WORDS_DELAY_S", 0)
    assert await linked.words() == words
    monkeypatch.setattr(limits, "SIGN_IN_S_MAX", 0)
    assert "too old" in await late.sends((await street.ask(api.SignInMember("bea"))).link)

    first, *others = old.member.sessions.all()
    assert len(others) == 2
    await new.sends("/account", end=first.id)
    await linked.sends("/leave")
    codes = [(await phone.http.get("/")).status_code for phone in (old, linked, new)]
    assert codes == [401, 401, 200]

    guesses = [await late.http.get(f"/sign-in/{n}") for n in range(limits.ATTEMPTS_MAX)]
    assert (guesses[0].status_code, guesses[-1].status_code) == (404, 429)
    assert (await new.http.get("/")).status_code == 200
