"""The methods for automatic backups."""

import asyncio
from collections.abc import AsyncIterator

from lichen.api.call import OwnCall
from lichen.features.recovery.backups import Backups
from lichen.feed.canonical import JsonValue
from lichen.node.errors import ApiError
from lichen.node.interface.app import Item, Method, answer, source
from lichen.node.runtime.service import Service
from lichen.node.values import phrase_json, to_json
from lichen.words import N_

REPORT_S = 0.2
"""The interval between progress records."""


def backups_json(service: Service) -> dict[str, JsonValue]:
    """Return the result of ``lichen.backups``."""
    status = Backups.of(service).status()
    problem: JsonValue = None
    if error := status.problem:
        phrases = {"words": phrase_json(error.message), "remedy": phrase_json(error.hint)}
        problem = {"words": str(error.message), "remedy": str(error.hint), "phrases": phrases}
    return {
        "folder": status.folder or None,
        "every": status.every or None,
        "lastAt": status.last_s,
        "isOverdue": status.is_overdue,
        "isSameDisk": status.is_same_disk,
        "progress": to_json(status.progress),
        "problem": problem,
    }


async def backups(call: OwnCall) -> JsonValue:
    """Return ``{folder, every, lastAt, isOverdue, isSameDisk, progress, problem}``.

    ``folder`` is null while automatic backups are off. ``lastAt`` is the Unix time of the last that
    succeeded. ``problem`` is null, or ``{words, remedy}`` if they wait or the last attempt failed.
    """
    return backups_json(call.service)


async def set_backups(call: OwnCall) -> JsonValue:
    """Turn automatic backups on or change them with ``{folder, every}``, or off with false.

    ``every`` is ``daily`` or ``weekly``; an omitted member stays. Refused until the recovery words
    are checked. Returns the result of ``lichen.backups``.
    """
    if call.arg() is False:
        await Backups.of(call.service).turn_off()
    else:
        folder, every = map(call.options().get, ("folder", "every"))
        await Backups.of(call.service).choose(None if folder is None else str(folder), every)
    return backups_json(call.service)


async def back_up_now(call: OwnCall) -> AsyncIterator[Item]:
    """Make the next automatic backup now, or with ``{ifDue: true}`` only as the timer would.

    Streams ``{stage, count, total}``, and last the result of ``lichen.backups`` with ``done``.
    """
    own = Backups.of(call.service)
    if task := await own.begin_if_due() if call.options().get("ifDue") else own.begin():
        while not task.done():
            yield to_json(own.progress)
            await asyncio.wait([task], timeout=REPORT_S)
        if task.cancelled():
            raise ApiError("failed", N_("The backup was stopped."))
        if error := task.result():
            raise error
    yield {**backups_json(call.service), "done": True}


METHODS: dict[str, Method] = {
    "lichen.backups": answer(backups, reads="always"),
    "lichen.setBackups": answer(set_backups),
    "lichen.backUpNow": source(back_up_now),
}
