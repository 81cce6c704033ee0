"""Keeps the tests, and every Python process that they start, from this machine's router and Tor.

Some tests call every method and send every form, and so may switch on port mapping or the onion.
A process in a network namespace that a test has made is left alone, except for sockets in the file
system.
"""

import errno
import os
import sys

ROUTER_PORTS = {5351, 1900}
"""PCP and NAT-PMP, and the search that UPnP begins with. A mock on loopback may use them."""
TOR_PORTS = {9050, 9051, 9150, 9151}
TOR_FOLDERS = ("/run/tor/", "/var/run/tor/")

try:
    NETWORK = os.readlink("/proc/self/ns/net")  # noqa: PTH115 (imports would distort tests of the start)
except OSError:
    NETWORK = ""
IS_REAL_NETWORK = os.environ.setdefault("TESTS_REAL_NETWORK", NETWORK) == NETWORK or not NETWORK


def is_forbidden(address: object) -> bool:
    """Return whether an address may be that of the real router or Tor."""
    if not isinstance(address, tuple):
        return isinstance(address, str) and address.startswith(TOR_FOLDERS)
    host, port = address[:2]
    is_router = port in ROUTER_PORTS and not (host == "::1" or str(host).startswith("127."))
    return IS_REAL_NETWORK and (is_router or port in TOR_PORTS)


def _audit_proactor() -> None:
    """Raise the audit events that the event loop of Windows leaves out."""
    proactor = getattr(sys.modules.get("asyncio.windows_events"), "IocpProactor", None)
    if proactor is None or hasattr(proactor, "is_audited"):
        return
    real_connect = proactor.connect
    real_sendto = proactor.sendto

    def connect(self: object, sock: object, address: object) -> object:
        sys.audit("socket.connect", sock, address)
        return real_connect(self, sock, address)

    def sendto(
        self: object, sock: object, data: bytes, flags: int = 0, addr: object = None
    ) -> object:
        sys.audit("socket.sendto", sock, addr)
        return real_sendto(self, sock, data, flags, addr)

    proactor.connect = connect
    proactor.sendto = sendto
    proactor.is_audited = True


def _refuse(event: str, arguments: tuple[object, ...]) -> None:
    if event == "socket.__new__":
        _audit_proactor()
    if event in {"socket.connect", "socket.sendto", "socket.sendmsg"} and is_forbidden(
        arguments[1]
    ):
        raise ConnectionRefusedError(errno.ECONNREFUSED, "tests must not use this address")


sys.addaudithook(_refuse)
