"""The settings and the status of modems, and the texts on them that page and commands share."""

import msgspec

from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId
from lichen.words import N_, N_many, Phrase, Words, parse_phrase

BAUD = 115_200
"""The usual speed of the serial port of a LoRa board."""
KEYING_MS = 450
"""What Dire Wolf adds to each transmission."""
CARRIES = N_("Listeners learn whose messages a station carries, and can find out where it stands.")
DISCLOSURES = (
    N_("Anybody in range can read all your public messages, the earlier ones too."),
    N_("Private messages stay encrypted, but listeners learn who writes them, when and how much."),
    CARRIES,
    N_("Blocks do not keep listeners out, and what was heard cannot be recalled."),
)
"""What to say before consent."""
ALLOWED = N_("Your messages may go on air.")
WITHDRAWAL = N_("After a withdrawal, your later messages stay off the air. Earlier ones do not.")
NOT_ALLOWED = N_("Your own messages do not go on air until you allow it.")
WAITS_BEHIND = N_(
    "With a call sign nothing encrypted is sent. Over radio, your messages wait at the first "
    "private message or bookmark that a listener lacks."
)
_STATES = {
    "stopped": N_("Lichen is not running."),
    "connecting": N_("Connecting…"),
    "ready": N_("Ready."),
    "listening": N_("Only listening."),
}
_REASONS = {
    "queued": N_("Being sent."),
    "budget": N_("Waiting for airtime."),
    "modem": N_("Waiting for the modem."),
    "withheld": N_("The next one is encrypted or damaged. Use a bundle file or the same Wi-Fi."),
    "too-far": N_("Too far behind for radio. Use a bundle file or the same Wi-Fi."),
    "unanswered": N_("Heard of, but not received yet."),
}


class Setup(msgspec.Struct, frozen=True, rename="camel"):
    """The settings of one modem. ``duty`` is the percentage of airtime, 0 for listening only."""

    device: str
    bitrate: int
    duty: float
    call: str = ""
    baud: int = BAUD
    keying_ms: int = KEYING_MS


class StationHeard(msgspec.Struct, frozen=True, rename="camel"):
    """Another station. It can claim any number and call sign."""

    number: int
    call: str
    heard_at: float
    frames: int

    @property
    def name(self) -> str:
        """The call sign, or else the number."""
        return self.call or f"#{self.number:04x}"


class Waiting(msgspec.Struct, frozen=True):
    """Messages of one feed that have not crossed yet."""

    feed: FeedId
    count: int
    since: float
    reason: str

    def describe(self, words: Words, now: float) -> str:
        """Return how many wait, for how long, and why."""
        time = words.duration(now - self.since)
        text = N_many(
            "{n} message has waited for {time}.",
            "{n} messages have waited for {time}.",
            self.count,
            time=time,
        )
        return f"{words.translate(text)} {words.translate(_REASONS[self.reason])}"


class ModemStatus(Setup, frozen=True, kw_only=True):
    """A modem and its station. Times are in seconds since 1970."""

    state: str
    """``stopped``, ``connecting``, ``ready``, ``listening``, or ``failed`` with a ``fault``."""
    fault: str = ""
    phrase: dict[str, object] | None = None
    airtime_s: float
    airtime_s_max: float
    is_airtime_unknown: bool
    resumes_at: float | None = None
    stations: tuple[StationHeard, ...] = ()
    outgoing: tuple[Waiting, ...] = ()
    incoming: tuple[Waiting, ...] = ()
    frames_sent: int = 0
    frames_heard: int = 0
    frames_foreign: int = 0

    def describe(self, words: Words) -> str:
        """Return the state."""
        return words.translate(parse_phrase(self.phrase) or _STATES[self.state])

    def summarize(self, words: Words) -> str:
        """Return the state, with the numbers of stations and of waiting messages."""
        count = sum(each.count for each in self.outgoing + self.incoming)
        heard = N_many("{n} station heard.", "{n} stations heard.", len(self.stations))
        waiting = N_many("{n} message is waiting.", "{n} messages are waiting.", count)
        texts = [words.translate(text) for text in (heard, waiting) if text.n]
        return " ".join([self.describe(words), *texts])

    def describe_airtime(self, words: Words) -> str:
        """Return how much of the budget is used, and when sending resumes."""
        used, most = round(self.airtime_s), round(self.airtime_s_max)
        texts = [N_("Airtime in the last hour: {used} of {most} seconds.", used=used, most=most)]
        if self.is_airtime_unknown:
            texts = [N_("The airtime of the last hour is unknown, so all of it counts as used.")]
        if self.resumes_at is not None:
            texts.append(N_("Sending resumes at {time}.", time=words.time_of_day(self.resumes_at)))
        return " ".join(map(words.translate, texts))


class RadioStatus(msgspec.Struct, frozen=True, rename="camel"):
    """The owner's consent, and all modems."""

    is_allowed: bool
    modems: tuple[ModemStatus, ...]


def parse_status(answer: JsonValue) -> RadioStatus:
    """Read the result of ``lichen.radio``."""
    return msgspec.convert(answer, RadioStatus)


def count_encrypted(count: int) -> Phrase:
    """Return the sentence that follows ``WAITS_BEHIND``."""
    return N_many("You have {n} such message.", "You have {n} such messages.", count)
