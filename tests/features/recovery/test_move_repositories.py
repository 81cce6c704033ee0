"""An owner who moves hands repositories to the new key, or is told how to start anew."""

import asyncio
from functools import partial
from typing import Any

import pytest

from lichen.api.client import OfflineClient
from lichen.features.recovery import move as moves
from lichen.features.recovery.api.move import Move, MoveResult, PreviewMove
from lichen.features.recovery.move_repositories import NEXT_SECRET
from lichen.node.errors import ApiError
from lichen.node.private.memberships import Memberships
from lichen.node.runtime.service import Service

pytestmark = [pytest.mark.slow, pytest.mark.unix("git")]


async def call(service: Service, method: str, **members: Any) -> Any:
    return await OfflineClient(service).call(method, members)


async def offered(service: Service, **choices: Any) -> dict[str, bool]:
    preview = await PreviewMove(private=True, **choices).call(OfflineClient(service))
    return {repository.name: repository.is_offered for repository in preview.repositories}


async def move(service: Service, *repositories: str, claim: bool = True) -> MoveResult:
    client = OfflineClient(service)
    digest = (await PreviewMove().call(client)).digest
    request = Move(digest=digest, repositories=repositories, claim=claim, private=True)
    return await request.call(client)


@pytest.fixture
def peer(open_peer: Any) -> Any:
    return partial(open_peer, "ana", listens=False, has_lan=False, has_pubs=False)


def test_the_new_key_owns_what_was_handed_over(peer: Any, writer: Any, monkeypatch: Any) -> None:
    friend = writer(1).id
    read_old = Memberships._refold_for_new_keys

    async def read_old_slowly(memberships: Memberships) -> None:
        await asyncio.sleep(0.2)
        await read_old(memberships)

    async def scene() -> None:
        async with peer() as ana:
            await call(ana, "circles.create", name="Mill", private=True)
            kinds = {"open": {}, "left": {}, "fixed": {"recps": []}, "ours": {"circle": "Mill"}}
            ids = {
                name: (await call(ana, "git.create", name=name, **more))["id"]
                for name, more in kinds.items()
            }
            assert await offered(ana) == {name: name != "fixed" for name in kinds}
            assert not any((await offered(ana, as_of_ms=1)).values())
            with pytest.raises(ApiError, match="does not offer"):
                await move(ana, ids["fixed"])
            with pytest.raises(ApiError, match="names both identities"):
                await move(ana, ids["open"], claim=False)
            with monkeypatch.context() as patch:
                patch.setattr(moves, "hand_over", None)
                with pytest.raises(TypeError):
                    await move(ana, ids["open"])
        async with peer() as ana:
            heir = (await call(ana, "git.get", repo="open"))["owner"]
            moved = await move(ana, ids["ours"])
            assert moved.new == heir != moved.old
            assert {
                repository.name for repository in moved.repositories if repository.is_handed_over
            } == {
                "open",
                "ours",
            }
        # The new key reads the circle's old messages only after a while, as on a busy computer.
        monkeypatch.setattr(Memberships, "_refold_for_new_keys", read_old_slowly)
        async with peer() as ana:
            assert not (ana.home.directory / NEXT_SECRET).exists()
            who = await call(ana, "git.who", repo="open", add=[friend])
            assert (who["counted"], who["former"]) == ([moved.new, friend], [moved.old])
            assert (await call(ana, "git.get", repo="ours"))["owner"] == moved.new
            assert "without a hand-over" in str(
                (await call(ana, "git.who", repo="left"))["warnings"]
            )

    asyncio.run(scene())


def test_only_the_flag_or_a_tick_hands_over(visit: Any) -> None:
    async def scene(site: Any) -> None:
        repo = (await site.call("git.create", {"name": "notes"}))["id"]
        page = (await site.get("/recovery/move")).text
        assert f'name="repository-{repo}" checked' in page
        assert "git push --mirror" in page
        assert not (await move(site.service)).repositories[0].is_handed_over

    visit(scene)


def test_an_interrupted_move_keeps_the_key_of_an_inherited_repository(
    peer: Any, monkeypatch: Any
) -> None:
    async def scene() -> None:
        async with peer() as ana:
            repo = (await call(ana, "git.create", name="notes"))["id"]
            await move(ana, repo)
        # This identity has neither created the repository nor pushed to it.
        async with peer() as ana:
            with monkeypatch.context() as patch:
                patch.setattr(moves, "hand_over", None)
                with pytest.raises(TypeError):
                    await move(ana, repo)
        async with peer() as ana:
            heir = (await call(ana, "git.get", repo="notes"))["owner"]
            assert heir != ana.keyring.id
            assert (await move(ana)).new == heir

    asyncio.run(scene())
