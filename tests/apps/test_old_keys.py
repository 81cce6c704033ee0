"""What a key can read after its move was accepted. Its peer keeps running, as a thief's would."""

import asyncio
import os
import subprocess
import sys
from collections.abc import AsyncIterator, Iterator
from html.parser import HTMLParser
from pathlib import Path
from typing import Any

import pytest
from circle_scenes import found_circle, until

from lichen.feed.moves import encode_move
from lichen.node.interface.app import Call, answer, source
from lichen.node.runtime.automatic import automatic
from lichen.sdk import ApiError, App
from lichen.sdk.testing import Response, peers
from lichen.sdk.web import Answer, Moved, Page, Visit, segment_of

pytestmark = pytest.mark.slow


SECRET = "Door code 4711"
WARNING = "Whoever has the old key can read this."
QUESTION = "Send this to an old identity?"


async def _send(call: Call) -> Any:
    return {"key": (await call.peer.publish([call.options()]))[0].key}


async def _stream(call: Call) -> AsyncIterator[Any]:
    yield await _send(call)


async def _duty(call: Call) -> Any:
    with automatic():
        return await _send(call)


async def _form(visit: Visit) -> Answer:
    await visit.peer.publish([{"type": "memo", "text": "Form", "recps": [visit.form["to"]]}])
    return Moved("/settings")


def _app(name: str, package: str) -> App:
    """Return an app that knows nothing of moves."""
    methods = {"send": answer(_send), "stream": source(_stream), "duty": answer(_duty)}
    by_full_name = {f"{name}.{suffix}": method for suffix, method in methods.items()}
    return App(name, package, methods=by_full_name, pages=(Page(f"/{name}", _form, "POST"),))


def circle_of(peer: Any, circle: str) -> Any:
    peer.call("circles.get", {"circle": circle})
    return peer._service.peer_for("").circles.get(circle)


class Town:
    """Ana shares one of everything with the old key of Bea, and then accepts Bea's move."""

    def __init__(self, ana: Any, old: Any, new: Any) -> None:
        self.ana = ana
        self.old = old
        self.new = new
        ana.publish({"type": "about", "about": old.id, "name": "Bea"})
        self.post = ana.call("private.write", {"people": [old.id], "text": "Hi"})["message"]["key"]
        self.group = self._group("Choir")
        self.left_group = self._group("Band")
        self.empty_group = ana.call("groups.create", {"name": "Empty"})["id"]
        self.circle = found_circle(ana, old, is_private=True)
        self.empty_circle = ana.call("circles.create", {"name": "Attic", "private": True})["id"]
        self.poll = ana.call("polls.ask", {"kind": "proposal", "title": "Tea", "to": [old.id]})[
            "id"
        ]
        self.repo = ana.call("git.create", {"name": "notes", "recps": [old.id]})["id"]
        self.offer = old.call("market.add", {"title": "Saw"})["id"]
        self.deals = [self._deal() for _ in range(3)]
        self.account = ana.call("market.accounts.propose", {"limit": "9 h", "people": [old.id]})[
            "id"
        ]
        old.call("market.accounts.agree", {"id": self.account, "limit": "9 h"})
        new.publish(encode_move(old.id, new.id))
        ana.call("social.answerMove", old.id, new.id, "accept")

    def _group(self, name: str) -> Any:
        group = self.ana.call("groups.create", {"name": name, "people": [self.old.id]})
        self.old.call("groups.accept", {"group": group["id"]})
        return group

    def _deal(self) -> Any:
        offer = self.ana.call("market.add", {"title": "Drill", "way": "lend"})["id"]
        return self.old.call("market.accept", {"offer": offer})["id"]

    def read_by(self, reader: Any) -> list[str]:
        """Return all that a peer can decrypt of Ana's feed, once it has the whole feed."""
        reader.call("whoami")
        peer = reader._service.peer_for("")
        assert peer.log.received(self.ana.id) == self.length()
        keys = (peer.log.at(self.ana.id, at + 1).key for at in range(self.length()))
        return [str(opened.content) for key in keys if (opened := peer.private.get(key))]

    def length(self) -> Any:
        return self.ana._service.store.log.received(self.ana.id)

    def warns(self, method: str, **members: Any) -> Any:
        result = self.ana.call(method, members)
        first = result[0] if isinstance(result, list) else result
        assert first["oldReaders"] == {self.old.id: self.new.id}, method
        return result


@pytest.fixture(scope="module")
def town() -> Iterator[Town]:
    apps = [_app("builtin", "lichen.apps.bookmarks"), _app("installed", "html")]
    with peers(3, apps=apps) as trio:
        yield Town(*trio)


class _Buttons(HTMLParser):
    """Finds the path and fields that each reply to the question sends."""

    def __init__(self, page: Response) -> None:
        super().__init__()
        self.replies: dict[str, tuple[str, dict[str, str]]] = {}
        self.feed(page.text)

    def handle_starttag(self, tag: str, attrs: Any) -> None:
        attributes = dict(attrs)
        if tag == "form":
            self._path = attributes.get("action", "")
            self._fields: dict[str, str] = {}
        elif attributes.get("type") == "hidden":
            self._fields[attributes["name"]] = attributes.get("value", "")
        elif attributes.get("name") == "old-key":
            self.replies[attributes["value"]] = (
                self._path,
                {**self._fields, "old-key": attributes["value"]},
            )


def _beginnings(town: Town, text: str) -> list[tuple[str, dict[str, Any]]]:
    old = [town.old.id]
    offer = town.new.call("market.add", {"title": "Rake"})["id"]
    return [
        ("private.write", {"people": old, "text": text}),
        ("groups.create", {"name": text, "people": old}),
        ("groups.invite", {"group": town.empty_group, "people": old, "text": text}),
        ("circles.create", {"name": text, "private": True, "people": old}),
        ("circles.invite", {"circle": town.empty_circle, "people": old}),
        ("polls.ask", {"kind": "proposal", "title": text, "to": old}),
        ("polls.again", {"id": town.poll}),
        ("git.create", {"name": text, "recps": old}),
        ("git.fork", {"repo": town.repo, "name": text}),
        ("market.accept", {"offer": town.offer, "text": text}),
        ("market.accept", {"offer": offer, "text": text, "witnesses": old}),
        ("market.step", {"id": town.deals[0], "act": "agree", "text": text}),
        ("market.accounts.propose", {"limit": "1 h", "people": old, "name": text}),
        ("builtin.send", {"type": "memo", "text": text, "recps": old}),
        ("builtin.stream", {"type": "memo", "text": text, "recps": [{"link": old[0]}]}),
    ]


def test_nothing_begins_with_the_old_key_unless_anyway(town: Town) -> None:
    length = town.length()
    for method, members in [
        *_beginnings(town, SECRET),
        ("private.write", {"people": [town.old.id], "text": SECRET, "dryRun": True}),
        ("market.accept", {"offer": town.offer, "public": True, "anyway": False}),
    ]:
        with pytest.raises(ApiError, match="has moved") as raised:
            town.ana.call(method, members)
        assert raised.value.slug == "refused"
        assert all(text in raised.value.hint for text in (town.new.id, "--anyway"))
        assert town.length() == length, f"{method} stopped halfway"
    assert SECRET not in str(town.read_by(town.old))
    for method, members in _beginnings(town, "On purpose"):
        count = len(town.read_by(town.old))
        town.warns(method, **members, anyway=True)
        assert len(town.read_by(town.old)) > count, method


def test_raw_methods_installed_apps_and_duties_seal_as_given(town: Town) -> None:
    recps = [town.old.id]
    for method in ("publish", "private.publish", "installed.send", "builtin.duty"):
        result = town.ana.call(method, {"type": "memo", "text": method, "recps": recps}, recps)
        assert "oldReaders" not in result
        assert f"'{method}'" in town.read_by(town.old)[-1]
    assert town.ana.post("/installed", {"to": town.old.id}).path == "/settings"


def test_an_edit_is_refused_but_not_a_deletion(town: Town) -> None:
    with pytest.raises(ApiError, match="has moved"):
        town.ana.call("social.edit", {"id": town.post, "text": SECRET})
    town.warns("social.vote", id=town.post, allowPrivate=True)
    town.warns("social.delete", id=town.post)
    assert "drop-content-request" in town.read_by(town.old)[-1]


def test_loans_and_debts_are_settled(town: Town) -> None:
    deal = town.deals[1]
    for act in ("agree", "handover"):
        town.warns("market.step", id=deal, act=act)
    for act in ("receipt", "return"):
        town.old.call("market.step", {"id": deal, "act": act})
    town.warns("market.step", id=deal, act="returned")
    debt = town.old.call("market.accounts.charge", {"id": town.account, "amount": "1 h"})["id"]
    town.warns("market.accounts.confirm", id=debt)
    back = town.warns("market.accounts.charge", id=town.account, amount="1 h")["id"]
    town.old.call("market.accounts.confirm", {"id": back})
    town.warns("market.accounts.leave", id=town.account)


def test_a_key_that_has_left_still_reads_and_the_owner_can_leave(town: Town) -> None:
    group = town.left_group
    town.old.call("groups.leave", {"group": group["id"]})
    assert "may have the old key" in town.ana.get(f"/groups/{segment_of(group['root'])}").text
    assert town.ana.call("groups.leave", {"group": group["id"]})["left"]


def test_what_exists_warns_and_goes_on(town: Town) -> None:
    town.warns("groups.write", group=town.group["id"], text="Dry", dryRun=True)
    town.warns("groups.invite", group=town.group["id"], people=[town.new.id])
    town.warns("polls.ask", kind="proposal", title="Bench", circle=town.circle)
    town.warns("polls.change", id=town.poll, title="Green tea")
    town.warns("polls.answer", id=town.poll, choices=["agree"])
    town.warns("polls.close", id=town.poll, anyway=True)
    town.warns("git.issues.create", repo=town.repo, title="Typo")
    offer = town.warns("market.add", title="Ladder", circle=town.circle)
    party = town.warns(
        "gatherings.create", title="Party", start="2099-05-01T18:00", zone="UTC", circle=town.circle
    )
    circle = segment_of(town.circle)
    assert WARNING in town.ana.post("/market/compose", {"circle": town.circle}).text
    for path in (
        f"/circles/{circle}",
        f"/circles/{circle}/minutes",
        f"/questions/new?circle={circle}",
        f"/questions/{segment_of(town.poll)}",
        f"/gatherings/compose?circle={circle}",
        f"/gatherings/{segment_of(party['id'])}/edit",
        f"/groups/{segment_of(town.group['root'])}/invite",
        f"/git/{segment_of(town.repo)}/issues/new",
        f"/market/offers/{segment_of(offer['id'])}",
        f"/market/deals/{segment_of(town.deals[1])}",
        f"/market/accounts/{segment_of(town.account)}",
    ):
        assert town.ana.get(path).text.count(WARNING) == 1, path
        assert WARNING not in town.old.get(path).text


def test_a_form_that_knows_nothing_of_moves_asks_or_warns(town: Town) -> None:
    assert QUESTION in town.ana.post("/builtin", {"to": town.old.id}).text
    assert WARNING in town.ana.post("/builtin", {"to": town.group["id"]}).text
    assert WARNING not in town.ana.get("/settings").text


def test_a_form_offers_the_new_key(town: Town) -> None:
    form = {"act": "begin", "name": SECRET, f"to-{segment_of(town.old.id)}": "yes"}
    replies = _Buttons(town.ana.post("/groups/new", form)).replies
    assert f'value="{SECRET}"' in town.ana.post(*replies["no"]).text
    assert town.ana.post(*replies["new"]).status == 200
    assert SECRET in town.read_by(town.new)[-1]
    assert SECRET not in str(town.read_by(town.old))


def test_a_form_keeps_a_note_and_can_send_it_anyway(town: Town) -> None:
    path = f"/market/deals/{segment_of(town.deals[2])}"
    replies = _Buttons(town.ana.post(path, {"act": "cancel", "text": "Sorry, no"})).replies
    assert replies.keys() == {"no", "yes"}
    page = town.ana.post(*replies["no"]).text
    assert all(text in page for text in ("Sorry, no", "Leave out the note"))
    assert "--anyway" not in page
    assert "Sorry, no" not in str(town.read_by(town.old))
    town.ana.post(*replies["yes"])
    assert "Sorry, no" in town.read_by(town.old)[-1]


@pytest.mark.parametrize(
    "command",
    [
        "post TEXT --to",
        "group create TEXT --invite",
        "circle create TEXT --private --invite",
        "poll create proposal TEXT --to",
        "git create TEXT --no-remote --to",
    ],
)
def test_a_name_means_the_new_key_and_an_id_needs_anyway(town: Town, command: str) -> None:
    text = f"By {command.split(maxsplit=1)[0]}"
    args = [text if arg == "TEXT" else arg for arg in command.split()]
    done = town.ana.run(*args, "Bea")
    assert done.returncode == 0, done.stderr
    assert text in str(town.read_by(town.new))
    assert town.ana.run(*args, town.old.id).returncode == 6
    assert text not in str(town.read_by(town.old))
    assert town.ana.run(*args, town.old.id, "--anyway").stderr.count(WARNING) == 1
    assert text in str(town.read_by(town.old))


def test_a_name_in_a_form_means_the_new_key(town: Town) -> None:
    town.ana.post("/git", {"name": "Recipes", "readers": "Bea"})
    assert "Recipes" in town.read_by(town.new)[-1]


def test_a_command_warns_scripts_too(town: Town) -> None:
    done = town.ana.run("group", "write", "Choir", "At eight", "--json")
    assert done.returncode == 0
    assert done.stderr.startswith('{"warning":"Bea')


def test_a_quiet_push_warns(town: Town, tmp_path: Path) -> None:
    environment = os.environ | {
        "LICHEN_HOME": str(town.ana._service.home.directory),
        "LICHEN_LANGUAGE": "en",
        "PATH": f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}",
    }

    def git(*args: str) -> str:
        command = ["git", "-c", "user.name=Ana", "-c", "user.email=ana@example.org", *args]
        return subprocess.run(
            command, cwd=tmp_path, env=environment, capture_output=True, text=True, check=True
        ).stderr

    git("init")
    git("commit", "--allow-empty", "-m", "First")
    push = ("push", "--quiet", f"ssb://{town.repo}", "HEAD:refs/heads/main")
    assert WARNING in town.ana._network.step(lambda: asyncio.to_thread(git, *push))
    assert "git-update" in town.read_by(town.old)[-1]


def test_the_old_key_counts_as_a_reader_until_it_is_removed_for_good() -> None:
    with peers(3) as trio:
        town = Town(*trio)
        ana = town.ana
        group = circle_of(ana, town.circle).group
        ana.call("circles.invite", {"circle": town.circle, "people": [town.new.id]})
        chat = f"/groups/{segment_of(town.new.call('groups.accept', {'group': group})['root'])}"
        town.new.call("circles.join", {"circle": town.circle})
        until(lambda: circle_of(ana, town.circle).replaced)
        assert "3 people can read this" in ana.get(chat).text
        path = f"/circles/{segment_of(town.circle)}"
        assert f"{path}/members/{segment_of(town.old.id)}/removal" in ana.get(path).text
        done = ana.run("circle", "remove", town.circle, "Bea", "--for-good", "--yes")
        assert done.returncode == 0, done.stderr
        assert town.new.id in circle_of(ana, town.circle).members, "here a name means the old key"
        assert "2 people can read this" in ana.get(chat).text
        assert "oldReaders" not in ana.call("groups.write", {"group": group, "text": SECRET})
        assert SECRET not in str(town.read_by(town.old))
        assert SECRET in str(town.read_by(town.new))


def test_an_admission_does_not_bring_the_old_key_back() -> None:
    with peers(3) as trio:
        town = Town(*trio)
        circle = circle_of(town.ana, town.circle)
        town.ana.call("circles.invite", {"circle": circle.id, "people": [town.new.id]})
        town.ana.call("circles.remove", {"circle": circle.id, "people": [town.old.id]})
        town.ana.call("circles.removeForGood", {"circle": circle.id, "people": [town.new.id]})
        town.old.call("circles.join", {"circle": circle.id})
        admit = ("circle", "admit", circle.id, town.old.id)
        assert "has moved" in town.ana.run(*admit).stderr
        assert town.old.id not in circle_of(town.ana, circle.id).members
        assert town.ana.run(*admit, "--anyway").returncode == 0
        assert town.old.id in circle_of(town.ana, circle.id).members


def test_accepting_offers_the_steward_removal_for_good(town: Town) -> None:
    done = town.ana.run("moves", "accept", town.old.id, town.new.id)
    assert f"lichen circle remove {town.circle[:9]} {town.old.id} --for-good" in done.stderr
    path = f"/circles/{segment_of(town.circle)}/members/{segment_of(town.old.id)}/removal"
    assert path in town.ana.get(f"/people/{segment_of(town.new.id)}").text
    assert "This removes the old identity" in town.ana.get(path).text


def test_an_old_key_keeps_no_share_even_if_it_is_followed(town: Town) -> None:
    town.ana.call("social.follow", {"id": town.old.id})
    assert town.ana.call("lichen.shares")["friends"] == [town.new.id]
    town.ana.call("social.unfollow", {"id": town.old.id})


def test_what_is_shared_with_an_old_key_warns_and_can_be_ended() -> None:
    with peers(3) as trio:
        town = Town(*trio)
        ana = town.ana
        ana.call("polls.ask", {"kind": "proposal", "title": "Bench", "circle": town.circle})
        assert "An old identity can read this." in ana.get("/").text

        chat = f"/private/{segment_of(town.old.id)}"
        assert 'value="delete"' in ana.get(chat).text
        ana.post(chat, {"act": "delete", "message": town.post})
        assert town.post in town.read_by(town.old)[-1]

        debt = ana.call("market.accounts.charge", {"id": town.account, "amount": "1 h"})
        town.old.call("market.accounts.confirm", {"id": debt["id"]})
        assert "oldReaders" in ana.call("market.accounts.leave", {"id": town.account})
        assert ana.get("/market/accounts").status == 200


def test_a_refused_command_is_not_offered_again(town: Town) -> None:
    for args in (("post", "--to", town.old.id), ("reply", town.post)):
        refused = town.ana.run(*args, SECRET).stderr
        assert town.new.id in refused
        assert SECRET not in refused


def test_an_answer_to_a_move_says_what_it_did() -> None:
    with peers(3) as (ana, old, new):
        new.publish(encode_move(old.id, new.id))
        for verb, expected in (
            ("dismiss", "You dismissed the claim"),
            ("undo", "You took back your answer"),
            ("accept", f"You now follow {new.id[:7]}"),
        ):
            assert ana.run("moves", verb, old.id, new.id).stdout.startswith(expected)
