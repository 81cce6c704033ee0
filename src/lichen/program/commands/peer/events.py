"""Print the events of a running peer: one line each, or one summary a second under load."""

import asyncio
import time
from typing import TYPE_CHECKING

from lichen.cli.ids import Names
from lichen.cli.members import text_member
from lichen.cli.output import Output, json_line, text_line
from lichen.cli.rendering import describe_failure, feeds_to_name, summarize_message, text_preview
from lichen.cli.terminal import safe_line, short_id
from lichen.cli.words import WORDS, _, ngettext
from lichen.words import parse_phrase

if TYPE_CHECKING:
    from lichen.api.client import Client
    from lichen.node.runtime.hub import Notice

WAITING_MAX = 1000
SUM_S = 1.0
WARNINGS = {
    "lan-failed",
    "friend-request",
    "fork",
    "taken-back",
    "store-failed",
    "store-works",
    "aside",
    "damaged",
    "limited",
    "paused",
}
"""The topics that are printed even with ``--quiet``."""


class EventPrinter:
    """Queues the peer's notices and prints them as fast as the terminal accepts them."""

    __slots__ = ("_counter", "_dropped", "_is_closed", "_out", "_waiting")

    def __init__(self, out: Output) -> None:
        self._out = out
        self._waiting: asyncio.Queue[Notice] = asyncio.Queue(WAITING_MAX)
        self._counter = _MessageCounter()
        self._dropped = 0
        self._is_closed = False

    def announce(self, notice: "Notice") -> None:
        """Queue a notice without blocking. If the queue is full, drop and count it."""
        if self._is_closed or (self._out.is_quiet and notice.topic not in WARNINGS):
            return
        try:
            self._waiting.put_nowait(notice)
        except asyncio.QueueFull:
            self._dropped += 1

    def close(self) -> None:
        """Ignore further notices."""
        self._is_closed = True

    async def run(self, client: "Client") -> None:
        """Print the queued notices until cancelled."""
        names = Names(client)
        while True:
            try:
                async with asyncio.timeout(SUM_S if self._counter.count else None):
                    notice = await self._waiting.get()
            except TimeoutError:
                notice = None
            if self._dropped:
                dropped, self._dropped = self._dropped, 0
                self._out.info(
                    _("{count} events were not shown").format(count=WORDS.number(dropped))
                )
            if self._out.is_json:
                if notice is not None:
                    lines = [json_line(notice)]
                    while not self._waiting.empty():
                        lines.append(json_line(self._waiting.get_nowait()))
                    await self._out.write_async(b"".join(lines))
                continue
            await self._print_notice(client, notice, names)

    async def _print_notice(self, client: "Client", notice: "Notice | None", names: Names) -> None:
        if notice is not None and notice.topic == "messages":
            self._counter.add(notice, time.monotonic())
            notice = None
        summary = self._counter.sum(time.monotonic())
        if summary:
            await names.learn([summary[0]] if summary[0] else [])
            await self._line(_sum_words(*summary, names))
        # These are for pages and programs.
        unprinted = {"room", "invite", "address-added", "address-removed", "reach", "alert"}
        if notice is None or notice.topic in unprinted:
            return
        if notice.topic == "introduced" and notice.peer:
            names.forget(notice.peer)
        if notice.topic == "message":
            line = await _message_words(client, notice, names)
            if not notice.audited:
                line += "  " + self._out.style(_("not checked yet"), "dim")
            await self._line(line)
            return
        await names.learn(filter(None, (notice.peer, notice.feed)))
        await self._line(format_notice(notice, names))

    async def _line(self, text: str) -> None:
        if text:
            at = self._out.style(time.strftime("%H:%M:%S"), "dim")
            await self._out.write_async(text_line(f"{at}  {text}"))


class _MessageCounter:
    """Sums up messages that arrive too fast to print one by one."""

    __slots__ = ("_last", "_peer", "_started_at", "count")

    def __init__(self) -> None:
        self.count = 0
        self._peer = ""
        self._started_at = 0.0
        self._last = 0.0

    def add(self, notice: "Notice", now: float) -> None:
        """Count the messages of one batch."""
        if self.count == 0:
            self._started_at = now if now - self._last > SUM_S else self._last
        self.count += notice.count
        self._peer = notice.peer or ""

    def sum(self, now: float) -> tuple[str, int, float] | None:
        """Return peer, count and rate once a second has passed, and reset the count."""
        elapsed_s = now - self._started_at
        if not self.count or elapsed_s < SUM_S:
            return None
        summary = (self._peer, self.count, self.count / elapsed_s)
        self.count = 0
        self._last = now
        return summary


def _sum_words(peer: str, count: int, rate: float, names: Names) -> str:
    template = ngettext("{count} new message", "{count} new messages", count)
    if peer:
        template += " " + _("via {name}")
    template += " " + _("({rate} per second)")
    return template.format(
        count=WORDS.number(count), name=names.name(peer), rate=WORDS.number(round(rate))
    )


def format_notice(notice: "Notice", names: Names) -> str:
    """Return the line for one notice."""
    topic = notice.topic
    detail = notice.detail
    peer = names.name(notice.peer) if notice.peer else ""
    feed = names.name(notice.feed) if notice.feed else ""
    line = _line_of(topic)
    if line is None:
        return "  ".join(filter(None, (topic, peer or feed, safe_line(detail, 100))))
    if topic == "taken-back" and not peer:
        return _("removed: messages of {name} with an invalid signature").format(name=feed)
    return line.format(
        name=feed or peer,
        peer=peer,
        sequence=notice.sequence,
        reason=safe_line(_reason(notice, topic), 400),
        address=safe_line(detail, 120),
        blob=short_id(detail),
    )


async def _message_words(client: "Client", notice: "Notice", names: Names) -> str:
    """Return the author with the start of the text, or else the kind of message."""
    feed = notice.feed or ""
    text = text_preview(notice.text)
    if text:
        await names.learn([feed])
        return f"{names.name(feed)}: {text}"
    item = await client.call("get", {"id": notice.key, "meta": True})
    if notice.type == "about":
        names.forget(text_member(item, "value", "content", "about"))
    await names.learn(feeds_to_name(item))
    return f"{names.name(feed)}: {summarize_message(item, names)}"


def _reason(notice: "Notice", topic: str) -> str:
    """Return the detail of a notice in the language of the terminal."""
    detail = notice.detail
    if topic == "disconnected":
        return describe_failure(detail) or _("no reason given")
    if topic == "refused":
        return _(detail)
    return WORDS.translate(parse_phrase(notice.phrase) or detail)


def _line_of(topic: str) -> str | None:
    return {
        "connected": _("connected to {name}"),
        "introduced": _("introduced as {name}"),
        "disconnected": _("disconnected from {name}: {reason}"),
        "nearby": _("{name} is nearby. To connect: lichen connect {address}"),
        "nearby-gone": _("{name} is no longer nearby"),
        "friend-request": _("somebody has used your friend link; see: lichen invite requests"),
        "friend-confirmed": _("{name} has confirmed you; you now follow each other"),
        "friend-refused": _("{name} has not confirmed you; ask for a new link"),
        "lan-failed": "{reason}",
        "paused": "{reason}",
        "refused": _("rejected message {sequence} of {name}: {reason}"),
        "fork": _(
            "the feed of {name} is forked at message {sequence}; new messages are not accepted"
        ),
        "taken-back": _("removed: messages of {name} with an invalid signature, sent by {peer}"),
        "limited": _("the feed of {name} has reached the limit per feed; see: lichen storage"),
        "store-failed": _("messages could not be written: {reason}"),
        "store-works": _("messages can be written again"),
        "blob": _("fetched {blob}"),
        "aside": _("pausing while the data is repaired; this peer resumes afterwards"),
        "damaged": _("damaged: {reason}. Repair it with: lichen fsck --heal"),
    }.get(topic)
