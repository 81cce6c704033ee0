"""How a host's work grows with members and history.

Each street is prepared once by ``street_folder.py``, and every part starts the host anew from a
copy. A cost is that of the whole process, until it is quiet again. "For each peer" divides
it by the hosted members and the host. The event loop is the main thread.
"""

import json
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Callable, Mapping
from contextlib import ExitStack
from pathlib import Path
from typing import NamedTuple

import httpx
import street_folder
from figures import Row, cpu_s
from host_backup import files_in
from peers import wait_until
from probed_street import ProbedStreet, shows_poll
from scale import sized

from street import WAIT_S_MAX

PARTS = "chat", "key", "rebuild", "memory", "catch-up", "backup", "admission"
SHORT_MESSAGES = sized(200, 60)
CHAT_ROUNDS = sized(10, 1)
PHONES_MAX = 50
"""A host takes few more forms from one address."""
NEXT_MESSAGES = sized(4, 1)
RELOAD_S = 3
IDLE_S = sized(10, 1)

Figures = dict[str, float]


class Size(NamedTuple):
    """The arguments of ``street_folder.py make``."""

    hosted: int
    people: int
    messages: int

    @classmethod
    def short(cls, hosted: int) -> Size:
        """Return a street with a short history, in which everybody is hosted."""
        return cls(hosted, hosted + 1, SHORT_MESSAGES)

    def __str__(self) -> str:
        return f"{self.hosted + 1} peers, {self.people} authors, {self.messages:,} messages"


class Sizes(NamedTuple):
    """The streets of a run. Memory in the ``old`` one is compared with the ``young`` one."""

    chat: Size
    admission: Size
    old: Size
    young: Size


class Streets:
    """Prepares the streets that the parts need. ``kept`` is a folder that keeps them."""

    def __init__(self, stack: ExitStack, sizes: Sizes, kept: Path | None) -> None:
        self._stack = stack
        self._sizes = sizes
        if kept:
            kept.mkdir(parents=True, exist_ok=True)
        temporary = tempfile.TemporaryDirectory(prefix="lichen-bench-", dir=kept)
        self._folder = Path(stack.enter_context(temporary)).absolute()
        self._kept = kept or self._folder
        self._streets: dict[Size, ProbedStreet] = {}

    def measure(self, part: str) -> Row:
        """Return the figures of a part."""
        sizes = self._sizes
        parts: dict[str, tuple[str, Size, Callable[[ProbedStreet], Figures]]] = {
            "chat": ("a chat message, pages closed; garbage collection", sizes.chat, chat),
            "key": ("a removal with a key change, for each peer", sizes.old, change_key),
            "rebuild": ("rebuilding the view of polls, for each peer", sizes.old, rebuild),
            "memory": ("memory that grows with history, for each peer", sizes.old, self._memory),
            "catch-up": ("a newcomer, and their next messages", sizes.old, catch_up),
            "backup": ("the first backup", sizes.old, back_up),
            "admission": ("one admission", sizes.admission, admit),
        }
        title, size, measure = parts[part]
        return Row(title, str(size), measure(self._street(size)))

    def _memory(self, street: ProbedStreet) -> Figures:
        young = _heap_mib(self._street(self._sizes.young))
        old = _heap_mib(street)
        return {"grown_mib": old - young, "heap_mib": old, "young_heap_mib": young}

    def _street(self, size: Size) -> ProbedStreet:
        if size not in self._streets:
            folder = self._folder / str(len(self._streets))
            self._streets[size] = ProbedStreet(self._stack, folder, self._prepare(size))
        return self._streets[size]

    def _prepare(self, size: Size) -> Path:
        folder = self._kept / "-".join(map(str, size))
        if not folder.exists():
            incomplete = self._folder / "incomplete"
            options = [f"--{name}={value}" for name, value in size._asdict().items()]
            command = sys.executable, street_folder.__file__, "make", str(incomplete)
            subprocess.run([*command, *options], check=True)
            incomplete.rename(folder)
        return folder


def chat(street: ProbedStreet) -> Figures:
    """Let one member write, and then all read it.

    The longest garbage collection is given for the start and for the use. Since a short run may
    have no full one, one is forced at the end.
    """
    with street.running():
        start_ms = street.peer.probe("longest_collection_ms")
        writer = street.sign_in(1)
        street.say(writer)  # loads the code
        street.finish()
        with street.cost() as used:
            texts = [street.say(writer) for _ in range(CHAT_ROUNDS)]
        idle_percent = 100 * street.load(IDLE_S)
        assert all(street.shows(phone, *texts) for phone in _phones(street)), "all can read them"
        street.finish()
        return _divided(used, CHAT_ROUNDS) | {
            "idle_percent": idle_percent,
            "gc_start_ms": start_ms,
            "gc_use_ms": street.peer.probe("longest_collection_ms"),
            "gc_forced_ms": street.peer.probe("full_collection_ms"),
        }


def change_key(street: ProbedStreet) -> Figures:
    """Remove somebody for good whose peer is elsewhere, and wait until all here have switched.

    The cost includes a chat message of each member, since a peer may switch only when it writes.
    """
    peer = street.peer
    with street.running():
        phones = _phones(street)
        old_keys = peer.probe("last_keys")
        *staying, last = peer.call("circles.get", street.circle)["members"]
        street.finish()
        with street.cost() as used:
            peer.call("circles.removeForGood", {"circle": street.circle, "people": [last]})
            street.finish()
            for phone in phones:
                street.say(phone)
        assert peer.probe("switched_peers") == street.peers, "all have switched"
        assert peer.probe("circle_sizes") == [len(staying)] * street.peers, "all know of it"
        text = street.say(phones[0])
        assert peer.probe("last_keys").isdisjoint({None, *old_keys}), "all have a new key"
        assert all(street.shows(phone, text) for phone in phones), "all can read on"
        return _divided(used, street.peers)


def rebuild(street: ProbedStreet) -> Figures:
    """Rebuild the views of polls at one peer after the other."""

    def polls() -> list[tuple[str, str, int]]:
        listed = map(json.loads, street.peer.source("polls.list", {}))
        return [(poll["id"], poll["state"], poll["answerCount"]) for poll in listed]

    with street.running():
        phones = _phones(street)
        before = polls()
        assert {state for _, state, _ in before} == {"open", "checked"}, "the closes are valid"
        street.finish()
        with street.cost() as used:
            rebuilt = street.peer.probe("rebuild_polls")
        assert rebuilt == street.peers, "each view has changed"
        assert polls() == before, "all polls are back"
        assert all(map(shows_poll, phones)), "the members see the open one"
        return _divided(used, street.peers)


def admit(street: ProbedStreet) -> Figures:
    """Admit one person who has asked by the poster."""
    with street.running():
        return _admit(street, street.ask("Bea"))


def catch_up(street: ProbedStreet) -> Figures:
    """Admit one person, and give the size of the largest of their first messages."""
    with street.running():
        phone = street.ask("Bea")
        used = _admit(street, phone)
        sizes = {street.say(phone): street.peer.probe("last_bytes") for _ in range(NEXT_MESSAGES)}
        assert street.shows(street.sign_in(1), *sizes), "a neighbour can read them"
        return used | {"message_kb": max(sizes.values()) / 1000}


def back_up(street: ProbedStreet) -> Figures:
    """Back up the host and its members to an empty folder."""
    peer = street.peer
    stick = peer.home.with_name("stick")
    stick.mkdir()
    with street.running():
        with street.cost() as used:
            peer.call("lichen.setBackups", {"folder": str(stick)})
            *_, status = map(json.loads, peer.source("lichen.backUpNow", {}))
        sizes = {"backup_mb": _size_mb(stick), "photos_mb": _size_mb(peer.home / "blobs")}
    shutil.rmtree(stick)
    assert status["lastAt"], status
    assert sizes["backup_mb"] > sizes["photos_mb"], "it has the photos"
    return used | sizes


def _admit(street: ProbedStreet, phone: httpx.Client) -> Figures:
    """Admit a phone that reloads Home. ``poll_cpu_s`` is used until that shows the open poll."""
    peer = street.peer
    people = len(peer.call("circles.get", street.circle)["members"])
    street.finish()
    with street.cost() as used:
        began_s = cpu_s(peer.pid)
        street.admit(1)
        street.peers += 1
        wait_until(lambda: shows_poll(phone), WAIT_S_MAX, RELOAD_S)
        poll_cpu_s = cpu_s(peer.pid) - began_s
    assert peer.probe("circle_sizes") == [people + 1] * street.peers, "all know the newcomer"
    return used | {"poll_cpu_s": poll_cpu_s}


def _heap_mib(street: ProbedStreet) -> float:
    """Return Python's heap for each peer, after their duties and a visit to Home."""
    with street.running("-X", "tracemalloc"):
        _phones(street)
        street.own_browser().get("/").raise_for_status()
        street.finish()
        return float(street.peer.probe("heap_mib")) / street.peers


def _phones(street: ProbedStreet) -> list[httpx.Client]:
    return [street.sign_in(number + 1) for number in range(min(street.hosted, PHONES_MAX))]


def _divided(used: Mapping[str, float], count: int) -> Figures:
    return {name: value / count for name, value in used.items()}


def _size_mb(folder: Path) -> float:
    return sum(file.stat().st_size for file in files_in(folder)) / 1e6
