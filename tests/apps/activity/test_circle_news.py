"""What the members of a private circle hear of: mentions, invitations and gatherings."""

import time
from collections.abc import Iterator
from typing import Any

import pytest
from circle_scenes import answer, ask, found_circle, refused, text_of

from lichen.apps.activity import api, news
from lichen.apps.activity.push_texts import notifications_of
from lichen.apps.circles import api as circles
from lichen.apps.gatherings import api as gatherings
from lichen.apps.gatherings.app import path_of
from lichen.sdk import N_, ActivityItem, MsgId, Subscription, words_for
from lichen.sdk.testing import RunningPeer, peers
from lichen.sdk.web import segment_of

pytestmark = [pytest.mark.slow, pytest.mark.rotating]


class Lane:
    """Ana is the steward, and Ben is notified."""

    def __init__(self, ana: RunningPeer, ben: RunningPeer) -> None:
        self.ana = ana
        self.ben = ben
        self.circle = found_circle(ana, ben, is_private=True)
        self.path = f"/circles/{segment_of(self.circle)}"
        self.group = ana.call(circles.GetCircle(self.circle)).group
        self._peer = ben._service.peer_for("activity")
        self._after = news.cursor_now(self._peer)
        self.chat = f"/groups/{segment_of(self._peer.groups.all()[0].root)}"
        self.pushed: list[str] = []
        """The last titles on a phone that has turned chat messages off."""

    def say(self, author: RunningPeer, text: str, **more: Any) -> Any:
        sent: Any = author.call("groups.write", {"group": self.group, "text": text, **more})
        return sent["message"]["key"]

    def heard(self) -> str:
        return self.ben._network.step(self._summary)

    async def _summary(self) -> str:
        fresh, self._after = await news.fresh_after(self._peer, self._after, time.time())
        if fresh is None:
            return ""
        phone = Subscription("", "", "en", wants_chat=False)
        self.pushed = [
            notification.title for notification in await notifications_of(self._peer, phone, fresh)
        ]
        return (await news.news_of(self._peer, words_for("en"), fresh)).summary

    def unread(self) -> list[str]:
        return [entry.detail for entry in self.ben.call(api.ListActivity(unread=True)).items]


@pytest.fixture(scope="module")
def founded() -> Iterator[Lane]:
    with peers() as (ana, ben):
        yield Lane(ana, ben)


@pytest.fixture
def lane(founded: Lane) -> Lane:
    founded.ben.call(api.MarkRead())
    founded.heard()
    return founded


def test_a_chat_notifies_once_and_as_chosen(lane: Lane) -> None:
    own = lane.say(lane.ben, "Whose parcel is this?")
    for level, summary in (
        ("off", ""),
        ("mentions", "1 mention, 1 reply"),
        ("all", "1 mention, 1 reply, 1 private message"),
    ):
        assert lane.ben.post(f"/activity{lane.chat}", {"level": level}).path == lane.chat
        assert lane.unread() == []
        lane.say(lane.ana, "Mine", quote=own)
        lane.say(lane.ana, f"Thanks, [@Ben]({lane.ben.id})")
        lane.say(lane.ana, "It is icy", root=own)  # the chat continues the latest thread
        assert (lane.heard(), lane.heard()) == (summary, "")
        assert lane.unread() == ["{name} mentioned you", "{name} replied"]
    assert lane.pushed == ["1 mention, 1 reply"]
    assert lane.ben.post(f"/activity{lane.chat}", {"level": "loud"}).status == 400
    assert lane.ben.get(f"/activity/groups/{segment_of(own)}").status == 404


def test_a_conversation_has_its_own_level(lane: Lane) -> None:
    run = lane.ben.run("notify", "--with", lane.ana.id, "--level", "mentions")
    assert run.stdout == "Notifications: Mentions only\n"
    assert lane.ben.run("notify", "--group", "mill").stdout == "Notifications: All\n"
    lane.ben.call("private.write", {"people": [lane.ana.id], "text": "Hello"})
    for text in ("Hello", f"[@Ben]({lane.ben.id})?"):
        lane.ana.call("private.write", {"people": [lane.ben.id], "text": text})
    assert lane.heard() == "1 mention"
    (item,) = lane.ben.call(api.ListActivity(unread=True)).items
    assert lane.ben.get(item.path).path.startswith("/private/")
    assert lane.unread() == []
    with refused("either a group"):
        lane.ben.call(api.NotifyChat(people=["Ana"]))


def test_mentions_and_replies_in_chats_have_their_tabs(lane: Lane) -> None:
    own = lane.say(lane.ben, "Whose bicycle is this?")
    lane.say(lane.ana, "My bicycle", quote=own)
    lane.say(lane.ana, f"Ring the bell, [@Ben]({lane.ben.id})")
    updates = text_of(lane.ben.get("/activity?kind=update"))
    assert "bicycle" not in updates
    assert "Ring the bell" not in updates
    assert [entry.kind for entry in lane.ben.call(api.ListActivity(unread=True)).items] == [
        "update"
    ] * 2
    mentions = text_of(lane.ben.get("/activity?kind=mention"))
    assert "Ring the bell" in mentions
    assert "bicycle" not in mentions
    assert lane.unread() == ["{name} replied"]
    assert "My bicycle" in text_of(lane.ben.get("/activity?kind=reply"))
    assert lane.unread() == []


def test_a_hidden_mention_is_no_news(lane: Lane) -> None:
    key = lane.say(lane.ana, f"Go away, [@Ben]({lane.ben.id})")
    assert lane.unread() == ["{name} mentioned you"]
    lane.ana.post(f"{lane.path}/hide", {"message": key, "hidden": "yes"})
    assert (lane.heard(), lane.unread()) == ("", [])
    odd: Any = {"mentions": [[], {"link": {}}], "quote": {"a": 1}, "card": [1]}
    lane.ana.publish({"type": "post", "recps": [lane.group], **odd})
    assert lane.heard() == "1 private message"


def test_an_edit_can_add_a_mention(lane: Lane) -> None:
    key = lane.say(lane.ana, "Whose is it?")
    lane.heard()
    lane.ben.get(lane.chat)
    ben = f"[@Ben]({lane.ben.id})"
    heard = []
    for text, count in ((f"Yours, {ben}?", 1), (f"Is it yours, {ben}?", 1), ("Mine", 0)):
        assert lane.ana.post(lane.chat, {"edits": key, "text": text}).status == 200
        assert lane.unread() == ["{name} mentioned you"] * count
        heard.append(lane.heard())
    assert heard == ["1 update", "", ""]
    assert lane.pushed == ["1 update"]


def test_changes_of_a_gathering_notify(lane: Lane) -> None:
    key = lane.ben.call(gatherings.Create(lane.circle, title="Tea", start="2072-05-17 15:00")).id
    lane.ana.call(gatherings.Edit(key, location="The hall"))
    assert lane.unread() == ["{name} changed the place of a gathering"]
    assert lane.heard() == "1 update"
    lane.ana.call(gatherings.Edit(key, title="Coffee"))
    assert (lane.heard(), lane.unread()[0]) == ("1 update", "{name} changed your gathering")
    lane.ben.call(gatherings.Cancel(key))


def test_shifts_have_readable_dates_in_search_errors_and_activity(lane: Lane) -> None:
    key = ask(lane.ana, lane.circle, "sign-up", "2070-05-17 10:00-12:00", title="Gritting")
    answer(lane.ana, key, 0)
    path = f"/questions/{segment_of(key)}"
    for form_path in (path, f"{path}/card"):
        text = lane.ben.post(form_path, {"tap": "", "add": "0"}).text
        assert ("is full" in text, "“2070-05" in text) == (True, False)
    search_page = text_of(lane.ben.get("/search?q=gritting"))
    assert ("May" in search_page, "2070-05" in search_page) == (True, False)
    lane.ana.post(path, {"tap": "", "drop": "0"})
    freed = text_of(lane.ben.get("/activity")).partition("A shift is free again")[2]
    assert ("May" in freed, "2070-05" in freed) == (True, False)


def test_an_invitation_notifies(lane: Lane) -> None:
    lane.ana.call("groups.create", {"name": "Choir", "people": [lane.ben.id]})
    assert (lane.heard(), lane.unread()) == ("1 update", ["{name} invites you"])


def test_a_gathering_is_announced_cancelled_and_restored(lane: Lane) -> None:
    ana = lane.ana
    ben = lane.ben
    request = gatherings.Create(lane.circle, title="Litter pick", start="in 2 days 15:00")
    key = ana.call(request).id
    path = path_of(key)
    assert (lane.heard(), lane.unread()) == ("1 update", ["{name} announced a gathering"])
    ben.call(gatherings.Attend(key))
    assert "· 2 going" in text_of(ben.get(lane.path))
    assert ben.post(f"{path}/cancel", {}).status == 403
    forged: Any = {"title": "Cancelled: Litter pick", "cancelled": {}, "recps": [lane.group]}
    ben.publish({"type": "about", "about": key, **forged})
    (due,) = ben.call(gatherings.Reminders("week"))
    assert (due.title, due.cancelled) == ("Litter pick", None)

    change, post = ana.call(gatherings.Cancel(key, dry_run=True)).contents
    assert change["title"] == post["text"] == "Cancelled: Litter pick"
    assert ana.post(f"{path}/cancel", {"reason": "x" * 201}).status == 400
    assert "Too <icy>" in text_of(ana.post(f"{path}/cancel", {"reason": "Too <icy>"}))
    assert ana.call(gatherings.Cancel(key)).contents == []
    assert (lane.heard(), lane.unread()) == ("1 update", ["{name} cancelled a gathering"])
    assert "Cancelled · Too <icy>" in text_of(ben.get(lane.chat))
    assert ben.call(gatherings.Reminders()) == []
    calendar = "".join(ben.call(gatherings.Calendar(key)))
    assert "STATUS:CANCELLED" in calendar
    assert "VALARM" not in calendar
    with refused("is cancelled"):
        ben.call(gatherings.Edit(key, title="Party"))

    assert ana.run("gathering", "cancel", key, "--undo").returncode == 0
    assert lane.heard() == "1 update"
    assert [reminder.title for reminder in ben.call(gatherings.Reminders())] == ["Litter pick"]
    chat = text_of(ben.get(lane.chat))
    assert "Cancelled: Litter pick · Too <icy>" in chat
    assert "Takes place after all: Litter pick" in chat
    ana.call(gatherings.Cancel(key, language="de"))
    assert "Cancelled: Litter pick" in text_of(ben.get("/private"))
    assert "Abgesagt" not in ben.get(lane.chat).text


def test_a_stewards_cancellation_outlasts_the_office(lane: Lane) -> None:
    request = gatherings.Create(lane.circle, title="Fair", start="2071-05-17 0:00", zone="Berlin")
    request.end = "2071-05-18 23:59"
    key = lane.ben.call(request).id
    days = "DTSTART;VALUE=DATE:20710517\r\nDTEND;VALUE=DATE:20710519"
    assert days in "".join(lane.ana.call(gatherings.Calendar(key)))
    lane.ana.call(gatherings.Cancel(key))
    assert lane.unread() == ["{name} cancelled a gathering"]
    lane.ana.call(circles.HandOver(lane.circle, lane.ben.id))
    lane.ana.publish({"type": "about", "about": key, "cancelled": False, "recps": [lane.group]})
    assert lane.ben.call(gatherings.Get(key)).cancelled == gatherings.Cancellation(lane.ana.id, "")
    lane.ben.call(circles.HandOver(lane.circle, lane.ana.id))


def test_a_chosen_date_is_on_the_agenda_until_it_has_a_gathering(lane: Lane) -> None:
    key = ask(lane.ana, lane.circle, "date", "2070-05-17", zone="Berlin", title="Picnic")
    answer(lane.ben, key, 0)
    lane.ana.call(circles.ClosePoll(key, anyway=True))
    row = f'class="line" href="/questions/{segment_of(key)}"'

    def agenda() -> str:
        page = lane.ben.get(lane.path).text
        return page.partition('id="circle-next"')[2].partition('id="circle-start"')[0]

    assert row in agenda()
    picnic = lane.ana.call(gatherings.Create(poll=key)).id
    assert row not in agenda()
    for is_cancelled in (True, False):
        lane.ana.call(gatherings.Cancel(picnic, cancelled=is_cancelled))
        for path in (lane.chat, f"/questions/{segment_of(key)}"):
            assert ("The gathering is cancelled" in lane.ben.get(path).text) == is_cancelled


def test_without_the_public_network_pages_lead_to_the_circle(lane: Lane) -> None:
    ben = lane.ben
    ben._service.store.local.set_setting("public-network", False)
    assert f'name="circle" value="{lane.circle}"' in ben.get("/gatherings/new").text
    found_circle(ben, name="Allotments", is_private=True)
    assert "Who is it for? Mill Lane Allotments" in text_of(ben.get("/gatherings/new"))
    assert "followers" not in text_of(ben.get("/activity"))
    assert "threads" not in text_of(ben.get("/activity/settings"))
    assert 'name="tip" value="notify"' in ben.get("/").text
    assert 'name="tip" value="words"' in ben.post("/welcome/tip", {"later": "notify"}).text
    assert 'id="tip"' not in ben.post("/welcome/tip", {"later": "words"}).text
    ben._service.store.local.set_setting("public-network", True)


def test_a_gathering_after_a_replacement_and_a_take_over() -> None:
    with peers(3) as (ana, old, ben):
        circle = found_circle(ana, old, ben)
        key = old.call(gatherings.Create(circle, title="Fair", start="2071-05-17 15:00")).id
        ana.call(circles.Replace(circle, ben.id, old.id))
        (due,) = ben.call(gatherings.List("attending"))
        assert (due.is_attending, due.attendee_count) == (True, 1)
        ben.call(gatherings.Attend(key, attending=False))
        assert ana.call(gatherings.Get(key)).attendee_count == 0

        ana.call(gatherings.Cancel(key))
        ana.call(circles.NameDeputy(circle, ben.id))
        ben.call(circles.Continue(circle))
        assert ben.call(gatherings.Get(key)).cancelled
        assert ana.post(f"{path_of(key)}/cancel", {}).status == 403
        ben.call(gatherings.Cancel(key, cancelled=False))
        ana.publish({"type": "about", "about": key, "cancelled": {}})
        assert not ben.call(gatherings.Get(key)).cancelled


def test_an_alert_is_not_counted_again_with_other_activity(lane: Lane) -> None:
    ben = lane.ben
    lane.ana.publish({"type": "post", "text": "Hello", "mentions": [ben.id]})
    alert = ActivityItem(
        id="disk",
        message=MsgId(""),
        author=ben.id,
        sentence=N_("The disk is missing."),
        text="",
        path="/",
        at_ms=time.time() * 1000,
        is_alert=True,
    )
    ben._service.hub.alerts["disk"] = alert
    try:
        assert lane.heard() == "The disk is missing."
        assert lane.pushed == ["The disk is missing.", "1 mention"]
    finally:
        del ben._service.hub.alerts["disk"]
