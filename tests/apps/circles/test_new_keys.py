"""What follows when a steward admits a new key in place of a member."""

import re
from typing import Any

import pytest
from circle_scenes import answer, ask, found_circle, poll, refused, text_of, until

from lichen.appkit.successors import claimed_predecessor
from lichen.apps.circles import api
from lichen.apps.circles.membership import actions
from lichen.apps.circles.paths import circle_path, poll_path
from lichen.features.recovery.api.move import Move, PreviewMove
from lichen.feed.moves import encode_move
from lichen.sdk import Circle
from lichen.sdk.testing import RunningPeer
from lichen.sdk.web import segment_of

pytestmark = pytest.mark.slow


Trio = list[RunningPeer]
SHIFTS = "2071-01-05 19:00 = 1", "2071-01-12 19:00 = 1", "2071-01-19 19:00 = 1"


def circle_of(peer: RunningPeer, key: str) -> Circle:
    peer.call(api.GetCircle(key))
    return peer._service.peer_for("").circles.get(key)


def replace(steward: RunningPeer, key: str, new: RunningPeer, old: RunningPeer) -> None:
    if not circle_of(new, key).has_joined(new.id):
        new.call(api.Join(key))
    steward.call(api.Replace(key, new.id, old.id))
    until(lambda: circle_of(new, key).replaced)


def totals(peer: RunningPeer, key: str) -> list[int]:
    return [option.total for option in poll(peer, key).options]


def test_old_messages_appear_under_the_new_key_within_the_circle(trio: Trio) -> None:
    ana, old, new = trio
    new.publish({"type": "about", "about": new.id, "name": "Ben"})
    circle = found_circle(ana, old, new, is_private=True)
    group = circle_of(ana, circle).group
    old.publish({"type": "post", "text": "Hello", "recps": [group]})
    proposal = ask(old, circle, "proposal")
    chat = re.findall(r'href="(/groups/[^"#?]+)', ana.get(circle_path(circle)).text)[0]
    short_id = '<span class="hint">@'
    assert short_id in ana.get(chat).text

    replace(ana, circle, new, old)
    for path in chat, poll_path(proposal):
        page = ana.get(path).text
        assert f"/people/{segment_of(new.id)}" in page
        assert f"/people/{segment_of(old.id)}" not in page
        assert short_id not in page
    assert "from their old identity" in text_of(ana.get(chat))
    own = new.get(chat).text
    assert "from your old identity" in own
    assert "edit=" not in own
    assert "in place of your old identity" in text_of(new.get("/activity"))
    assert "a new identity in your place" in text_of(old.get("/activity"))
    letters = ana.get(f"/private/{segment_of(old.id)}").text
    assert f'/private/{segment_of(new.id)}">Write to the new identity' in letters

    elsewhere = ask(old, found_circle(ana, old, name="Choir"), "proposal")
    assert f"/people/{segment_of(old.id)}" in ana.get(poll_path(elsewhere)).text


def test_one_tap_keeps_the_open_answers_and_shifts(trio: Trio) -> None:
    ana, old, new = trio
    circle = found_circle(ana, old)
    vote, closed = (ask(ana, circle, "proposal", title=title) for title in ("Ladder", "Shed"))
    rota = ask(ana, circle, "sign-up", *SHIFTS, title="Bins")
    pledge = ask(ana, circle, "pledge", "2", "9", title="Bench")
    answer(old, vote, "disagree", reason="Too tall")
    answer(old, closed, "agree")
    answer(old, rota, 0, 1)
    answer(old, pledge, 0)
    answer(ana, pledge, 0, companions=[old.id])
    ana.call(api.ClosePoll(closed, anyway=True))
    with refused("in place of"):
        new.call(api.KeepAnswers(circle))

    new.call(api.Join(circle))
    replace(ana, circle, new, old)
    activity = text_of(ana.get("/activity"))
    assert "Renew your pledge" in activity
    assert "free again" not in activity
    assert "Before: " in text_of(ana.get(poll_path(rota)))
    assert "have not kept that answer" in text_of(ana.get(f"{poll_path(vote)}/close"))
    answer(ana, rota, 1)
    answer(new, rota, 2)
    home = text_of(new.get("/"))
    assert all(text in home for text in ("Ladder: I ", "Bins: ", "Bench: ", "Keep my answers"))
    new.post(f"{circle_path(circle)}/keep", {})
    assert [(e.author, e.choices, e.reason) for e in poll(ana, vote).answers] == [
        (new.id, [1], "Too tall")
    ]
    assert totals(ana, rota) == [1, 1, 1]
    assert "have not kept" not in text_of(ana.get(f"{poll_path(vote)}/close"))
    assert totals(ana, pledge)[0] == 1
    answer(ana, pledge, 0, companions=[old.id])  # as a tap on the card does
    assert totals(ana, pledge)[0] == 2

    new.call(api.GiveUp(rota, [0]))
    assert "Keep my answers" not in text_of(new.get("/"))
    assert "Nothing to change" in new.run("poll", "keep", "mill").stderr


def test_an_answer_that_can_be_kept_holds_the_title_and_is_listed_once(trio: Trio) -> None:
    ana, old, new = trio
    circle = found_circle(ana, old, new, is_private=True)
    key = ask(ana, circle, "pledge", "5", title="Buy a mowr")
    answer(old, key, 0)
    until(lambda: poll(ana, key).answers)
    ana.call(api.ChangePoll(key, title="Buy a mower"))

    def titles() -> set[str]:
        heading = ana.get(poll_path(key)).text.partition("<h1")[2].partition("</h1>")[0]
        lists = [ana.get(path).text for path in ("/questions", "/circles/moving-away")]
        assert all("Buy a mow" in page for page in (heading, *lists))
        return set(re.findall(r"Buy a mow\w+", " ".join([heading, *lists])))

    assert titles() == {"Buy a mowr"}
    replace(ana, circle, new, old)
    assert titles() == {"Buy a mowr"}
    unanswered = text_of(ana.get(poll_path(key))).partition("No answer from:")[2]
    assert unanswered.startswith(" Ana")
    assert "Cy" not in unanswered
    new.call(api.KeepAnswers(circle))
    until(lambda: poll(ana, key).answer_count)
    assert titles() == {"Buy a mowr"}

    answer(new, key, 0, saw=poll(new, key).correction.message)
    until(lambda: poll(ana, key).seen_correction)
    assert titles() == {"Buy a mower"}


def test_a_question_that_was_asked_again_keeps_its_title(trio: Trio) -> None:
    ana, ben, _cy = trio
    circle = found_circle(ana, ben)
    answer(ben, ask(ana, circle, "proposal", title="A bnech"), 0)
    ana.call(api.NameDeputy(circle, ben.id))
    until(lambda: ben.call(api.GetCircle(circle)).deputy)
    continued = ben.call(api.Continue(circle)).id
    (again,) = ben.call(api.ListPolls(circle=continued))
    ben.call(api.ChangePoll(again.id, title="A bench"))
    assert poll(ben, again.id).seen_correction is None


def test_a_continuation_keeps_answers_but_not_balances(trio: Trio) -> None:
    ana, old, new = trio
    first = found_circle(ana, old, is_private=True)
    group = circle_of(ana, first).group
    account: Any = ana.call("market.accounts.propose", {"circle": first, "limit": "5 h"})
    old.call("market.accounts.agree", account | {"limit": "5"})
    ana.call("market.accounts.confirm", old.call("market.accounts.pay", account | {"amount": "2"}))
    answer(old, ask(ana, first, "sign-up", *SHIFTS, title="Bins"), 0, 2)
    answer(old, ask(ana, first, "proposal", title="Ladder", body="Wood"), "agree")

    circle = ana.call(api.Create("Mill Road", group=group, continues=first, people=[new.id])).id
    new.call("groups.accept", {"group": group})
    new.call(api.Join(circle))
    replace(ana, circle, new, old)
    rota = ask(ana, circle, "sign-up", *SHIFTS[1:], title="Bins")
    other = ask(ana, circle, "proposal", title="Ladder", body="Gold")
    assert len(new.call(api.KeepAnswers(circle)).messages) == 1
    assert (totals(ana, rota), poll(ana, other).answer_count) == ([0, 1], 0)
    assert "Balances stay" in text_of(new.get(circle_path(circle)))
    assert "Balances stay" in text_of(ana.get(f"/market/accounts/{segment_of(account['id'])}"))
    debt = "Your old identity owes 2 h in this account"
    assert debt in text_of(new.get(f"/market/accounts/{segment_of(account['id'])}"))
    refusal = new.run("market", "account", "repay", account["id"]).stderr
    assert debt in refusal
    assert "Balances stay" in refusal


def test_a_kept_shift_that_was_given_up_by_leaving_is_not_offered_again(trio: Trio) -> None:
    ana, old, new = trio
    circle = found_circle(ana, old)
    rota = ask(ana, circle, "sign-up", *SHIFTS, title="Bins")
    answer(old, rota, 0)
    replace(ana, circle, new, old)
    assert len(new.call(api.KeepAnswers(circle)).messages) == 1
    new.call(api.Leave(circle))
    until(lambda: new.id not in circle_of(ana, circle).members)
    new.call(api.Join(circle))
    ana.call(api.Admit(circle, [new.id]))
    until(lambda: new.id in circle_of(new, circle).members)
    assert "Keep my answers" not in text_of(new.get("/"))
    assert new.call(api.KeepAnswers(circle)).messages == []


def test_an_answer_that_another_copy_counts_is_not_repeated(trio: Trio) -> None:
    ana, old, new = trio
    village = found_circle(ana, old, name="Village")
    mill = found_circle(ana, old)
    oak = found_circle(old, new, name="Oak Row")
    ana.call(api.Join(village, seat=mill))
    old.call(api.Join(village, seat=oak))
    ana.call(api.Admit(village, [old.id]))
    key = ask(ana, village, "proposal", count_people=True)
    at_mill, at_oak = (delegate.call(api.PassDown(key)).id for delegate in (ana, old))
    answer(old, at_oak, "agree")
    details = {"type": "proposal", "choice": 0}
    old.publish({"type": "position", "root": at_mill, "details": details})
    new.call(api.Join(mill))
    replace(ana, mill, new, old)
    assert new.call(api.KeepAnswers(mill)).messages == []
    with refused("another circle"):
        answer(new, at_mill, "agree")


def test_balances_are_added_up_once_the_new_key_agrees(trio: Trio) -> None:
    ana, old, new = trio
    circle = found_circle(ana, old, new, is_private=True)
    account: Any = ana.call("market.accounts.propose", {"circle": circle, "limit": "3 h"})
    path = f"/market/accounts/{segment_of(account['id'])}"

    def enter(peer: RunningPeer, act: str, hours: str) -> Any:
        return peer.call(f"market.accounts.{act}", account | {"amount": hours, "person": ana.id})

    def balances() -> list[int]:
        statement: Any = ana.call("market.accounts.statement", account)
        return [int(float(statement["account"]["balances"][peer.id])) for peer in trio]

    old.call("market.accounts.agree", account | {"limit": "3"})
    ana.call("market.accounts.confirm", enter(old, "pay", "2"))
    unconfirmed = enter(old, "charge", "1")
    replace(ana, circle, new, old)
    new.call("market.accounts.leave", account)
    assert balances() == [120, -120, 0]
    assert "your balance includes that of your old identity" in text_of(new.get(path))
    with refused("Agree to the account first"):
        new.call("market.accounts.repay", account)

    new.call("market.accounts.agree", account | {"limit": "3"})
    assert balances() == [120, 0, -120]
    with refused("limit"):
        enter(new, "pay", "2")
    with refused("replaced"):
        ana.call("market.accounts.confirm", unconfirmed)
    ana.call("market.accounts.confirm", enter(new, "charge", "2"))
    own: Any = new.call("market.accounts.statement", account)
    assert [float(balance) for balance in own["balances"].values()] == [0, -120]
    new.call("market.accounts.leave", account)
    assert balances() == [0, 0, 0]
    assert "open balance" not in text_of(ana.get(path))


def claim(new: RunningPeer, old: RunningPeer) -> None:
    new.publish(encode_move(old.id, new.id))


def accept(peer: RunningPeer, new: RunningPeer, old: RunningPeer) -> None:
    peer.call("social.answerMove", {"old": old.id, "new": new.id, "answer": "accept"})


@pytest.mark.parametrize("asks_first", [True, False])
def test_an_accepted_move_becomes_one_entry(trio: Trio, asks_first: bool) -> None:
    ana, old, new = trio
    circle = found_circle(ana, old, is_private=True)
    claim(new, old)
    if not asks_first:
        accept(ana, new, old)
    ana.call(api.Invite(circle, [new.id]))
    new.call("groups.accept", {"group": circle_of(ana, circle).group})
    new.call(api.Join(circle))
    if asks_first:
        peer = ana._service.peer_for("circles")
        assert claimed_predecessor(peer, circle_of(ana, circle), new.id) == old.id
        assert actions.expected_applicants(peer, circle_of(ana, circle)) == []
        accept(ana, new, old)
    until(lambda: circle_of(ana, circle).replaced)
    changed = circle_of(ana, circle)
    assert changed.members == (ana.id, new.id)
    assert all(len(entry.state.members) <= 2 for entry in changed.minutes)


def test_a_member_who_moved_does_not_add_to_the_old_answer(trio: Trio) -> None:
    ana, old, new = trio
    circle = found_circle(ana, old, new)
    pledge = ask(ana, circle, "pledge", "2")
    answer(old, pledge, 0)
    preview = new.call(PreviewMove(lost=old.id))
    new.call(Move(lost=old.id, digest=preview.digest))
    with refused("counts once"):
        answer(new, pledge, 0)


def test_after_a_continuation_the_latest_answers_of_any_key_are_kept(trio: Trio) -> None:
    ana, old, new = trio
    first = found_circle(ana, old)
    proposal = ask(ana, first, "proposal", title="Ladder")
    rota = ask(ana, first, "sign-up", *SHIFTS)
    answer(old, proposal, "agree")
    answer(old, rota, 0, 1)
    replace(ana, first, new, old)
    answer(new, proposal, "disagree")
    answer(ana, rota, 0)
    ana.call(api.NameDeputy(first, new.id))
    circle = new.call(api.Continue(first)).id
    assert "Ladder: I disagree" in text_of(new.get(circle_path(circle)))
    new.call(api.KeepAnswers(circle))
    repeated = {question.kind: question.id for question in new.call(api.ListPolls(circle=circle))}
    assert totals(new, repeated["proposal"])[:2] == [0, 1]
    assert totals(new, repeated["sign-up"]) == [0, 1, 0]
