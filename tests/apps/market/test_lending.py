"""Lending, giving and needing within a private circle. Ana is the steward."""

import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from circle_scenes import found_circle, refused, text_of, until
from PIL import Image

from lichen.apps.activity.api import ListActivity
from lichen.apps.circles import api as circles
from lichen.apps.market.app import APP
from lichen.apps.market.deals.api import AcceptOffer, GetDeal, ListDeals, TakeStep
from lichen.apps.market.export.api import ExportMarket
from lichen.apps.market.lending.queries import items_of
from lichen.apps.market.offers import queries
from lichen.apps.market.offers.api import AddOffer, GetOffer, ListOffers, RenewOffer, WithdrawOffer
from lichen.apps.market.offers.content import DAY_MS, encode_state
from lichen.apps.market.paths import LOANS_PATH, circle_offers_path, offer_path
from lichen.apps.social.api import Delete
from lichen.sdk import content_of
from lichen.sdk.testing import RunningPeer, peers
from lichen.sdk.web import segment_of
from lichen.web.data.readonly import PublicScriptPeer
from lichen.words import words_for

pytestmark = [pytest.mark.slow, pytest.mark.rotating]


Street = list[RunningPeer]
UNLISTED = "Your request to {name} has ended, as this is no longer listed"
HOSTILE = '"><img src=x onerror=alert(1)> {name} %(x)s'


@pytest.fixture(scope="module")
def running() -> Iterator[Street]:
    with peers(3) as neighbours:
        yield neighbours


@pytest.fixture(scope="module")
def lane(running: Street) -> str:
    return found_circle(*running, is_private=True)


@pytest.fixture
def street(running: Street) -> Iterator[Street]:
    """Return the peers, and check afterwards that they have signed nothing readable."""
    log = running[0]._service.store.log
    first = log.last_no + 1
    yield running
    new = map(content_of, log.at_numbers([*range(first, log.last_no + 1)]))
    assert [
        content for content in new if isinstance(content, dict) and content["type"] != "contact"
    ] == []


def offer(peer: RunningPeer, circle: str, title: str, way: str = "lend", **more: Any) -> Any:
    return peer.call(AddOffer(title=title, way=way, circle=circle, **more)).id


def titles(peer: RunningPeer, circle: str | None) -> list[str]:
    return [listed.title for listed in peer.call(ListOffers(circle=circle))]


def news(peer: RunningPeer, key: str) -> list[str]:
    items = peer.call(ListActivity(unread=True, limit=100)).items
    return [entry.detail for entry in items if entry.link == offer_path(key) and entry.is_private]


def press(peer: RunningPeer, path: str, label: str) -> str:
    """Send the first form that has a button, and return the words of the next page."""
    for action, body in re.findall(
        r'<form[^>]* action="(.*?)"(.*?)</form>', peer.get(path).text, re.DOTALL
    ):
        if button := re.search(f"<button[^>]*>{label}</button>", body):
            tags = "".join([*re.findall("<input[^>]*>", body), button[0]])
            return text_of(peer.post(action, dict(re.findall(r'name="(\w+)" value="(.*?)"', tags))))
    raise AssertionError(f"no button {label}")


@pytest.mark.main_path("market")
def test_a_loan_takes_one_tap_for_each_step_and_notifies(street: Street, lane: str) -> None:
    ana, bea, cy = street
    home = f"/circles/{segment_of(lane)}"
    form = bea.post("/market/compose", {"circle": lane})
    assert "former members, and their hosts" in text_of(form)
    assert bea.post(form.path, {"choice": "lend", "title": " ", "text": "Shed"}).status == 400
    assert HOSTILE in text_of(bea.post(form.path, {"choice": "lend", "title": HOSTILE}))
    ladder = cy.call(ListOffers(circle=lane))[0]
    assert round((ladder.expires_ms - ladder.created_ms) / DAY_MS) == 365

    chat = re.findall(r'href="(/groups/[\w-]+)', cy.get(home).text)[0]
    assert f"{HOSTILE} To borrow Ask to borrow" in text_of(cy.get(chat))
    assert re.search(r'/ask" data-tap\s+data-label="[^"]+ · Ask to borrow"', cy.get(chat).text)
    assert "Asked" in press(cy, home, "Ask")
    assert "Waiting for" in text_of(cy.post(f"{offer_path(ladder.id)}/ask", {"back": "//x"}))
    assert news(bea, ladder.id) == ["{name} asks to borrow something"]
    assert "Lent to" in press(bea, home, "Lend")
    assert news(cy, ladder.id) == ["{name} said yes"]
    assert "On loan" in text_of(ana.get(chat)).rpartition(HOSTILE)[2]
    assert f"You still have to return “{HOSTILE}” to" in text_of(cy.get(f"{home}/settings"))
    for path in (LOANS_PATH, offer_path(ladder.id)):
        text = text_of(cy.get(path))
        assert HOSTILE in text
        assert "Borrowed from" in text
        assert not re.search("price|deal|witness", text, re.IGNORECASE)
    cy.call("moderation.mute", {"id": bea.id})
    press(bea, home, "It is back")
    assert news(cy, ladder.id) == ["{name} has it back"]
    cy.call("moderation.unmute", {"id": bea.id})
    assert ana.call(GetOffer(ladder.id)).status_now == "open"
    assert news(ana, ladder.id) == []


def test_of_two_who_ask_while_apart_one_waits(street: Street, lane: str) -> None:
    ana, bea, cy = street
    key = offer(ana, lane, "Drill")
    with cy.offline():
        first = bea.call(AcceptOffer(key)).id
        ana.call(TakeStep(first, "agree"))
        second = cy.call(AcceptOffer(key)).id
    with refused("already promised"):
        ana.call(TakeStep(second, "agree"))
    assert news(cy, key) == ["{name} has promised it to somebody else"]
    assert not ana.call(GetDeal(second)).is_turn
    with refused("still has to return “Drill” to you"):
        ana.call(circles.RemoveForGood(lane, [bea.id]))

    bea.call(TakeStep(first, "finish"))
    assert "{name} has given it back" in news(ana, key)
    assert ana.call(TakeStep(first, "finish")).state == "done"
    assert ana.call(TakeStep(first, "finish")).already
    press(ana, offer_path(key), "Lend")
    press(cy, offer_path(key), "Call it off")
    press(ana, LOANS_PATH, "List it again")
    bea.call(AcceptOffer(key))
    press(ana, offer_path(key), "No")
    assert "{name} said no" in news(bea, key)
    assert "You said no" in ana.get(LOANS_PATH).text


def test_askers_follow_an_offer_until_its_card_is_deleted(street: Street, lane: str) -> None:
    ana, bea, cy = street
    home = f"/circles/{segment_of(lane)}"
    chat = re.findall(r'href="(/groups/[\w-]+)', cy.get(home).text)[0]
    old = offer(ana, lane, "Mower", text="Petrol")
    log = ana._service.store.log
    (card,) = log.at_numbers([log.last_no])
    cy.call(AcceptOffer(old))
    offer(ana, lane, "Mower, blue", replaces=old)
    new = offer(ana, lane, "Mower, red", text="<b>Ring</b> 0171 2345678", replaces=old)
    assert news(cy, old) == ["{name} has changed it. Ask again if it still suits you"]
    assert re.findall("data-title>(Mower.*?)<", cy.get(chat).text) == ["Mower, red"]
    assert text_of(cy.get("/search?q=mower")).count("Mower, ") == 1
    stale = cy.post(f"{offer_path(old)}/ask", {})
    assert re.search("has been changed.*Ask again.*&lt;b&gt;Ring", stale.text, re.DOTALL)
    assert 'href="tel:01712345678"' in stale.text
    assert "Waiting for" in press(cy, offer_path(old), "Ask to borrow")
    bea.call(AcceptOffer(new))
    assert re.search("Lent to.*asks for it", press(ana, home, "Lend"))
    assert news(cy, new) == ["{name} said yes"]

    ana.call(Delete(card.key))
    assert news(bea, new) == ["{name} has withdrawn it"]
    for path in (home, offer_path(old), "/search?q=mower"):
        assert not re.search("Mower|2345678", text_of(bea.get(path)))
    with refused("No longer available"):
        ana.call(RenewOffer(new))
    assert "Mower, red Completed" in press(ana, LOANS_PATH, "It is back")


def test_a_gift_and_a_need_leave_the_list(street: Street, lane: str) -> None:
    ana, bea, _cy = street
    for key, giver in (
        (offer(ana, lane, "Tomatoes", "give"), ana),
        (offer(ana, lane, "Tent", side="need"), bea),
    ):
        deal = bea.call(AcceptOffer(key)).id
        ana.call(TakeStep(deal, "agree"))
        giver.call(TakeStep(deal, "finish"))
        assert all(case.deal.id != deal for peer in (ana, bea) for case in peer.call(ListDeals()))
    assert not re.search("Tomatoes|Tent", text_of(bea.get(circle_offers_path(lane))))


def test_added_terms_are_not_agreed_to_with_one_tap(street: Street, lane: str) -> None:
    ana, bea, _cy = street
    key = offer(ana, lane, "Van", side="need")
    with refused("stays private"):
        bea.call(AcceptOffer(key, public=True))
    bea.call(AcceptOffer(key, price="90 EUR"))
    page = ana.get(offer_path(key))
    assert "can help No Show" in text_of(page)
    assert 'value="agree"' not in page.text


@pytest.mark.vital
def test_pictures_and_changes_keep_the_readers(street: Street, lane: str, tmp_path: Path) -> None:
    ana, bea, _cy = street
    Image.new("RGB", (8, 8)).save(tmp_path / "saw.png")
    (tmp_path / "saw.svg").write_text("<svg onload='alert(1)'/>")

    def attach(name: str, is_private: bool) -> Any:
        attached: Any = ana.call(
            "blobs.attach", {"path": str(tmp_path / name), "private": is_private}
        )
        return attached["link"]

    with refused("must be encrypted"):
        offer(ana, lane, "Saw", image=attach("saw.png", False))
    with refused("not a readable picture"):
        offer(ana, lane, "Saw", image=attach("saw.svg", True))
    link = attach("saw.png", True)
    old = offer(ana, lane, "Saw", image=link)
    until(lambda: 'class="photo"' in bea.get(circle_offers_path(lane)).text)
    assert "Send to" in text_of(ana.get(f"{offer_path(old)}/edit"))
    new: Any = ana.call(AddOffer(title="Sharp saw", replaces=old, image=link))
    bea.call(AcceptOffer(new.id))
    ana.call(WithdrawOffer(new.id))
    assert news(bea, new.id) == ["{name} has withdrawn it"]
    ana.call(RenewOffer(new.id))
    assert [bea.call(GetOffer(key)).status_now for key in (old, new.id)] == ["closed", "open"]
    assert "Sharp saw" in "".join(ana.call(ExportMarket("all")))
    assert "Sharp saw" in text_of(ana.get("/market"))
    assert queries.read_offers(PublicScriptPeer(ana._service, APP), [new.id]) == {}

    ana.call(WithdrawOffer(new.id))
    for image in (attach("saw.svg", True), f"{old}?unbox=x", "javascript:alert(1)", [1]):
        ana.publish(new.contents[0] | {"image": image})
    assert 'class="photo"' not in ana.get(circle_offers_path(lane)).text


def test_the_steward_hides_an_offer_reversibly(street: Street, lane: str) -> None:
    ana, bea, cy = street
    key = offer(bea, lane, "Fireworks")
    cy.call(AcceptOffer(key))
    ana.call(circles.Hide(lane, key))
    assert news(bea, key) == ["{name} hid your offer"]
    assert news(cy, key) == [UNLISTED]
    assert "Fireworks Hidden by the steward" in text_of(bea.get(LOANS_PATH))
    with refused("Hidden by the steward"):
        offer(bea, lane, "Rockets", replaces=key)
    assert "Fireworks" not in titles(cy, None)
    assert "Fireworks" not in cy.get(offer_path(key)).text
    assert "Fireworks" in cy.get(f"{offer_path(key)}?show=1").text
    with refused("No longer available"):
        cy.call(AcceptOffer(key))
    ana.call(circles.Hide(lane, key, hidden=False))
    assert "Fireworks" in titles(cy, lane)
    press(cy, offer_path(key), "Withdraw")


def test_without_the_network_the_market_leads_to_the_circle(street: Street, lane: str) -> None:
    cy = street[2]
    cy._service.store.local.set_setting("public-network", False)
    assert cy.get("/market").path == circle_offers_path(lane)
    assert cy.get("/market/mine").path == LOANS_PATH
    assert 'value="need" checked' in cy.get("/market/add?side=need").text


@pytest.mark.vital
def test_two_circles_do_not_mix_and_a_lender_can_leave(street: Street, lane: str) -> None:
    ana, bea, cy = street
    choir = found_circle(ana, bea, name="Choir", is_private=True)
    stand: Any = bea.call(AddOffer(title="Stand", way="lend", circle="choir"))
    rake = offer(bea, lane, "Rake")
    bea.publish(stand.contents[0] | {"circle": lane, "title": "Misdirected"})
    bea.publish(encode_state(rake, "closed", 1) | {"recps": stand.contents[0]["recps"]})
    assert titles(ana, choir) == ["Stand"]
    assert titles(ana, None)[:2] == ["Rake", "Stand"]
    assert titles(ana, lane) == titles(cy, None)

    deal = ana.call(AcceptOffer(stand.id)).id
    bea.call(TakeStep(deal, "agree"))
    ana.call(circles.SetProfile(choir, place="Tenor"))
    ana.call(circles.SetProfile(lane, place="Mill"))
    bea.call(circles.Leave(choir))
    assert re.search(r"Stand Lent to [^(]*\( ?Tenor ?\) · Choir", text_of(bea.get(LOANS_PATH)))
    assert titles(ana, choir) == []
    with refused("Only members"):
        offer(bea, choir, "Piano")
    press(bea, LOANS_PATH, "It is back")
    assert ana.call(GetDeal(deal)).stage == "done"


def test_offers_outlast_a_new_key_and_a_continuation(street: Street) -> None:
    ana, bea, cy = street
    club = found_circle(*street, name="Club", is_private=True)
    net = offer(ana, club, "Net")
    ball = offer(cy, club, "Ball")
    loan = bea.call(AcceptOffer(ball)).id
    cy.call(TakeStep(loan, "agree"))
    request = cy.call(AcceptOffer(net)).id

    ana.call(circles.RemoveForGood(club, [cy.id]))
    group: Any = ana.call(circles.GetCircle(club)).group
    until(lambda: titles(ana, club) and ana._service.groups.keys.status(group).has_changed)
    offer(ana, club, "Bat")
    until(lambda: titles(bea, club) == ["Bat", "Net"])
    assert not {"Bat", "Net"} & {*titles(cy, None)}
    with refused("No longer available"):
        ana.call(TakeStep(request, "agree"))
    press(bea, offer_path(ball), "I gave it back")
    assert bea.call(GetDeal(loan)).section == "past"

    ana.call(circles.NameDeputy(club, bea.id))
    new = bea.call(circles.Continue(club)).id
    until(lambda: ana.id in bea.call(circles.GetCircle(new)).members)
    assert titles(bea, new) == ["Bat", "Net"]
    bea.call(AcceptOffer(net))
    assert "Lent to" in press(ana, f"/circles/{segment_of(new)}", "Lend")


@pytest.mark.usefixtures("lane")
def test_a_loan_can_be_ended_after_the_lender_was_replaced(street: Street) -> None:
    ana, bea, cy = street
    yard = found_circle(*street, name="Yard", is_private=True)
    lent, requested = (offer(cy, yard, title) for title in ("Hose", "Spade"))
    cy.call(TakeStep(ana.call(AcceptOffer(lent)).id, "agree"))
    ana.call(AcceptOffer(requested))
    ana.call(circles.Replace(yard, bea.id, cy.id))
    assert news(ana, requested) == [UNLISTED]
    assert "has a new identity" in news(ana, lent)[0]
    assert "Completed" in press(ana, offer_path(lent), "I gave it back")
    page = text_of(bea.get(LOANS_PATH))
    assert "Spade To borrow · Yard List it again Hose May still be on loan" in page
    assert "Only your old identity can read to whom" in page
    for peer in (bea, bea, ana):
        peer.post(f"{offer_path(requested)}/again", {})
    assert titles(ana, yard) == ["Spade"]


@pytest.mark.usefixtures("lane")
def test_a_leaver_is_told_who_has_what_and_so_are_the_others(street: Street) -> None:
    ana, bea, cy = street
    court = found_circle(*street, name="Court", is_private=True)
    ladder = offer(cy, court, "Ladder")
    cy.call(TakeStep(bea.call(AcceptOffer(ladder)).id, "agree"))
    saw = offer(ana, court, "Saw", side="need")
    ana.call(TakeStep(cy.call(AcceptOffer(saw)).id, "agree"))
    assert "No longer needed" not in text_of(ana.get(offer_path(saw)))
    page = text_of(cy.get(f"/circles/{segment_of(court)}/settings"))
    assert "still has to return “Ladder” to you." in page
    assert "You have promised “Saw” to" in page
    cy.call(circles.Leave(court))
    left = "{name} is no longer in the circle, and this is not finished"
    assert news(bea, ladder) == news(ana, saw) == [left]


def test_a_need_that_has_expired_says_so(street: Street, lane: str) -> None:
    need = street[0].call(GetOffer(offer(street[0], lane, "Pump", side="need")))
    peer = street[0]._service.peer_for("market")
    (item,) = items_of(peer, queries.read_offers(peer, [need.id]).values(), need.expires_ms / 1000)
    assert (item.status, item.line(words_for("en"))) == ("gone", "Expired")
