"""The method that splits a bill; ``api.py`` describes it."""

import time

from lichen.appkit.catch_up import after_catch_up
from lichen.apps.market.bills import actions, api
from lichen.sdk import ApiError, Peer, method_table
from lichen.words import N_


async def _split(peer: Peer, request: api.SplitBill) -> api.Split:
    split = await actions.split(peer, request, time.time() * 1000)
    if not (split.shares or split.is_repeated or request.dry_run):
        hint = N_("Each person would owe more than the limit, or does not take part.")
        raise ApiError("refused", N_("No share can be entered."), hint)
    return split


METHODS = after_catch_up(method_table(_split))
