"""A modem that was added as a MeshCore board: the I/O for ``wire.meshcore.Board``.

MeshCore is a firmware for LoRa radio boards. It starts on a fixed frequency, saves no settings, can
restart unnoticed, and holds one frame at a time. So the board must confirm the owner's settings
before each frame, and gets the next frame only when it is done.

``Board`` conducts that dialogue without I/O: each of its methods returns the bytes to write.
``Modem`` opens and reopens the serial port or TCP connection, and calls ``_begin``, ``_write`` and
``_receive_reply``, which are replaced here. ``Transceiver`` makes and uses the modem.
"""

import asyncio
from collections.abc import Callable
from functools import partial

from lichen.features.radio.api import Setup
from lichen.features.radio.modem import Line, Modem
from lichen.features.radio.setup import lora_of
from lichen.node.net.transports.route import Route
from lichen.node.tasks import wait_at_most
from lichen.wire.meshcore import Board
from lichen.words import N_

_FAULTS = {
    "silent": N_(
        "Nothing is sent: the board does not answer. Does it have MeshCore's current KISS firmware?"
    ),
    "settings": N_(
        "Nothing is sent: the board refuses these settings. "
        "Try another spreading factor or bandwidth."
    ),
    "transmitter": N_("The board fails to send. Restart it."),
}
"""The text for each fault that ``Board`` reports."""


class MeshCoreModem(Modem):
    """A modem that is ready once the board has confirmed the settings.

    ``outcome`` is None while a frame is under way, and then "sent", "refused" or "lost". A frame's
    end calls ``on_change`` too.
    """

    def __init__(
        self,
        setup: Setup,
        route: Route,
        on_frame: Callable[[bytes, str], None],
        on_change: Callable[[], None],
    ) -> None:
        super().__init__(
            setup.device,
            baud=setup.baud,
            call=setup.call,
            route=route,
            on_frame=on_frame,
            on_change=on_change,
        )
        self._settings = round(setup.frequency_mhz * 10**6), lora_of(setup)
        """The frequency in Hz, and the LoRa settings."""
        self._board = Board(*self._settings)
        self._loop = asyncio.get_running_loop()
        self._unwritten = b""
        self._has_changed = asyncio.Event()
        """Wakes ``_write``: there may be bytes to write, or a new time to wake the board."""
        self._on_sent: Callable[[], None] | None = None

    def send(self, frame: bytes, on_sent: Callable[[bytes], None] | None = None) -> bool:
        """Take a frame; return False if the board is not ready, or the last one has not ended.

        ``on_sent`` is called with the frame only if the board reports that it was sent.
        """
        if not self.is_ready or self.outcome is None:
            return False
        self.outcome = None
        self._on_sent = partial(on_sent, frame) if on_sent else None
        self._after_step(self._board.send(self._header + frame, self._loop.time()))
        return True

    def _begin(self) -> None:
        """Start a new dialogue on a line that has just opened. The board may have restarted."""
        self._board = Board(*self._settings)
        self._unwritten = b""

    def _receive_reply(self, reply: bytes) -> None:
        self._after_step(self._board.receive(reply, self._loop.time()))

    async def _write(self, line: Line) -> None:
        """Write the queued bytes, and wake the dialogue when a question or timeout is due."""
        while True:
            self._after_step(self._board.wake(self._loop.time()))
            self._has_changed.clear()
            data, self._unwritten = self._unwritten, b""
            if data:
                await line.write(data)
            await wait_at_most(self._board.wake_at - self._loop.time(), self._has_changed.wait())

    def _after_step(self, data: bytes) -> None:
        """Queue the bytes that a step of the dialogue has returned, and report what it changed."""
        board = self._board
        self._unwritten += data
        self._has_changed.set()
        self._report(_FAULTS[board.fault] if board.fault else None, is_ready=board.is_ready)
        # The frame that was under way has just ended.
        if self.outcome is None and board.outcome:
            self.outcome = board.outcome
            self._loop.call_soon(self._on_change)
            if self.outcome == "sent" and self._on_sent:
                self._loop.call_soon(self._on_sent)
