"""The friends' side of a move: claims on profiles and in Activity, and answers to them."""

import html
import json
import random
import re
from collections.abc import Callable
from contextlib import ExitStack
from itertools import pairwise
from typing import Any

import apsw
import msgspec
import pytest
from hypothesis import given
from hypothesis import strategies as st

from lichen.api.client import OfflineClient
from lichen.apps.social.api import ListMoves
from lichen.cli.ids import FEED, resolve_id
from lichen.feed.boxes.private_box import box1
from lichen.feed.boxes.texts import Boxed, BoxKind, encode_boxed
from lichen.feed.identity import generate_identity
from lichen.feed.message import MsgId
from lichen.feed.moves import encode_answer, encode_move
from lichen.node.errors import ApiError
from lichen.node.interface.paths import segment_of
from lichen.people.abouts import encode_follow, encode_name
from lichen.people.moves import CHAIN_MAX, CLAIMS_MAX
from lichen.people.network import BLOCKS, FOLLOWS, MOVE_FACT
from lichen.people.view import MovesView
from lichen.sdk.testing import peers
from lichen.store.views import FoldRow
from lichen.web.frame import FrameBuilder

pytestmark = pytest.mark.slow


Visit = Callable[[Any], None]
NEITHER = -2


class Town:
    """The owner follows Bo and Anna's old id. Bo follows her new one, which has claimed it."""

    def __init__(self, site: Any, writer: Any) -> None:
        self.site = site
        self.old, self.new, self.bo, self.thief = map(writer, (1, 2, 3, 4))

    async def settle(self, *, is_private: bool = False) -> Town:
        for who, name in ((self.old, "Anna"), (self.new, "Anna"), (self.bo, "Bo")):
            who.write(encode_name(who.id, name))
        self.old.write(type="post", text="The bees have swarmed.")
        self.claim = self.new.write(encode_move(self.old.identity, self.new.id))
        self.bo.write(encode_follow(self.new.id))
        recps = {"recps": [self.site.own]} if is_private else {}
        follows = [encode_follow(self.bo.id), encode_follow(self.old.id) | recps]
        await self.site.service.publish(follows)
        await self.site.receive(self.old, self.new, self.bo)
        return self

    async def answer(self, answer: str, old: Any = None, new: Any = None) -> Any:
        ids = (old or self.old).id, (new or self.new).id
        return await self.site.call("social.answerMove", *ids, answer)

    async def profile(self, feed: str) -> str:
        page = await self.site.get(f"/people/{segment_of(feed)}")
        assert page.status_code == 200
        return html.unescape(" ".join(re.sub("<[^>]*>", "", page.text).split()))

    async def claims(self, feed: str) -> list[tuple[str, str]]:
        moves = await self.site.call("social.moves", feed)
        return [(move["old"], claim["new"]) for move in moves for claim in move["claims"]]

    async def news(self) -> list[tuple[str, str]]:
        items = (await self.site.call("activity.list", {"kind": "update"}))["items"]
        return [(item["author"], item["detail"]) for item in items]

    def relations(self) -> list[int | None]:
        return [self.site.service.context.relation(person.id) for person in (self.old, self.new)]


def in_town(visit: Visit, writer: Any, scene: Any, **how: bool) -> None:
    async def play(site: Any) -> None:
        await scene(await Town(site, writer).settle(**how), site)

    visit(play)


def test_a_claim_is_shown_accepted_and_undone(visit: Visit, writer: Any) -> None:
    async def scene(town: Town, site: Any) -> None:
        old = town.old.id
        new = town.new.id
        await site.call("social.setPrivateName", {"id": old, "name": "beekeeper"})
        town.bo.write(encode_answer(old, new, is_accepted=True))
        await site.receive(town.bo)
        for feed in (old, new):
            text = await town.profile(feed)
            assert "claims to be the new identity of" in text
            assert "has signed this, but a thief could sign too" in text
            assert "Accepted by Bo, whom you follow." in text
        assert "look-alike" in text
        assert "almost the same name" in text
        assert [author for author, _ in await town.news()] == [new]
        assert town.relations() == [FOLLOWS, None]

        form = {"old": old, "new": new, "answer": "accept"}
        assert (await site.post(f"/people/{segment_of(new)}/move", form)).status_code == 303
        assert town.relations() == [NEITHER, FOLLOWS]
        assert await site.call("social.name", new) == "beekeeper"
        assert await town.news() == []
        assert (await town.answer("accept"))["contents"] == []
        for name in ("Anna", "beekeeper"):
            post = await site.call("social.post", {"text": f"Hello @{name}", "dryRun": True})
            assert post["content"]["text"] == f"Hello [@Anna]({new})"
        suggested = (await site.post("/suggest", {"typed": "@bee"})).json()
        assert new in suggested[0]["text"]

        undone = (await town.answer("undo"))["contents"]
        assert encode_answer(old, new, is_accepted=False) in undone
        assert town.relations() == [FOLLOWS, NEITHER]
        assert await site.call("social.name", new) == "Anna"
        assert (await town.answer("undo"))["contents"] == []

    in_town(visit, writer, scene)


def test_accepted_ids_are_no_lookalikes_of_each_other(visit: Visit, writer: Any) -> None:
    async def scene(town: Town, site: Any) -> None:
        town.thief.write(encode_name(town.thief.id, "Anna"))
        await town.answer("accept")
        for feed in (town.old.id, town.new.id):
            text = await town.profile(feed)
            assert "look-alike" not in text
            assert "almost the same name" not in text
        await site.receive(town.thief)
        assert (await site.service.peer_for("").faces([town.thief.id]))[town.thief.id].looks_like

    in_town(visit, writer, scene)


def test_a_private_follow_moves_without_telling_anybody(visit: Visit, writer: Any) -> None:
    async def scene(town: Town, site: Any) -> None:
        count = len(site.own_messages())
        assert not (await town.answer("accept"))["isPublic"]
        assert town.relations() == [NEITHER, FOLLOWS]
        response = await site.post("/settings/data", {"act": "create", "name": "script"})
        token = re.findall('id="token" value="(.*?)"', response.text)[0]
        headers = {"cookie": "", "authorization": f"Bearer {token}"}
        twin = (await site.get(f"/people/{segment_of(town.new.id)}.json", headers)).json()
        assert twin["moves"][0]["claims"][0]["state"] == "open"
        await site.reopen()
        await town.answer("undo")
        assert town.relations() == [FOLLOWS, NEITHER]
        log = site.service.store.log
        written = log.run(site.own, count + 1, log.received(site.own), 1 << 20)
        assert len(written) == 6
        assert all(b'.box"' in message.data for message in written)

    in_town(visit, writer, scene, is_private=True)


def test_undoing_keeps_what_accepting_did_not_change(visit: Visit, writer: Any) -> None:
    async def scene(town: Town, site: Any) -> None:
        await site.call("social.follow", town.new.id)  # as by a friend link
        readers = [town.old.id, site.own]
        letter = json.dumps({"type": "post", "text": "For us two.", "recps": readers}).encode()
        box = box1(letter, readers, nonce=bytes(24), one_time_secret=b"1" * 32, body_key=b"2" * 32)
        town.old.write(json.loads(encode_boxed(Boxed(BoxKind.BOX1, box))))
        await site.receive(town.old)
        await town.answer("accept")
        assert "Block the old identity if it was stolen." in await town.profile(town.new.id)
        await site.call("social.block", town.old.id)
        assert "For us two." in (await site.get(f"/private/{segment_of(town.old.id)}")).text
        assert "The bees have swarmed." in await town.profile(town.old.id)
        await town.answer("undo")
        assert town.relations() == [BLOCKS, FOLLOWS]
        assert "The bees have swarmed." not in await town.profile(town.old.id)

    in_town(visit, writer, scene)


@pytest.mark.parametrize("method", ["moderation.block", "moderation.mute"])
def test_nobody_gets_past_a_block_or_mute_unnoticed(visit: Visit, writer: Any, method: str) -> None:
    async def scene(town: Town, site: Any) -> None:
        await site.call(method, {"id": town.old.id})
        assert re.search("You (block|muted) the old identity", await town.profile(town.new.id))
        ((_, sentence),) = await town.news()
        assert "somebody you block or mute" in sentence
        await town.answer("accept")
        is_hidden = "is hidden on other pages" in await town.profile(town.new.id)
        assert is_hidden == (method == "moderation.mute")
        await town.answer("undo")
        assert "is hidden on other pages" not in await town.profile(town.new.id)

    in_town(visit, writer, scene)


def test_dismissed_blocked_and_withdrawn_claims(visit: Visit, writer: Any) -> None:
    async def scene(town: Town, site: Any) -> None:
        assert not (await town.answer("dismiss"))["isPublic"]
        assert await town.news() == []
        assert "1 doubtful claim" in await town.profile(town.old.id)
        await town.answer("undo")
        await site.call("social.block", town.new.id)
        assert await town.news() == []
        with pytest.raises(ApiError, match="Unblock it first"):
            await town.answer("accept")
        await site.call("social.unfollow", town.new.id)
        assert len(await town.news()) == 1
        await town.answer("accept")

        town.new.write(type="drop-content-request", sequence=2, hash=town.claim)
        await site.receive(town.new)
        assert "The claim was withdrawn" in await town.profile(town.old.id)
        await town.answer("undo")
        assert await town.claims(town.old.id) == await town.claims(town.new.id) == []
        assert await town.news() == []
        with pytest.raises(ApiError, match="no such claim"):
            await town.answer("accept")

    in_town(visit, writer, scene)


def test_a_claim_in_a_feed_that_was_not_fetched(visit: Visit, writer: Any) -> None:
    async def scene(town: Town, site: Any) -> None:
        far = writer(5)
        far.write(encode_move(town.old.identity, far.id))
        for hint, step in (
            (f"lichen follow {far.id}", "social.block"),
            ("Unblock it first", "social.follow"),
            ("Connect to somebody", "social.follow"),
        ):
            with pytest.raises(ApiError, match="No message of the new identity") as refusal:
                await town.answer("accept", new=far)
            assert (refusal.value.slug, hint in refusal.value.hint) == ("not-found", True)
            await site.call(step, far.id)
        await site.receive(far)
        assert (await town.answer("accept", new=far))["contents"]

    in_town(visit, writer, scene)


def test_a_thief_cannot_vouch_and_a_rival_is_shown(visit: Visit, writer: Any) -> None:
    async def scene(town: Town, site: Any) -> None:
        old = town.old
        thief = town.thief
        thief.write(encode_move(old.identity, thief.id))
        old.write(encode_follow(thief.id))
        old.write(encode_answer(old.id, thief.id, is_accepted=True))
        await site.receive(old, thief)
        ((_, rival),) = [move["claims"] for move in await site.call("social.moves")]
        assert (rival["new"], rival["acceptedBy"], rival["isNear"]) == (thief.id, [], False)
        for feed in (old.id, town.new.id, thief.id):
            assert "has signed 2 claims, so it may have been stolen" in await town.profile(feed)
        await town.answer("accept")
        with pytest.raises(ApiError, match="Undo that first"):
            await town.answer("accept", new=thief)
        assert await town.news() == []
        town.bo.write(encode_answer(old.id, thief.id, is_accepted=True))
        await site.receive(town.bo)
        assert [author for author, _ in await town.news()] == [thief.id]

    in_town(visit, writer, scene)


def test_a_follow_by_the_old_id_does_not_rank_a_claim(visit: Visit, writer: Any) -> None:
    async def scene(town: Town, site: Any) -> None:
        thief = town.thief
        thief.write(encode_move(town.old.identity, thief.id))
        town.bo.write(encode_follow(thief.id))
        town.old.write(encode_follow(thief.id))
        await site.receive(town.old, town.bo, thief)
        (succession,) = await site.call("social.moves")
        assert [claim["new"] for claim in succession["claims"]] == [town.new.id, thief.id]

    in_town(visit, writer, scene)


def test_a_thousand_strangers_neither_notify_nor_bury(visit: Visit, writer: Any) -> None:
    async def scene(town: Town, site: Any) -> None:
        old = town.old
        strangers = [writer(5) for _ in range(1000)]
        for number, stranger in enumerate(strangers):
            stranger.identity = generate_identity(number.to_bytes(32, "big"))
            stranger.id = stranger.identity.id
            stranger.write(encode_move(old.identity, stranger.id))
        town.new.write(encode_move(old.id, town.new.id))  # the latest, and without a signature
        await site.receive(*strangers, town.new)
        (move,) = await site.call("social.moves")
        assert (move["count"], len(move["claims"])) == (1001, CLAIMS_MAX)
        assert move["claims"][0]["new"] == town.new.id
        assert [author for author, _ in await town.news()] == [town.new.id]
        last = strangers[-1].id
        assert {(old.id, last), (old.id, town.new.id)} <= {*await town.claims(last)}

    in_town(visit, writer, scene)


def test_chains_and_loops_end(visit: Visit, writer: Any) -> None:
    async def scene(town: Town, site: Any) -> None:
        old = town.old
        new = town.new
        old.write(encode_move(new.identity, old.id))
        old.write(encode_move(old.identity, old.id))
        await site.receive(old)
        assert sorted(await town.claims(old.id)) == sorted([(old.id, new.id), (new.id, old.id)])
        await town.answer("accept")
        with pytest.raises(ApiError, match="Undo that first"):
            await town.answer("accept", new, old)

        chain = [new, *map(writer, range(10, 30))]
        for earlier, later in pairwise(chain):
            later.write(encode_move(earlier.identity, later.id))
            town.bo.write(encode_follow(later.id))
        await site.receive(*chain, town.bo)
        for feed in (old.id, chain[-1].id):
            assert len(await site.call("social.moves", feed)) == CHAIN_MAX
        await town.answer("accept", new, chain[1])
        post = await site.call("social.post", {"text": "@Anna", "dryRun": True})
        assert chain[1].id in post["content"]["text"]

    in_town(visit, writer, scene)


def test_claims_about_the_owner(visit: Visit, writer: Any) -> None:
    async def scene(town: Town, site: Any) -> None:
        thief = town.thief
        earlier = writer(5)
        await town.answer("dismiss")
        thief.write(encode_move(site.own, thief.id))
        await site.receive(thief)
        assert "claims to be your new identity" in await town.profile(site.own)
        assert await town.news() == []
        thief.write(encode_move(site.service.keyring.identity, thief.id))
        await site.receive(thief)
        await site.call("social.block", thief.id)
        ((_, sentence),) = await town.news()
        assert "Your secret key has named" in sentence
        assert 'href="/recovery/move"' in (await site.get(f"/people/{segment_of(thief.id)}")).text
        with pytest.raises(ApiError, match="your own identity"):
            await site.call("social.answerMove", site.own, thief.id, "accept")

        facts = site.service.peer_for("").private.facts
        await facts.set(MOVE_FACT, f"{earlier.id} {site.own}", {"state": "accepted"})
        assert "is your earlier identity." in await town.profile(earlier.id)
        (claim,) = await site.service.publish([encode_move(earlier.identity, site.own)])
        assert "Withdraw your public claim" in await town.profile(earlier.id)
        assert len(await town.news()) == 1
        path = f"/message/{segment_of(claim.key)}/delete"
        assert "claims to be the new identity of" in (await site.get(path)).text
        await site.post(path, {})
        assert "Withdraw your public claim" not in await town.profile(earlier.id)

    in_town(visit, writer, scene)


@pytest.mark.usefixtures("paused_audit")
def test_claims_and_answers_are_never_unaudited(visit: Visit, writer: Any) -> None:
    async def scene(town: Town, site: Any) -> None:
        thief = town.thief
        thief.write(encode_move(town.old.id, thief.id))
        thief.write(encode_answer(town.old.id, town.new.id, is_accepted=True))
        for _ in range(50):
            thief.write(type="post", text="filler")
        await site.receive_unfolded(thief, verifies_all=False)
        log = site.service.store.log
        assert [log.is_audited(thief.id, sequence) for sequence in (1, 2, 3)] == [True, True, False]

    in_town(visit, writer, scene)


def test_a_device_sees_claims_but_cannot_answer(
    visit: Visit, writer: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    on_computer = FrameBuilder.visit

    def on_device(*args: Any, **more: Any) -> Any:
        return msgspec.structs.replace(on_computer(*args, **more), device="Phone")

    async def scene(town: Town, site: Any) -> None:
        pages = [page for app in site.service.apps for page in app.pages]
        assert [page.is_everyday for page in pages if page.path == "/people/{feed}/move"] == [False]
        monkeypatch.setattr(FrameBuilder, "visit", on_device)
        page = (await site.get(f"/people/{segment_of(town.new.id)}")).text
        assert "You can answer this on your computer." in page
        assert '/move"' not in page

    in_town(visit, writer, scene)


def test_a_friend_of_a_friend_learns_of_it_and_accepts_in_the_terminal() -> None:
    old = generate_identity(bytes(32))
    with peers(3) as (new, bo, cy):
        cy.call("social.unfollow", new.id)
        cy.call("social.follow", old.id)
        with ExitStack() as apart:
            with cy.offline():
                new.publish(encode_move(old, new.id))
                apart.enter_context(new.offline())
            assert [move.claims[0].is_near for move in cy.call(ListMoves())] == [True]
        bo.call("social.answerMove", old.id, new.id, "accept")
        listed = cy.run("moves").stdout
        assert new.id in listed
        assert f"accepted by {bo.id[:7]}" in listed
        assert cy.run("moves", "accept", old.id[:9], new.id[:9]).returncode == 0
        assert cy.call(ListMoves(old.id))[0].claims[0].state == "accepted"
        assert bo.call(ListMoves(old.id))[0].claims[0].accepted_by == (cy.id,)


PEOPLE = [generate_identity(bytes([number]) * 32) for number in range(3)]
_PERSON = st.sampled_from(PEOPLE)


@given(
    st.lists(st.tuples(_PERSON, _PERSON, _PERSON, st.integers(0, 3)), max_size=12), st.integers()
)
def test_order_and_repetition_change_nothing(said: list[Any], seed: int) -> None:
    rows = []
    for number, (author, old, new, form) in enumerate(said, start=1):
        content = encode_answer(old.id, new.id, is_accepted=form == 2)
        if form < 2:
            content = encode_move(old if form else old.id, new.id)
        rows.append(FoldRow(number, MsgId(""), author.id, number, 0, 0, content, None))

    def folded(rows: list[FoldRow]) -> list[Any]:
        db = apsw.Connection(":memory:")
        db.execute(MovesView.schema)
        MovesView().fold(db, rows)
        return db.execute("SELECT * FROM moves; SELECT * FROM move_answers").fetchall()

    assert folded(random.Random(seed).sample(rows * 2, 2 * len(rows))) == folded(rows)


def test_an_ambiguous_name_marks_the_old_identity(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        town, client = await Town(site, writer).settle(), OfflineClient(site.service)
        await site.call("social.answerMove", town.old.id, town.new.id, "accept")
        with pytest.raises(ApiError, match="ambiguous") as raised:
            await resolve_id(client, "Anna", FEED)  # one may want to block the stolen one
        refusal = raised.value.message + raised.value.hint
        assert f"{town.old.id}  Anna  their old identity" in refusal
        assert f"{town.new.id}  Anna  you follow them" in refusal

    visit(scene)
