"""The texts about bills that pages, commands and the chat share."""

from collections.abc import Mapping

from lichen.apps.market.accounts import content
from lichen.apps.market.amounts import Amount, amount_of, phrase_of
from lichen.apps.market.bills.api import Split
from lichen.apps.market.bills.rules import DECLINED
from lichen.apps.market.units import is_money
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId
from lichen.words import N_, Phrase


def announcement(total: Amount, note: str) -> Phrase:
    """Return the text of the post that brings a bill into the chat."""
    if not is_money(total.unit):
        return N_("I gave {total}, to be split: {note}", total=phrase_of(total), note=note)
    return N_("I paid {total}, to be split: {note}", total=phrase_of(total), note=note)


def caption(entry: Mapping[str, JsonValue], _post: Mapping[str, JsonValue]) -> str:
    """Return the text of a bill's post, for the reader's language."""
    share = dict(entry)
    bill = content.parse_bill(share, content.parse_thousandths(share, "amount") or 0)
    if bill is None:
        return ""
    return announcement(amount_of(bill[1], str(share["unit"])), content.parse_line(share, "note"))


def describe_replaced(name: str) -> Phrase:
    """Return the warning about asking a share of a key that a continuation has replaced."""
    return N_(
        "The steward says that {name} has a new identity. "
        "In this account, only the old identity can confirm a share.",
        name=name,
    )


def describe_left_out(split: Split, feed: FeedId, name: str) -> Phrase:
    """Return why somebody's share is not entered."""
    if split.left_out[feed] == DECLINED:
        return N_("{name} does not take part in the account.", name=name)
    limit = phrase_of(Amount(split.limit, split.unit))
    if reserved := split.reserved.get(feed):
        return N_(
            "{name} would owe more than the limit of {limit}, "
            "counting {amount} in your entries that are not confirmed yet.",
            name=name,
            limit=limit,
            amount=phrase_of(Amount(reserved, split.unit)),
        )
    return N_("{name} would owe more than the limit of {limit}.", name=name, limit=limit)
