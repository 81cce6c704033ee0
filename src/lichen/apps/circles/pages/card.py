"""The form of a card, and what ``cards.js`` asks for: one card, and which cards have changed.

A *card* shows a poll's options as buttons: in a chat, on Home, or on the poll's page. A *tap* on
one changes that option of the owner's answer, and keeps the rest. ``cards.js`` posts a tap to
``submit``, and updates the card from the result. Without scripts the form goes to the poll's page,
which calls ``tap`` and then returns to ``back_of``.

A pledge closes once its highest step is reached, so one mistyped amount could decide it. Such an
amount raises ``CompletingError``, and is published only after ``ask_back`` has had it confirmed.
"""

import asyncio
import re
from collections.abc import Mapping

from lichen.apps.circles import queries
from lichen.apps.circles.pages.frame import shown_page
from lichen.apps.circles.paths import poll_path
from lichen.apps.circles.polls import taps
from lichen.apps.circles.polls.actions import CompletingError
from lichen.apps.circles.polls.cards import card_of, read_card, with_unheard
from lichen.apps.circles.polls.results import poll_summary
from lichen.apps.circles.view import folded
from lichen.sdk import ApiError, JsonValue
from lichen.sdk.web import Answer, Shown, Visit, chosen_in, message_at, message_in, number_in

WATCHED_MAX = 500
"""The most cards that one page can watch: the number of lines in the longest chat page."""

_match_local_path = re.compile(r"/(?!/)[!-\[\]-~]*").fullmatch
"""Matches a path of printable ASCII without a backslash that does not begin with "//".

A browser takes "//" for the address of another site, and treats a backslash like a slash.
"""


async def show(visit: Visit, error: ApiError | None = None) -> Answer:
    """Show a card without a page around it; with ``error``, after a tap that was refused.

    The query ``rows`` lists the options that are on the screen. The card shows the same ones, so
    that no row moves under a finger. ``place`` says where on its page the card stands.
    """
    tally = await queries.open_tally(visit.peer, message_at(visit, "poll"))
    card = await asyncio.to_thread(card_of, visit.peer, tally, visit.now * 1000)
    data = {
        # For whoever has to close the poll, this adds whose answers may still be on their way.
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
    """Publish the answer that results from the form of a card. Raises ApiError.

    ``choice`` replaces the chosen options, ``none`` says that no date suits, and ``add``,
    ``maybe`` and ``drop`` change one option. ``saw`` is the id of the correction that the card
    showed. If the wording has changed since, the tap is refused, unless it gives up a slot or a
    pledge. None in the ``Tap`` keeps that part of the last answer.
    """
    peer = visit.peer
    form = visit.form
    choice = number_in(form, "choice")
    choices = None if choice is None else [choice]
    wanted_tap = taps.Tap(
        key=message_at(visit, "poll"),
        saw=form.get("saw", ""),
        choices=[] if "none" in form else choices,
        add=number_in(form, "add"),
        maybe=number_in(form, "maybe"),
        drop=number_in(form, "drop"),
        amount=form.get("amount", ""),
        reason=form.get("reason"),
        # Only a form with ``with`` has the list "Only if certain people take part".
        companions=chosen_in(form) if "with" in form else None,
        ask_back=not is_confirmed(form),
    )
    await taps.perform(peer, wanted_tap)


def is_confirmed(form: Mapping[str, str]) -> bool:
    """Return whether a form sends the very amount about which ``ask_back`` has asked.

    An amount that was corrected on that page differs, and so is checked again.
    """
    return form.get("confirmed") == form.get("amount", "")


async def ask_back(visit: Visit, error: CompletingError) -> Answer:
    """Ask whether an amount that completes a pledge is meant. The page sends the form again."""
    poll_id = message_at(visit, "poll")
    tally = await queries.open_tally(visit.peer, poll_id)
    data = {
        "poll": await asyncio.to_thread(poll_summary, visit.peer, tally, visit.now * 1000),
        "amount": error.amount,
        "typed": visit.form,
        "form_path": poll_path(poll_id),
        "back": back_of(visit),
        "fault": error,  # an outbox that cannot show the page shows this
    }
    return await shown_page(visit, "completing", data, status=403)


def back_of(visit: Visit) -> str:
    """Return the path of the page with the card that has sent a form.

    It is empty unless the field ``back`` has a local path, since the browser is redirected there.
    """
    back = visit.form.get("back", "")
    return back if _match_local_path(back) else ""


async def watch_cards(visit: Visit) -> JsonValue:
    """Return the stamp of each card in the query ``of``, by the path segment of its poll's id.

    A stamp changes with anything that the card shows, and the page then fetches that card again.
    Malformed ids, and polls that cannot be counted here, are left out.
    """
    segments = visit.query.get("of", "").split(",")[:WATCHED_MAX]
    poll_ids = {segment: key for segment in segments if (key := message_in(segment))}
    await folded(visit.peer)

    def read() -> JsonValue:
        cards = {segment: read_card(visit.peer, key) for segment, key in poll_ids.items()}
        return {segment: card.stamp for segment, card in cards.items() if card}

    return await asyncio.to_thread(read)
