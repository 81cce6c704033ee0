"""How far a feed may go on air, whatever the state of views and audit."""

import asyncio
from typing import Any

import pytest

from lichen.features.radio.consent import Consents

CONTENTS: dict[str, Any] = {
    ".": {"type": "post", "text": "hello"},
    "+": {"type": "radio", "allowed": True},
    "-": {"allowed": False, "type": "radio"},
    "?": {"type": "radio", "allowed": 1},
    "q": {"type": "post", "quoted": {"type": "radio", "allowed": True}},
}
COVERED = {
    "..": 0,
    ".+.": 3,
    ".-.": 0,
    "+.-.": 3,
    "+-.-": 2,
    "+-.+.": 5,
    "-+-": 3,
    "?q": 0,
    "+?": 2,
}


def write(author: Any, signs: str) -> list[Any]:
    return [message for sign in signs for message in author.write(1, CONTENTS[sign])]


def test_the_latest_choice_counts(open_peer: Any, author: Any) -> None:
    authors = {signs: author(number + 1) for number, signs in enumerate(COVERED)}

    async def run() -> None:
        async with open_peer(listens=False) as peer:
            running = Consents(peer.store)
            for signs, writer in authors.items():
                for message in write(writer, signs):
                    await peer.context.ingest([message], verifies_all=True)
                    running.read()
            await asyncio.wrap_future(peer.store.wait_folded("index"))
            started = Consents(peer.store)
            started.read()
            for consents in (running, started):
                assert {signs: consents.covered(a.id) for signs, a in authors.items()} == COVERED

    asyncio.run(run())


def test_a_withdrawal_counts_before_it_is_folded(open_peer: Any, author: Any) -> None:
    ada = author(1)

    async def run() -> None:
        async with open_peer(listens=False) as peer:
            await peer.context.ingest(write(ada, "+."), verifies_all=True)
            await asyncio.wrap_future(peer.store.wait_folded("index"))
            running = Consents(peer.store)
            started = Consents(peer.store)
            running.read()
            peer.store.hold_folding()
            await peer.context.ingest(write(ada, "-."), verifies_all=True)
            assert running.covered(ada.id) == 2, "it has not seen the rest"
            for consents in (running, started):
                consents.read()
                assert consents.covered(ada.id) == 3

    asyncio.run(run())


@pytest.mark.usefixtures("paused_audit")
def test_only_what_is_audited_counts_and_is_covered(open_peer: Any, author: Any) -> None:
    ada = author(1)
    bea = author(2)

    async def run() -> None:
        async with open_peer(listens=False) as peer:
            await peer.context.ingest([*write(ada, "+"), *write(bea, ".")], verifies_all=True)
            await peer.context.ingest([*write(ada, "..."), *write(bea, "+..")])
            consents = Consents(peer.store)
            consents.read()
            assert (consents.covered(ada.id), consents.covered(bea.id)) == (1, 0)
            await asyncio.wrap_future(peer.store.wait_audited())
            assert (consents.covered(ada.id), consents.covered(bea.id)) == (4, 4)

    asyncio.run(run())


def test_revisions_change_nothing_and_a_removal_does(open_peer: Any, author: Any) -> None:
    ada = author(1)
    messages = write(ada, "+-")
    key = ada.messages[1].key
    messages += ada.write(1, {"type": "drop-content-request", "sequence": 2, "hash": key})
    messages += ada.write(1, {"type": "edit", "original": key, "text": "", "allowed": True})

    async def run() -> None:
        async with open_peer(listens=False) as peer:
            await peer.context.ingest(messages, verifies_all=True)
            await asyncio.wrap_future(peer.store.wait_folded())
            consents = Consents(peer.store)
            consents.read()
            assert consents.covered(ada.id) == 2
            await asyncio.wrap_future(peer.store.register.delete(ada.id, 1))
            await peer.context.ingest(write(author(1), "..."), verifies_all=True)
            assert consents.covered(ada.id) == 0
            consents.read()
            assert consents.covered(ada.id) == 0

    asyncio.run(run())
