"""Real modems without radios: Dire Wolf for each station, joined by audio with noise.

Each station has a network namespace with nothing but loopback, because Dire Wolf listens on all
interfaces, and so that the audio is the only connection. Dire Wolf reads what it hears from its
standard input, and plays into a FIFO through ALSA's ``file`` device.

The mixer passes audio on in real time. A station hears the sum of those in its range, so their
frames can collide, and hears nothing while it transmits. If a transmitting Dire Wolf is late with
its samples, the mixer waits and catches up afterwards: a busy machine delays frames, but cuts none.
"""

import os
import subprocess
import threading
import time
from collections.abc import Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path

import debian
import numpy as np
from networks import namespace, within
from peers import wait_until

DEVICE = "localhost:8001"
SAMPLES_PER_S = 22050
STEP_S = 0.04
SIGNAL_GAIN = 0.5
NOISE_LEVEL = 1000
"""The standard deviation of the noise. A signal peaks at about 8,000."""


class DireWolf:
    """One modem. A program that runs ``within`` its namespace finds it at ``DEVICE``."""

    def __init__(self, folder: Path, name: str, bitrate: int) -> None:
        self.within = within(name)
        self.folder = folder
        self._process: subprocess.Popen[bytes] | None = None
        self._lock = threading.Lock()
        self._audio = bytearray()
        self._bytes_sent = 0
        folder.mkdir()
        (folder / "printed.txt").touch()
        os.mkfifo(folder / "audio")
        self._fifo = os.open(folder / "audio", os.O_RDWR | os.O_NONBLOCK)
        (folder / "alsa.conf").write_text(
            'pcm.air { type file; file "audio"; format raw; slave.pcm { type null } }\n'
        )
        (folder / "direwolf.conf").write_text(
            f"ADEVICE stdin air\nARATE {SAMPLES_PER_S}\nMODEM {bitrate}\nAGWPORT 0\nKISSPORT 8001\n"
        )

    @property
    def printed(self) -> str:
        """What it has printed since its last start, such as the frames that it heard."""
        return (self.folder / "printed.txt").read_text(errors="replace")

    @property
    def sent_s(self) -> float:
        """The duration of all audio that it has played."""
        return self._bytes_sent / 2 / SAMPLES_PER_S

    @property
    def is_transmitting(self) -> bool:
        """Whether its transmitter is switched on."""
        printed = self.printed
        return printed.rfind("PTT 0 = 1") > printed.rfind("PTT 0 = 0")

    def start(self) -> None:
        """Start it, again after ``stop``, and wait until it listens."""
        # No colours; print the state of the transmitter, and each frame with its time.
        command = (debian.program("direwolf"), "-t0", "-do", "-T%T", "-cdirewolf.conf")
        with self._lock, (self.folder / "printed.txt").open("wb") as printed:
            self._process = subprocess.Popen(
                (*self.within, *command),
                bufsize=0,
                cwd=self.folder,
                env=os.environ | {"ALSA_CONFIG_PATH": str(self.folder / "alsa.conf")},
                stdin=subprocess.PIPE,
                stdout=printed,
                stderr=printed,
            )
        wait_until(lambda: "Ready to accept KISS TCP" in self.printed)

    def stop(self) -> None:
        """Kill it, even in the middle of a frame."""
        if (process := self._process) is not None:
            process.kill()
            with self._lock, process:
                self._process = None

    def close(self) -> None:
        """Stop it for good."""
        self.stop()
        os.close(self._fifo)

    def play(self, count: int) -> np.ndarray | None:
        """Return the next samples that it transmits, or None if it is silent."""
        while True:
            is_more_due = self._process is not None and self.is_transmitting
            with suppress(BlockingIOError):
                data = os.read(self._fifo, 1 << 20)
                self._audio += data
                self._bytes_sent += len(data)
            if len(self._audio) >= 2 * count or not is_more_due:
                break
            time.sleep(STEP_S / 4)
        data = bytes(self._audio[: 2 * count])
        del self._audio[: 2 * count]
        return np.frombuffer(data.ljust(2 * count, b"\0"), np.int16) if data else None

    def hear(self, samples: np.ndarray) -> None:
        """Pass samples to its receiver."""
        with self._lock, suppress(BrokenPipeError):
            if self._process is not None and self._process.stdin is not None:
                self._process.stdin.write(samples.clip(-32768, 32767).astype(np.int16).tobytes())


@contextmanager
def air(
    folder: Path, in_range: Mapping[str, Sequence[str]], bitrate: int
) -> Iterator[dict[str, DireWolf]]:
    """Run a modem for each key of a table that says whom each station hears."""
    modems: dict[str, DireWolf] = {}
    is_over = threading.Event()
    with ExitStack() as stack:
        for name in in_range:
            modems[name] = DireWolf(
                folder / f"{name}-modem", stack.enter_context(namespace()), bitrate
            )
            stack.callback(modems[name].close)
            modems[name].start()
        with ThreadPoolExecutor(1) as thread:
            mixing = thread.submit(_mix, modems, in_range, is_over)
            try:
                yield modems
            finally:
                is_over.set()
                for name, modem in modems.items():
                    modem.stop()
                    print(f"--- the modem of {name} transmitted for {modem.sent_s:.1f} s")
                mixing.result()


def _mix(
    modems: Mapping[str, DireWolf],
    in_range: Mapping[str, Sequence[str]],
    is_over: threading.Event,
) -> None:
    rng = np.random.default_rng(1)
    count = round(SAMPLES_PER_S * STEP_S)
    due = time.monotonic()
    while not is_over.wait(max(0.0, due - time.monotonic())):
        due += STEP_S
        played = {name: modem.play(count) for name, modem in modems.items()}
        for name, modem in modems.items():
            heard = rng.normal(0, NOISE_LEVEL, count)
            for other in in_range[name] if played[name] is None else ():
                if (samples := played[other]) is not None:
                    heard += SIGNAL_GAIN * samples
            modem.hear(heard)
