"""The texts about bills that pages, commands and the chat share.

A bill is a set of entries in an account, one *share* for each person. In a group, its author then
posts to the chat, and names the first share as the post's *card*. ``N_`` marks a ``Phrase``, which
is translated when it is shown.
"""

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
    # Hours and goods are given, not paid.
    if not is_money(total.unit):
        return N_("I gave {total}, to be split: {note}", total=phrase_of(total), note=note)
    return N_("I paid {total}, to be split: {note}", total=phrase_of(total), note=note)


def caption(entry: Mapping[str, JsonValue], _post: Mapping[str, JsonValue]) -> str:
    """Return the phrase to show in place of the text of a post whose card is ``entry``.

    The post's own text is in its author's language, whereas the phrase is translated for the
    reader. Empty if the entry is no valid share; the post then keeps its text. ``app.py`` registers
    this hook, which also gets the post's content.
    """
    share = dict(entry)
    bill = content.parse_bill(share, content.parse_thousandths(share, "amount") or 0)
    if bill is None:
        return ""
    _bill_id, total_thousandths, _share_count = bill
    total = amount_of(total_thousandths, str(share["unit"]))
    return announcement(total, content.parse_line(share, "note"))


def describe_replaced(name: str) -> Phrase:
    """Return the warning about asking a share of somebody who has a new key in a later circle.

    The account stays with the earlier circle, in which that key is not a member.
    """
    return N_(
        "The steward says that {name} has a new identity. "
        "In this account, only the old identity can confirm a share.",
        name=name,
    )


def describe_left_out(split: Split, feed: FeedId, name: str) -> Phrase:
    """Return why the share of ``feed``, who is in ``split.left_out``, is not entered."""
    if split.left_out[feed] == DECLINED:
        return N_("{name} does not take part in the account.", name=name)
    limit = phrase_of(Amount(split.limit, split.unit))
    # Unconfirmed entries count towards the limit, but the balance does not show them. Without their
    # amount, the refusal would look wrong.
    if reserved := split.reserved.get(feed):
        return N_(
            "{name} would owe more than the limit of {limit}, "
            "counting {amount} in your entries that are not confirmed yet.",
            name=name,
            limit=limit,
            amount=phrase_of(Amount(reserved, split.unit)),
        )
    return N_("{name} would owe more than the limit of {limit}.", name=name, limit=limit)
