"""The market's part of a circle's page: its expenses, then its loans and offers, then accounts.

With the public network, Home is not a circle's page, and gets the rows of expenses by itself.
"""

from msgspec.structs import replace

from lichen.apps.market.expenses.pages.overview import circle_row, open_rows
from lichen.apps.market.lending import pages as lending
from lichen.sdk import Circle
from lichen.sdk.web import Shown, Visit, digest_of


async def show_circle_part(visit: Visit, circle: Circle | None) -> Shown | None:
    """Show the sections that a circle has. Its JSON twin has only the accounts."""
    rest = await lending.show_circle_part(visit, circle)
    if circle is None or circle.group is None or visit.is_twin:
        return rest
    expenses = await circle_row(visit, circle)
    return rest if expenses is None else _above(rest, [expenses], is_on_home=False)


async def add_expenses_to_home(visit: Visit, rest: Shown | None) -> Shown | None:
    """Put a row for each circle with an open balance above the market's other part of Home."""
    rows = await open_rows(visit)
    return _above(rest, rows, is_on_home=True) if rows else rest


def _above(rest: Shown | None, rows: list[dict[str, object]], *, is_on_home: bool) -> Shown:
    rest = rest or Shown("")
    version = digest_of([rows, rest.data.get("version")])
    data = {"expenses": rows, "is_on_home": is_on_home, "rest": rest.template, "version": version}
    return replace(rest, template="market/circle.html", data={**rest.data, **data})
