"""A member that is named like a flag of the method's command is never dropped."""

import ast
import inspect
import json
import re
from collections.abc import Callable, Iterator, Sequence
from functools import cache
from importlib import import_module
from types import FunctionType
from typing import Any

import click
import pytest

from lichen.api import publishers
from lichen.api.flags import ARGUMENTS, ELSEWHERE, FLAGS, OPPOSITES
from lichen.api.methods import methods_of
from lichen.apps import all_apps
from lichen.cli.group import build_group
from lichen.node.interface.processes import HAS_SHELL
from lichen.rooms.requests import Delete
from lichen.sdk import ApiError

pytestmark = pytest.mark.slow


METHODS = methods_of(all_apps())
SIGNING = publishers.PUBLISHING | {"git.who"}
LENIENT_MAX = 120
"""How many of these methods ignore unknown members. A new one must be strict."""
FOLLOWED = re.compile(r"lichen(?!\.research)")
"""The modules whose calls are followed. Those of the lab sign nothing, and need an extra."""
SIGN_THE_SAME = "again anyway dry-run encoding no-remote qr remote svg yes"
"""Flags that change no message. The guard has its own rule for a dry run."""
HARMLESS = {
    # The flag chooses this method, so the method does what it asks for.
    ("block", "moderation.remove"): "remove",
    ("circle remove", "circles.removeForGood"): "for-good",
    ("group leave", "groups.leave"): "for-good",
    ("rooms alias", "rooms.revokeAlias"): "revoke publish",
    ("name", "social.setPrivateName"): "private",
    # The rule for privacy refuses these, since the method never encrypts.
    ("block", "social.block"): "private",
    ("name", "social.setName"): "private",
    ("name", "social.setProfile"): "private",
    ("post", "social.post"): "group to",
    ("git create", "git.create"): "private",  # it does encrypt, but then as the flag asks
    # The command refuses these together with the flag that chooses this method.
    ("circle admit", "circles.replace"): "all new",
    ("poster admit", "circles.replace"): "new share-history",
    ("post", "groups.write"): "channel fork to",
    ("post", "private.write"): "channel fork group",
    ("reply", "groups.write"): "channel fork",
    ("reply", "private.write"): "channel fork",
    # These are about the output, or another step of the command.
    ("activity", "activity.setThread"): "before kind limit mark-read since threads unread",
    ("channels", "social.subscribe"): "before",
    ("hidden", "moderation.setShown"): "no-threshold threshold",
    ("hidden", "moderation.setThreshold"): "always-show no-always-show",
    ("invite create", "invite.friend"): "file long",
    ("join", "lichen.join"): "moved-out sign-in",
    ("join", "poster.ask"): "moved-out sign-in",
    ("poster create", "poster.make"): "wifi",
    ("circle create", "circles.create"): "public",  # it only skips a question
}
"""By command and method: the flags that need no entry in ``FLAGS``."""
OTHER_STEPS = {
    "block": "social.follow",
    "circle invite": "circles.removeForGood",
    "host setup": "circles.create lichen.join poster.make social.introduce",
    "host take-over": "lichen.join",
    "identity move": "lichen.claimMove",
    "poster create": "lichen.join",
    "shares give": "lichen.publishMany",
}
"""By command: the methods that it calls, but that its flags are not about."""
WITHOUT_COMMAND = """
blobs.add blobs.push git.push invite.accept invite.create lichen.pushBlob private.publish publish
"""
"""The methods that no command calls with a request or by a literal name."""


def members_of(name: str) -> tuple[str, ...]:
    return getattr(METHODS[name].request, "__struct_encode_fields__", ())


def is_strict(request: Any) -> bool:
    return request is not None and request.__struct_config__.forbid_unknown_fields


def camel(flag: str) -> str:
    return re.sub("-(.)", lambda match: match[1].upper(), flag)


def commands(group: click.Group, path: str = "") -> Iterator[tuple[str, Callable[..., object]]]:
    """Yield the name and function of each command."""
    context = click.Context(group)
    for name in group.list_commands(context):
        command: Any = group.get_command(context, name)
        if isinstance(command, click.Group):
            yield from commands(command, f"{path}{name} ")
        else:
            run = getattr(command.callback, "args", [command.callback])[0]
            yield path + name, inspect.getclosurevars(run).nonlocals["function"]


def types_in(node: ast.AST) -> Sequence[ast.AST]:
    """Return the parts of a node that name a request without making one."""
    match node:
        case ast.Call(func=ast.Name("isinstance")):
            return node.args[1:]
        case ast.arg(annotation=ast.expr() as annotation):
            return [annotation]
    return [node] if isinstance(node, ast.pattern) else []


@cache
def named_in(function: FunctionType) -> tuple[set[str], set[FunctionType]]:
    """Return the methods that a function calls, and the functions that it names."""
    function = inspect.unwrap(function)
    source = inspect.getsource(function)
    nodes = list(ast.walk(ast.parse(f"if True:\n{source}" if source[0] == " " else source)))
    scope = function.__globals__ | inspect.getclosurevars(function).nonlocals
    for node in nodes:
        if isinstance(node, ast.ImportFrom) and FOLLOWED.match(node.module or ""):
            for alias in node.names:
                imported = getattr(import_module(node.module or ""), alias.name, None)
                name = alias.asname or alias.name
                scope[name] = imported or import_module(f"{node.module}.{alias.name}")

    def value(node: ast.AST) -> object:
        if isinstance(node, ast.Attribute):
            return getattr(value(node.value), node.attr, None)
        return scope.get(node.id) if isinstance(node, ast.Name) else None

    tested = {
        inner for node in nodes for type_node in types_in(node) for inner in ast.walk(type_node)
    }
    values = [value(node) for node in nodes if node not in tested]
    methods = {getattr(referent, "METHOD", "") for referent in values if isinstance(referent, type)}
    calls = [node for node in nodes if isinstance(node, ast.Call) and node.args]
    first = [call.args[0] for call in calls if ast.unparse(call.func).endswith(".call")]
    methods |= {argument.value for argument in first if isinstance(argument, ast.Constant)}
    functions = {referent for referent in values if isinstance(referent, FunctionType)}
    return methods, {callee for callee in functions if callee.__module__.startswith("lichen.")}


def methods_called(function: Any) -> set[str]:
    seen = set()
    todo = {function}
    while todo:
        seen |= todo
        todo = {callee for caller in todo for callee in named_in(caller)[1]} - seen
    return {name for caller in seen for name in named_in(caller)[0]} & SIGNING


def flags_of(function: Any) -> set[str]:
    options = getattr(function, "__click_params__", [])
    spelled = (spelling for option in options for spelling in option.opts + option.secondary_opts)
    return {spelling.removeprefix("--") for spelling in spelled if spelling.startswith("--")}


def test_every_flag_that_changes_what_is_signed_is_a_member_or_refused() -> None:
    dropped = {}
    met = set()
    called = set()
    for command, function in commands(build_group()):
        called |= methods_called(function)
        for name in methods_called(function) - {*OTHER_STEPS.get(command, "").split()}:
            met |= {(name, flag) for flag in flags_of(function)}
            known = {*SIGN_THE_SAME.split(), *HARMLESS.get((command, name), "").split()}
            if is_strict(METHODS[name].request):
                continue
            others = flags_of(function) - known - FLAGS.get(name, {}).keys()
            if lacking := sorted(flag for flag in others if camel(flag) not in members_of(name)):
                dropped[command, name] = " ".join(lacking)
    assert dropped == {}
    assert SIGNING - called == {*WITHOUT_COMMAND.split()}
    assert {(name, flag) for name in FLAGS for flag in FLAGS[name]} - met == set()


def test_the_recommended_members_and_calls_exist() -> None:
    for name, (words, members) in ARGUMENTS.items():
        assert {*members} <= {*members_of(name)} - {*words}
    for refused, flags in [*FLAGS.items(), *OPPOSITES.items(), *ELSEWHERE.items()]:
        for flag, right in flags.items():
            assert camel(flag.partition(": ")[0]) not in members_of(refused)
            if "{" in right:
                name, *members = re.findall(r"[\w.]+", re.sub(r": (\w+|{.*?})", "", right))
                assert {*members} <= {*members_of(name)}, right
            else:
                member, _, value = right.partition(": ")
                assert member in members_of(refused), right
                json.loads(value or "null")


async def refusal(site: Any, name: str, members: Any) -> ApiError:
    before = site.own_messages()
    with pytest.raises(ApiError) as caught:
        await site.call(name, members)
    assert site.own_messages() == before, name
    return caught.value


def works_here(method: str) -> bool:
    """Return False for a method that this system refuses whatever its members are."""
    return HAS_SHELL or not method.startswith("git.")


def strict_methods() -> set[str]:
    return {name for name in SIGNING if is_strict(METHODS[name].request)}


def test_every_new_publisher_is_strict() -> None:
    assert len(SIGNING - strict_methods()) <= LENIENT_MAX
    assert is_strict(Delete)


def test_a_strict_method_names_the_unknown_member(visit: Any) -> None:
    async def scene(site: Any) -> None:
        await site.call("circles.create", {"name": "Lane", "private": True})
        for name in filter(works_here, strict_methods()):
            error = await refusal(site, name, {"colour": "red"})
            assert (error.slug, "colour" in error.message) == ("usage", True), name
        bill = {"circle": "Lane", "amount": "41 EUR", "note": "x"}
        error = await refusal(site, "market.expenses.create", bill | {"shares": {}})
        assert "weights" in error.hint
        await site.call("market.expenses.create", bill | {"anyway": True, "date": None})

    visit(scene)


def test_a_flag_is_refused_with_the_right_member_or_method(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        other = writer(1).id
        key = (await site.call("publish", {"type": "post", "text": "x"}))["key"]
        await site.call("circles.create", {"name": "Club", "private": True})
        poll = {"kind": "proposal", "title": "x"}
        club = {"circle": "Club", "people": [other]}
        split = {"amount": "30 EUR", "note": "x", **club}
        private = {"name": "x", "private": True}
        for name, members, flag, value, right in [
            ("circles.remove", club, "forGood", True, "circles.removeForGood {circle, people}"),
            ("circles.remove", club, "for_good", 1, "circles.removeForGood {circle, people}"),
            ("circles.create", private, "invite", [other], "circles.create {people}"),
            ("market.accounts.split", split, "withoutMe", True, "split {withoutOwner}"),
            ("market.accounts.split", split, "without_owner", True, "split {withoutOwner}"),
            ("polls.ask", poll, "pass", "consent", "polls.ask {rule}"),
            ("polls.ask", poll | {"rule": "majority"}, "pass", "consent", "polls.ask {rule}"),
            ("social.post", {"text": "x"}, "warning", "y", "social.post {contentWarning}"),
            ("social.post", {}, "message", "y", "social.post {text}"),
            ("social.subscribe", {"channel": "x"}, "subscribe", False, "subscribe {subscribed}"),
            ("social.vote", {"id": key}, "undo", True, "social.vote {value: 0}"),
        ]:
            error = await refusal(site, name, members | {flag: value})
            assert (error.slug, error.message) == (
                "usage",
                f"{name} would ignore {flag} and publish.",
            )
            assert error.hint.endswith(right)
        await refusal(site, "circles.create", {"name": "x", "people": [other]})

    visit(scene)


def test_the_opposite_of_what_is_signed_is_refused(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        person = {"id": writer(1).id}
        post = {"id": (await site.call("publish", {"type": "post", "text": "x"}))["key"]}
        event = {"title": "x", "start": "2099-01-01 10:00", "zone": "UTC"}
        gathering = {"id": (await site.call("gatherings.create", event))["id"]}
        for name, members, guess, right in [
            ("social.follow", person, {"following": False}, "social.unfollow {id}"),
            ("social.follow", person, {"following": "false"}, "social.unfollow {id}"),
            ("social.follow", person, {"blocking": 1}, "social.block {id}"),
            ("social.unfollow", person, {"following": True}, "social.follow {id}"),
            ("social.block", person, {"blocking": False}, "moderation.unblock {id}"),
            ("moderation.block", person, {"blocking": False}, "moderation.unblock {id}"),
            ("moderation.setList", person, {"value": False}, "{on: false}"),
            ("social.vote", post, {"vote": {"value": 0}}, "{value: 0}"),
            ("tags.set", post | {"tag": "x"}, {"tagged": False}, "{remove: true}"),
            ("gatherings.attend", gathering, {"attendee": {"remove": True}}, "{attending: false}"),
        ]:
            error = await refusal(site, name, members | guess)
            assert (error.slug, error.hint.endswith(right)) == ("usage", True), error.words
        for name, members in [
            ("social.follow", person | {"following": True, "blocking": False, "type": "contact"}),
            ("social.unfollow", person | {"following": False, "before": {"following": True}}),
            ("social.block", person | {"blocking": True, "following": False, "client": "x"}),
            ("tags.set", post | {"tag": "x", "tagged": True}),
            ("tags.set", post | {"tag": "x", "tagged": False, "remove": True}),
        ]:
            count = len(site.own_messages())
            await site.call(name, members)
            assert len(site.own_messages()) > count, members

    visit(scene)


def test_the_word_of_a_sibling_is_refused(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        other = writer(1).id
        person = {"id": other}
        post = {"id": (await site.call("publish", {"type": "post", "text": "x"}))["key"]}
        await site.call("circles.create", {"name": "Club", "private": True})
        await site.call("groups.create", {"name": "Chat"})
        bill = {"amount": "30 EUR", "note": "x", "circle": "Club"}
        names = {"Zed": other}
        text = {"text": "hi @Zed"}
        undo = {"undo": True}
        for name, members, guess, right in [
            ("moderation.block", person, undo, "moderation.unblock {id}"),
            ("moderation.remove", person, undo, "moderation.unblock {id}"),
            ("moderation.mute", person, {"remove": True}, "moderation.unmute {id, word}"),
            ("social.follow", person, {"undo": "true"}, "social.unfollow {id}"),
            ("social.subscribe", {"channel": "x"}, undo, "{subscribed: false}"),
            ("tags.set", post | {"tag": "x"}, undo, "{remove: true}"),
            ("polls.answer", post, undo, "{withdraw: true}"),
            ("social.vote", post, {"remove": 1}, "{value: 0}"),
            ("git.create", {"name": "x"}, {"members": [other]}, "git.create {recps}"),
            ("git.create", {"name": "x"}, {"reader": other}, "git.create {name, recps}"),
            ("social.post", text, {"mentions": names}, "social.post {people}"),
            ("git.issues.comment", post | text, {"mentions": names}, "comment {people}"),
            ("groups.write", text | {"group": "Chat"}, {"people": names}, "write {mentions}"),
            ("market.accounts.split", bill, {"payer": other}, "payer, weights, amounts}"),
            ("market.accounts.split", bill, {"paidBy": other}, "payer, weights, amounts}"),
        ]:
            if not works_here(name):
                continue
            error = await refusal(site, name, members | guess)
            assert (error.slug, error.hint.endswith(right)) == ("usage", True), (name, error.words)
        for name, members in [
            ("social.post", text | {"mentions": [{"link": other}], "members": 3, "undo": True}),
            ("social.post", text | {"mentions": names, "people": names}),
            ("social.subscribe", {"channel": "x", "undo": False, "remove": ["y"]}),
            ("social.subscribe", {"channel": "x", "undo": True, "subscribed": False}),
            ("circles.create", {"name": "Lane", "mentions": names, "members": 12}),
            ("moderation.remove", person | {"remove": True}),
            ("moderation.unblock", person | undo),
        ]:
            count = len(site.own_messages())
            await site.call(name, members)
            assert len(site.own_messages()) > count, members
        own_bill = bill | {"payer": site.service.keyring.id}
        assert "payer" not in (await refusal(site, "market.accounts.split", own_bill)).message

    visit(scene)


def test_the_commands_word_for_a_missing_argument_is_refused(visit: Any) -> None:
    async def scene(site: Any) -> None:
        dates = {"kind": "date", "title": "x", "options": ["2099-01-01", "2099-01-02"]}
        poll = {"id": (await site.call("polls.ask", dates | {"zone": "UTC"}))["id"]}
        for guess in ({"options": ["1"]}, {"option": "1"}, {"option": "1", "choices": []}):
            error = await refusal(site, "polls.answer", poll | guess)
            assert "polls.answer {choices}" in error.hint
            assert "a bare number counts from 0" in error.hint
        error = await refusal(site, "polls.outcome", poll | {"option": 1})
        assert "a bare number counts from 0" in error.hint
        error = await refusal(site, "social.vote", poll | {"emoji": "🌱"})
        assert error.hint.endswith("social.vote {expression}")
        count = len(site.own_messages())
        await site.call("polls.answer", poll | {"choices": ["1"], "options": dates["options"]})
        await site.call("polls.answer", poll | {"options": []})
        await site.call("polls.answer", poll | {"withdraw": True, "option": "1"})
        assert len(site.own_messages()) == count + 3

    visit(scene)


def test_a_flag_that_asks_for_nothing_else_is_ignored(visit: Any) -> None:
    async def scene(site: Any) -> None:
        key = (await site.call("publish", {"type": "post", "text": "x"}))["key"]
        for name, members in [
            ("social.post", {"text": "x", "warning": "", "attach": [], "place": "Oslo"}),
            ("social.post", {"text": "x", "warning": "y", "contentWarning": "y"}),
            ("social.subscribe", {"channel": "x", "subscribe": True, "request_id": 7}),
            ("social.vote", {"id": key, "undo": False}),
            ("social.vote", {"id": key, "undo": True, "value": 0}),
            ("polls.ask", {"kind": "proposal", "title": "x", "people": 20}),
        ]:
            count = len(site.own_messages())
            await site.call(name, members)
            assert len(site.own_messages()) == count + 1, members

    visit(scene)
