"""The typed requests of the market."""

from collections.abc import Callable
from decimal import Decimal
from typing import Any

import pytest

from lichen.api.client import OfflineClient
from lichen.apps.market.accounts import api as accounts
from lichen.apps.market.deals import api as deals
from lichen.apps.market.export.api import ExportMarket
from lichen.apps.market.offers import api as offers
from lichen.node.errors import ApiError

Visit = Callable[[Any], None]
SECRET = "the heron stands by the weir"


@pytest.mark.parametrize(
    ("request_type", "members", "wrong"),
    [
        (offers.AddOffer, {"title": [SECRET]}, "title"),
        (offers.AddOffer, {"quantity": 0.1}, "quantity"),
        (offers.AddOffer, {"from": True}, "from"),
        (offers.WithdrawOffer, {"id": "%", "dryRun": "no"}, "dryRun"),
        (offers.ListOffers, {"limit": "5"}, "limit"),
        (deals.AcceptOffer, {"offer": "%", "text": SECRET, "public": "no"}, "public"),
        (deals.AcceptOffer, {"offer": "%", "price": 0.1}, "price"),
        (deals.TakeStep, {"id": "%", "act": "agree", "text": [SECRET]}, "text"),
        (deals.ListDeals, {"all": "no"}, "all"),
        (accounts.Pay, {"id": "%", "amount": 0.1, "note": SECRET}, "amount"),
        (accounts.Charge, {"id": "%", "amount": {"value": 0.1, "unit": "h"}}, "amount"),
        (accounts.ProposeAccount, {"limit": "1 h", "people": SECRET}, "people"),
        (ExportMarket, {"what": "entries", "account": []}, "account"),
    ],
)
def test_a_wrong_type_names_the_member_and_quotes_nothing(
    request_type: Any, members: dict[str, Any], wrong: str
) -> None:
    with pytest.raises(ApiError, match=rf"`{wrong}\b") as raised:
        request_type.parse([members])
    assert raised.value.slug == "usage"
    assert SECRET not in f"{raised.value!r} {raised.value.__cause__!r}"


@pytest.mark.parametrize("request_type", [offers.RenewOffer, offers.WithdrawOffer])
def test_a_method_that_can_publish_in_public_refuses_recps(request_type: Any, writer: Any) -> None:
    members = {"id": "%", "recps": [writer(1).id]}
    with pytest.raises(ApiError, match="recps"):
        request_type.parse([members])


def test_no_repr_shows_a_private_note() -> None:
    members: Any = {"id": "%", "offer": "%", "act": "agree", "amount": "1", "limit": "1"}
    members |= dict.fromkeys(("text", "note", "name"), SECRET)
    types = (
        deals.AcceptOffer,
        deals.TakeStep,
        accounts.ProposeAccount,
        accounts.Pay,
        accounts.DisputeEntry,
        accounts.CorrectEntry,
    )
    assert SECRET not in repr([request_type.parse([members]) for request_type in types])


def test_loose_forms_work_and_amounts_stay_exact(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        client = OfflineClient(site.service)
        members = {"title": 1984, "quantity": 3, "days": 7, "price": None, "language": "tlh"}
        assert (await site.call("market.add", {**members, "dryRun": 1}))["id"] is None
        added = await site.call("market.add", {**members, "dryRun": 0, "recps": None})
        offer = await site.call("market.offer", {"id": added["id"]})
        assert (offer["title"], offer["status"], offer["price"]) == ("1984", "open", None)
        assert offer["quantity"] == {"value": "3", "unit": "one"}

        limit = accounts.ExactAmount("999999998.999", "EUR")
        await accounts.ProposeAccount(limit, [writer(1).id], language="de").call(client)
        (account,) = await accounts.ListAccounts().call(client)
        assert account.limits[site.own] == Decimal("999999998.999")

    visit(scene)
