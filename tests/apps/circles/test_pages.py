"""The forms of circles and questions, without a browser."""

import csv
import io
from typing import Any

import pytest
from circle_scenes import answer, ask, found_circle, poll, text_of

from lichen.apps.circles import api
from lichen.apps.circles.pages import poll as poll_page
from lichen.sdk.testing import RunningPeer
from lichen.sdk.web import message_of, segment_of

pytestmark = pytest.mark.slow


Trio = list[RunningPeer]
HOSTILE = '=cmd|"><img src=x onerror=alert(1)>{name}%s\u202e'
OPTIONS = {
    "proposal": "",
    "choice": f"{HOSTILE}\r\nBlue\r\n",
    "date": "2031-05-17 18:30\r\n2031-05-18",
    "pledge": "2, 3",
    "sign-up": f"{HOSTILE} = 2\r\nTea",
    "task": "",
}
ANSWERS = {"date": {"date-0": "yes", "date-1": "maybe"}, "sign-up": {"add": "0"}}


def test_every_kind_with_hostile_text_in_every_field(trio: Trio) -> None:
    ana, ben, _cy = trio
    ben.publish({"type": "about", "about": ben.id, "name": HOSTILE})
    form = {"act": "create", "name": HOSTILE, "readers": "public"}
    path = ana.post("/circles/new", form).path
    circle = message_of(path.rpartition("/")[2])
    assert "Waiting for Ana to admit you" in text_of(ben.post(path, {"act": "join"}))
    assert "1 person wants to join" in text_of(ana.get("/circles"))
    ana.post(path, {"act": "admit", f"to-{segment_of(ben.id)}": "on"})
    pages = [f"{path}/{suffix}" for suffix in ("", "minutes", "settings", "invite", "questions")]
    pages += ["/circles", "/questions", "/activity", "/", f"{path}/members/{segment_of(ben.id)}"]
    for kind, options in OPTIONS.items():
        form = {"circle": circle, "kind": kind}
        assert 'name="title"' in ana.post("/questions/new", form).text
        form |= {"act": "ask", "title": HOSTILE, "body": HOSTILE, "options": options}
        text_of(ana.post("/questions/new", form))
        key = ana.call(api.ListPolls(circle=circle))[0].id
        page = f"/questions/{segment_of(key)}"
        text_of(ben.post(page, {"reason": HOSTILE, **ANSWERS.get(kind, {"choice": "1"})}))
        assert [row.author for row in poll(ana, key).answers] == [ben.id]
        if kind == "sign-up":
            text_of(ben.post(page, {"act": "guest", "guest": HOSTILE, "add": "0"}))
        elif kind != "task":
            pages.append(ana.get(f"{page}/close").path)
            assert "has checked the count" in text_of(ana.post(page, {"act": "close"}))
            text_of(ana.post(page, {"act": "outcome", "body": HOSTILE}))
        pages += [page, f"/questions/new?again={segment_of(key)}"]
    for response in (
        peer.get(page_path.rstrip("/") or "/") for page_path in pages for peer in (ana, ben)
    ):
        assert response.status == 200, response.path
        assert "<img src=x" not in response.text
    assert ana.get(f"{path}.json").status == 200

    rows = list(csv.reader(io.StringIO(ana.get(f"{path}/minutes.csv").text.lstrip("\ufeff"))))
    assert [row[5] for row in rows if row[1] == "closed"] == [
        "rejected",
        "chosen",
        "chosen",
        "not-met",
    ]
    assert [cell for row in rows for cell in row if cell.startswith(("=", "+", "-", "@"))] == []


def test_a_refused_form_keeps_what_was_typed(trio: Trio) -> None:
    ana, ben, _cy = trio
    form = {"act": "ask", "kind": "date", "title": "Picnic", "options": "03/04/2031"}
    refusal = ana.post("/questions/new", form | {"conversation": ben.id})
    assert refusal.status == 400
    assert all(text in refusal.text for text in ('role="alert"', "Picnic", "03/04/2031", ben.id))
    key = ask(ana, None, "pledge", "50", unit="EUR")
    refusal = ben.post(f"/questions/{segment_of(key)}", {"choice": "0", "amount": "lots"})
    assert (refusal.status, 'value="lots"' in refusal.text) == (400, True)


@pytest.mark.main_path("circles")
def test_a_sign_up_adds_and_drops_one_slot(trio: Trio) -> None:
    ana, ben, _cy = trio
    key = ask(ana, None, "sign-up", "Cake", "Tea")
    seen = []
    for form in {"add": "0"}, {"add": "1"}, {"drop": "0"}, {"drop": "1"}:
        ben.post(f"/questions/{segment_of(key)}", form)
        seen.append([option.total for option in poll(ana, key).options])
    assert seen == [[1, 0], [1, 1], [0, 1], [0, 0]]


def test_any_message_leads_to_its_question_or_circle(trio: Trio) -> None:
    ana, ben, _cy = trio
    circle = found_circle(ana, ben, is_private=True)
    key = ask(ana, circle, "proposal", title="Bench")
    (answer_key,) = answer(ben, key, "agree").messages
    entry = ana.call(api.Minutes(circle))[-1].message
    assert "Bench" in text_of(ana.get(f"/questions/{segment_of(answer_key)}"))
    assert "Mill Lane" in text_of(ana.get(f"/circles/{segment_of(entry)}"))
    assert ana.get(f"/questions/{segment_of(circle)}").status == 404
    assert ana.get("/circles/nonsense").status in (400, 404)


def test_a_visitor_asks_to_join_from_a_question_on_home(trio: Trio) -> None:
    ana, ben, cy = trio
    key = ask(ana, found_circle(ana, ben), "pledge", "2", title="Stream")
    answer(ben, key, "2")
    home = text_of(cy.get("/"))
    assert ("Circle: Mill Lane" in home, "Stream I will if 2 do 1 of 2" in home) == (True, True)
    assert [
        phrase for phrase in ("A change in", "Asks to join", "An answer to") if phrase in home
    ] == []
    page = f"/questions/{segment_of(key)}"
    assert "Ask to join" in text_of(cy.get(page))
    assert "You have asked to join" in text_of(cy.post(page, {"act": "join"}))


def test_a_long_list_of_companions_is_behind_a_link(
    trio: Trio, monkeypatch: pytest.MonkeyPatch
) -> None:
    ana, ben, cy = trio
    monkeypatch.setattr(poll_page, "COMPANIONS_SHOWN_MAX", 1)
    page = f"/questions/{segment_of(ask(ana, found_circle(ana, ben, cy), 'pledge', '3'))}"
    field = f"to-{segment_of(ben.id)}"
    assert (field in ana.get(page).text, f"{page}?with" in ana.get(page).text) == (False, True)
    assert field in ana.get(f"{page}?with").text
    assert f'{field}" checked' in ana.post(page, {"choice": "0", field: "on"}).text


def test_a_private_question_is_read_on_its_own_page(trio: Trio) -> None:
    ana, ben, _cy = trio
    circle = found_circle(ana, ben, is_private=True)
    key = ask(ana, circle, "proposal")

    def unread() -> object:
        groups: Any = ben.call("groups.list")
        return groups[0]["unread"]

    assert unread() == 1, "the founding of the circle is no message"
    ben.get(f"/circles/{segment_of(circle)}")
    ben.get(f"/questions/{segment_of(key)}")
    assert unread() == 0
