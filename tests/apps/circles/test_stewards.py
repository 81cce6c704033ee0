"""A steward who leaves, hands over or vanishes, and the pinned notice."""

import pytest
from circle_scenes import answer, ask, found_circle, poll, refused, text_of, until

from lichen.apps.circles import api
from lichen.apps.circles.paths import circle_path
from lichen.apps.gatherings import api as gatherings
from lichen.feed.moves import encode_move
from lichen.feed.statements import addressed
from lichen.sdk import JsonValue
from lichen.sdk.testing import RunningPeer
from lichen.sdk.web import segment_of

pytestmark = [pytest.mark.slow, pytest.mark.rotating]


Trio = list[RunningPeer]


def circle(peer: RunningPeer, key: str) -> api.CircleDetails:
    return peer.call(api.GetCircle(key))


def news(peer: RunningPeer) -> str:
    return text_of(peer.get("/activity?kind=update"))


def unfollow(peer: RunningPeer, *others: RunningPeer) -> None:
    for other in others:
        peer.publish({"type": "contact", "contact": other.id, "following": False})


def test_a_new_member_gets_the_question_of_somebody_who_left(trio: Trio) -> None:
    ana, ben, cy = trio
    unfollow(ana, ben)
    unfollow(cy, ben)
    key = ana.publish({"type": "circle", "name": "Mill Lane", "add": [ben.id]}).key
    ben.call(api.Join(key))
    question = ask(ben, key, "proposal")
    ben.call(api.Leave(key))
    until(lambda: circle(ana, key).members == [ana.id])
    cy.call(api.Join(key))
    ana.call(api.Admit(key, [cy.id]))
    assert [listed.id for listed in cy.call(api.ListPolls())] == [question]


def test_an_heir_who_has_left_learns_of_it_and_hands_back(trio: Trio) -> None:
    ana, ben, cy = trio
    key = found_circle(ana, ben, cy)
    unfollow(ben, ana, cy)
    with ben.offline():
        ben.call(api.Leave(key))
        ana.call(api.HandOver(key, ben.id))
    assert "Ana made you the steward of a circle that you have left" in news(ben)
    assert "Ben is the steward of a circle, but has left it" in news(ana)
    assert "Any member can continue" in text_of(cy.get(circle_path(key)))
    assert "Ask the steward first" in text_of(ana.get(circle_path(key)))
    assert "Ask the steward first" in ana.run("circle", "show", key).stderr
    assert "Hand it back" in text_of(ben.get(circle_path(key)))
    ben.post(circle_path(key), {"act": "hand-over", f"to-{segment_of(ana.id)}": "on"})
    until(lambda: circle(cy, key).members == [ana.id, cy.id])
    assert circle(cy, key).notes == []


def test_a_hand_over_warns_if_the_heir_may_not_know_posters(trio: Trio) -> None:
    ana, ben, cy = trio
    key = found_circle(ana, ben, cy)
    warning = "may have to update"
    bens, cys = (f"{circle_path(key)}/members/{segment_of(member.id)}" for member in (ben, cy))
    assert warning not in ana.get(bens).text
    last = ana.call(api.Change(key, "Mill Road")).messages[-1]
    poster: JsonValue = {"id": ana.id, "until": 2**42, "room": ana.id, "token": ""}
    ana.publish({"type": "circle", "circle": key, "after": last, "poster": poster})
    cy.publish({"type": "circle-member", "circle": key, "door": False})
    assert [warning in ana.get(path).text for path in (bens, cys)] == [True, False]
    assert warning in ana.get("/recovery/move").text
    assert warning in ana.run("identity", "move", "--dry-run").stdout
    assert warning in ana.run("circle", "hand-over", key, ben.id).stderr
    assert circle(ana, key).steward == ben.id


def test_the_heir_of_a_delegate_is_told_to_ask_for_the_seat(trio: Trio) -> None:
    ana, ben, cy = trio
    street = found_circle(ana, ben)
    village = found_circle(cy, name="Village")
    ana.call(api.Join(village, street))
    cy.call(api.Admit(village, everybody=True))
    ana.call(api.HandOver(street, ben.id))
    assert "Ask for a seat" in text_of(ben.get(circle_path(street)))
    assert "Any member there can send" in text_of(ben.get(circle_path(street)))
    assert "seat in the wider circle" in news(ben)
    ben.call(api.Join(village, street))
    assert circle(ben, street).notes == []

    cy.call(api.Admit(village, everybody=True))
    cy.call(api.NameDeputy(village, ana.id))
    new = ana.call(api.Continue(village)).id
    until(lambda: [seat.delegates for seat in circle(cy, new).seats] == [[ana.id, ben.id]])


def test_members_are_told_who_can_continue_after_a_move(trio: Trio) -> None:
    ana, ben, new = trio
    key = found_circle(ana, ben)
    ana.call(api.NameDeputy(key, ben.id))
    new.publish(encode_move(ana.id, new.id))
    assert circle(ben, key).notes == []
    ben.call("social.answerMove", ana.id, new.id, "accept")
    assert [note.code for note in circle(ben, key).notes] == ["steward-moved", "deputy-continues"]
    assert "Continue as deputy" in text_of(ben.get(circle_path(key)))


def test_members_follow_the_deputy_unasked(trio: Trio) -> None:
    ana, ben, cy = trio
    key = found_circle(ana, ben, cy, is_private=True)
    path = circle_path(key)
    proposal = ask(ana, key, "proposal")
    answer(cy, proposal, "agree")
    ana.post(f"{path}/deputy", {f"to-{segment_of(ben.id)}": "on"})
    assert "made you the deputy" in news(ben)
    with refused("Only the deputy"):
        cy.call(api.Continue(key))
    with ana.offline():
        assert "Continue as deputy" in text_of(ben.get(f"{path}/settings"))
        assert "cannot be undone" in text_of(ben.get(f"{path}/continue"))
        ben.post(f"{path}/continue", {})
        again = ben.call(api.Continue("mill"))
        assert not again.messages
        until(lambda: circle(cy, again.id).role == "member")
        assert "Go to the new circle" in text_of(cy.get(path))
        assert len(cy.call(api.ListPolls(circle=again.id))) == 1
        cy.call(api.Leave(again.id))
    until(lambda: circle(ben, again.id).members == [ben.id, ana.id])
    assert "was asked again" in text_of(ana.get(f"/questions/{segment_of(proposal)}"))
    assert "Ben has taken your place as the steward" in text_of(ana.get("/checklist"))
    ben.call(api.HandOver(again.id, ana.id))
    assert "has taken your place" not in text_of(ana.get("/checklist"))
    assert circle(cy, again.id).role == "outsider"
    assert circle(ana, again.id).group == circle(ana, key).group


def test_the_new_circle_leads_to_what_goes_on_in_the_old(trio: Trio) -> None:
    ana, ben, cy = trio
    old = found_circle(ana, ben, cy)
    vote = ask(ana, old, "proposal", title="Trees")
    rota = ask(ana, old, "sign-up", "Tue 18:00", title="Watering", weeks=2)
    answer(cy, rota, 0, 1)
    ask(ana, old, "task", title="Gate")
    ana.call(gatherings.Create(title="Picnic", start="2090-01-01 12:00", circle=old))
    ana.call(api.Pin(old, text="Bins on Monday"))
    ana.call(api.NameDeputy(old, ben.id))
    with ana.offline():
        assert "Asked again: Trees" in ben.run("circle", "continue", "mill").stderr
        new = circle(ben, "mill").id
        until(lambda: circle(cy, new).role == "member")
        waiting = {question.id for question in cy.call(api.ListPolls("waiting"))}
        assert waiting == {poll(cy, question).replaced_by for question in (rota, vote)}
        page = text_of(cy.get(circle_path(new)))
        assert all(title in page for title in ("Watering", "Gate", "Picnic", "Bins on Monday"))
        assert "Ask again" not in page
        assert "was yours" not in news(cy)
        answer(ben, poll(cy, rota).replaced_by or "", 1)
        assert news(cy).count("Ben took a slot that was yours") == 1
        again = poll(cy, cy.call(api.AskAgain(rota, zone="UTC")).id)
        assert again.circle == new
        assert len({option.start_ms for option in (*again.options, *poll(cy, rota).options)}) == 4


def test_the_invite_page_says_why_a_friend_is_not_offered(trio: Trio) -> None:
    ana, ben, cy = trio
    key = found_circle(ana, ben, is_private=True)
    unfollow(cy, ana)
    page = text_of(ben.get(f"{circle_path(key)}/invite"))
    assert "does not follow the founder. Send them a link to the circle" in page
    assert "Make a link" in page
    for reason in "does not follow the founder", f"lichen circle invite {key[:9]}":
        with refused(reason):
            ben.call(api.Invite(key, [cy.id]))


@pytest.mark.vital
def test_a_pin_follows_its_message_and_keeps_its_readers(trio: Trio) -> None:
    ana, ben, _cy = trio
    public = found_circle(ana, ben)
    private = found_circle(ana, ben, is_private=True)
    for key in public, private:
        path = circle_path(key)
        assert ana.post(f"{path}/pin", {"text": " "}).status == 400
        ana.post(f"{path}/pin", {"text": "Bins on Monday"})
        assert "Pinned Bins on Monday" in text_of(ben.get(path))
        assert "Ana pinned a notice" in news(ben)
        pin = circle(ben, key).pin
        group = circle(ben, key).group
        assert pin is not None
        assert "Bins on Monday" in text_of(ben.get(f"/thread/{segment_of(pin.message)}"))
        ana.post(path, {"act": "unpin"})
        assert circle(ben, key).pin is None
        assert "Bins on Monday" in text_of(ana.get(f"{path}/pin"))
        ana.post(f"{path}/pin", {"message": pin.message})
        if group:
            with refused("same readers as the circle"):
                ana.call(api.Pin(public, pin.message))
        edit = {"type": "edit", "original": pin.message, "text": "Bins on Friday"}
        ana.publish(addressed(edit, group or ""))
        assert "Pinned Bins on Friday" in text_of(ben.get(path))
        ana.publish(addressed({"type": "drop-content-request", "hash": pin.message}, group or ""))
        assert circle(ben, key).pin is None
