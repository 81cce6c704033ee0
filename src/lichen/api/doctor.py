"""The checks of ``lichen doctor``, with a remedy for each problem.

Findings contain nothing private, so that a whole report can be shared to get help.
"""

import asyncio
import shutil
import time
from collections.abc import Iterator
from contextlib import suppress

import apsw

from lichen.feed.message import FeedId
from lichen.node.neighbours.reasons import count_hosted
from lichen.node.net.failures import explain_failure
from lichen.node.net.lan import ANNOUNCE, CIRCLES, LISTEN, OFF
from lichen.node.net.transports.proxy import find_problem
from lichen.node.runtime.apps import failed_folds, left_out_of
from lichen.node.runtime.feature import used_features
from lichen.node.runtime.feature_hooks import Finding
from lichen.node.runtime.service import Service
from lichen.node.signing.status import publishing_of
from lichen.store.errors import (
    DAMAGED,
    DAMAGES,
    READ_ONLY,
    REPAIR_HINT,
    StoreError,
    StoreReadFailed,
)
from lichen.store.log.skew import ahead_ms, is_behind, own_from_future
from lichen.system import shell
from lichen.system.permissions import is_exposed, restricting_command, supports_permissions
from lichen.version import __version__
from lichen.words import N_, N_many, phrase_of

FREE_BYTES_LOW = 1 << 30
CLOCK_YEAR_MIN = 2026


async def examine(service: Service, *, is_thorough: bool = True) -> list[Finding]:
    """Run all checks. The check of the log runs in a thread, the others on the event loop.

    ``is_thorough`` reads the whole log to find damage, which takes seconds per million messages.
    """
    findings: list[Finding] = []
    for check in (_versions, _apps, _tasks, _secret, _folder, _clock, _disk, _feed_limit):
        findings += check(service)
    findings += await asyncio.to_thread(list, _log(service, is_thorough=is_thorough))
    for check in (_signatures, _trust, _views, _blobs):
        findings += check(service)
    findings += _of_features(service, "data")
    for check in (_guard, _network, _lan):
        findings += check(service)
    findings += await _proxy(service)
    findings += _of_features(service, "network")
    return findings


def titles_of(service: Service) -> dict[str, str]:
    """Return the title of each check."""
    checks = (
        check for feature in service.features for check in (*feature.checks, *feature.health_checks)
    )
    return TITLES | {check.name: check.title for check in checks}


def _of_features(service: Service, topic: str) -> Iterator[Finding]:
    checks = [check for feature in used_features(service) for check in feature.checks]
    checks += [check for feature in service.features for check in feature.health_checks]
    for check in checks:
        if check.topic == topic:
            yield from check.run(service)


async def _proxy(service: Service) -> list[Finding]:
    if service.route.proxy is None:
        return []
    problem = await find_problem(service.route.proxy)
    if problem is None:
        return [Finding("proxy", "ok", N_("The proxy answers. All outgoing connections use it."))]
    message = N_("Nobody can be dialled: {reason}.", reason=explain_failure(problem))
    remedy = N_("Start the proxy, correct its address, or run: lichen proxy off")
    return [Finding("proxy", "fail", message, remedy)]


def _versions(service: Service) -> Iterator[Finding]:
    message = f"Lichen {__version__}, SQLite {apsw.sqlite_lib_version()}, {service.home.directory}"
    yield Finding("version", "ok", message)


def _apps(service: Service) -> Iterator[Finding]:
    for left_out in left_out_of(service):
        yield Finding("apps", "warn", left_out.words, left_out.remedy)


def _tasks(service: Service) -> Iterator[Finding]:
    for failure in service.context.loops.problems():
        yield Finding("tasks", "fail", failure.error.message, failure.error.hint)


def _secret(service: Service) -> Iterator[Finding]:
    path = service.home.secret
    if not path.exists():
        gone = N_(
            "Your secret file {path} is missing; Lichen only runs until it is stopped.",
            path=path,
        )
        yield Finding("secret", "fail", gone, N_("Restore it from a copy."))
        return
    if is_exposed(path) and supports_permissions(path):
        remedy = shell.join(restricting_command(path))
        yield Finding("secret", "fail", N_("Other users can read your secret file."), remedy)
    else:
        message = N_("You are {id}; only you can read your secret key.", id=service.keyring.id)
        yield Finding("secret", "ok", message)


def _folder(service: Service) -> Iterator[Finding]:
    if service.sharing_warning:
        yield Finding("folder", "warn", *service.sharing_warning)


def _clock(service: Service) -> Iterator[Finding]:
    now_ms = time.time() * 1000
    now = time.strftime("%Y-%m-%d %H:%M", time.gmtime())
    wrong = ""
    dated_ahead = 0
    with suppress(StoreError):  # _log reports an unreadable log
        wrong = _clock_problem(service, now_ms, now)
        dated_ahead = own_from_future(service.store.log, service.keyring.id, now_ms)
    if wrong:
        yield Finding("clock", "warn", wrong, N_("Correct its date and time."))
    if dated_ahead:
        message = N_many(
            "It is {time} UTC, and {n} of your newest messages is dated later than that.",
            "It is {time} UTC, and {n} of your newest messages are dated later than that.",
            dated_ahead,
            time=now,
        )
        remedy = N_(
            "Check the date and time of this computer, and correct them if needed. Published "
            "messages keep their date; new ones will have the right one."
        )
        yield Finding("clock", "warn", message, remedy)
    elif not wrong:
        yield Finding("clock", "ok", N_("It is {time} UTC.", time=now))


def _clock_problem(service: Service, now_ms: float, now: str) -> str:
    """Return what seems wrong with the clock, judging by the messages of others, or ""."""
    messages = service.store.log
    own = service.keyring.id
    year = now[:4]
    if int(year) < CLOCK_YEAR_MIN:
        return N_(
            "The clock of your computer says it is the year {year}; your messages will have "
            "that date.",
            year=year,
        )
    if is_behind(messages, own, now_ms):
        return N_(
            "The clock of your computer says {time} UTC, but most of the people heard from "
            "last wrote later than that.",
            time=now,
        )
    ahead = round(ahead_ms(messages, own, now_ms) / 60_000)
    if ahead:
        return N_many(
            "The clock of your computer seems to be {n} minute ahead of others.",
            "The clock of your computer seems to be {n} minutes ahead of others.",
            ahead,
        )
    return ""


def free_bytes(service: Service) -> int:
    """Return the free space on the disk of the data folder; 0 if it is unknown."""
    try:
        return shutil.disk_usage(service.home.directory).free
    except OSError:
        return 0


def _feed_limit(service: Service) -> Iterator[Finding]:
    if feeds := service.feed_limit.feeds():
        message = N_many(
            "{n} person has reached the limit; no more of their messages are fetched.",
            "{n} people have reached the limit; no more of their messages are fetched.",
            len(feeds),
        )
        remedy = N_("Follow them, raise the limit, or remove their messages. See: lichen storage")
        yield Finding("feed-limit", "warn", message, remedy, tuple(feeds))


def _disk(service: Service) -> Iterator[Finding]:
    free = free_bytes(service)
    trouble = service.store.trouble
    message = N_("{size} MiB are free on the disk that holds the data.", size=free >> 20)
    remedy = N_("Free up disk space; otherwise, nothing new can be stored.")
    if trouble is not None:
        failing = N_("Cannot write to disk: {reason}.", reason=phrase_of(trouble.reason))
        if trouble.reason == READ_ONLY:
            remedy = N_("Make the folder writable for you, or choose another one with --home.")
        yield Finding("disk", "fail", failing, REPAIR_HINT if trouble.reason in DAMAGES else remedy)
    elif free < FREE_BYTES_LOW:
        yield Finding("disk", "warn", message, remedy)
    else:
        yield Finding("disk", "ok", message)


def _log(service: Service, *, is_thorough: bool) -> Iterator[Finding]:
    store = service.store
    forked = store.log.forked() - {service.keyring.id}  # _guard reports the own feed
    message = N_(
        "Messages {messages}, people {feeds}.",
        messages=store.log.count(),
        feeds=len(store.log.clock()),
    )
    damage = store.log.damage() if is_thorough else ""
    if damage:
        store.health.note_error(StoreReadFailed(DAMAGED))
    damage = damage or phrase_of(store.health.damage)
    if damage:
        message = N_("Data on disk is damaged: {words}.", words=damage)
        yield Finding("log", "fail", message, REPAIR_HINT)
    elif forked:
        feeds = ", ".join(sorted(forked))
        message = N_(
            "{count} Split in two, so new messages are not accepted: {feeds}.",
            count=message,
            feeds=feeds,
        )
        remedy = N_("Contact the person in another way; usually, two devices share a secret key.")
        yield Finding("log", "warn", message, remedy)
    else:
        yield Finding("log", "ok", message)


def _signatures(service: Service) -> Iterator[Finding]:
    waiting = service.store.log.unaudited_count()
    if not waiting:
        message = N_("Every signature is checked.")
    else:
        pace = service.auditing()
        message = N_many(
            "{n} message is waiting for its signature check and is not passed on until then; "
            "{rate} are checked per second.",
            "{n} messages are waiting for their signature checks and are not passed on until "
            "then; {rate} are checked per second.",
            waiting,
            rate=0 if pace is None else round(pace.rate),
        )
    yield Finding("signatures", "ok", message)


def _trust(service: Service) -> Iterator[Finding]:
    distrusted = distrusted_peers(service)
    if distrusted:
        message = N_many(
            "{n} computer once sent messages with invalid signatures. Since then, everything it "
            "sends is fully checked, so that nothing false gets in.",
            "{n} computers once sent messages with invalid signatures. Since then, everything they "
            "send is fully checked, so that nothing false gets in.",
            len(distrusted),
        )
        remedy = N_(
            "They may have a faulty disk or program: tell them, and once it is fixed, trust "
            "them again: lichen trust ID. If you think it was on purpose, block them."
        )
        yield Finding("trust", "warn", message, remedy, distrusted)


def distrusted_peers(service: Service) -> tuple[FeedId, ...]:
    """Return the peers that sent invalid signatures, except those that are blocked."""
    core = service.shell.core
    edges = core.graph.edges(service.keyring.id)
    return tuple(peer for peer in core.snapshot().distrusted if edges.get(peer) != -1)


def _views(service: Service) -> Iterator[Finding]:
    failed = [
        Finding("views", "warn", *message_and_remedy)
        for message_and_remedy in failed_folds(service)
    ]
    yield from failed
    for progress in service.store.views.progress():
        if behind := progress.total - progress.folded:
            message = N_(
                "{view}: {count} messages are not indexed yet.", view=progress.title, count=behind
            )
            yield Finding("views", "warn", message, N_("Wait: Lichen does this while it runs."))
            return
    if not failed:
        yield Finding("views", "ok", N_("All views are up to date."))


def _blobs(service: Service) -> Iterator[Finding]:
    blobs = service.store.blobs
    message = N_(
        "{count} pictures and other files, {size} MiB.",
        count=blobs.count,
        size=round(blobs.total_bytes / (1 << 20), 1),
    )
    yield Finding("blobs", "ok", message)


def _guard(service: Service) -> Iterator[Finding]:
    publishing = publishing_of(service.context)
    # Nothing can be published while writing fails, which ``_disk`` reports.
    if publishing.state == "allowed" and service.store.trouble is not None:
        return
    verdict = {"paused": "fail", "allowed": "ok"}.get(publishing.state, "warn")
    yield Finding("publishing", verdict, publishing.words, publishing.remedy)


def _network(service: Service) -> Iterator[Finding]:
    if service.listeners is None:
        remedy = N_("Start it: lichen start")
        if service.home.server_kind == "pub":
            start = shell.join(["lichen", "--home", str(service.home.directory), "pub", "start"])
            remedy = N_("Next: {command}", command=start)
        yield Finding("network", "warn", N_("Lichen is not running."), remedy)
        return
    count = len(service.shell.core.snapshot().peers)
    addresses = ", ".join(service.listeners.addresses())
    if count:
        message = N_many(
            "{n} computer is connected. Reachable at {addresses}",
            "{n} computers are connected. Reachable at {addresses}",
            count,
            addresses=addresses,
        )
        yield Finding("network", "ok", message)
    elif hosted_count := count_hosted(service):
        message = N_many(
            "Hosting {n} neighbour. No other computer is connected. Reachable at {addresses}",
            "Hosting {n} neighbours. No other computer is connected. Reachable at {addresses}",
            hosted_count,
            addresses=addresses,
        )
        yield Finding("network", "ok", message)
    else:
        message = N_("Nobody is connected. Reachable at {addresses}", addresses=addresses)
        yield Finding("network", "warn", message, N_("Connect to somebody: lichen connect ADDRESS"))


def _lan(service: Service) -> Iterator[Finding]:
    status = service.lan
    for problem in status.problems:
        remedy = N_("Fix that, or turn local discovery off: lichen lan off")
        yield Finding("lan", "warn", problem, remedy)
    if not status.problems and service.home.server_kind != "pub":
        yield Finding("lan", "ok", _LAN_WORDS[status.mode])


_LAN_WORDS = {
    ANNOUNCE: N_("Others on the local network can see your computer."),
    CIRCLES: N_("On the local network, only the members of your private circles recognise you."),
    LISTEN: N_("Your computer can see others on the local network, but they cannot see it."),
    OFF: N_("Local discovery is off."),
}

TITLES = {
    "version": N_("Version"),
    "apps": N_("Apps"),
    "tasks": N_("Background work"),
    "secret": N_("Secret key"),
    "folder": N_("Folder"),
    "clock": N_("Clock"),
    "disk": N_("Disk"),
    "feed-limit": N_("Limit per person"),
    "log": N_("Messages"),
    "signatures": N_("Signatures"),
    "trust": N_("Trust"),
    "views": N_("Tables"),
    "blobs": N_("Pictures"),
    "publishing": N_("Writing"),
    "network": N_("Network"),
    "lan": N_("On this Wi-Fi"),
    "proxy": N_("Proxy"),
}
"""The titles of the checks in this module."""
