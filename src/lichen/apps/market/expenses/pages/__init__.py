"""The routes of the pages of expenses, and the live query that keeps open pages up to date.

``everyday`` opens them to paired phones. ``needing_circles`` makes them wait while the peer is
still catching up on its circles, since balances depend on who is a member. With ``ignores_chat``,
the query need not run again for chat messages.
"""

from lichen.appkit.catch_up import needing_circles
from lichen.apps.market.expenses.pages import bill, form, layout, overview, plan
from lichen.sdk.web import Page, Watch, everyday

_CIRCLE = "/market/circles/{circle}/expenses"
_BILL = "/market/expenses/{bill}"

PAGES = everyday(
    *needing_circles(
        Page("/market/expenses", form.compose, "POST"),
        Page(_CIRCLE, overview.show),
        Page(f"{_CIRCLE}/add", form.show_new),
        Page(f"{_CIRCLE}/add", form.save_new, "POST"),
        Page(f"{_CIRCLE}/settle", plan.show_plan),
        Page(f"{_CIRCLE}/pay", plan.show_payment),
        Page(f"{_CIRCLE}/pay", plan.save_payment, "POST"),
        Page(_BILL, bill.show),
        Page(_BILL, bill.act, "POST"),
        Page(f"{_BILL}/edit", form.show_edit),
        Page(f"{_BILL}/edit", form.save_edit, "POST"),
    )
)
WATCHES = everyday(
    *needing_circles(Watch("market.expenses.page", layout.watch_version, ignores_chat=True))
)
