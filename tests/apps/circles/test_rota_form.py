"""Weekly shifts in the form for a new poll."""

from lichen.apps.circles import api
from lichen.sdk.testing import peers
from lichen.sdk.web import segment_of


def test_the_form_makes_weekly_shifts_and_continues_them() -> None:
    form = {"act": "ask", "kind": "sign-up", "title": "Rota", "options": "Bar 3.1.2071 10-12: 2"}
    with peers(1) as (ana,):
        assert ana.post("/questions/new", {**form, "weeks": "some"}).status == 400
        assert ana.post("/questions/new", {**form, "weeks": "30"}).status == 200
        (rota,) = ana.call(api.ListPolls())
        assert rota.deadline_ms == rota.options[29].start_ms
        again = f"/questions/new?again={segment_of(rota.id)}"
        assert ">\nBar, 2071-08-01 10:00-12:00 = 2\n" in ana.get(again).text
        ana.call(api.WithdrawPoll(rota.id))
        assert ">\nBar, 2071-01-03 10:00-12:00 = 2\n" in ana.get(again).text
