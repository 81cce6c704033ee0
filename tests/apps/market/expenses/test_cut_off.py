"""Somebody who no longer gets a circle's bills is told that their amounts may be out of date."""

from circle_scenes import found_circle, text_of
from expense_scenes import friends

from lichen.apps.circles import api as circles
from lichen.apps.market.expenses.api import CreateBill
from lichen.apps.market.paths import expenses_path
from lichen.sdk.web import segment_of

WARNING = "these amounts may be out of date"
PROMISE = "Your amounts stay the same"


def test_leaving_for_good_puts_a_warning_above_the_amounts() -> None:
    with friends(3) as (ana, bea, cy):
        trip = found_circle(ana, bea, cy, name="Lake", is_private=True)
        ana.call(CreateBill(trip, "90 EUR", "Supper"))
        overview = expenses_path(trip)
        circle_page = f"/circles/{segment_of(trip)}"
        cy.call(circles.Leave(trip))
        plan = text_of(cy.get(f"{overview}/settle"))
        assert PROMISE in plan
        assert WARNING not in plan
        assert "You owe" in text_of(cy.get(circle_page))

        cy.call("groups.leave", {"group": "Lake", "anyway": True})
        plan = text_of(cy.get(f"{overview}/settle"))
        assert PROMISE not in plan
        assert "You owe" not in text_of(cy.get(circle_page))
        assert WARNING in plan
        assert WARNING in text_of(cy.get(overview))
        assert WARNING in cy.run("market", "bill", "settle", "--circle", trip).stderr
        assert WARNING not in text_of(ana.get(overview))
