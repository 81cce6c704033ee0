"""The pages for shares: give and check them, ask for them, and help a friend.

The secret key is split into *shares*, one for each of some *friends* (mutual follows), who are then
the *keepers*. Any ``threshold`` shares of one *set* give the key back. Shares cannot be taken back,
so a keeper stays one when the friendship ends. There is a page for each situation:

- ``PATH``: the owner gives a set, or starts a *drill*, in which keepers prove that they can open
  their shares.
- ``RECOVER``: somebody who has lost their key makes a request, and adds the keepers' answers. Both
  stay in a file of the data folder (``RequestFile``).
- ``HELP``: a keeper answers such a request.

Requests and answers are texts that travel by any channel, and neither proves who wrote it. So the
person reads six words of the request's hash to each keeper, and confirms the id that the answers
give. See ``docs/guides/shares.md``.
"""

import asyncio
from typing import TYPE_CHECKING

from lichen.appkit.forms import form_page, shown_form
from lichen.features.recovery.api.shares import GivenShares, Shares
from lichen.features.recovery.handover import refuse_if_used
from lichen.features.recovery.host_warning import host_warnings
from lichen.features.recovery.pages.comeback import ask_to_confirm
from lichen.features.recovery.share_messages import WARNINGS, choose_threshold, make_shares
from lichen.features.recovery.shares import STATES, read_shares, start_drill
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId
from lichen.node.errors import ApiError
from lichen.node.interface.page import Answer, Moved, OwnVisit, Page, Shown, Watch, digest_of
from lichen.node.later import later
from lichen.words import N_

if TYPE_CHECKING:
    from lichen.features.recovery import share_requests
else:
    share_requests = later("lichen.features.recovery.share_requests")

PATH = "/recovery/shares"
RECOVER = "/recovery/shares/recover"
HELP = "/recovery/shares/help"
_FRIEND = "friend "
"""Starts the name of a friend's checkbox, since a form has one value for each name."""


async def _read_shares(visit: OwnVisit) -> Shares:
    return await read_shares(visit.service.context, visit.peer)


async def card(visit: OwnVisit) -> GivenShares | None:
    """Return the newest set that the owner has given, or None, for the card on the overview."""
    return (await _read_shares(visit)).given


async def show_shares(visit: OwnVisit, error: ApiError | None) -> Answer:
    """Show who has the owner's shares, the form to give new ones, and those kept for others."""
    shares = await _read_shares(visit)
    keepers = [keeper.id for keeper in shares.given.keepers] if shares.given else []
    # A face is a name and a picture. Keepers are added because the page lists them even if they
    # have stopped being friends.
    faces = await visit.peer.faces(
        {*shares.friends, *keepers, *(kept.owner for kept in shares.kept)}
    )
    data = {
        "shares": shares,
        "friends": sorted(shares.friends, key=lambda feed: (faces[feed].name or feed).casefold()),
        "faces": faces,
        "states": STATES,
        "warnings": WARNINGS,
        # For an owner who runs the peers of others: enough shares open those accounts too.
        "host_warnings": host_warnings(visit.service.home),
        "version": digest_of(shares.given),
    }
    return shown_form(visit, "web/recovery/shares.html", data, error)


async def watch_shares(visit: OwnVisit) -> JsonValue:
    """Return a version that changes with the state of the keepers."""
    return {"version": digest_of(await card(visit))}


async def act_on_shares(visit: OwnVisit) -> Answer:
    """Give shares, or start a drill. Raises ApiError."""
    if visit.form.get("act") == "give":
        await _give(visit)
    else:
        await start_drill(visit.service.context, visit.peer)
    return Moved(PATH)


async def _give(visit: OwnVisit) -> None:
    """Publish a new set of shares for the ticked friends. Raises ApiError."""
    form = visit.form
    keepers = [FeedId(name.removeprefix(_FRIEND)) for name in form if name.startswith(_FRIEND)]
    # Anything but a small number gives None, for which ``choose_threshold`` takes a majority.
    wanted = {str(count): count for count in range(100)}.get(form.get("threshold", ""))
    async with visit.peer.lock("shares"):
        shares = await _read_shares(visit)
        threshold = choose_threshold(keepers, shares.friends, wanted)
        if "understood" not in form:
            raise ApiError("usage", N_("Tick the box to confirm."))
        # A form that is sent twice gives one set. Its field ``after`` names the set that was the
        # newest when it was shown, by its first share, and the lock makes the second one wait.
        newest_share_id = shares.given.keepers[0].share if shares.given else ""
        if form.get("after", "") == newest_share_id:
            await visit.peer.publish(
                make_shares(visit.service.keyring.identity, keepers, threshold)
            )


async def show_recover(visit: OwnVisit, error: ApiError | None) -> Answer:
    """Show the own request and the answers so far."""
    request_file = await asyncio.to_thread(share_requests.RequestFile, visit.service.home)
    data = {
        "request": request_file.request,
        "collected": await asyncio.to_thread(request_file.collected),
        "texts": share_requests,
        "fault": error,
    }
    return Shown("web/recovery/shares_recover.html", data, 400 if error else 200)


async def act_on_recover(visit: OwnVisit) -> Answer:
    """Make or cancel the request, add an answer, or use the recovered key. Raises ApiError."""
    # Each action reads the file and may write it anew, so two at once could lose an answer.
    async with visit.peer.lock("share request"):
        request_file = await asyncio.to_thread(share_requests.RequestFile, visit.service.home)
        match visit.form.get("act"):
            case "ask":
                # The recovered key could not replace an identity that has messages here. One that
                # has none but still waits for them (is *guarded*) is no obstacle.
                refuse_if_used(visit.service, replaces_guarded=True)
                await asyncio.to_thread(request_file.open)
            case "cancel":
                await asyncio.to_thread(request_file.erase)
            case "add":
                await asyncio.to_thread(request_file.add, visit.form.get("answer", ""))
                return Moved(f"{RECOVER}#answers")
            case "use":
                # The answers are grouped by the id that they name, and the form says which id the
                # person has chosen. ``identity`` is set once that id's answers are enough.
                for answers in await asyncio.to_thread(request_file.collected):
                    if answers.identity and answers.owner == visit.form.get("owner"):
                        return ask_to_confirm(visit, answers.identity)
    return Moved(RECOVER)


async def help_friend(visit: OwnVisit) -> Answer:
    """Show the step of answering a friend's request that the form has reached.

    Without a form, it asks for the friend and the request. With those, it shows the request's six
    words. Once the checkbox ``compared`` comes back with the same words, it shows the answer.

    The answer is the kept shares, encrypted for whoever made the request. Nothing is published: the
    keeper sends the text by hand.
    """
    shares = await _read_shares(visit)
    form = visit.form
    kept = next(
        (candidate for candidate in shares.kept if candidate.owner == form.get("owner")), None
    )
    request = None
    answer = None
    error = None
    try:
        if form and kept is None:
            raise ApiError("usage", N_("Choose who is asking."))  # noqa: TRY301 (shown like the rest)
        if kept is not None:
            request = share_requests.ShareRequest.parse(form.get("request", ""))
            # The checkbox's value is the six words that the page showed. Comparing it ties the tick
            # to this very request: one that was changed since has other words, and gets no answer
            # until the keeper has compared those.
            if form.get("compared") == " ".join(request.words):
                answer = request.answer(visit.service.keyring, kept, shares.name)
    except ApiError as refusal:
        error = refusal
    data = {
        "all_kept": shares.kept,
        "kept": kept,
        "request": request,
        "answer": answer,
        "texts": share_requests,
        "faces": await visit.peer.faces(kept_shares.owner for kept_shares in shares.kept),
    }
    return shown_form(visit, "web/recovery/shares_help.html", data, error)


PAGES = (
    *form_page(PATH, show_shares, act_on_shares),
    *form_page(RECOVER, show_recover, act_on_recover),
    Page(HELP, help_friend),
    Page(HELP, help_friend, "POST"),
)
WATCHES = (Watch("web.shares", watch_shares),)
