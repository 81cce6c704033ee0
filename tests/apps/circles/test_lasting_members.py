"""What a member is told after her key was replaced, her circle continued, or her membership ended.

Ana is the steward and Ben the deputy. Bea has the promises, and ``new`` is her next key.
"""

import re
from collections.abc import Iterator

import pytest
from circle_scenes import answer, ask, found_circle, notes, poll, refused, text_of, until
from saved_scenes import shared_scene
from sizes import sliced

from lichen.apps.circles import api, app
from lichen.apps.circles.membership import deputies, news
from lichen.apps.circles.paths import circle_path, poll_path
from lichen.sdk import MsgId
from lichen.sdk.testing import RunningPeer
from lichen.sdk.web import segment_of

pytestmark = pytest.mark.slow


Trio = list[RunningPeer]
SHIFTS = "2071-01-05 19:00 = 1", "2071-01-12 19:00 = 1"
MOVING_AWAY = "/circles/moving-away"


class Street:
    """A private circle, and what can happen to it."""

    def __init__(self, running: list[RunningPeer]) -> None:
        ana, ben, bea, new = running
        self.ana = ana
        self.ben = ben
        self.bea = bea
        self.new = new
        for peer, name in (ana, "Ana"), (ben, "Ben"), (bea, "Bea"):
            peer.publish({"type": "about", "about": peer.id, "name": name})
        self.steward = ana
        self.first = self.circle = found_circle(ana, ben, bea, is_private=True)
        self.group = ana.call(api.GetCircle(self.circle)).group
        ana.call(api.NameDeputy(self.circle, ben.id))

    def happen(self, history: str) -> None:
        for event in history.split():
            getattr(self, event)()

    def continued(self) -> None:
        """The deputy continues the circle."""
        count = self.ben.call(api.GetCircle(self.circle)).remaining_count
        self.circle = self.ben.call(api.Continue(self.circle)).id
        self.steward = self.ben
        until(lambda: self.ben.call(api.GetCircle(self.circle)).member_count == count)

    def refounded(self) -> None:
        """An ordinary member continues the circle in its group, and everybody joins."""
        old = self.ana.call(api.GetCircle(self.circle))
        founder = self.ana if self.steward is self.ben else self.ben
        if old.deputy:
            self.steward.call(api.NameDeputy(old.id, None))
        self.circle = founder.call(api.Create("Mill Road", group=self.group, continues=old.id)).id
        self.steward = founder
        for peer in self.ana, self.ben, self.bea, self.new:
            if peer.id in old.members:
                peer.call(api.Join(self.circle))
        until(lambda: founder.call(api.GetCircle(self.circle)).member_count == old.member_count)

    def joined_twice(self) -> None:
        self.steward.call(api.Invite(self.circle, [self.new.id]))
        self.new.call("groups.accept", {"group": self.group})
        self.new.call(api.Join(self.circle))
        until(lambda: self.new.call(api.GetCircle(self.circle)).role == "member")

    def replaced(self) -> None:
        self.joined_twice()
        self.steward.call(api.Replace(self.circle, self.new.id, self.bea.id))

    def removed(self) -> None:
        self.steward.call(api.Remove(self.circle, [self.bea.id]))

    def left(self) -> None:
        self.bea.call(api.Leave(self.circle))


@pytest.fixture
def street(monkeypatch: pytest.MonkeyPatch) -> Iterator[Street]:
    monkeypatch.setattr(app, "PAUSE_S", 0.02)
    with shared_scene(4, Street) as scene:
        yield scene


def promise_everything(street: Street) -> None:
    """Let Bea post, ask, and take a shift, a task, an open pledge and one that is met."""
    ana = street.ana
    ben = street.ben
    bea = street.bea
    circle = street.circle
    bea.publish({"type": "post", "text": "The door code is 4711", "recps": [street.group]})
    answer(bea, ask(ana, circle, "sign-up", *SHIFTS, title="Bins"), 0)
    answer(bea, ask(ana, circle, "task", title="Hedge"), "taken")
    answer(bea, ask(ben, circle, "pledge", "3", title="Bench"), 0)
    pond = ask(ben, circle, "pledge", "2", title="Pond")
    for peer in ana, bea:
        answer(peer, pond, 0)
    until(lambda: poll(bea, pond).verdict)
    ask(bea, circle, "pledge", "3", title="Swing")


def farewell(peer: RunningPeer, circle: MsgId) -> str:
    return text_of(peer.get(f"{MOVING_AWAY}?circle={segment_of(circle)}"))


def move_away(peer: RunningPeer, circle: MsgId) -> None:
    page = peer.get(f"{MOVING_AWAY}?circle={segment_of(circle)}").text
    (terms,) = re.findall(r'name="sure" value="([^"]+)"', page)
    peer.post(MOVING_AWAY, {"act": "begin", "circle": segment_of(circle), "sure": terms})
    until(lambda: "You have left the circle" in text_of(peer.get(f"{MOVING_AWAY}?begun")))


REPLACEMENT_PAIRS = [
    "replaced continued",
    "continued replaced",
    "replaced refounded",
    "refounded replaced",
    "removed replaced",
    "left replaced",
]


@pytest.mark.parametrize("history", ["replaced", *sliced(REPLACEMENT_PAIRS, 3)])
def test_moving_away_names_what_an_earlier_key_has_left(street: Street, history: str) -> None:
    promise_everything(street)
    street.happen(history)
    page = farewell(street.new, street.circle).partition("From your old identity")[2]
    expected = ["door code is 4711", "change a door code", "Hedge", "Bench", "Pond", "Swing"]
    if history.split(maxsplit=1)[0] not in ("removed", "left"):  # these free a shift for others
        expected.append("Bins")
    name = "Ana" if street.steward is street.ana else "Ben"
    expected += [f"The steward, {name}", "can hide these messages"]
    assert [phrase for phrase in expected if phrase not in page] == []

    # The steward can do what the advice says.
    (post,) = street.new.call(api.PreviewLeave(street.circle)).earlier_posts
    warnings = street.new.run("circle", "leave", street.circle).stderr
    assert [phrase for phrase in expected if phrase not in warnings] == []
    street.steward.call(api.Hide(street.circle, post.message, True))
    assert street.new.call(api.PreviewLeave(street.circle)).earlier_posts == []


@pytest.mark.parametrize("history", ["continued", "refounded", "continued refounded"])
def test_moving_away_names_and_ends_what_is_in_earlier_circles(
    street: Street, history: str
) -> None:
    promise_everything(street)
    street.bea.call(api.SetProfile(street.circle, place="No. 77"))
    street.happen(history)
    page = farewell(street.bea, street.circle)
    assert [t for t in ("Bins", "Hedge", "Bench", "Pond", "Swing") if t not in page] == []
    assert "old identity" not in page
    move_away(street.bea, street.circle)
    assert [*street.bea.call(api.ListCircles())] == []
    first = street.ana._service.peer_for("").circles.get(street.first)
    assert not getattr(first.profiles.get(street.bea.id), "place", "")


def test_moving_away_names_the_office_of_deputy(street: Street) -> None:
    assert "You are the deputy" not in farewell(street.bea, street.circle)
    assert "You are the deputy" in farewell(street.ben, street.circle)
    assert "You are the deputy" in street.ben.run("circle", "leave", street.circle).stderr


def test_a_steward_is_led_to_hide_the_posts_of_their_own_old_key(street: Street) -> None:
    street.bea.publish({"type": "post", "text": "The code is 4711", "recps": [street.group]})
    street.replaced()
    street.ana.call(api.HandOver(street.circle, street.new.id))
    page = street.new.get(MOVING_AWAY)
    assert "you can hide these messages before you hand over" in text_of(page)
    (link,) = re.findall(r'href="([^"]+/hide\?[^"]+)"', page.text)
    assert "4711" in text_of(street.new.get(link.replace("&amp;", "&")))


def test_nobody_is_sent_to_a_steward_who_has_moved_away(street: Street) -> None:
    ana = street.ana
    ben = street.ben
    new = street.new
    street.bea.publish({"type": "post", "text": "The code is 4711", "recps": [street.group]})
    swing = ask(street.bea, street.circle, "pledge", "3")
    street.replaced()
    with ana.offline():  # the hand-over crosses the leave
        ben.call(api.Leave(street.circle))
        ana.call(api.HandOver(street.circle, ben.id))
    path = circle_path(street.circle)
    assert "Ask the steward first" in text_of(new.get(path))
    assert "asker-left" in notes(new, swing)

    ben.call("groups.leave", {"group": street.group})
    assert "has left without handing over" in text_of(new.get(path))
    assert "Ask the steward first" not in text_of(new.get(path))
    assert "Ask the steward first" not in new.run("circle", "show", street.circle).stderr
    assert "can take the question over" not in text_of(new.get(poll_path(swing)))
    assert "Nobody can hide these messages" in farewell(new, street.circle)
    assert "circle join" not in ben.run("circle", "show", street.circle).stderr


def test_an_old_steward_who_has_moved_away_is_not_told_to_undo(street: Street) -> None:
    street.continued()
    assert "undo" in {note.code for note in street.ana.call(api.GetCircle(street.first)).notes}
    move_away(street.ana, street.circle)
    assert street.ana.call(api.GetCircle(street.first)).notes == []


@pytest.mark.parametrize(
    ("event", "code"), [("removed", "counted-former"), ("replaced", "counted-replaced")]
)
def test_a_pledge_in_the_old_circle_warns_of_a_key_that_is_gone(
    street: Street, event: str, code: str
) -> None:
    bench = ask(street.ana, street.circle, "pledge", "3")
    answer(street.bea, bench, 0)
    street.continued()
    assert notes(street.ben, bench) == set()
    street.happen(event)
    seen = poll(street.ben, bench)
    assert (seen.options[0].total, seen.notes) == (1, [api.Note(code, [street.bea.id])])
    assert "Counted, but" in text_of(street.ben.get(poll_path(bench)))


def test_a_pledge_is_not_reached_by_a_key_that_is_gone(street: Street) -> None:
    bench = ask(street.ana, street.circle, "pledge", "1")
    with street.ana.offline():
        answer(street.bea, bench, 0)
        street.ben.call(api.Continue(street.circle))
        until(lambda: poll(street.ben, bench).is_reached)
        new = street.ben.call(api.GetCircle("Mill Lane")).id
        until(lambda: street.bea.id in street.ben.call(api.GetCircle(new)).members)
        street.ben.call(api.Remove(new, [street.bea.id]))
        assert not poll(street.ben, bench).is_reached


def assert_told(street: Street, warning: str, in_activity: str) -> None:
    """Check what Bea's old key reads about each circle of the street."""
    bea = street.bea
    for circle in {street.first, street.circle}:
        page = text_of(bea.get(circle_path(circle)))
        assert page.count(warning) == 1
        assert "not admitted" not in page
        assert warning in bea.run("circle", "show", circle).stdout
        assert "Not admitted" not in bea.get(f"{circle_path(circle)}/minutes.csv").text
    assert text_of(bea.get("/activity")).count(in_activity) == 1
    assert bea.call(api.GetCircle(street.first)).invited == []
    if street.first != street.circle:
        assert "Ask to join" not in text_of(bea.get(circle_path(street.first)))


TOLD = {
    "removed": ("The steward has removed you.", "removed you from a circle"),
    "replaced": ("Another identity has taken your place.", "a new identity in your place"),
}


@pytest.mark.parametrize("event", TOLD)
@pytest.mark.parametrize("history", ["{}", *sliced(["{} continued", "continued {}"], 2)])
def test_a_key_is_told_why_it_is_out(street: Street, event: str, history: str) -> None:
    street.happen(history.format(event))
    assert_told(street, *TOLD[event])


@pytest.mark.parametrize("event", TOLD)
def test_a_key_that_had_yet_to_follow_is_told_too(street: Street, event: str) -> None:
    with street.bea.offline():
        street.circle = street.ben.call(api.Continue(street.circle)).id
        street.steward = street.ben
        street.happen(event)
    assert_told(street, *TOLD[event])
    if event == "removed":
        assert "The steward has removed you." in text_of(street.bea.get("/"))
        assert "The steward has removed you." in text_of(street.bea.get("/circles"))


def test_a_leave_before_following_is_news(street: Street, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(deputies, "to_follow", lambda _peer, _old: None)
    street.ben.call(api.Continue(street.circle))
    street.left()
    assert text_of(street.ben.get("/activity")).count("Bea left a circle") == 1


def test_the_question_of_an_old_key_is_no_news_to_the_new_one(street: Street) -> None:
    street.joined_twice()
    ask(street.bea, street.circle, "proposal", title="Swing")
    ask(street.ben, street.circle, "proposal", title="Bench")
    street.ana.call(api.Replace(street.circle, street.new.id, street.bea.id))
    activity = text_of(street.new.get("/activity"))
    assert "Bench" in activity
    assert "Swing" not in activity


def test_a_notice_is_news_once_in_a_street(street: Street) -> None:
    street.ana.call(api.Pin(street.circle, text="Bins on Monday"))
    street.continued()
    assert text_of(street.bea.get("/activity")).count("pinned a notice") == 1


def test_a_calendar_has_a_kept_shift_once(street: Street) -> None:
    def event_ids(rota: MsgId) -> list[str]:
        return re.findall(r"UID:(.*)", street.bea.get(f"{poll_path(rota)}/shifts.ics").text)

    rota = ask(street.ana, street.circle, "sign-up", *SHIFTS)
    answer(street.bea, rota, 0)
    before = event_ids(rota)
    street.continued()
    street.bea.call(api.KeepAnswers(street.circle))
    assert event_ids(poll(street.bea, rota).replaced_by) == before != []


def test_a_steward_is_asked_once_to_name_a_deputy(
    trio: Trio, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(news, "DEPUTY_MEMBERS_MIN", 3)
    ana, ben, cy = trio
    circle = found_circle(ana, ben)
    assert "Name a deputy" not in text_of(ana.get("/activity"))
    cy.call(api.Join(circle))
    ana.call(api.Admit(circle, [cy.id]))
    ana.call(api.Change(circle, name="Mill Road"))
    assert text_of(ana.get("/activity")).count("Name a deputy") == 1
    assert "Name a deputy" not in text_of(ben.get("/activity"))
    ana.call(api.NameDeputy(circle, ben.id))
    assert "Name a deputy" not in text_of(ana.get("/activity"))


def test_a_steward_who_never_followed_is_told_to_continue_the_old_circle(
    trio: Trio, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(deputies, "to_follow", lambda _peer, _old: None)
    ana, ben, cy = trio
    circle = found_circle(ana, ben, cy)
    ana.call(api.NameDeputy(circle, ben.id))
    ben.call(api.Continue(circle))
    with refused(f"--continues {circle[:9]}"):
        ana.call(api.Remove(circle, [ben.id]))
    ana.call(api.Create("Mill Road", continues=circle))


def continue_elsewhere(street: Street, follower: RunningPeer) -> MsgId:
    """Let the steward continue the circle as “Ash”, in a new group, and one member follow."""
    request = api.Create("Ash", private=True, people=[follower.id], continues=street.circle)
    ash = street.steward.call(request).id
    follower.call("groups.accept", {"group": street.steward.call(api.GetCircle(ash)).group})
    follower.call(api.Join(ash))
    until(lambda: follower.call(api.GetCircle(ash)).role == "member")
    return ash


def test_moving_away_offers_a_circle_that_was_continued_in_another_group(street: Street) -> None:
    street.replaced()
    ash = continue_elsewhere(street, street.new)
    assert f"circle={segment_of(street.first)}" in street.new.get(MOVING_AWAY).text
    page = farewell(street.new, ash)
    assert "You stay in your other circles: Mill Lane" in page
    assert "old identity" not in page  # it has never been in Ash
    move_away(street.new, street.first)
    assert [circle.id for circle in street.new.call(api.ListCircles())] == [ash]


def test_moving_away_keeps_a_deputys_circle_beside_a_members(street: Street) -> None:
    bea = street.bea
    rival = street.ana.call(api.Create("Elm", group=street.group, continues=street.first)).id
    bea.call(api.Join(rival))
    street.continued()
    assert "You stay in your other circles: Mill Lane" in farewell(bea, rival)
    move_away(bea, rival)
    assert bea.call(api.GetCircle(street.circle)).role == "member"


@pytest.mark.parametrize("event", ["removed", "replaced"])
def test_the_old_circle_drops_a_profile_and_a_shift(street: Street, event: str) -> None:
    ana = street.ana
    bea = street.bea
    bea.call(api.SetProfile(street.circle, text="Key under the mat"))
    answer(bea, ask(ana, street.circle, "sign-up", *SHIFTS), 0)
    street.continued()
    assert "Your shift" in text_of(bea.get("/"))
    street.happen(event)
    home = text_of(bea.get("/"))
    assert "Your shift" not in home
    assert TOLD[event][0] in home
    if event == "replaced":
        move_away(street.new, street.circle)
    assert "under the mat" not in text_of(ana.get(f"{circle_path(street.first)}/people"))


def test_only_undoing_shuts_out_a_former_member_of_the_continuation(street: Street) -> None:
    ana = street.ana
    ben = street.ben
    new = street.new
    street.continued()
    # As with a link, this invitation does not name the circle.
    ben.call("groups.invite", {"group": street.group, "people": [new.id], "text": "Welcome"})
    new.call("groups.accept", {"group": street.group})
    new.call(api.Join(street.circle))
    ben.call(api.Replace(street.circle, new.id, street.bea.id))
    minutes = text_of(ana.get(f"{circle_path(street.first)}/minutes"))
    assert "member of the new circle" in minutes.partition("Others who can read")[2]
    ben.call(api.Remove(street.circle, [new.id]))
    with refused("never in this circle"):
        ana.call(api.RemoveForGood(street.first, [street.bea.id]))
    assert "undoes" in ana.run("circle", "show", street.first).stdout
    done = ana.run("circle", "remove", street.first, ben.id, "--for-good", "--yes").stderr
    assert f"shuts out those who are not members: {new.id[:7]}" in done
    assert ana.call(api.GetCircle(street.circle)).reverted_to == street.first


def test_undoing_is_not_advised_if_it_would_be_refused(street: Street) -> None:
    ana = street.ana
    new = street.new
    new.publish({"type": "about", "about": new.id, "name": "Cy"})
    street.continued()
    ana.call("groups.invite", {"group": street.group, "people": [new.id], "text": "For the chat"})
    assert "undoes" not in ana.run("circle", "show", street.first).stdout
    refusal = ana.run("circle", "remove", street.first, street.ben.id, "--for-good", "--yes").stderr
    assert "never in this circle: Cy" in refusal


def test_a_link_for_a_stolen_key_reports_the_removal(street: Street) -> None:
    options = "--in-place-of", street.bea.id, "--for-good", "--yes", "--share-history", "--local"
    assert "for good: Bea" in street.ana.run("circle", "invite", street.circle, *options).stderr


def test_a_replaced_steward_is_not_told_to_remove_herself(street: Street) -> None:
    street.continued()
    street.joined_twice()
    street.ben.call(api.Replace(street.circle, street.new.id, street.ana.id))
    page = f"{circle_path(street.first)}/members/{segment_of(street.ben.id)}/removal"
    assert "undoes" in text_of(street.ana.get(page))
    assert "for good first" not in text_of(street.ana.get(page))


def test_an_old_key_is_named_as_the_cause(street: Street) -> None:
    ana = street.ana
    bea = street.bea
    new = street.new
    swing = ask(bea, street.circle, "proposal")
    street.replaced()
    assert "only the steward can withdraw" in new.run("poll", "withdraw", swing).stderr
    new.call(api.Leave(street.circle))
    bea.call(api.Join(street.circle))
    assert "their old identity" in ana.run("circle", "show", street.circle).stdout
    minutes = text_of(ana.get(f"{circle_path(street.circle)}/minutes"))
    assert "their old identity" in minutes.partition("Requests to join")[2].partition("Decline")[0]
