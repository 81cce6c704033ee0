"""The texts about accounts that pages, commands and errors share.

An *entry* is a payment that counts once the other person confirms it. The *owner* is the person
whose key this peer holds, and a balance below zero is a debt. A circle's steward can replace a
member's key with a new one; the texts call keys *identities*.

``N_`` marks a ``Phrase``, which is translated when it is shown. Sentences are written out whole for
each case, so that they can be translated. A function that takes ``Words``, the translator, returns
translated text. The templates of accounts have this module as ``telling``.
"""

from lichen.apps.market.accounts.conflicts import DONE, DOUBLE, RIVAL, VOID
from lichen.apps.market.accounts.rules import Account, Gap, Hindrance, ReplacedCreditor
from lichen.apps.market.amounts import Amount, format_amount, phrase_of
from lichen.words import N_, N_many, Phrase, Words

PAID = N_("A payment for this deal is already in an account.")
ONLY_MEMBERS = N_("Only members of the circle can open its account or take part in it.")
NO_MINUTES = N_(
    "The circle's minutes have not arrived, or do not list the person who opened this account. "
    "Until they do, nobody can agree to it, and balances can only be brought nearer to zero."
)
STAYS_BEHIND = N_(
    "Balances stay in the account of the old circle, with the identities that had them. "
    "Somebody who came back with a new identity has to settle theirs in another way."
)
NO_KEY = N_(
    "The circle has a new key, which you do not have, so you see no new entries or answers. "
    "Your open entries may already be confirmed. Ask a member for your balance."
)
UNREAD = N_("This person cannot read new entries, and so could never confirm this one.")
THEY_WRITE = N_("Ask the other person to write the entry, and confirm it.")
LOOKALIKE = N_(
    "The circle has more than one account of this name. Each has its own balance, and new bills "
    "go to the one in which most take part."
)
JOIN_FIRST = N_("Agree to the account first. Your balance then includes that of your old identity.")
TAKE_OVER = N_("To take that balance over, agree to the account.")
ASK_AGAIN = N_(
    "To ask for another amount, withdraw the disputed share. "
    "Then split a new bill with that person alone, and without a share of your own."
)
WITHDRAWN_LATE = N_(
    "This entry was withdrawn, but the other person had already confirmed it, so it counts. "
    "Only a correction can change it."
)
# What to do about an entry that may duplicate another, for each kind of ``conflicts.py``.
ADVICE = {
    RIVAL: N_(
        "You each entered an amount, so compare them. Only the other entry can be confirmed."
    ),
    DONE: N_(
        "Another entry was confirmed meanwhile, so this one cannot be. Withdraw or dispute it."
    ),
    VOID: N_("You each entered an amount, and neither entry can be confirmed. Enter it again."),
    DOUBLE: N_("This may have been entered twice."),
}


def describe_balance(balance: Amount, words: Words, *, is_confirmed: bool) -> str:
    """Return the sentence about the owner's balance after an entry.

    Unless ``is_confirmed``, it says that this is the balance once the entry is confirmed.
    """
    amount = format_amount(Amount(abs(balance.value), balance.unit), words)
    if balance.value < 0:
        if_confirmed = N_("You now owe {amount} in this account.", amount=amount)
        if_unconfirmed = N_(
            "Once it is confirmed, you owe {amount} in this account.", amount=amount
        )
    elif balance.value > 0:
        if_confirmed = N_("You are now owed {amount} in this account.", amount=amount)
        if_unconfirmed = N_(
            "Once it is confirmed, you are owed {amount} in this account.", amount=amount
        )
    else:
        if_confirmed = N_("Your balance is now zero.")
        if_unconfirmed = N_("Once it is confirmed, your balance is zero.")
    return words.translate(if_confirmed if is_confirmed else if_unconfirmed)


def describe_final_balance(balance: Amount, words: Words) -> str:
    """Return the owner's balance after all the entries that they have written."""
    amount = format_amount(Amount(abs(balance.value), balance.unit), words)
    if balance.value < 0:
        text = N_("Once all your entries are confirmed, you owe {amount}.", amount=amount)
    elif balance.value > 0:
        text = N_("Once all your entries are confirmed, you are owed {amount}.", amount=amount)
    else:
        text = N_("Once all your entries are confirmed, your balance is zero.")
    return words.translate(text)


def describe_old_balance(balance: Amount) -> Phrase:
    """Return what the earlier keys of the owner owe, or are owed if the balance is positive."""
    amount = phrase_of(Amount(abs(balance.value), balance.unit))
    if balance.value < 0:
        return N_("Your old identity owes {amount} in this account.", amount=amount)
    return N_("Your old identity is owed {amount} in this account.", amount=amount)


def old_circle_title(title: str) -> Phrase:
    """Return the name of an account whose circle a deputy has continued."""
    return N_("{name} (old circle)", name=title)


def describe_replaced_creditor(creditor: ReplacedCreditor) -> Phrase:
    """Return the warning beside a repayment to somebody whose key was replaced.

    Only the steward's word shows that both keys are one person's, so an impostor could be paid. The
    state "waiting" means that the new key has yet to agree to the account, "carried" that it has
    taken the balance over, and "stranded" that it cannot.
    """
    # Both keys usually have the same name, so the old one is told by its id.
    short_id = f"{creditor.old[:9]}…"
    old = f"{creditor.old_name} ({short_id})" if creditor.old_name else short_id
    if creditor.state == "stranded":
        return N_(
            "The steward says that {name} is the new identity of {old}. "
            "In this account, only the old identity can confirm a repayment.",
            name=creditor.new_name,
            old=old,
        )
    if creditor.state == "waiting":
        return N_(
            "The steward says that {name} is the new identity of {old}. "
            "A repayment to the new identity can be entered once it has agreed to the account.",
            name=creditor.new_name,
            old=old,
        )
    return N_(
        "The steward says that {name} is the new identity of {old}. "
        "Make sure that you pay the right person.",
        name=creditor.new_name,
        old=old,
    )


def describe_open_shares(unconfirmed: int, disputed: int, words: Words) -> str:
    """Return how many people have not answered their share of a bill, and how many dispute it.

    ``unconfirmed`` includes the disputed shares. A count of zero is left out.
    """
    phrases = (
        N_many("{n} has not confirmed", "{n} have not confirmed", unconfirmed - disputed),
        N_many("{n} disputes their share", "{n} dispute their share", disputed),
    )
    return " · ".join(words.translate(phrase) for phrase in phrases if phrase.n)


def describe_hindrance(hindrance: Hindrance, name: str = "") -> Phrase:
    """Return why an entry cannot be confirmed and what to do, with the person's name if known."""
    if hindrance.kind == "replaced":
        return N_(
            "This entry is for an identity that was replaced, so nobody can confirm it. "
            "Its author can withdraw it, and enter it again for the new identity."
        )
    if hindrance.kind == "author replaced":
        return N_(
            "This entry is from an identity that was replaced, so it cannot be confirmed. "
            "The other person can dispute it, and the new identity can enter it again."
        )
    if hindrance.kind == "keyless":
        return N_(
            "This entry waits for somebody who cannot read new entries any more. "
            "Its author can withdraw it, and ask that person to write it."
        )
    # The remaining kind is "left". A refused action passes no name.
    if not name:
        return N_(
            "One of the two people is not in the circle, so this entry cannot be confirmed. "
            "Dispute or withdraw it, and settle it in another way."
        )
    return N_(
        "{name} is no longer in the circle, so this entry cannot be confirmed. "
        "Dispute or withdraw it, and settle it in another way.",
        name=name,
    )


def describe_gap(account: Account, gap: Gap, name: str, other: str) -> Phrase:
    """Return the warning about a *gap*: a reason why balances may differ or stay unsettled.

    ``name`` and ``other`` are the names of ``gap.person`` and ``gap.other``.
    """
    # Somebody who has left, and was not given the circle's new key, can write entries but not read
    # the owner's.
    if gap.is_absence and not account.can_ask(gap.person):
        return N_(
            "{name} has an open balance, but cannot read new entries any more. "
            "To settle it here, they must write the entry, and the other person confirm it.",
            name=name,
        )
    if gap.kind == "block":
        return N_(
            "{name} blocks {other}, so entries may not reach every member. Balances can differ.",
            name=name,
            other=other,
        )
    return {
        "missing": N_(
            "{name} has confirmed entries that have not reached you, so balances here are "
            "incomplete. If syncing does not help, a block may be the cause.",
            name=name,
        ),
        "unanswered": N_(
            "As far as you know, {name} has not answered an entry, "
            "so the balances here do not include it.",
            name=name,
        ),
        "left": N_(
            "{name} has left with an open balance. "
            "It can be settled here only if they still use Lichen, since both must confirm.",
            name=name,
        ),
        "outside": N_(
            "{name} is not a member of the circle, but has an open balance. "
            "It can be settled here only if they still use Lichen, since both must confirm.",
            name=name,
        ),
        "minutes": NO_MINUTES,
        "key": NO_KEY,
    }[gap.kind]
