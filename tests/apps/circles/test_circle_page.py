"""The pages of a circle as its members and its visitors see them."""

import re

import pytest
from circle_scenes import answer, ask, found_circle, refused, text_of, until

from lichen.apps.circles import api
from lichen.feed.uris import to_uri
from lichen.sdk.testing import RunningPeer
from lichen.sdk.web import message_of, segment_of

pytestmark = pytest.mark.slow


Trio = list[RunningPeer]


def test_a_private_circle_from_its_name_to_its_first_question(trio: Trio) -> None:
    ana, ben, cy = trio
    page = ana.post("/circles/new", {"act": "create", "name": "Mill Lane"})
    path = page.path
    key = message_of(page.path.rpartition("/")[2])
    assert "Private · 1 member" in text_of(page)
    assert f'href="{path}/poster"' in page.text
    assert [
        heading for heading in ("Board", "Open questions", "Closed") if heading in text_of(page)
    ] == []

    chosen = {f"to-{segment_of(member.id)}": "on" for member in (ben, cy)}
    assert "Invited" in text_of(ana.post(path, {"act": "invite", **chosen}))
    assert {*ana.call(api.GetCircle(key)).invited} == {ben.id, cy.id}
    assert "This circle is private" in cy.get(path).text
    ben.call("groups.accept", {"group": ana.call(api.GetCircle(key)).group})
    assert "not a member" not in text_of(ben.get(path))
    ben.post(path, {"act": "join"})
    until(lambda: "2 members · 1 invited" in text_of(ana.get(path)))
    assert ana.call(api.GetCircle(key)).invited == [cy.id]

    first, second = (ask(ana, key, "proposal", title=title) for title in ("Bench", "Ladder"))
    answer(ben, second, "agree")
    html = ben.get(f"/thread/{segment_of(key)}").text
    assert 'id="circle"' in html
    assert html.index(f"row-{segment_of(first)}") < html.index("Open questions")
    assert html.index("Open questions") < html.index(f'data-row-of="{segment_of(second)}"')

    member = f"/members/{segment_of(ben.id)}"
    for suffix in ("", "/minutes", "/settings", "/invite", "/pin", member, f"{member}/removal"):
        assert "group" not in text_of(ana.get(path + suffix)).lower(), suffix
    ana.call(api.RemoveForGood(key, [cy.id]))
    assert ana.call(api.GetCircle(key)).invited == []
    with refused("removed for good"):
        ana.call(api.Invite(key, [cy.id]))


def test_a_link_leads_to_a_public_circle_and_into_it(trio: Trio) -> None:
    ana, ben, _cy = trio
    key = found_circle(ana, name="Mill <Lane>")
    path = f"/circles/{segment_of(key)}"
    text = f"{key} [here]({key}) {to_uri(key)} http://localhost:1234{path}"
    ana.call(api.Pin(key, text=text))
    html = ben.get(f"/link?uri={to_uri(key)}").text
    assert html.count(f'<a href="{path}" rel=') == 4
    assert html.count("<bdi>Mill &lt;Lane&gt;</bdi></a>") == 2
    assert "Waiting for Ana to admit you" in text_of(ben.post(path, {"act": "join"}))
    ana.call(api.Remove(key, [ben.id]))
    assert "The steward has not admitted you" in text_of(ben.get(path))
    missing = ben.get(f"/circles/{'A' * 43}")
    assert (missing.status, "This circle is not here yet" in missing.text) == (404, True)


def test_founding_prints_the_role_and_one_next_step(trio: list[RunningPeer]) -> None:
    stderr = trio[0].run("circle", "create", "Mill Lane").stderr
    assert "founded" not in stderr
    assert (stderr.count("Next:"), stderr.count("Or:")) == (1, 1)


def test_a_member_is_told_who_can_make_a_poster(trio: list[RunningPeer]) -> None:
    ana, ben, _ = trio
    path = f"/circles/{segment_of(found_circle(ana, ben))}/poster"
    assert re.search(r"Ask the steward, \W?Ana\W?, to make a poster", text_of(ben.get(path)))


def test_search_shows_a_task_without_its_states(trio: list[RunningPeer]) -> None:
    ana, ben, _ = trio
    ask(ana, found_circle(ana, ben), "task", title="Fix the gate")
    search_page = text_of(ben.get("/search?q=gate"))
    assert "Fix the gate" in search_page
    assert "taken" not in search_page
