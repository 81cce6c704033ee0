"""The pages on which a hosted member adds a browser, without typing their recovery words.

    the signed-in browser   shows a code; that is its *offer*
    the new browser         sends the code, gets a cookie, and shows four digits: its *claim*
    the signed-in browser   sends the digits, and the cookie becomes a session

So whoever has only seen the code gets nothing, and nobody can make a member's browser ask for
approval. Wrong digits, or a second browser with the code, end the attempt.

An offer is kept in memory (``hosting/pairings.py``), and works only at the address where it was
made. Its state is ``open``, ``added``, ``mismatch`` (wrong digits), ``contested`` (a second
browser) or ``expired``. Both pages poll it, and reload when it changes.

A member can be talked into all this. So their other browsers are told, and the new session has a
delay of some days, until ``words_from_s``, in which it sees no recovery words and adds no browser.
A member whose request to join is still waiting (``asking``) adds none either.
"""

import asyncio
import time
from http import HTTPStatus

from lichen.features.devices.listener.pairing import NUMBER_DIGITS, Claim, is_same, parse_code
from lichen.features.hosting.pairings import Offer
from lichen.features.hosting.site import pairing_notices
from lichen.features.hosting.site.sessions import begin_session, new_secret
from lichen.features.hosting.site.visit import SitePage, SiteVisit
from lichen.features.invites.qr import qr_outline
from lichen.node.errors import ApiError
from lichen.node.interface.page import Answer, Moved, Sent
from lichen.words import N_

OFFER = "/account/pair"
CLAIM = "/pairing"

# The signed-in browser


def _own_offer(visit: SiteVisit) -> Offer | None:
    """Return the offer that this browser's session has made, if the host still has it."""
    for offer in visit.host.pairings.at(visit.origin):
        if offer.member is visit.member and offer.session == visit.signed_in.device.id:
            return offer
    return None


def _state_of(offer: Offer | None) -> str:
    return offer.state if offer else "expired"


async def begin_offer(visit: SiteVisit) -> Answer:
    """Make a code, unless this browser has an open one or may not add others."""
    session = visit.signed_in
    may_add = session.words_from_s is None and visit.member.record.state != "asking"
    if may_add and _state_of(_own_offer(visit)) != "open":
        cookie = new_secret(visit.member, "pair", visit.local_host)
        visit.host.pairings.begin(visit.member, session.device.id, visit.origin, cookie)
    return Moved(OFFER)


async def show_offer(visit: SiteVisit) -> Answer:
    """Show the code and ask for the digits, or say how the attempt has ended."""
    if visit.member.record.state == "asking":
        return Moved("/wait")
    if (delay_ends_s := visit.signed_in.words_from_s) is not None:
        return visit.show("add_browser", state="delayed", from_s=delay_ends_s)
    offer = _own_offer(visit)
    if offer is None or offer.state != "open":
        return visit.show("add_browser", state=_state_of(offer))
    # The QR code has a long form of the code. The short form is for typing.
    outline = await asyncio.to_thread(qr_outline, f"{visit.origin}/pair/{offer.pairing.long_code}")
    # The address to type in the new browser. ``local_host`` is set at the host's Wi-Fi address.
    address = visit.origin if visit.local_host else visit.origin.removeprefix("https://")
    return visit.show(
        "add_browser", state="open", code=offer.pairing.code, outline=outline, address=address
    )


async def answer_offer(visit: SiteVisit) -> Answer:
    """Sign the new browser in if the typed digits are those that it shows, or cancel the attempt.

    Input that is not four digits raises ApiError, and does not end the attempt.
    """
    offer = _own_offer(visit)
    if offer is None or offer.state != "open":
        return Moved(OFFER)
    if "cancel" in visit.form:
        visit.host.pairings.cancel(offer)
        return Moved("/account#sessions")
    digits = parse_code(visit.form.get("digits", ""))
    if (claim := offer.pairing.claim) is None:
        raise ApiError("usage", N_("First use the code on your other device."))
    if len(digits) != NUMBER_DIGITS or not digits.isdecimal():
        raise ApiError("usage", N_("Type the four digits that your other device shows."))
    if is_same(digits, claim.number):
        _add_browser(offer, claim)
    else:
        offer.outcome = "mismatch"
    return Moved(OFFER)


def _add_browser(offer: Offer, claim: Claim) -> None:
    """Turn the new browser's cookie into a session. Raises ApiError.

    The notice for the other browsers is saved first, so that no session begins without one.
    """
    member = offer.member
    pairing_notices.announce(member, claim.name, member.sessions.id_of(offer.cookie))
    begin_session(member, offer.cookie, claim.name)
    offer.outcome = "added"


async def send_offer_state(visit: SiteVisit) -> Answer:
    """Send the offer's state to the page with the code.

    A claim does not change it, so the new browser cannot make that page ask for anything.
    """
    return Sent(_state_of(_own_offer(visit)).encode(), "text/plain")


async def dismiss_notice(visit: SiteVisit) -> Answer:
    """Put the notice of an added browser away, in this browser only."""
    pairing_notices.dismiss(visit.member, visit.signed_in.device.id, visit.form.get("added", ""))
    return Moved("/")


# The new browser


def _claimed_offer(visit: SiteVisit) -> Offer | None:
    """Return the newest offer whose cookie this browser has got."""
    offers = [
        offer for offer in visit.host.pairings.at(visit.origin) if visit.has_cookie(offer.cookie)
    ]
    return max(offers, key=lambda offer: offer.pairing.until_s, default=None)


async def ask_for_code(visit: SiteVisit) -> Answer:
    """Show the form for the code. A scanned one is filled in, and checked only when it is sent."""
    return visit.show("pair_code", scanned=visit.token)


async def use_code(visit: SiteVisit) -> Answer:
    """Claim an offer. The same browser or form can do so again, after a lost response."""
    # Somebody may paste the whole link.
    code = visit.form.get("code", "").strip().rpartition("/pair/")[2]
    offer = visit.host.pairings.with_code(code, visit.origin)
    if offer is None:
        hint = N_("A code works once, for five minutes, at the address where it was made.")
        raise ApiError("wrong-key", N_("This code does not work."), hint)
    if visit.knows(offer.member):
        hint = N_("Use the code in your other browser.")
        raise ApiError("refused", N_("You are signed in here already."), hint)
    # The browser that has claimed the offer is recognised by the cookie. If that was lost, it is
    # recognised by its mark (a random cookie from an earlier page), or by the form's token. Any
    # other browser contests the offer.
    if not (visit.has_cookie(offer.cookie) or visit.has_mark(offer.mark)):
        form_token = visit.form.get("once", "")
        if offer.pairing.use(code, visit.browser_name, form_token, time.time()) is None:
            return visit.show("pair_digits", HTTPStatus.CONFLICT, state="contested")
        offer.mark = visit.mark
    visit.give_cookie(offer.cookie)
    return Moved(CLAIM)


async def show_claim(visit: SiteVisit) -> Answer:
    """Show the digits until the member has typed them, and then go on to Home."""
    offer = _claimed_offer(visit)
    if offer is None or (claim := offer.pairing.claim) is None:
        return Moved("/") if visit.session else visit.show("pair_digits", state="expired")
    if offer.state == "open":
        name = offer.member.record.name
        return visit.show("pair_digits", state="open", member=name, digits=claim.number)
    # The offer has ended. Its cookie is a session only if the digits were right.
    if (session := visit.find(offer.cookie)) is None:
        visit.take_cookie(offer.cookie)
        return visit.show("pair_digits", state=offer.state)
    if visit.session is None or visit.member is not offer.member:
        visit.switch_to(session)
    return Moved("/")


async def send_claim_state(visit: SiteVisit) -> Answer:
    """Send the offer's state to the page with the digits."""
    return Sent(_state_of(_claimed_offer(visit)).encode(), "text/plain")


PAGES = (
    SitePage(OFFER, show_offer, answer_offer),
    SitePage(f"{OFFER}/new", begin_offer),
    SitePage(f"{OFFER}/state", send_offer_state),
    SitePage(f"{OFFER}/seen", show_offer, dismiss_notice),
    SitePage("/pair", ask_for_code, use_code, is_public=True),
    SitePage("/pair/{token}", ask_for_code, is_public=True),
    SitePage(CLAIM, show_claim, is_public=True),
    SitePage(f"{CLAIM}/state", send_claim_state, is_public=True),
)
