"""Collapsed texts, keyboard shortcuts, the languages on offer, and emphasis on Status."""

import io
import re
from collections.abc import Callable
from types import SimpleNamespace
from typing import Any
from urllib.parse import urljoin

import pytest
from PIL import Image

from lichen.api.doctor import Finding
from lichen.web.navigation import letters_of
from lichen.web.rendering import offered_languages, render_post
from lichen.web.text.markdown import folded_at
from lichen.words import words_for


@pytest.mark.parametrize(
    ("piece", "times", "page"),
    [
        ("line\n", 15, ""),
        ("line\n", 16, "wide"),
        ("word ", 80, ""),
        ("word ", 160, "narrow"),
        ("word ", 300, "wide"),
        ("石", 400, "narrow"),
        (f"[a](%{'A' * 43}=.sha256) ", 40, ""),
        (f"![a](&{'A' * 43}=.sha256)", 1, ""),
        (f"![a](&{'A' * 43}=.sha256)", 3, "wide"),
        ("a|b|c|d|e|f\n-|-|-|-|-|-\n", 3, ""),
    ],
)
def test_what_is_seen_of_a_text_decides_on_folding(piece: str, times: int, page: str) -> None:
    assert folded_at(render_post(piece * times)) == page


def test_places_get_their_initial_before_others_get_a_later_letter() -> None:
    letters = letters_of(["/", "/private", "/people", "/events", "/42"])
    assert letters == {"/": "h", "/private": "p", "/people": "o", "/events": "e", "/42": "a"}
    many = letters_of(f"/{number}" for number in range(30))
    assert len(many) == len(set(many.values())) == 26


def test_the_test_language_is_offered_to_developers(monkeypatch: pytest.MonkeyPatch) -> None:
    flags = SimpleNamespace(dev_mode=False)
    monkeypatch.setattr("lichen.web.rendering.sys", SimpleNamespace(flags=flags))
    assert offered_languages(words_for("en")).keys() & {"en", "de", "pseudo"} == {"en", "de"}
    assert "pseudo" in offered_languages(words_for("pseudo"))
    flags.dev_mode = True
    assert "pseudo" in offered_languages(words_for("en"))


def test_status_has_boxes_for_errors_only(
    visit: Callable[[Any], None], monkeypatch: pytest.MonkeyPatch
) -> None:
    verdicts = {"clock": "ok", "disk": "ok", "apps": "warn", "lan": "warn"}
    findings = [Finding(check, verdict, "words") for check, verdict in verdicts.items()]

    async def examine(_service: object, *, is_thorough: bool) -> list[Finding]:
        return findings

    monkeypatch.setattr("lichen.program.pages.status.examine", examine)

    async def scene(site: Any) -> None:
        page = (await site.get("/status")).text
        assert page.count('class="notice ') == 2
        assert "2 checks passed" in page
        assert 'href="/settings/privacy#lan"' in page
        assert 'href="/settings/storage#files"' not in page

    visit(scene)


def test_the_manifest_and_its_icons_need_no_session(visit: Any) -> None:
    async def scene(site: Any) -> None:
        page = (await site.get("/guide")).text
        (path,) = re.findall(r'rel="manifest" href="([^"]+)"', page)
        site.browser.cookies.clear()
        manifest = (await site.get(path)).json()
        assert manifest["display"] == "standalone", "an iPhone gives only these notifications"
        for icon in manifest["icons"]:
            picture = Image.open(io.BytesIO((await site.get(urljoin(path, icon["src"]))).content))
            assert f"{picture.width}x{picture.height}" == icon["sizes"]

    visit(scene)
