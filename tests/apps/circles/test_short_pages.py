"""What a circle's pages fold away, and what they say in place."""

import re

from circle_scenes import answer, ask, found_circle, text_of

from lichen.apps.circles import api
from lichen.apps.circles.paths import circle_path, poll_path
from lichen.sdk.testing import peers
from lichen.sdk.web import segment_of


def folded(html: str) -> list[str]:
    """Return the answers that stand for folded cards."""
    found = re.findall(r'class="poll-fold">\s*<summary>.*?<span>(.*?)</span>', html, re.DOTALL)
    return [" ".join(re.sub("[\u2068\u2069]", "", each).split()) for each in found]


def test_an_answered_card_is_folded_until_it_asks_again() -> None:
    with peers(1) as (ana,):
        circle = found_circle(ana, is_private=True)
        path = circle_path(circle)
        jobs = ask(ana, circle, "sign-up", "Cake <b>", "Tea", "Soup")
        dates = ask(ana, circle, "date", "2071-01-03", "2071-01-04")
        assert folded(ana.get(path).text) == []
        answer(ana, jobs, 0, 2)
        answer(ana, dates)
        for page in (path, "/"):
            assert {*folded(ana.get(page).text)} == {"Cake &lt;b&gt; · Soup", "None of these"}
        assert folded(ana.get(poll_path(jobs)).text) == []

        # Without JavaScript, the card that is being tapped stays open.
        backs = re.findall(r'name="back" value="([^"]*)"', ana.get(path).text)
        (back,) = (each for each in backs if segment_of(jobs) in each)
        page = ana.post(poll_path(jobs), {"tap": "", "drop": "2", "back": back})
        assert 'id="circle"' in page.text
        assert folded(page.text) == ["None of these"]

        ana.call(api.ChangePoll(dates, add_dates=["2071-01-05"]))
        assert folded(ana.get(path).text) == ["Cake &lt;b&gt;"]


def test_the_plus_menus_only_create_and_the_rest_is_on_the_page() -> None:
    with peers(1) as (ana,):
        path = circle_path(found_circle(ana, is_private=True))
        for page, links in {
            path: [f"{path}/questions", f"{path}/minutes", f"{path}/settings"],
            "/circles": ["/questions"],
            "/private": ["/groups"],
        }.items():
            menu, _, rest = ana.get(page).text.partition("plus-menu")[2].partition("</details>")
            assert [each for each in links if f'href="{each}"' in menu] == []
            assert [each for each in links if f'href="{each}"' in rest] == links


def test_a_deadline_and_a_replaced_pin_are_in_sight() -> None:
    with peers(1) as (ana,):
        circle = found_circle(ana, is_private=True)
        form = ana.get(f"/questions/new?kind=sign-up&circle={segment_of(circle)}").text
        assert form.count('name="until"') == 1
        assert form.index('name="until"') < form.index("<summary>More</summary>")

        path = f"{circle_path(circle)}/pin"
        assert "replaces" not in text_of(ana.get(path))
        ana.call(api.Pin(circle, text="Bins on **Monday**"))
        assert "replaces “Bins on Monday”" in text_of(ana.get(path))
        assert "It replaces “Bins on" in ana.run("circle", "pin", circle, "Bins on Friday").stderr
