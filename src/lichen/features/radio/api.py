"""The requests and results of radio. Every web app imports them, so they import no modem.

A *station* is a peer with a radio modem. *Airtime* is how long the modem transmits. The law limits
it on many frequencies, so each modem has a *budget*: its ``duty``, a percentage of any hour. An
author's messages go on air only with their *consent*, which is a public message in their feed.

Modems speak the KISS protocol. A LoRa board is described by spreading factor, bandwidth and coding
rate, and any other modem by its bit rate. MeshCore is a firmware for LoRa boards that saves no
settings, so Lichen sets such a board up itself.

The commands and the page send these requests, and show the results with the ``describe`` methods.
``service.py`` answers them.
"""

from collections.abc import Sequence
from typing import Self

import msgspec

from lichen.api.requests import Number, OwnRequest, Record
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId
from lichen.node.interface.requests import Json, members_in
from lichen.words import N_, N_many, Words, parse_phrase

BAUD = 115_200
"""The usual speed of the serial port of a LoRa board."""
KEYING_MS = 450
"""What the software modem Dire Wolf adds to each transmission, besides the data."""
_BACKLOG_MIN = 10
"""From this many waiting messages on, a faster way is suggested.

So many old messages take about an hour with a share of 1 %.
"""
_EXACT_BITRATE_MIN = 1200
"""Below this, a bit rate alone is counted as the slowest LoRa settings that it can mean."""
_STATES = {
    "stopped": N_("Lichen is not running."),
    "connecting": N_("Connecting…"),
    "ready": N_("Ready."),
    "listening": N_("Only listening."),
}
"""The text for each state except ``failed``, for which the fault is shown."""
_REASONS = {
    "queued": N_("Being sent."),
    "budget": N_("Waiting for airtime."),
    "modem": N_("Waiting for the modem."),
    "withheld": N_("The next one is encrypted or damaged. Use a bundle file or the same Wi-Fi."),
    "too-far": N_("Too far behind for radio. Use a bundle file or the same Wi-Fi."),
    "unanswered": N_("Heard of, but not received yet."),
}


class Setup(Record, frozen=True):
    """The settings of one modem."""

    device: str
    """A serial port, or ``HOST:PORT``. It identifies the modem."""
    bitrate: int
    """The speed on air, in bit/s."""
    duty: float
    """The percentage of any hour in which it may send; 0 for listening only."""
    call: str = ""
    """The call sign on amateur bands, or "". With one, nothing encrypted is sent."""
    baud: int = BAUD
    """The speed of the serial port."""
    keying_ms: int = KEYING_MS
    """The milliseconds that each transmission takes besides its data."""
    spreading_factor: int = 0
    """0 for a modem with a bit rate alone, as are ``bandwidthKhz`` and ``codingRate``."""
    bandwidth_khz: float = 0
    coding_rate: int = 0
    """5 for 4/5, up to 8 for 4/8."""
    meshcore: bool = False
    """Whether it is a board with MeshCore's KISS firmware."""
    frequency_mhz: float = 0
    """What a MeshCore board is set to; 0 for other modems."""

    @property
    def signal(self) -> str:
        """The settings that neighbours must share, as far as they are known."""
        if not self.spreading_factor:
            return f"{self.bitrate} bit/s"
        kind = f"MeshCore {self.frequency_mhz:.9g} MHz," if self.meshcore else "LoRa"
        return f"{kind} SF{self.spreading_factor}, {self.bandwidth_khz:g} kHz, 4/{self.coding_rate}"


class AddedModem(Setup, frozen=True, kw_only=True):
    """The settings of a modem that was just added or changed."""

    encrypted: int
    """How many own messages its call sign keeps off the air."""


class StationHeard(Record, frozen=True):
    """Another station. It can claim any number and call sign."""

    number: int
    """The number that the station has drawn at random at its start."""
    call: str
    heard_at: float
    frames: int
    """How many of its frames were heard."""

    @property
    def name(self) -> str:
        """The call sign, or else the number."""
        return self.call or f"#{self.number:04x}"


class Waiting(Record, frozen=True):
    """Messages of one feed that are still to be sent or received."""

    feed: FeedId
    count: int
    since: float
    reason: str
    """``queued``, ``budget``, ``modem``, ``withheld``, ``too-far`` or ``unanswered``."""

    def describe(self, words: Words, now: float) -> str:
        """Return a text that says how many messages wait, for how long, and why."""
        time = words.duration(now - self.since)
        text = N_many(
            "{n} message has waited for {time}.",
            "{n} messages have waited for {time}.",
            self.count,
            time=time,
        )
        texts = [text, _REASONS[self.reason]]
        if self.reason == "budget" and self.count >= _BACKLOG_MIN:
            texts.append(N_("A bundle file or the same Wi-Fi is faster."))
        return " ".join(map(words.translate, texts))


class ModemStatus(Setup, frozen=True, kw_only=True):
    """A modem and its station. Times are Unix times."""

    state: str
    """``stopped``, ``connecting``, ``ready``, ``listening``, or ``failed`` with a ``fault``."""
    fault: str = ""
    phrase: dict[str, Json] | None = None
    """The fault in a form that can be translated."""
    airtime_s: float
    """The seconds used in the last hour, of ``airtimeSMax``."""
    airtime_s_max: float
    is_airtime_unknown: bool
    """The record of the last hour is missing, as after a restore, so all airtime counts as used."""
    resumes_at: float | None = None
    """When the next message that waits for airtime can be sent; null if none waits for it."""
    has_airtime: bool = False
    """Whether the rest of the airtime is enough for a frame."""
    stations: tuple[StationHeard, ...] = ()
    outgoing: tuple[Waiting, ...] = ()
    incoming: tuple[Waiting, ...] = ()
    frames_sent: int = 0
    frames_heard: int = 0
    frames_foreign: int = 0
    """Noise, and frames of other protocols or versions."""

    def describe(self, words: Words) -> str:
        """Return the translated fault, or else the translated state."""
        return words.translate(parse_phrase(self.phrase) or _STATES[self.state])

    def summarize(self, words: Words) -> str:
        """Return the state, with the numbers of stations and of waiting messages."""
        count = sum(backlog.count for backlog in self.outgoing + self.incoming)
        heard = N_many("{n} station heard.", "{n} stations heard.", len(self.stations))
        waiting = N_many("{n} message is waiting.", "{n} messages are waiting.", count)
        # A sentence is left out if its number is 0.
        texts = [words.translate(text) for text in (heard, waiting) if text.n]
        return " ".join([self.describe(words), *texts])

    def describe_airtime(self, words: Words) -> str:
        """Return how much of the budget is used, and when sending resumes."""
        used = round(self.airtime_s)
        budget = round(self.airtime_s_max)
        texts = [N_("Airtime in the last hour: {used} of {most} seconds.", used=used, most=budget)]
        if self.is_airtime_unknown:
            texts = [N_("The airtime of the last hour is unknown, so all of it counts as used.")]
        if self.resumes_at is not None:
            # Old messages may use only a part of the budget, so they can wait although a frame
            # would fit.
            if self.has_airtime:
                texts.append(N_("The rest is kept for new messages."))
            time = words.time_of_day(self.resumes_at)
            texts.append(N_("The next waiting message can be sent at {time}.", time=time))
        if not self.spreading_factor and self.bitrate < _EXACT_BITRATE_MIN:
            texts.append(N_("If this is a LoRa board, give its settings for an exact count."))
        return " ".join(map(words.translate, texts))


class RadioStatus(Record, frozen=True):
    """The owner's consent, and all modems."""

    is_allowed: bool
    modems: tuple[ModemStatus, ...]


class RadioConsent(Record, frozen=True):
    """Whether the owner's messages may go on air."""

    is_allowed: bool


class GetRadio(OwnRequest[RadioStatus]):
    """Return the owner's consent, and each modem's settings and state."""

    METHOD = "lichen.radio"
    READS = "always"


class AddRadio(OwnRequest[AddedModem]):
    """Add a modem, or change its settings.

    Needs ``device``, and either ``duty`` or ``listenOnly``. A LoRa board needs ``spreadingFactor``,
    ``bandwidthKhz`` and ``codingRate``, which replace ``bitrate``; other modems need ``bitrate``.
    Numbers may be texts such as ``1,200 bit/s``.
    """

    METHOD = "lichen.addRadio"

    device: str = ""
    """A serial port, or ``HOST:PORT``."""
    bitrate: Number | str = ""
    """The speed on air, in bit/s."""
    duty: Number | str = ""
    """The percentage of any hour in which it may send."""
    listen_only: bool = False
    # Not named ``call``, which is the method that sends a request.
    call_sign: str = msgspec.field(default="", name="call")
    """The call sign, on amateur radio bands."""
    baud: Number | str = BAUD
    """The speed of the serial port."""
    keying_ms: Number | str = KEYING_MS
    """The milliseconds that each transmission takes besides its data."""
    spreading_factor: Number | str = ""
    """From 5 to 12."""
    bandwidth_khz: Number | str = ""
    coding_rate: Number | str = ""
    """From ``4/5`` to ``4/8``, or from 5 to 8."""
    meshcore: bool = False
    """Whether it has MeshCore's KISS firmware. Lichen then sets it up at every connection."""
    frequency_mhz: Number | str = ""
    """Needed with ``meshcore``, and refused without."""

    @classmethod
    def parse(cls, args: Sequence[JsonValue]) -> Self:
        """Read each setting as a text, so that ``parse_setup`` can explain a wrong one."""
        members = members_in(args, cls.POSITIONAL)
        texts = {name: str(value) for name, value in members.items() if value is not None}
        flags = {name: members.get(name) is True for name in ("listenOnly", "meshcore")}
        return super().parse([{**texts, **flags}])


# Unknown members are refused: a misspelt ``device`` would otherwise remove the only modem.
class RemoveRadio(OwnRequest[Setup], forbid_unknown_fields=True):
    """Remove a modem, and return its settings."""

    METHOD = "lichen.removeRadio"
    POSITIONAL = ("device",)

    device: str = ""
    """May be omitted if there is only one modem."""

    @classmethod
    def parse(cls, args: Sequence[JsonValue]) -> Self:
        """Read a bare argument of any type as a text. Raises ApiError."""
        if args and not isinstance(args[0], dict):
            return cls(str(args[0] or ""))
        return super().parse(args)


class AllowRadio(OwnRequest[RadioConsent], forbid_unknown_fields=True):
    """Publish consent to radio, or its withdrawal.

    Consent covers all earlier messages. Nothing is published if nothing would change.
    """

    METHOD = "lichen.allowRadio"
    POSITIONAL = ("isAllowed",)

    is_allowed: bool
