"""What a circle's pages fold away, and what they say in place."""

import pytest
from circle_scenes import found_circle, text_of

from lichen.apps.circles import api
from lichen.apps.circles.paths import circle_path
from lichen.sdk.testing import peers
from lichen.sdk.web import segment_of

pytestmark = pytest.mark.slow


def test_the_plus_menus_only_create_and_the_rest_is_on_the_page() -> None:
    with peers(1) as (ana,):
        path = circle_path(found_circle(ana, is_private=True))
        for page, links in {
            path: [f"{path}/questions", f"{path}/minutes", f"{path}/settings"],
            "/circles": ["/questions"],
            "/private": ["/groups"],
        }.items():
            menu, _, rest = ana.get(page).text.partition("plus-menu")[2].partition("</details>")
            assert [link for link in links if f'href="{link}"' in menu] == []
            assert [link for link in links if f'href="{link}"' in rest] == links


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
