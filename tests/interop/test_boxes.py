"""Boxes compared with the packages of the JavaScript peers, in both directions.

ssb-db2 decrypts with ssb-box and ssb-box2, whose underlying packages give the expected keys. The
published test vectors of both specifications are read from their packages.
"""

import json
import random
from base64 import b64decode, b64encode
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
from tangle_tips import find_tips

from lichen.feed.boxes.blobs import box_blob, unbox_blob
from lichen.feed.boxes.curves import CurveKeys, curve_keys
from lichen.feed.boxes.envelope import box2, cloak, unbox2
from lichen.feed.boxes.groups import (
    Group,
    GroupId,
    Tips,
    encode_add_member,
    encode_exclude_member,
    encode_group_init,
    identify_group,
)
from lichen.feed.boxes.private_box import box1, unbox1
from lichen.feed.boxes.recipients import (
    GROUP_SCHEME,
    Recipient,
    direct_recipients,
)
from lichen.feed.boxes.texts import Boxed, BoxKind, encode_boxed, parse_boxed, read_content
from lichen.feed.formats.classic import ClassicFormat
from lichen.feed.identity import generate_identity
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import feed_id_from_bytes, msg_id_from_bytes
from lichen.feed.uris import KeyUri, encode_uri, from_uri

pytestmark = pytest.mark.slow


RunNode = Callable[..., list[bytes]]
Ask = Callable[[list[dict[str, Any]]], list[Any]]

PEOPLE = [generate_identity(bytes([number]) * 32) for number in range(9)]
KEYS = [curve_keys(person) for person in PEOPLE]
PLAIN = '{"type":"post","text":"é€😀"}'.encode()
BEFORE = msg_id_from_bytes(b"m" * 32)
GROUP = Group(GroupId("%" + BEFORE[1:45] + ".cloaked"), b"g" * 32, BEFORE)


def text(data: bytes) -> str:
    return b64encode(data).decode()


def seed(number: int) -> str:
    return text(PEOPLE[number].secret[:32])


@pytest.fixture
def ask(run_node: RunNode, modern_modules: Path) -> Ask:
    """Give tasks to the JavaScript packages; return their answers."""

    def run(tasks: list[dict[str, Any]]) -> list[Any]:
        lines = [json.dumps(task).encode() for task in tasks]
        return [json.loads(line) for line in run_node("boxes.js", lines, str(modern_modules))]

    return run


def test_first_kind_both_ways(ask: Ask) -> None:
    rng = random.Random(1)
    tasks = []
    counts = [*range(1, 8)] * 3
    for count in counts:
        recps = [person.id for person in PEOPLE[:count]]
        data = box1(
            PLAIN, recps,
            nonce=rng.randbytes(24), one_time_secret=rng.randbytes(32), body_key=rng.randbytes(32),
        )  # fmt: skip
        tasks += [
            {"task": "unbox", "format": "box", "seed": seed(number), "data": text(data)}
            for number in range(9)
        ]
        tasks.append(
            {"task": "box", "format": "box", "seed": seed(0), "plain": text(PLAIN), "recps": recps}
        )
    answers = ask(tasks)
    for turn, count in enumerate(counts):
        *opened, boxed = answers[10 * turn : 10 * turn + 10]
        assert opened == [text(PLAIN)] * count + [None] * (9 - count)
        ours = [unbox1(b64decode(boxed), keys) for keys in KEYS]
        assert [unboxed and unboxed.plain for unboxed in ours] == [PLAIN] * count + [None] * (
            9 - count
        )


def test_second_kind_both_ways(ask: Ask) -> None:
    me, you = PEOPLE[:2]
    direct = direct_recipients(KEYS[0], you.id)[0]
    own = Recipient(b"o" * 32, "envelope-symmetric-key-for-self")
    setup = [
        {"task": "own", "seed": seed(0), "key": text(own.key)},
        *(
            {"task": "join", "seed": seed(number), "group": GROUP.id, "key": text(GROUP.key),
             "root": GROUP.root}
            for number in (0, 2)
        ),
    ]  # fmt: skip
    tasks = []
    for previous in (None, BEFORE):
        for recps, recipients in (
            ([you.id], [direct]),
            ([you.id, me.id], [direct, own]),
            ([GROUP.id], [GROUP.recipient]),
            ([GROUP.id, you.id], [GROUP.recipient, direct]),
        ):
            data = box2(PLAIN, me.id, previous, recipients, message_key=b"k" * 32)
            envelope_fields = {"format": "box2", "author": me.id, "previous": previous}
            tasks += [
                {"task": "unbox", "seed": seed(number), "data": text(data), **envelope_fields}
                for number in range(4)
            ]
            tasks.append(
                {
                    "task": "box",
                    "seed": seed(0),
                    "plain": text(PLAIN),
                    "recps": recps,
                    **envelope_fields,
                }
            )
    answers = ask(setup + tasks)[len(setup) :]
    for number in range(0, len(tasks), 5):
        *opened, boxed = answers[number : number + 5]
        task = tasks[number + 4]
        readers = {0: me.id, 1: you.id}
        expected = [
            readers.get(reader) in task["recps"] or (GROUP.id in task["recps"] and reader in (0, 2))
            for reader in range(4)
        ]
        assert opened == [text(PLAIN) if opens else None for opens in expected]
        for reader, opens in enumerate(expected):
            keys = [GROUP.recipient] if reader in (0, 2) else []
            keys += [own] if reader == 0 else direct_recipients(KEYS[reader], me.id)
            ours = unbox2(b64decode(boxed), me.id, task["previous"], keys)
            assert (ours and ours.plain) == (PLAIN if opens else None)


def test_keys_between_feeds(ask: Ask) -> None:
    rng = random.Random(2)
    pairs = [[generate_identity(rng.randbytes(32)) for _ in range(2)] for _ in range(300)]
    answers = ask(
        [
            {"task": "directKey", "seed": text(person.secret[:32]), "other": other.id}
            for person, other in pairs
        ]
    )
    second_orders = 0
    for (person, other), answer in zip(pairs, answers, strict=True):
        keys = direct_recipients(curve_keys(person), other.id)
        assert text(keys[0].key) == answer
        second_orders += len(keys) - 1
    # Some pairs must sort differently as bytes, or the test would miss that pitfall.
    assert 10 < second_orders < 100


def test_contents_of_groups_are_valid_and_name_the_group(ask: Ask) -> None:
    key = Recipient(b"k" * 32, GROUP_SCHEME)
    data = box2(encode_group_init(), PEOPLE[0].id, None, [key], message_key=b"m" * 32)
    init = ClassicFormat().create(encode_boxed(Boxed(BoxKind.BOX2, data)), PEOPLE[0], None, 1.0)
    group = identify_group(init, key.key)
    assert group is not None
    feeds = [person.id for person in PEOPLE]
    contents = [
        encode_group_init(),
        encode_add_member(group, feeds, Tips([])),
        encode_add_member(group, feeds[:1], Tips([BEFORE], [BEFORE]), "welcome"),
        encode_exclude_member(group, feeds, Tips([BEFORE])),
    ]
    value = json.loads(init.data)
    tasks = [{"task": "validate", "content": json.loads(content)} for content in contents]
    tasks.append(
        {"task": "groupId", "init": {"key": init.key, "value": value}, "key": text(key.key)}
    )
    *valid, uri = ask(tasks)
    assert valid == [True] * len(contents)
    name = uri.removeprefix("ssb:identity/group/").replace("-", "+").replace("_", "/")
    assert group.id == f"%{name}.cloaked"


def test_tips_of_tangles(ask: Ask) -> None:
    rng = random.Random(3)
    messages = [msg_id_from_bytes(bytes([number]) * 32) for number in range(30)]
    graphs: list[dict[MsgId, list[MsgId]]] = []
    for _ in range(100):
        count = rng.randrange(2, len(messages))
        graph = {
            messages[number]: rng.sample(messages[:number], min(number, rng.randrange(1, 4)))
            for number in range(1, count)
            if rng.random() < 0.9
        }
        graphs.append(dict(rng.sample(list(graph.items()), len(graph))))
    answers = ask(
        [
            {"task": "tips", "root": messages[0],
             "nodes": [{"key": key, "previous": before} for key, before in graph.items()]}
            for graph in graphs
        ]
    )  # fmt: skip
    for graph, answer in zip(graphs, answers, strict=True):
        assert set(find_tips(messages[0], graph)) == set(answer)


def test_blobs_both_ways(ask: Ask) -> None:
    rng = random.Random(4)
    sizes = [0, 1, 4095, 4096, 4097, 100_000]
    files = [(rng.randbytes(size), rng.randbytes(32)) for size in sizes]
    boxed = [box_blob(data, key) for data, key in files]
    answers = ask(
        [
            {"task": task, "data": text(data), "key": text(key)}
            for task, blobs in (("boxBlob", [data for data, _ in files]), ("unboxBlob", boxed))
            for data, (_, key) in zip(blobs, files, strict=True)
        ]
    )
    assert answers[: len(files)] == [text(boxed_file) for boxed_file in boxed]
    assert answers[len(files) :] == [text(data) for data, _ in files]
    for (data, key), their_box in zip(files, answers, strict=False):
        assert unbox_blob(b64decode(their_box), key) == data


def feed_of(bfe: str) -> FeedId:
    return feed_id_from_bytes(b64decode(bfe)[2:])


def message_of(bfe: str) -> MsgId:
    return msg_id_from_bytes(b64decode(bfe)[2:])


def recipient_of(case: dict[str, str]) -> Recipient:
    return Recipient(b64decode(case["key"]), case["scheme"])


def test_the_vectors_of_the_envelope_specification(modern_modules: Path) -> None:
    def load(name: str) -> tuple[dict[str, Any], dict[str, Any]]:
        case = json.loads((modern_modules / "envelope-spec" / "vectors" / name).read_text())
        return case["input"], case["output"]

    inputs, expected = load("box1.json")
    feed_position = feed_of(inputs["feed_id"]), message_of(inputs["prev_msg_id"])
    data = box2(
        b64decode(inputs["plain_text"]),
        *feed_position,
        [recipient_of(recipient_key) for recipient_key in inputs["recp_keys"]],
        message_key=b64decode(inputs["msg_key"]),
    )
    assert text(data) == expected["ciphertext"]

    inputs, expected = load("slot1.json")
    feed_position = feed_of(inputs["feed_id"]), message_of(inputs["prev_msg_id"])
    message_key = b64decode(inputs["msg_key"])
    data = box2(b"x", *feed_position, [recipient_of(inputs["recipient"])], message_key=message_key)
    assert text(data[32:64]) == expected["key_slot"]

    inputs, expected = load("unbox1.json")
    feed_position = feed_of(inputs["feed_id"]), message_of(inputs["prev_msg_id"])
    opened = unbox2(
        b64decode(inputs["ciphertext"]), *feed_position, [recipient_of(inputs["recipient"])]
    )
    assert opened is not None
    assert text(opened.plain) == expected["plain_text"]

    inputs, expected = load("cloaked_id1.json")
    cloaked = cloak(message_of(inputs["public_msg_id"]), b64decode(inputs["read_key"]))
    assert text(cloaked) == expected["cloaked_msg_id"]


@pytest.mark.parametrize("name", ["unbox1.classic.json", "unbox2.classic.json"])
def test_the_vectors_of_the_group_specification(modern_modules: Path, name: str) -> None:
    case = json.loads((modern_modules / "private-group-spec" / "vectors" / name).read_text())
    keys = [recipient_of(trial_key) for trial_key in case["input"]["trial_keys"]]
    for message, expected in zip(case["input"]["msgs"], case["output"]["msgsContent"], strict=True):
        value = message["value"]
        boxed = parse_boxed(json.dumps(value["content"]).encode())
        assert boxed is not None
        opened = unbox2(boxed.data, value["author"], value["previous"], keys)
        assert opened is not None
        content = read_content(opened.plain)
        assert content is not None
        assert content.value == expected


def test_the_direct_key_and_group_id_of_the_group_specification(modern_modules: Path) -> None:
    vectors = modern_modules / "private-group-spec" / "vectors"
    case = json.loads((vectors / "direct-message-key1.json").read_text())
    inputs = case["input"]
    secret, public = (b64decode(inputs[name])[2:] for name in ("my_dh_secret", "my_dh_public"))
    keys = direct_recipients(
        CurveKeys(feed_of(inputs["my_feed_id"]), public, secret), feed_of(inputs["your_feed_id"])
    )
    assert text(keys[0].key) == case["output"]["shared_key"]

    case = json.loads((vectors / "group-id1.json").read_text())
    init = case["input"]["group_init_msg"]
    value = {name: init["value"][name] for name in ("author", "previous")}
    boxed = parse_boxed(json.dumps(init["value"]["content"]).encode())
    assert boxed is not None
    group = Recipient(b64decode(case["input"]["group_key"]), GROUP_SCHEME)
    feed_position = FeedId(from_uri(value["author"])), MsgId(from_uri(value["previous"]))
    opened = unbox2(boxed.data, *feed_position, [group])
    assert opened is not None
    name = cloak(MsgId(from_uri(init["key"])), opened.read_key)
    assert encode_uri(KeyUri("identity", "group", name)) == case["output"]["group_id"]
