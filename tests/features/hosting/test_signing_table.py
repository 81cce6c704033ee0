"""What a real host and a real member answer in every state, compared with ``signing_table.txt``.

A row has the flags that are set. Its groups follow ``HOLDS``, and the letters in a group are the
outcomes of ``CONTENTS``, first for a person and then for background work.
"""

from collections.abc import Iterator
from concurrent.futures import Future
from contextlib import nullcontext
from itertools import compress, product
from pathlib import Path
from typing import Any
from unittest.mock import AsyncMock

import pytest
from hosts import Street
from msgspec.structs import replace

from lichen.features.hosting import minutes
from lichen.features.hosting.member import Member
from lichen.features.hosting.wording import LACKS_MINUTES
from lichen.feed.circles import CIRCLE
from lichen.feed.formats.sealing import Letter
from lichen.node.errors import ApiError
from lichen.node.runtime.automatic import automatic
from lichen.node.runtime.home import RETIRED_FILE
from lichen.node.runtime.service import Service
from lichen.node.signing.status import publishing_of

pytestmark = [pytest.mark.slow, pytest.mark.anyio, pytest.mark.unix("Windows cannot host")]
TABLE = Path(__file__).with_name("signing_table.txt")
FLAGS = ("retired", "copy", "guarded", "awaits-owner")
HOST_FLAGS = (*FLAGS, "handing-over")
MEMBER_FLAGS = (*FLAGS, "leaving", "unconfirmed", "left-alone", "lacks-minutes")
HOLDS = [
    # elsewhere, removals, whether the signer is a steward
    ("", "", False),
    ("asked", "", False),
    ("yes", "yes", True),
    ("", "asked", True),
    ("", "yes", False),
    ("", "yes", True),
]
CHAT = Letter(b'{"type":"post"}', ())
CONTENTS = (b'{"type":"post"}', CHAT, Letter(b'{"type":"%b"}' % CIRCLE.encode(), ()))


def subsets(flags: tuple[str, ...]) -> Iterator[list[str]]:
    return ([*compress(flags, on)] for on in product((False, True), repeat=len(flags)))


def set_flags(street: Street, service: Service, member: Member, flags: list[str]) -> None:
    retired = street.service.home.directory / RETIRED_FILE
    retired.unlink(missing_ok=True)
    if "retired" in flags:
        retired.write_text("moved")
    service.store._is_copy = "copy" in flags
    service.shell.is_guarded = "guarded" in flags
    service.gate.is_handing_over = "handing-over" in flags
    service.shell.automatic.resume()
    if "awaits-owner" in flags:
        service.shell.automatic.hold()
    member.record = replace(
        member.record,
        state="leaving" if "leaving" in flags else "active",
        is_unconfirmed="unconfirmed" in flags,
        was_left_alone="left-alone" in flags,
    )


async def outcome(service: Service, content: Any, marked: Any = nullcontext) -> str:
    try:
        with marked():
            await service.publish_sealed([content])
    except ApiError as error:
        text = f"{error.slug}: {error.message} | {error.hint}"
        return text.replace(str(service.home.directory), "FOLDER").strip()
    return "signed"


async def row(street: Street, service: Service, letters: dict[str, str]) -> str:
    hold = street.host.hold
    groups = []
    for elsewhere, removals, is_steward in HOLDS:
        hold.record = replace(hold.record, elsewhere=elsewhere, removals=removals)
        hold._stewards = frozenset([service.keyring.id] if is_steward else [])
        cases = product((nullcontext, automatic), CONTENTS)
        texts = [await outcome(service, content, marked) for marked, content in cases]
        is_allowed = publishing_of(service.context).state in ("allowed", "unconfirmed")
        chat = texts[CONTENTS.index(CHAT)]
        # Only a publication looks for missing minutes, and it waits for them.
        assert is_allowed == (chat == "signed") or LACKS_MINUTES in chat
        groups.append("".join(letters.setdefault(e, chr(96 + len(letters))) for e in texts))
    return " ".join(groups)


async def test_every_state_gives_the_recorded_answer_and_the_status_agrees(street: Street) -> None:
    bea = await street.join("Bea")
    member = bea.member
    letters = {"signed": "."}
    lines = []
    written: Future[list[Any]] = Future()
    written.set_result([])
    signers = [("host", street.service, HOST_FLAGS), ("member", bea.service, MEMBER_FLAGS)]
    with pytest.MonkeyPatch.context() as patch:
        # The states are set by hand, so nothing may correct them or act on them.
        patch.setattr(street.host.hold, "check", AsyncMock())
        patch.setattr(street.host, "check", AsyncMock())
        patch.setattr(minutes, "_circles_of", AsyncMock(return_value=[]))
        patch.setattr(minutes, "_arrival", lambda *_: None)
        patch.setattr(minutes, "wait_at_most", AsyncMock(return_value=False))
        for name, service, possible in signers:
            patch.setattr(service.store, "publish", lambda *_: written)
            for flags in subsets(possible):
                set_flags(street, service, member, flags)
                patch.setattr(minutes, "_missing", lambda *_, on=flags: "lacks-minutes" in on)
                lines.append(" ".join([await row(street, service, letters), name, *flags]))
            set_flags(street, service, member, [])
    legend = [f"{letter} {text}" for text, letter in letters.items()]
    assert [*legend, "", *lines] == TABLE.read_text().splitlines()
