"""Every order of follow, unfollow, block and unblock, public and private, against a model."""

from itertools import product
from pathlib import Path
from typing import Any, NamedTuple

import pytest
from commanding import run_command

from lichen.appkit.blocks import own_contacts
from lichen.feed.identity import generate_identity
from lichen.node.interface.paths import segment_of
from lichen.people.abouts import encode_follow, encode_unfollow
from lichen.people.network import BLOCKS, FOLLOWS

pytestmark = pytest.mark.slow


STEPS = (
    "follow",
    "unfollow",
    "block",
    "unblock",
    "private follow",
    "private unfollow",
    "private block",
)


class State(NamedTuple):
    """What others see, and what the owner has chosen."""

    public: int | None = None
    follows: bool = False
    blocks: bool = False


def after(state: State, step: str) -> State:
    public, follows, blocks = state
    unblocked = None if public == BLOCKS else public
    return {
        "follow": state if follows and not blocks else State(FOLLOWS, follows=True),
        "unfollow": State(blocks=blocks and (follows or public == FOLLOWS)),
        "block": State(BLOCKS, blocks=True),
        "unblock": State(unblocked, follows) if blocks else state,
        "private follow": State(public, follows=True),
        "private unfollow": State(public),
        "private block": State(unblocked, follows and public != BLOCKS, blocks=True),
    }[step]


def orders() -> list[tuple[str, ...]]:
    """Return each step from each state that the model can reach."""
    paths: dict[State, tuple[str, ...]] = {}
    for length in range(4):
        for path in product(STEPS, repeat=length):
            state = State()
            for step in path:
                state = after(state, step)
            paths.setdefault(state, path)
    assert all(after(state, step) in paths for state in paths for step in STEPS)
    return [(*path, step) for path in paths.values() for step in STEPS]


async def take(site: Any, step: str, feed: Any) -> None:
    if step == "private block":
        await site.call("moderation.block", {"id": feed, "private": True, "reason": "Rude"})
    elif step.startswith("private"):  # as Manyverse does
        encode = encode_follow if step == "private follow" else encode_unfollow
        await site.call("publish", {**encode(feed), "recps": [site.own]})
    else:
        app = "moderation" if step == "unblock" else "social"
        await site.call(f"{app}.{step}", {"id": feed})


def test_every_order(visit: Any) -> None:
    async def scene(site: Any) -> None:
        peer = site.service.peer_for("")
        for number, order in enumerate(orders()):
            feed = generate_identity(number.to_bytes(32)).id
            state = State()
            for step in order:
                await take(site, step, feed)
                state = after(state, step)
            await site.receive()
            contacts = own_contacts(peer, {feed})
            public = [contact.value for contact in contacts if not contact.is_private]
            assert (public == [FOLLOWS]) == (state.public == FOLLOWS), order
            assert (public == [BLOCKS]) == (state.public == BLOCKS), order
            assert not public or {"follow", "block"} & {*order}, order
            assert (peer.relation(feed) == BLOCKS) == state.blocks, order
            assert (peer.relation(feed) == FOLLOWS) == (state.follows and not state.blocks), order
            if state.blocks and state.public != BLOCKS:
                assert contacts[-1].reason == "Rude", order
                await take(site, "unblock", feed)
                assert (peer.relation(feed) == FOLLOWS) == state.follows, order

    visit(scene)


def test_the_commands_keep_a_private_block_and_name_unblock(tmp_path: Path, writer: Any) -> None:
    feed = writer(1).id
    assert "Undo: lichen unblock ID" in run_command(tmp_path, "block", feed).stderr
    for arguments in (["follow"], ["block", "--private"]):
        assert run_command(tmp_path, *arguments, feed).returncode == 0
    assert "block stays" in run_command(tmp_path, "unfollow", feed).stderr
    assert "blocked privately" in run_command(tmp_path, "people", "blocked").stdout
    run_command(tmp_path, "unblock", feed)
    assert "Nobody." in run_command(tmp_path, "people").stderr


def test_the_profile_ends_a_follow_under_a_private_block(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        feed = writer(1).id
        path = f"/people/{segment_of(feed)}"
        for step in ("follow", "private block"):
            await take(site, step, feed)
        assert 'value="unfollow"' in (await site.get(path)).text
        await site.post(f"{path}/relate", {"act": "unfollow"})
        assert 'value="unfollow"' not in (await site.get(path)).text
        assert (await site.call("social.unfollow", {"id": feed}))["block"] == "ended"

    visit(scene)
