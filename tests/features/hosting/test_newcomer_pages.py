"""What a newcomer reads between the poster and their first message."""

import html
import re

import pytest
from hosts import Phone, Street

pytestmark = [pytest.mark.anyio, pytest.mark.unix("Windows cannot host")]

JARGON = re.compile(r"\b(?:stewards?|minutes|standby|keys?)\b", re.IGNORECASE)
LATER_READERS = "former members may read on"
MESSENGER = "Mozilla/5.0 (Linux; Android 14; wv) Instagram"


def returning_path(phone: Phone) -> str:
    """Return where “I was here before” leads."""
    (query,) = re.findall(r'href="([^"]*)">I was here before', phone.page.text)
    return phone.page.url.path + html.unescape(query)


def main_text(page: str) -> str:
    return re.sub(r"<[^>]*>", " ", page.partition("<main")[2].partition("</main>")[0])


async def chat_path(phone: Phone) -> str:
    await phone.reads("/private")
    return str(re.findall(r'href="(/groups/[\w-]{20,})', phone.page.text)[0])


async def test_the_way_to_the_first_chat_has_no_jargon(street: Street) -> None:
    bea = await street.phone()

    async def check(path: str) -> None:
        await bea.reads(path)
        assert bea.page.status_code == 200
        assert not JARGON.findall(main_text(bea.page.text)), path

    await check(street.link)
    await check(returning_path(bea))
    await check("/sign-in")
    assert not JARGON.findall(await bea.sends(street.link, name=" "))
    await bea.sends(street.link, name="Bea")
    await check("/wait")
    assert not JARGON.findall(await bea.sends("/wait/link"))
    await street.admit(bea)
    for path in ("/", "/private", await chat_path(bea)):
        await check(path)


async def test_advice_on_browsers_waits_unless_it_is_an_apps_browser(street: Street) -> None:
    bea = await street.phone()
    assert "forget you" not in await bea.reads(street.link)
    assert "Safari" not in bea.page.text
    assert "may forget you" in await bea.sends(street.link, name="Bea")
    cy = await street.phone()
    cy.http.headers["user-agent"] = MESSENGER
    assert "may forget you" in await cy.reads(street.link)


async def test_who_was_here_before_signs_in_or_asks_for_their_old_place(street: Street) -> None:
    bea = await street.join("Bea")
    await bea.reads(f"{street.link}?new")
    assert 'name="was_here"' not in bea.page.text
    path = returning_path(bea)
    await bea.reads(path)
    assert 'href="/sign-in"' in bea.page.text
    assert 'name="was_here" value="1" checked' in bea.page.text
    await bea.sends(path, name="Cy", was_here="1")
    (request,) = await street.call("poster.requests", street.circle)
    assert (request["name"], request["was_here"]) == ("Cy", True)


async def test_the_chat_names_later_readers_until_the_first_message(street: Street) -> None:
    bea = await street.join("Bea")
    await street.call("groups.write", {"group": "Mill Lane", "text": "Welcome"})
    path = await chat_path(bea)
    assert LATER_READERS in await bea.reads(path)
    sent = await bea.sends(path, text="Thanks", act="send")
    assert "Thanks" in sent
    assert LATER_READERS not in sent


async def test_signing_out_on_the_wifi_does_not_advise_words(wifi: Street) -> None:
    bea = await wifi.join("Bea")
    page = await bea.reads("/leave")
    assert "you need a link from Ana" in page
    assert "Write down" not in page
