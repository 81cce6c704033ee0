"""The market's part of a circle's page: its expenses, then its loans and offers, then accounts.

``lending`` provides the last two. This module puts a *row* above them, which says what the owner
owes or gets back, and links to the circle's expenses. An app has only one part on a page, so
``market/circle.html`` renders the rows and then includes the template of the rest.

While the public network is off, Home is a circle's page and has that row. Otherwise ``app.py``
calls ``add_expenses_to_home``.
"""

from msgspec.structs import replace

from lichen.apps.market.expenses.pages.overview import circle_row, open_rows
from lichen.apps.market.lending import pages as lending
from lichen.sdk import Circle
from lichen.sdk.web import Shown, Visit, digest_of


async def show_circle_part(visit: Visit, circle: Circle | None) -> Shown | None:
    """Return the sections that a circle has, or None. The page's JSON form has only the accounts.

    ``circle`` is None for the list of circles. A public circle has no ``group``, and no expenses.
    """
    rest = await lending.show_circle_part(visit, circle)
    if circle is None or circle.group is None or visit.is_twin:
        return rest
    expenses = await circle_row(visit, circle)
    return rest if expenses is None else _with_rows_above(rest, [expenses], is_on_home=False)


async def add_expenses_to_home(visit: Visit, rest: Shown | None) -> Shown | None:
    """Put a row for each circle with an open balance above the market's other part of Home."""
    rows = await open_rows(visit)
    return _with_rows_above(rest, rows, is_on_home=True) if rows else rest


def _with_rows_above(
    rest: Shown | None, rows: list[dict[str, object]], *, is_on_home: bool
) -> Shown:
    """Return a part that shows rows of expenses and then ``rest``, the other sections, if any.

    On Home the rows can be of several circles, so each also names its circle.
    """
    rest = rest or Shown("")
    # An open page notices a change by the version, so it must cover both the rows and the rest.
    version = digest_of([rows, rest.data.get("version")])
    data = {"expenses": rows, "is_on_home": is_on_home, "rest": rest.template, "version": version}
    return replace(rest, template="market/circle.html", data={**rest.data, **data})
