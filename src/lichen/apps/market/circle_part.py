"""The market's part of a circle's page: its expenses, then its loans and offers, then accounts."""

from msgspec.structs import replace

from lichen.apps.market.expenses.pages.overview import circle_row
from lichen.apps.market.lending import pages as lending
from lichen.sdk import Circle
from lichen.sdk.web import Shown, Visit, digest_of


async def show_circle_part(visit: Visit, circle: Circle | None) -> Shown | None:
    """Show the sections that a circle has. Its JSON twin has only the accounts."""
    rest = await lending.show_circle_part(visit, circle)
    if circle is None or circle.group is None or visit.is_twin:
        return rest
    expenses = await circle_row(visit, circle)
    if expenses is None:
        return rest
    rest = rest or Shown("")
    version = digest_of([expenses, rest.data.get("version")])
    data = {**rest.data, "expenses": expenses, "rest": rest.template, "version": version}
    return replace(rest, template="market/circle.html", data=data)
