"""A push service with one subscribed browser. Reading its messages needs ``js-programs``."""

import json
import os
import queue
import re
import ssl
import subprocess
import threading
import time
from base64 import urlsafe_b64decode, urlsafe_b64encode
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from email.message import Message
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import urlsplit

from cryptography.hazmat.primitives.asymmetric import ec, utils
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat
from needs import install

WAIT_S_MAX = 60
BODY_BYTES_MAX = 4096
_MANAGER = """(address) => {
  if (!window.PushManager) return;
  const unsubscribe = async () => localStorage.removeItem("mock-push");
  const number = () => Number(localStorage.getItem("mock-push-count"));
  const current = () => ({ ...address, endpoint: address.endpoint + number(), unsubscribe });
  Object.assign(PushManager.prototype, {
    getSubscription: async () => (localStorage.getItem("mock-push") ? current() : null),
    subscribe: async ({ applicationServerKey }) => {
      const key = localStorage.getItem("mock-push");
      if (key && key !== applicationServerKey) throw new DOMException("", "InvalidStateError");
      if (!key) localStorage.setItem("mock-push-count", number() + 1);
      localStorage.setItem("mock-push", applicationServerKey);
      return current();
    },
  });
}"""


class PushService(ThreadingHTTPServer):
    """Answers every message with ``status``, once ``is_answering`` is set."""

    def __init__(self, host: str, port: int) -> None:
        super().__init__((host, port), _Handler)
        self.origin = f"http://{host}:{self.server_port}"
        self.status = 201
        self.retry_after = ""
        self.is_answering = threading.Event()
        self.is_answering.set()
        self.received: queue.Queue[tuple[Message, bytes]] = queue.Queue()
        self.sender_key = ""
        """The key that signed the last message that was read."""
        self._key, self._secret = ec.generate_private_key(ec.SECP256R1()), os.urandom(16)

    def server_bind(self) -> None:
        """Bind, without the base class's lookup of a name."""
        self.socket.bind(self.server_address)
        self.server_port = self.socket.getsockname()[1]

    @property
    def address(self) -> str:
        """The browser's subscription, as the form sends it."""
        point = self._key.public_key().public_bytes(Encoding.X962, PublicFormat.UncompressedPoint)
        keys = {"p256dh": _encode(point), "auth": _encode(self._secret)}
        return json.dumps({"endpoint": f"{self.origin}/to/1", "expirationTime": None, "keys": keys})

    @property
    def init_script(self) -> str:
        """A script that makes a browser subscribe here, instead of at its maker's service."""
        return f"({_MANAGER})({self.address})"

    def read(self) -> dict[str, str]:
        """Wait for the next message, verify its sender, and decrypt it with npm's http_ece."""
        headers, body = self.received.get(timeout=WAIT_S_MAX)
        assert headers["content-encoding"] == "aes128gcm"
        assert int(headers["ttl"]) > 0
        assert len(body) <= BODY_BYTES_MAX
        self._verify(headers["authorization"])
        key = f"{self._key.private_numbers().private_value:064x}"
        program = [install.NODE, install.SOURCE / "push.js", install.modules("push")]
        return json.loads(subprocess.check_output([*program, key, self._secret.hex()], input=body))

    def _verify(self, authorization: str) -> None:
        """Check a VAPID header (RFC 8292)."""
        match = re.fullmatch(r"vapid t=([\w-]+\.([\w-]+))\.([\w-]+), k=([\w-]+)", authorization)
        assert match, authorization
        claims, signature, point = map(_decode, match.groups()[1:])
        der = utils.encode_dss_signature(*map(int.from_bytes, (signature[:32], signature[32:])))
        key = ec.EllipticCurvePublicKey.from_encoded_point(ec.SECP256R1(), point)
        key.verify(der, match[1].encode(), ec.ECDSA(SHA256()))
        claim_values = json.loads(claims)
        own = urlsplit(self.origin)
        assert claim_values["aud"] == f"{own.scheme}://{own.hostname}"  # real services name no port
        assert time.time() < claim_values["exp"] <= time.time() + 86_400
        assert claim_values["sub"].startswith("mailto:")
        self.sender_key = match[4]


class _Handler(BaseHTTPRequestHandler):
    server: PushService

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["content-length"]))
        status = self.server.status
        self.server.received.put((self.headers, body))
        self.server.is_answering.wait()
        with suppress(OSError):  # the sender may have given up
            self.send_response_only(status)
            self.send_header("location", "/message/1")
            if self.server.retry_after:
                self.send_header("retry-after", self.server.retry_after)
            self.send_header("content-length", "0")
            self.end_headers()


@contextmanager
def push_service(
    host: str = "127.0.0.1", port: int = 0, tls: ssl.SSLContext | None = None
) -> Iterator[PushService]:
    """Run a push service in a thread. On loopback, the peer must have ``allows_loopback``."""
    with PushService(host, port) as service:
        if tls is not None:
            service.socket = tls.wrap_socket(service.socket, server_side=True)
            service.origin = service.origin.replace("http:", "https:")
        threading.Thread(target=service.serve_forever, args=(0.02,), daemon=True).start()
        try:
            yield service
        finally:
            service.is_answering.set()
            service.shutdown()


def _encode(data: bytes) -> str:
    return urlsafe_b64encode(data).decode().rstrip("=")


def _decode(text: str) -> bytes:
    return urlsafe_b64decode(text + "==")
