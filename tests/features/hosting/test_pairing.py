"""Adding a browser with a code, without JavaScript."""

import re
from pathlib import Path

import pytest
from hosts import Phone, Street
from ports import reserve_port
from public_sites import own_address

from lichen.features.hosting import api, limits
from lichen.web import limits as web_limits

pytestmark = [pytest.mark.slow, pytest.mark.anyio, pytest.mark.unix("Windows cannot host")]

NOTICE = "A phone or browser was added"
WRONG_CODE = "This code does not work"


def find(phone: Phone, pattern: str) -> str:
    (match,) = re.findall(pattern, phone.page.text)
    return str(match)


async def show_code(phone: Phone) -> str:
    await phone.reads("/account/pair/new")
    return find(phone, r'id="code" value="(\w{4} \w{4})"')


async def use_code(phone: Phone, code: str, once: str = "") -> str:
    """Return the digits."""
    await phone.sends("/pair", code=code, once=once)
    return find(phone, r'id="digits" dir="ltr">(\d{4})<')


async def pair(first: Phone, second: Phone) -> None:
    await first.sends("/account/pair", digits=await use_code(second, await show_code(first)))
    await second.reads("/pairing")


async def is_signed_in(phone: Phone) -> bool:
    return (await phone.http.get("/leave")).status_code == 200


async def assert_restricted(new: Phone, older: str) -> None:
    member = new.member
    assert await new.words() == ""
    assert "only from" in await new.sends("/account/move-out", sure=member.record.feed)
    assert "can add others only from" in await new.reads("/account/pair/new")
    assert "cannot sign others out" in await new.sends("/account", end=older)
    assert older in {session.id for session in member.sessions.all()}
    assert member.record.state == "active"


async def test_a_browser_is_added_despite_slips_and_lost_responses(street: Street) -> None:
    bea = await street.join("Bea")
    new = await street.phone()
    pushed: list[str] = []
    await street.until(lambda: bea.service.context.push_state.on_announce)  # or it replaces ours
    bea.service.peer_for("").push.deliver_with(lambda sentence, *_: pushed.append(sentence))
    code = await show_code(bea)
    assert await show_code(bea) == code
    assert "First use the code" in await bea.sends("/account/pair", digits="1234")
    assert "signed in here already" in await bea.sends("/pair", code=code)
    (offer,) = street.host.pairings.at(street.origin)
    assert "Bea" not in await new.reads(f"/pair/{offer.pairing.long_code}")
    digits = await use_code(new, find(new, r'name="code" value="(.*?)"'), "form")
    new.http.cookies.clear()
    assert await use_code(new, code, "form") == digits
    typed = code.lower().replace(" ", " - ").replace("0", "o").replace("1", "l")
    assert await use_code(new, typed, "another form") == digits
    assert "Signing in as Bea" in await new.reads("/pairing")
    assert not await is_signed_in(new)

    assert "Type the four digits that" in await bea.sends("/account/pair", digits=digits[:3])
    arabic = " ".join(chr(0x660 + int(digit)) for digit in digits)
    for _ in range(2):
        assert "device is signed in" in await bea.sends("/account/pair", digits=arabic)
    assert await is_signed_in(new)
    assert WRONG_CODE in await (await street.phone()).sends("/pair", code=code, once="form")
    assert pushed == [f"{NOTICE} to your account."]
    _, added = bea.member.sessions.all()

    assert NOTICE not in await new.sends("/account/pair/seen", added=added.id)
    await new.sends("/leave")
    assert NOTICE in await bea.reads("/"), "the added browser cannot hide it"
    assert "no longer signed in" in await bea.reads("/account")
    assert NOTICE not in await bea.sends("/account/pair/seen", added=added.id)
    later = await street.phone()
    await later.sends((await street.ask(api.SignInMember("Bea"))).link)
    assert await is_signed_in(later)
    assert NOTICE not in await later.reads("/")
    assert NOTICE in await bea.reads("/")
    assert len(pushed) == 2

    await new.sends(street.link, name="Cy")
    await pair(bea, new)
    assert new.member is bea.member
    assert "Continue as Cy" in await new.reads("/account")


async def test_a_photographed_or_guessed_code_signs_nobody_in(
    street: Street, monkeypatch: pytest.MonkeyPatch
) -> None:
    bea = await street.join("Bea")
    own = await street.phone()
    other = await street.phone()
    code = await show_code(bea)
    digits = await use_code(other, code)
    await other.sends("/account/pair", digits=digits)
    assert "Two browsers used" in await own.sends("/pair", code=code)
    assert "Two browsers used" in await bea.sends("/account/pair", digits=digits)

    digits = await use_code(other, await show_code(bea))
    for attempt in f"{9999 - int(digits):04}", digits:
        assert "did not match" in await bea.sends("/account/pair", digits=attempt)
    assert "did not match" in await other.reads("/pairing")

    code = await show_code(bea)
    await bea.sends("/account/pair", cancel="1")
    assert WRONG_CODE in await other.sends("/pair", code=code)

    code = await show_code(bea)
    for guess in ("", "\0<b>é", *map(str, range(web_limits.GUESSES_MAX))):
        assert WRONG_CODE in await other.sends("/pair", code=guess)
    with monkeypatch.context() as patch:
        patch.setattr(limits, "ATTEMPTS_MAX", web_limits.GUESSES_MAX)
        assert "too many attempts" in await other.sends("/pair", code=code)
    digits = await use_code(own, code)  # the guesses have not made it void
    street.host.pairings.at(street.origin)[0].pairing.until_s -= web_limits.PAIRING_S_MAX
    assert "no longer valid" in await bea.sends("/account/pair", digits=digits)
    assert len(bea.member.sessions.all()) == 1

    code = await show_code(bea)
    await bea.sends("/leave")
    assert WRONG_CODE in await other.sends("/pair", code=code)


async def test_a_new_browser_is_restricted_at_every_address(
    wifi: Street, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    lost = await wifi.join("Bea")
    (older,) = lost.member.sessions.all()
    new = await wifi.phone()
    await pair(lost, new)
    await assert_restricted(new, older.id)
    code = await show_code(lost)
    with reserve_port() as port:
        public = await wifi.move_to(own_address(tmp_path, "street.test", port))
        await new.reads("/new-address")
        await new.sends(f"{public}/arrive", tickets=find(new, r'name="tickets" value="(.*?)"'))
        assert new.page.url.host == "street.test"
        assert WRONG_CODE in await new.sends("/pair", code=code)
        await assert_restricted(new, older.id)
        with monkeypatch.context() as patch:
            patch.setattr(limits, "WORDS_DELAY_S", 0)
            assert len((await new.words()).split()) == 24
            assert await show_code(new)

        await new.sends((await wifi.ask(api.SignInMember("Bea"))).link)
        await new.sends("/account", end=older.id)
        assert older.id not in {session.id for session in new.member.sessions.all()}
        assert "can add others only from" in await new.reads("/account/pair/new")
