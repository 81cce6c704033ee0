"""Home shows at most one notice, and nothing grave can be hidden or put off."""

import re
from itertools import permutations
from pathlib import Path
from typing import Any

import pytest
from hosts import text_of
from hypothesis import given
from hypothesis import strategies as st
from msgspec.structs import replace

import lichen
from lichen.sdk.web import Button, Notice, Urgency
from lichen.web.notices import put_off, rules, sources

GRAVE = (Urgency.STOPS_SENDING, Urgency.EXPOSES, Urgency.LOSES_DATA)
FIX = Button("Fix", "/fix")


def notice_of(name: str, urgency: Urgency) -> Notice:
    return Notice(name, urgency, f"Title of {name}", f"Text of {name}", FIX)


@given(st.lists(st.tuples(st.sampled_from(Urgency), st.booleans()), max_size=6))
def test_the_gravest_interrupts_and_the_next_is_named(drawn: list[tuple[Urgency, bool]]) -> None:
    notices = [notice_of(f"n{index}", urgency) for index, (urgency, _) in enumerate(drawn)]
    put_off_keys = {
        rules.key_of(notice) for notice, (_, is_off) in zip(notices, drawn, strict=True) if is_off
    }
    arranged = rules.arrange_home(notices, put_off_keys)

    urgencies = sorted(urgency for urgency, _ in drawn)
    if urgencies and urgencies[0] in GRAVE:
        assert arranged.banner
        assert arranged.banner.urgency == urgencies.pop(0)
    else:
        assert arranged.banner is None
    if urgencies and urgencies[0] in (*GRAVE, Urgency.CANNOT_WAIT):
        assert arranged.line
        assert arranged.line.first.urgency == urgencies[0]
    elif all(is_off for urgency, is_off in drawn if urgency >= Urgency.WARNING):
        assert arranged.line is None


def test_a_name_is_shown_once_with_its_gravest_urgency() -> None:
    both = notice_of("backups", Urgency.WARNING), notice_of("backups", Urgency.LOSES_DATA)
    for notices in permutations(both):
        assert rules.arrange_home(notices, ()) == rules.Arrangement(both[1], is_home=True)


def test_advice_that_only_the_browser_can_judge_is_not_counted() -> None:
    advice = replace(notice_of("notify", Urgency.ADVICE), browser_states="off")
    line = rules.arrange_home([advice, notice_of("deputy", Urgency.WARNING)], ()).line
    assert line
    assert (line.first.name, line.more) == ("deputy", 0)


def test_a_notice_gives_way_on_its_own_page() -> None:
    pause = notice_of("pause", Urgency.STOPS_SENDING)
    other = replace(notice_of("other", Urgency.WARNING), button=None)
    assert rules.arrange_page([other, pause], "/people").banner == pause
    assert rules.arrange_page([other, pause], FIX.path).banner == other


@pytest.fixture
def declared(monkeypatch: pytest.MonkeyPatch) -> list[Notice]:
    """Return the list from which Home and the checklist get their notices."""
    notices: list[Notice] = []

    async def home_notices(_visit: object) -> list[Notice]:
        return notices

    monkeypatch.setattr(sources, "home_notices", home_notices)
    return notices


async def press_later(site: Any) -> str:
    """Press "Remind me in a week", and return what Home then says."""
    (keys,) = re.findall(r'name="keys" value="([^"]*)"', (await site.get("/checklist")).text)
    await site.post("/checklist", {"keys": keys})
    return text_of(await site.get("/"))


def test_warnings_share_a_line_that_can_be_put_off_until_news(
    visit: Any, declared: list[Notice], monkeypatch: pytest.MonkeyPatch
) -> None:
    async def scene(site: Any) -> None:
        await site.service.publish([{"type": "about", "about": site.own, "name": "Ana"}])
        assert "Nothing to look after" in text_of(await site.get("/checklist"))
        declared.extend(notice_of(name, Urgency.WARNING) for name in ("one", "two", "three"))
        home = await site.get("/")
        assert "Title of one · and 2 more" in text_of(home)
        assert "Text of" not in home.text
        assert "Title of" not in (await site.get("/people")).text

        assert "Title of" not in await press_later(site)
        checklist = text_of(await site.get("/checklist"))
        assert all(f"Title of {name} Text of {name}" in checklist for name in ("one", "three"))
        assert "Remind me" not in checklist
        declared.append(notice_of("news", Urgency.WARNING))
        assert "Title of one · and 3 more" in text_of(await site.get("/"))

        assert "Title of" not in await press_later(site)
        ended = declared.pop()
        await site.get("/")
        declared.append(ended)
        assert "Title of one" in text_of(await site.get("/")), "it is back, so it is news"

        assert "Title of" not in await press_later(site)
        monkeypatch.setattr(put_off, "PUT_OFF_S", 0)
        assert "Title of one" in text_of(await site.get("/"))

    visit(scene)


def test_grave_notices_cannot_be_put_off_or_dismissed(visit: Any, declared: list[Notice]) -> None:
    async def scene(site: Any) -> None:
        await site.service.publish([{"type": "about", "about": site.own, "name": "Ana"}])
        dismissal = Button("Dismiss", "/dismiss", (("key", "1"),))
        declared.append(notice_of("mild", Urgency.WARNING))
        declared.append(replace(notice_of("loss", Urgency.LOSES_DATA), dismissal=dismissal))
        declared.append(replace(notice_of("stop", Urgency.STOPS_SENDING), dismissal=dismissal))
        assert "Dismiss" not in text_of(await site.get("/checklist"))

        await site.post("/checklist", {"keys": " ".join(map(rules.key_of, declared))})
        home = await site.get("/")
        assert "Title of stop Text of stop Fix Title of loss · and 1 more" in text_of(home)
        assert home.text.count('class="notice warn') == 1
        assert home.headers["cache-control"] == "no-store"

    visit(scene)


def test_the_layout_shows_no_warning_of_its_own() -> None:
    layout = Path(lichen.__file__).parent / "web/templates/layout.html"
    assert 'class="notice' not in layout.read_text("utf-8"), "declare a Notice instead"
