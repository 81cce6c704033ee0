"""Sends the requests of the ``acme`` library, which blocks, through the peer's HTTPS client.

ACME is the protocol by which a certificate authority issues certificates. ``order.py`` and
``renewal_info.py`` run the library in a thread, and ``PeerAdapter`` hands each request to the event
loop. The requests thus use the peer's proxy and trusted roots, and end when the peer stops.
"""

import asyncio
import time
from concurrent.futures import CancelledError, Future
from io import BytesIO
from threading import Lock
from typing import Any

import requests
from acme import client, errors, messages
from josepy.errors import Error as JoseError
from josepy.jwa import ES256
from josepy.jwk import JWK
from requests.adapters import BaseAdapter

from lichen.node.net.http import HttpClient, HttpResponse, parse_wait

NONCE_RETRIES_MAX = 10
"""An authority may refuse any nonce (a request's one-time token). The library retries only once."""
POLL_S_MAX = 3
"""The longest ``Retry-After`` that the library sees, since its sleep cannot be interrupted."""
FAULTS = (errors.Error, JoseError, OSError, ValueError, LookupError, AttributeError, TypeError)
"""What a failed exchange raises. The last four come from an answer of an unexpected shape."""


class PeerAdapter(BaseAdapter):
    """A transport of ``requests``, made in the event loop and used from a thread."""

    def __init__(self, http: HttpClient) -> None:
        super().__init__()
        self.wait_s = 0.0
        """The last answer's ``Retry-After`` in seconds, before it was cut to ``POLL_S_MAX``."""
        self._http = http
        self._loop = asyncio.get_running_loop()
        self._running: Future[HttpResponse] = Future()
        self._is_closed = False
        self._lock = Lock()
        """Keeps ``close`` from missing a request that the thread is just starting."""

    def send(self, request: Any, *_args: Any, **_options: Any) -> requests.Response:
        """Return the response. Raises ApiError, or ``CancelledError`` after ``close``.

        It blocks until the event loop has the answer. The library's options, such as its timeout,
        are ignored: the peer's client has its own.
        """
        body = (request.body or "").encode()
        headers = dict(request.headers)
        with self._lock:
            if self._is_closed:
                raise CancelledError
            # The owner may have chosen a private authority, on their own network.
            sending = self._http.send(
                request.method, request.url, body, headers, allows_private=True
            )
            self._running = asyncio.run_coroutine_threadsafe(sending, self._loop)
        response = _convert(self._running.result())
        response.request = request
        response.url = request.url
        self.wait_s = parse_wait(response.headers.get("retry-after", ""), time.time())
        # The library sleeps this long before it asks for an order's state again.
        response.headers["retry-after"] = str(int(min(max(self.wait_s, 1), POLL_S_MAX)))
        return response

    def close(self) -> None:
        """End the running request, and refuse further ones."""
        with self._lock:
            self._is_closed = True
            self._running.cancel()


class Network(client.ClientNetwork):
    """Signs requests with the key of an account, if any, and sends them through an adapter."""

    def __init__(self, key: JWK | None, adapter: PeerAdapter) -> None:
        super().__init__(key, alg=ES256, user_agent="Lichen acme-python")
        self.session.trust_env = False  # no proxy or credentials from the environment
        self.session.headers.clear()  # the default headers offer compression, which nothing undoes
        # Without another adapter, an authority cannot lead to plain HTTP or past the peer's proxy.
        self.session.adapters.clear()
        self.session.mount("https://", adapter)

    def post(self, *args: Any, **options: Any) -> requests.Response:
        """Send a request, again if its nonce is refused. The last attempt's error is raised."""
        for _ in range(NONCE_RETRIES_MAX):
            try:
                return super().post(*args, **options)
            except messages.Error as error:
                if error.code != "badNonce":
                    raise
        return super().post(*args, **options)


def _convert(answer: HttpResponse) -> requests.Response:
    """Return an answer as a response of ``requests``, with repeated headers joined by commas."""
    response = requests.Response()
    response.status_code, response.raw = answer.status, BytesIO(answer.body)
    for name, _ in answer.headers:
        values = (value for other, value in answer.headers if other == name)
        response.headers[name.decode()] = b", ".join(values).decode("latin-1")
    return response
