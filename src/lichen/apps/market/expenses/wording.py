"""The texts about a circle's expenses that pages, commands and the chat share.

``N_`` returns a ``Phrase``, which is translated only when it is shown or posted.

A new bill is followed by a post in the circle's chat, with the bill as its *card*. Pages draw the
card, and other places show a line of text.
"""

from collections.abc import Iterable, Mapping
from decimal import Decimal

from lichen.apps.market.accounts.rules import Gap
from lichen.apps.market.expenses.content import parse_terms
from lichen.feed.canonical import JsonValue
from lichen.text.file_names import escape_label
from lichen.words import N_, Phrase

UNNAMED = N_("Bill")
"""What a bill without a note is called."""
ONLY_MEMBERS = N_("Only members of the circle can change its expenses.")
HAS_LEFT = N_("You have left the circle. Ask a member to enter what you have paid.")
"""For a leaver, who can still settle up, edit and object, but enter no new bill."""
CANNOT_PAY = N_("You can no longer enter a payment here, so ask the other person to.")
"""For somebody who has a balance, but cannot change the expenses."""
NO_KEY = N_("The circle has a new key, which you do not have, so you see no new bills.")
"""For a user who lacks the newest key of the circle's encrypted group."""
OUT_OF_CHAT = N_("You are no longer in the circle's chat, so these amounts may be out of date.")
"""For a user who has left or was removed for good, and whom new bills may not reach."""


def money(value: Decimal, unit: str) -> Phrase:
    """Return an amount without its sign, with all the decimal places that ``value`` has.

    The sentence around it says the direction. The whole part and the decimal mark are placeholders,
    so that they are written in the reader's language.
    """
    whole, _, decimals = f"{abs(value):f}".partition(".")
    if not decimals:
        return Phrase(f"{{whole}} {unit}", {"whole": int(whole)})
    # Translators: the decimal separator, as in 12.50.
    decimal_mark = N_(".")
    return Phrase(
        f"{{whole}}{{mark}}{decimals} {unit}", {"whole": int(whole), "mark": decimal_mark}
    )


def announcement(note: str) -> Phrase:
    """Return the text of a bill's post.

    It has no amount, which an edit would make wrong. A post is Markdown, so the note is escaped.
    """
    return N_("New in Expenses: {note}", note=escape_label(note) or UNNAMED)


def title_of(content: Mapping[str, JsonValue]) -> str:
    """Return the note of a bill's message; empty without one, or if the message is invalid."""
    terms = parse_terms(content)
    return terms.note if terms else ""


def caption(content: Mapping[str, JsonValue], _post: Mapping[str, JsonValue]) -> str:
    """Return what stands for a bill's post where its card is not drawn, as in the list of chats.

    ``content`` is that of the bill's message. ``app.py`` registers this function and ``title_of``.
    """
    return announcement(title_of(content))


def describe_gap(gap: Gap, name: str, other: str) -> Phrase:
    """Return the warning about a *gap*, a reason why members may not have the same bills.

    The user lacks the group's key or is no longer in the group, or the person called ``name``
    blocks the one called ``other``.
    """
    if gap.kind == "left":
        return OUT_OF_CHAT
    if gap.kind == "key":
        return NO_KEY
    return N_(
        "{name} blocks {other}, so bills may not reach every member. Balances can differ.",
        name=name,
        other=other,
    )


IMPORTED = N_(
    "Bills from Splitwise were added to Expenses. They are not part of the circle's account. "
    "If your Lichen has no Expenses, update it: your shares count only from then on."
)
"""The post about an import. It has no card, so every version of Lichen shows this text."""


def describe_open_columns(names: Iterable[str]) -> Phrase:
    """Return why an import cannot begin: some columns of the file are matched to no member."""
    return N_("It is not clear which member these columns mean: {names}", names=", ".join(names))


def describe_duplicates(lines: Iterable[int]) -> Phrase:
    """Return why an import needs a decision: some lines of the file look like entered bills."""
    # A line with several payers makes several bills, but is named once.
    numbers = ", ".join(map(str, dict.fromkeys(lines)))
    return N_("These lines look like bills that are entered already: {lines}", lines=numbers)
