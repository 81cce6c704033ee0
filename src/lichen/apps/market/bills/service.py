"""The method ``market.accounts.split``, which splits a bill; ``api.py`` describes it.

``actions.split`` does the work, also for the form. It writes an entry in an account for each
person's share, and leaves out whoever has declined the account or would exceed its limit.
"""

import time

from lichen.appkit.catch_up import after_catch_up
from lichen.apps.market.bills import actions, api
from lichen.sdk import ApiError, Peer, method_table
from lichen.words import N_


async def _split(peer: Peer, request: api.SplitBill) -> api.Split:
    split = await actions.split(peer, request, time.time() * 1000)
    # Everybody was left out. That is no error for a dry run, whose result says why, nor for a
    # repeated request, whose shares may have been withdrawn since.
    if not (split.shares or split.is_repeated or request.dry_run):
        hint = N_("Each person would owe more than the limit, or does not take part.")
        raise ApiError("refused", N_("No share can be entered."), hint)
    return split


# The method waits while much of the user's circles has yet to be stored or indexed.
METHODS = after_catch_up(method_table(_split))
