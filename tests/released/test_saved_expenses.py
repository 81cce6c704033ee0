"""The expenses of the Trip, in Anna's data. The table gives what each adds to a balance, in EUR.

                                                           Anna   Ben  Cleo
    Cabin    Anna paid 120, shared 1 : 2 : 3               +100   -40   -60
    Food     Ben paid 54 for all, and corrected it to 45    -15   +30   -15
    Boat     Cleo paid 10 + 12.50 + 7.50; Ben objects       -10     0   +10
    Mistake  Cleo entered 18, and deleted it                  0     0     0
    Fuel     Anna paid 21 for all                           +14    -7    -7
             Cleo paid 25 back to Anna                      -25     0   +25
             Anna forgave Ben 4                              -4    +4     0
                                                            +60   -13   -47

Anna has also paid a toll of 100 CHF for all. Cleo objected to it, and took that back.
"""

import re
from decimal import Decimal
from typing import Any

import pytest
from outbox_browser import count_items, signed_in_page, write_outbox
from releases import Release, segment_of, since
from replay import Machine, Peer, until

pytestmark = [pytest.mark.slow, pytest.mark.parametrize("release", since("f2fa3fa7"), ids=str)]

PEOPLE = ("anna", "ben", "cleo")


def balances(ids: dict[str, Any], peer: Peer, unit: str) -> list[Decimal]:
    currencies = peer.call("market.expenses.settle", {"circle": ids["trip"]})["currencies"]
    (plan,) = (plan for plan in currencies if plan["unit"] == unit)
    return [Decimal(plan["balances"].get(ids[name], 0)) for name in PEOPLE]


def test_the_signed_bills_give_the_balances_and_go_on(release: Release, machine: Machine) -> None:
    ids = release.ids
    (machine.folder / "anna/private.db").unlink()  # so that the messages themselves are read
    with machine.peer("anna") as anna:
        assert balances(ids, anna, "EUR") == [60, -13, -47]
        # The last of the three ids gets the odd cent.
        last = max(PEOPLE, key=ids.get)
        shares = [Decimal("33.34" if name == last else "33.33") for name in PEOPLE]
        assert balances(ids, anna, "CHF") == [100 - shares[0], -shares[1], -shares[2]]

        food = anna.call("market.expenses.get", {"bill": ids["food"]})
        assert [Decimal(version["total"]) for version in food["history"]] == [54, 45]
        (objection,) = anna.call("market.expenses.get", {"bill": ids["boat"]})["objections"]
        assert (objection["person"], objection["note"]) == (ids["ben"], "I stayed ashore")

        anna.call(
            "market.expenses.pay", {"circle": ids["trip"], "payer": ids["cleo"], "amount": "47 EUR"}
        )
        assert balances(ids, anna, "EUR") == [13, -13, 0]


def test_a_bills_post_asks_nobody_to_update(release: Release, machine: Machine) -> None:
    """0.6.0 wrote such a request into each post, for members who could not see expenses."""
    ids = release.ids
    with machine.peer("anna") as anna:
        group = anna.call("circles.get", ids["trip"])["group"]
        anna.call(
            "market.expenses.create", {"circle": ids["trip"], "amount": "9 EUR", "note": "Tea"}
        )
        threads = anna.call("groups.threads", {"group": group})
        texts = [post["text"] for thread in threads for post in thread["messages"]]
        assert "New in Expenses: Tea" in texts
        assert any("Cabin. Update Lichen" in text for text in texts)
        anna.sign_in()
        for path in (f"/groups/{segment_of(ids['trip_root'])}", "/search?q=Cabin"):
            page = anna.http.get(path).text
            assert "Cabin" in page
            assert "Update Lichen" not in page


@pytest.mark.needs("chromium")
def test_a_browser_sends_its_saved_outbox_once(release: Release, machine: Machine) -> None:
    """The release has published the first item, Fuel, but the browser did not get the answer.

                                                           Anna   Ben  Cleo
        before                                              +60   -13   -47
        Anna paid 6 for ice cream                            +4    -2    -2
        the cabin cost 150                                  +25   -10   -15
        she objects to the food                             +15   -15     0
        she has received 8 from Ben                          -8    +8     0
                                                            +96   -32   -64

    An answer to a gathering, one to a question and a message with a file wait too.
    """
    ids = release.ids
    with machine.peer("anna") as anna:
        anna.sign_in()
        with signed_in_page(anna) as page:
            # The second time is as if the browser had got none of the answers.
            for _ in range(2):
                write_outbox(page, **ids["outbox"])
                assert count_items(page) == 8
                page.goto(f"/groups/{segment_of(ids['trip_root'])}")
                until(lambda: count_items(page) == 0)
        published = anna.published_after(ids["clock"][anna.id])
        assert balances(ids, anna, "EUR") == [96, -32, -64]

        def of_type(kind: str) -> list[Any]:
            return [content for content in published if content["type"] == kind]

        bills = sorted(Decimal(bill["total"]) for bill in of_type("market/bill"))
        assert bills == [6, 8, 150]
        assert [said["note"] for said in of_type("market/bill-objection")] == ["I brought my own"]
        (attendance,) = of_type("about")
        assert (attendance["about"], attendance["attendee"]["remove"]) == (ids["supper"], True)
        (answer,) = (content for content in published if content.get("root") == ids["open_choice"])
        assert answer["details"]["choice"] == 1
        (message,) = (post for post in of_type("post") if "card" not in post)
        assert message["text"].startswith("Written on the boat")
        ((blob, key),) = re.findall(r"\((&\S+)\?unbox=([^)\s]+)\)", message["text"])
        assert anna.http.get(f"/blob/{segment_of(blob)}", params={"unbox": key}).text == "The plan"
