"""The TLS context for WebSockets and web servers, and one HTTP request on an open socket."""

import asyncio
import os
import socket
import ssl
from functools import lru_cache
from typing import NamedTuple

ANSWER_BYTES_MAX = 1 << 20  # invites and aliases are answered in a few hundred bytes
READ_BYTES = 16 * 1024  # parsed at a time, so that an answer in tiny chunks delays nobody


class Request(NamedTuple):
    """An HTTP request; ``body`` is JSON or empty."""

    method: str
    host: str
    authority: str
    target: str
    body: bytes


class Response(NamedTuple):
    """An HTTP response; ``location`` is empty if there is none."""

    status: int
    location: str
    body: bytes


async def tls_context() -> ssl.SSLContext:
    """Return the default context of the system. Reading its certificates is slow."""
    locations = os.environ.get("SSL_CERT_FILE"), os.environ.get("SSL_CERT_DIR")
    return await asyncio.to_thread(_context_for, locations)


@lru_cache(maxsize=1)
def _context_for(_locations: tuple[str | None, str | None]) -> ssl.SSLContext:
    return ssl.create_default_context()


async def exchange(sock: socket.socket, context: ssl.SSLContext, request: Request) -> Response:
    """Send a request, read the response and close. Raises OSError, or ValueError with a reason."""
    import h11  # noqa: PLC0415 (slow, and only for who uses an invite)

    headers = [("Host", request.authority), ("Accept", "application/json"), ("Connection", "close")]
    headers.append(("User-Agent", "Lichen"))
    if request.body:
        headers.append(("Content-Type", "application/json"))
    if request.body or request.method != "GET":
        headers.append(("Content-Length", str(len(request.body))))
    reader, writer = await asyncio.open_connection(
        sock=sock, ssl=context, server_hostname=request.host.rstrip(".")
    )
    http = h11.Connection(h11.CLIENT)
    status, location, body, bytes_left = 0, b"", bytearray(), ANSWER_BYTES_MAX
    try:
        head = h11.Request(method=request.method, target=request.target, headers=headers)
        writer.write(http.send(head) + http.send(h11.Data(request.body)))
        while not isinstance(event := http.next_event(), h11.EndOfMessage):
            if event is h11.NEED_DATA:
                await asyncio.sleep(0)
                data = await reader.read(READ_BYTES)
                bytes_left -= len(data)
                if bytes_left < 0:
                    raise ValueError("answer-too-long")
                http.receive_data(data)
            elif isinstance(event, h11.Response):
                status, location = event.status_code, dict(event.headers).get(b"location", b"")
            elif isinstance(event, h11.Data):
                body += event.data
            elif not isinstance(event, h11.InformationalResponse):
                raise ValueError("not-http")
    except h11.RemoteProtocolError as error:
        raise ValueError("not-http") from error
    finally:
        writer.transport.abort()
    return Response(status, location.decode(errors="replace"), bytes(body))
