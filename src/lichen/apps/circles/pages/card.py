"""The form of a card, and what ``cards.js`` asks for: one card, and which cards have changed."""

import asyncio
import re
from collections.abc import Mapping

from lichen.apps.circles import queries
from lichen.apps.circles.pages.frame import shown
from lichen.apps.circles.paths import poll_path
from lichen.apps.circles.polls import taps
from lichen.apps.circles.polls.actions import CompletingError
from lichen.apps.circles.polls.cards import card_of, read_card, with_unheard
from lichen.apps.circles.polls.results import poll_summary
from lichen.apps.circles.view import folded
from lichen.sdk import ApiError, JsonValue
from lichen.sdk.web import Answer, Shown, Visit, chosen_in, message_at, message_in, number_in

WATCHED_MAX = 500
"""The most cards of one page: the lines of the longest chat."""

_match_local_path = re.compile(r"/(?!/)[!-\[\]-~]*").fullmatch


async def show(visit: Visit, error: ApiError | None = None) -> Answer:
    """Show a card without a page around it. The query ``rows`` lists the options to keep."""
    tally = await queries.open_tally(visit.peer, message_at(visit, "poll"))
    card = await asyncio.to_thread(card_of, visit.peer, tally, visit.now * 1000)
    data = {
        "card": await with_unheard(visit.peer, card, visit.now * 1000),
        "place": visit.query.get("place", ""),
        "kept": {*map(int, re.findall(r"[0-9]{1,5}", visit.query.get("rows", "")))},
        "fault": error,
    }
    return Shown("circles/card_part.html", data, 400 if error else 200)


async def submit(visit: Visit) -> Answer:
    """Perform a tap, and show the card with its result."""
    try:
        await tap(visit)
    except CompletingError as error:
        return await ask_back(visit, error)
    except ApiError as error:
        return await show(visit, error)
    return await show(visit)


async def tap(visit: Visit) -> None:
    """Perform the form of a card. Raises ApiError."""
    peer = visit.peer
    form = visit.form
    choice = number_in(form, "choice")
    choices = None if choice is None else [choice]
    wanted = taps.Tap(
        key=message_at(visit, "poll"),
        saw=form.get("saw", ""),
        choices=[] if "none" in form else choices,
        add=number_in(form, "add"),
        drop=number_in(form, "drop"),
        amount=form.get("amount", ""),
        reason=form.get("reason"),
        companions=chosen_in(form) if "with" in form else None,
        ask_back=not is_confirmed(form),
    )
    await taps.perform(peer, wanted)


def is_confirmed(form: Mapping[str, str]) -> bool:
    """Return whether a form sends the very amount about which ``ask_back`` has asked."""
    return form.get("confirmed") == form.get("amount", "")


async def ask_back(visit: Visit, error: CompletingError) -> Answer:
    """Ask whether an amount that completes a pledge is meant. The page sends the form again."""
    key = message_at(visit, "poll")
    tally = await queries.open_tally(visit.peer, key)
    data = {
        "poll": await asyncio.to_thread(poll_summary, visit.peer, tally, visit.now * 1000),
        "amount": error.amount,
        "typed": visit.form,
        "form_path": poll_path(key),
        "back": back_of(visit),
        "fault": error,  # an outbox that cannot show the page shows this
    }
    return await shown(visit, "completing", data, status=403)


def back_of(visit: Visit) -> str:
    """Return the local address of the card that has sent a form, or nothing."""
    back = visit.form.get("back", "")
    return back if _match_local_path(back) else ""


async def watch_cards(visit: Visit) -> JsonValue:
    """Return the stamp of each card that a page lists."""
    listed = visit.query.get("of", "").split(",")[:WATCHED_MAX]
    keys = {segment: key for segment in listed if (key := message_in(segment))}
    await folded(visit.peer)

    def read() -> JsonValue:
        cards = {segment: read_card(visit.peer, key) for segment, key in keys.items()}
        return {segment: card.stamp for segment, card in cards.items() if card}

    return await asyncio.to_thread(read)
