"""Steps in the life of a host, each in a process that can be killed at a numbered point.

As a program, it reads one ``Step`` a line, forks for it, and prints the exit code.
"""

import asyncio
import gc
import itertools
import os
import secrets
import signal
import sys
import traceback
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import Any

import msgspec
from forking.server import import_lichen

from lichen.api.client import OfflineClient
from lichen.api.sessions import LOCAL_API
from lichen.apps import all_apps
from lichen.features.hosting import hold
from lichen.features.hosting.api import RestoreMembers
from lichen.features.hosting.host import Host
from lichen.features.hosting.member import Member
from lichen.features.recovery import comeback
from lichen.features.recovery.backups import Backups
from lichen.feed.identity import generate_identity
from lichen.feed.message import RawMessage
from lichen.node.errors import ApiError
from lichen.node.recovery.checked_words import CHECKED
from lichen.node.runtime.apps import run_app_work
from lichen.node.runtime.home import Home, Settings
from lichen.node.runtime.service import Service
from lichen.node.runtime.shell import Shell
from lichen.node.signing.rules import Facts
from lichen.store import origin

KILLED = 9
STEP_S_MAX = 50
SETTINGS = Settings(port=0, host="127.0.0.1", hops=1, has_lan=False, has_pubs=False)
ADD_FACTS = Member.add_facts


def as_if_confirmed(member: Member, facts: Facts) -> Facts:
    return msgspec.structs.replace(ADD_FACTS(member, facts), is_unconfirmed=False)


WITHOUT_RULE: dict[str, list[tuple[object, str, object]]] = {
    "": [],
    "confirmation": [
        (Member, "add_facts", as_if_confirmed),
        (hold, "read_marks", lambda _: frozenset()),
    ],
    "copies": [(origin.Origin, "is_other_file", lambda *_: False)],
    "stop": [(Member, "_end", lambda member, _last: member.change(state="active"))],
}


class Step(msgspec.Struct):
    """A method of ``Running``, or ``restore``."""

    name: str
    home: str
    stick: str
    seed: bytes = b""
    """The member's key; for a restore, the host's."""
    messages: list[bytes] = []
    """The member's feed, as friends bring it."""
    newest: int = 0
    """The sequence that the member remembers as her last."""
    kill_at: int = 0
    without: str = ""


async def until(is_so: Callable[[], object]) -> None:
    while not is_so():  # noqa: ASYNC110 (an alarm ends it)
        await asyncio.sleep(0.01)


def is_settled(member: Member) -> bool:
    assert member.fault is None, member.fault
    return member.record.state != "leaving" and bool(member.service) == member.should_run


class Running:
    """A running host with at most one member."""

    def __init__(self, service: Service, step: Step) -> None:
        self._service, self._step, self._host = service, step, Host.of(service)
        self._call: Any = OfflineClient(service).call

    async def _member(self) -> Any:
        await until(lambda: all(map(is_settled, self._host.roster.all())))
        return next(iter(self._host.roster.all()), None)

    async def set_up(self) -> None:
        self._service.store.local.set_setting(CHECKED, self._service.keyring.id)
        self._host.change_terms()
        circle = (await self._call("circles.create", {"name": "Lane", "private": True}))["id"]
        await self._call("poster.make", circle)
        await self._host.admission.agree(circle, "https://host.example")
        await self.back_up()

    async def join(self) -> None:
        (circle,) = await self._host.admission.agreed()
        member = await self._member() or await self._host.admission.ask(circle, "Bea", "")
        while (ask := member.record.ask) is not None:
            if ask.state == "waiting":
                with suppress(ApiError):  # she was admitted before the kill
                    options = {"shareHistory": True}
                    await self._call("poster.admit", circle.id, [ask.request.code], options)
            await asyncio.sleep(0.05)
        await self._member()

    async def publish(self) -> None:
        await self._host.hold.answer("removals", is_yes=False)
        if (member := await self._member()) and (peer := member.service):
            peer.shell.lift_guard()  # as two friends would who lack her newest message too
            with suppress(ApiError):
                await peer.publish([{"type": "post", "text": secrets.token_hex()}])

    async def move_out(self) -> None:
        """Move out while another tab keeps publishing."""
        if (member := await self._member()) and (peer := member.service):
            asyncio.get_running_loop().call_later(0.02, member.move_out)
            while member.service is peer:
                with suppress(ApiError):
                    await peer.publish([{"type": "post", "text": secrets.token_hex()}])
                await asyncio.sleep(0)
            await self._member()

    async def move_here(self) -> None:
        with suppress(ApiError):  # an old backup has brought her back already
            await self._host.admission.move_here(generate_identity(self._step.seed), "Bea")
        await self.publish()

    async def sync(self) -> None:
        feed = generate_identity(self._step.seed).id
        log = self._service.store.log
        batch = [RawMessage(feed, *numbered) for numbered in enumerate(self._step.messages, 1)]
        await self._service.context.ingest(batch[log.received(feed) :], verifies_all=True)
        await self._host.check()
        if (member := await self._member()) and (peer := member.service):
            await until(lambda: peer.store.log.audited(feed) >= log.received(feed))

    async def confirm(self) -> None:
        await self._call("lichen.liftGuard")
        await self._host.hold.answer("removals", is_yes=False)
        await self.sync()
        if (member := await self._member()) and (peer := member.service):
            if peer.store.log.received(member.record.feed) >= self._step.newest:
                await until(lambda: not member.is_behind())
                while await member.awaited():  # noqa: ASYNC110 (an alarm ends it)
                    await asyncio.sleep(0.01)
                await member.confirm()
            await self.publish()

    async def repair(self) -> None:
        assert await RestoreMembers(self._step.stick).call(OfflineClient(self._service)) == 1
        await self.publish()

    async def back_up(self) -> None:
        await self._call("lichen.liftGuard")
        await Backups.of(self._service).choose(self._step.stick, None)
        assert (error := await Backups.of(self._service).begin()) is None, error


async def run(step: Step) -> None:
    home = Path(step.home)
    if step.name == "restore":
        arm(step.kill_at)
        list(comeback.restore_of(generate_identity(step.seed), Path(step.stick), home).run())
        return
    service = Service(Home(home), SETTINGS, all_apps(), LOCAL_API)
    await service.open(is_online=True)
    await service.listen()
    arm(step.kill_at)
    async with run_app_work(service):
        await getattr(Running(service, step), step.name)()
    await service.close()


def arm(kill_at: int) -> None:
    """End the process before the flush, rename or event with this number."""
    points = itertools.count(1)

    def counted(function: Any) -> Any:
        def call(*arguments: object) -> object:
            if next(points) == kill_at:
                os._exit(KILLED)
            return function(*arguments)

        return call

    for owner, name in ((os, "fsync"), (os, "replace"), (Shell, "deliver")):
        setattr(owner, name, counted(getattr(owner, name)))


def main() -> None:
    import_lichen()
    all_apps()
    gc.freeze()
    for line in sys.stdin:
        step = msgspec.json.decode(line, type=Step)
        if child := os.fork():
            print(os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]), flush=True)
            continue
        os.dup2(2, 1)
        signal.alarm(STEP_S_MAX)
        try:
            for owner, name, replacement in WITHOUT_RULE[step.without]:
                assert hasattr(owner, name), "the rule has moved"
                setattr(owner, name, replacement)
            asyncio.new_event_loop().run_until_complete(run(step))
            os._exit(0)
        finally:
            traceback.print_exc()
            os._exit(1)


if __name__ == "__main__":
    main()
