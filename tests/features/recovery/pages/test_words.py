"""The pages of the recovery words, Welcome's offers, and the places that must never have words."""

import re
from typing import Any

import pytest

from lichen.api.tokens import create_token
from lichen.features.recovery.words import read_words, words_of
from lichen.feed.identity import generate_identity
from lichen.node.errors import ApiError

pytestmark = pytest.mark.slow


WORDS = "/recovery/words"
CHECK = "/recovery/words/check"
OFFER = "I already have an identity"
REMINDER = "Words not checked"


def text_of(html: str) -> str:
    return re.sub(r"<[^>]*>", " ", html)


def has_words(text: str, words: list[str]) -> bool:
    """Return whether three successive words appear; a single one may be part of any text."""
    plain_text = " ".join(re.findall("[a-z]+", text_of(text)))
    return any(" ".join(words[at : at + 3]) in plain_text for at in range(len(words) - 2))


def test_words_are_shown_on_request_and_checked_while_hidden(visit: Any) -> None:
    async def scene(site: Any) -> None:
        words = words_of(site.service.keyring.identity)
        sheet = await site.post(WORDS, {})
        assert has_words(sheet.text, words)
        assert sheet.headers["cache-control"] == "no-store"
        assert site.own in sheet.text
        assert read_words(text_of(sheet.text)).id == site.own, "a copy of the whole page"

        asking = (await site.get(CHECK)).text
        places = re.findall(r'name="word-(\d+)"', asking)
        answers = {f"word-{position}": words[int(position) - 1] for position in places}
        assert len(answers) == 3
        for wrong in ({}, {"word-1": words[0]}, answers | {f"word-{places[1]}": "unlisted"}):
            refused = await site.post(CHECK, wrong)
            assert refused.status_code == 400
        assert re.findall(r'name="word-(\d+)"', refused.text) == places
        assert "unlisted" not in refused.text
        assert "Written down and checked" not in (await site.get("/recovery?checked")).text
        assert REMINDER in (await site.get("/settings")).text

        assert (await site.post(CHECK, answers)).headers["location"] == "/recovery?checked"
        await site.reopen()
        assert "Written down and checked" in (await site.get("/recovery")).text
        assert REMINDER not in (await site.get("/settings")).text
        assert site.own_messages() == []

    visit(scene)


def test_a_check_counts_only_for_its_identity(visit: Any) -> None:
    async def scene(site: Any) -> None:
        other = generate_identity(bytes(32)).id
        site.service.store.local.set_setting("words-checked", other)
        with pytest.raises(ApiError):
            await site.call("lichen.noteWordsChecked", other)
        assert REMINDER in (await site.get("/settings")).text

    visit(scene)


def test_words_are_in_no_other_page_twin_method_or_file(visit: Any) -> None:
    async def scene(site: Any) -> None:
        service = site.service
        words = words_of(service.keyring.identity)
        sheet = (await site.post(WORDS, {})).text
        await site.post(CHECK, {f"word-{position}": words[position - 1] for position in (1, 2, 3)})
        seen = re.findall(r'(?:href|src|action)="([^"]*)"', sheet)
        token, _ = await create_token(service.store.local, "all", 0, ["admin"])
        bearer = {"authorization": f"Bearer {token}"}
        for path in ("/recovery", WORDS, CHECK, "/settings", "/welcome"):
            twin = await site.get(f"{path}.json", bearer)
            assert twin.status_code == 404 or not path.startswith("/recovery")
            seen += [(await site.get(path)).text, twin.text]
        assert [name for name in service.methods if "word" in name.lower()] == [
            "lichen.noteMemberWords",
            "lichen.noteWordsChecked",
        ]
        seen.append(str(await site.call("lichen.noteWordsChecked", site.own)))
        seen.append(str(await site.call("status")))
        files = [path for path in service.home.directory.rglob("*") if path.is_file()]
        seen += [path.read_text("latin-1") for path in files]
        assert not any(has_words(text, words) for text in seen)

    visit(scene)


def test_a_signed_out_browser_gets_no_words_back(visit: Any) -> None:
    async def scene(site: Any) -> None:
        site.browser.cookies.clear()
        for path, field in ((CHECK, "word-1"), ("/recovery/return", "words")):
            assert "dinosaur" not in (await site.post(path, {field: "dinosaur"})).text
        assert (await site.post(WORDS, {})).status_code == 401

    visit(scene)


def test_welcome_offers_an_existing_identity_until_something_is_published(visit: Any) -> None:
    async def scene(site: Any) -> None:
        assert OFFER in (await site.get("/welcome")).text
        site.service.shell.is_guarded = True
        waiting = (await site.get("/welcome")).text
        assert OFFER not in waiting
        assert 'action="/welcome/name"' not in waiting
        site.service.shell.is_guarded = False
        await site.post("/welcome/name", {"name": "Anna"})
        assert OFFER not in (await site.get("/welcome")).text

    visit(scene)
