"""A client of Tor's control port (control-spec): replies and authentication.

``onion.py`` uses it to add an onion service. Each line from Tor begins with a code: 250 for
success, 650 for an event that can arrive at any time, or another for a refusal. A "-" after the
code means that more lines follow, and a space ends the reply.

Tor admits a client that knows a password, or the *cookie*: a secret in a file whose path Tor names.
Any local program can listen on such a port while Tor is not running, and could name another secret
file. So the cookie itself is never sent. It is used only with SAFECOOKIE, where the other side
first proves that it knows the content of the file.
"""

import asyncio
import hmac
import os
import re
from pathlib import Path

from lichen.words import N_, Phrase

REPLY_S_MAX = 10.0  # Tor answers these commands without asking anybody else
REPLY_LINES_MAX = 1000  # of one reply, with the events before it: Tor's have at most five
COOKIE_BYTES = 32
PASSWORD_BYTES_MAX = 1024  # read from its file, which may be another file by mistake

_SERVER_KEY = b"Tor safe cookie authentication server-to-controller hash"
_CLIENT_KEY = b"Tor safe cookie authentication controller-to-server hash"
_ESCAPES = {b"n": b"\n", b"r": b"\r", b"t": b"\t"}
"""The escapes in Tor's quoted strings, besides octal ones.

Any other character stands for itself.
"""


class TorError(Exception):
    """Tor cannot be used: ``cause`` is for programs, ``explanation`` names the remedy."""

    def __init__(self, cause: str, explanation: Phrase) -> None:
        super().__init__(cause)
        self.cause = cause
        self.explanation = explanation


def not_tor() -> TorError:
    """Return the error for a reply that Tor would not give."""
    explanation = N_(
        "The control port does not answer as Tor does. Name the right one: "
        "lichen reach onion --control ADDRESS"
    )
    return TorError("not-tor", explanation)


def not_permitted() -> TorError:
    """Return the error for a control socket or cookie that is closed to this user."""
    explanation = N_(
        "You have no permission to use Tor. Join its group (on Debian: sudo adduser $USER "
        "debian-tor), log in again, and restart Lichen."
    )
    return TorError("tor-permission", explanation)


def find_in(reply: bytes, pattern: bytes) -> bytes:
    """Return the first group of a pattern in a reply. Raises ``TorError`` if it does not match."""
    if (match := re.search(pattern, reply)) is None:
        raise not_tor()
    return match[1]


class Control:
    """One control connection. Its methods raise ``TorError``, and OSError once it is closed."""

    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self._reader = reader
        self._writer = writer

    def close(self) -> None:
        """Close the connection. Tor then removes the services that were added through it."""
        self._writer.transport.abort()

    async def read_line(self, ends_at: float | None = None) -> bytes:
        """Return the next line of a reply or an event.

        ``ends_at`` is a deadline on the event loop's clock; with None, it waits without limit.
        """
        try:
            async with asyncio.timeout_at(ends_at):
                line = await self._reader.readline()
        except (ValueError, TimeoutError) as error:  # too long, or too late
            raise not_tor() from error
        if not line:
            raise ConnectionResetError
        if not re.match(rb"\d{3}[ -]", line):
            raise not_tor()
        return line

    async def ask(self, command: str, if_refused: TorError | None = None) -> bytes:
        """Send a command and return its reply. Events that arrive before its end are dropped.

        ``if_refused`` replaces the general error for a refusal.
        """
        self._writer.write(f"{command}\r\n".encode())
        reply = b""
        ends_at = asyncio.get_running_loop().time() + REPLY_S_MAX
        for _ in range(REPLY_LINES_MAX):
            line = await self.read_line(ends_at)
            if line.startswith(b"250 "):
                return reply + line
            if line.startswith(b"250"):
                reply += line
            elif not line.startswith(b"650"):
                # Only the code: the text may quote the command, and with it a secret.
                explanation = N_(
                    "Tor refuses {command} with the code {code}. See its log.",
                    command=command.partition(" ")[0],
                    code=line[:3].decode(),
                )
                raise if_refused or TorError("tor-refuses", explanation)
        raise not_tor()

    async def authenticate(self, password_file: Path | None) -> None:
        """Authenticate with nothing, the cookie or the password, in this order of preference."""
        offer = await self.ask("PROTOCOLINFO 1", not_tor())
        methods = find_in(offer, rb"AUTH METHODS=(\S+)").split(b",")
        if b"NULL" in methods:
            await self.ask("AUTHENTICATE")
        elif b"SAFECOOKIE" in methods and (cookie := await asyncio.to_thread(_read_cookie, offer)):
            await self._prove_cookie(cookie)
        elif b"HASHEDPASSWORD" in methods:
            password = await asyncio.to_thread(_read_password, password_file)
            explanation = N_("Tor rejects the password. Correct it in {path}.", path=password_file)
            await self.ask(
                f"AUTHENTICATE {password.hex()}", TorError("tor-wrong-password", explanation)
            )
        else:
            # Tor offers the cookie, but this user cannot read it; or it offers no method that is
            # used here.
            raise not_permitted() if b"SAFECOOKIE" in methods else not_tor()

    async def _prove_cookie(self, cookie: bytes) -> None:
        """Check that the other side knows the cookie, and only then prove that this side does."""
        nonce = os.urandom(32)
        reply = await self.ask(f"AUTHCHALLENGE SAFECOOKIE {nonce.hex()}")
        proof, server_nonce = (
            bytes.fromhex(find_in(reply, name + rb"=([0-9A-Fa-f]{64})").decode())
            for name in (b"SERVERHASH", b"SERVERNONCE")
        )
        signed = cookie + nonce + server_nonce
        if not hmac.compare_digest(proof, hmac.digest(_SERVER_KEY, signed, "sha256")):
            raise not_tor()
        await self.ask(f"AUTHENTICATE {hmac.digest(_CLIENT_KEY, signed, 'sha256').hex()}")


def _read_cookie(offer: bytes) -> bytes:
    """Return the cookie that the reply to PROTOCOLINFO names; empty if it cannot be read.

    Raises ``TorError`` if the file has another size than a cookie.
    """
    name = re.sub(
        rb"\\(?:([0-3][0-7]{2})|(.))",
        lambda match: bytes([int(match[1], 8)]) if match[1] else _ESCAPES.get(match[2], match[2]),
        find_in(offer, rb'COOKIEFILE="((?:[^"\\]|\\.)*)"'),
    )
    path = Path(os.fsdecode(name))
    try:
        if path.stat().st_size != COOKIE_BYTES:  # also a pipe or a device, which could block
            raise not_tor()
        return path.read_bytes()
    except OSError, ValueError:
        return b""


def _read_password(path: Path | None) -> bytes:
    """Return the first line of the password file. Raises ``TorError`` if there is none to read."""
    try:
        if path is not None and path.is_file():
            with path.open("rb") as file:
                return file.readline(PASSWORD_BYTES_MAX).rstrip(b"\r\n")
    except OSError:
        pass
    explanation = N_(
        "Tor wants a password. Write it into a file that you can read, and run: "
        "lichen reach onion --password-file FILE"
    )
    raise TorError("tor-password", explanation)
